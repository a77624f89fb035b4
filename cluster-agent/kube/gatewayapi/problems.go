package gatewayapi

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// expiryNotice is the time before its end date from which a certificate is reported. Renewal tools act earlier, also for certificates of six days.
const expiryNotice = 36 * time.Hour

// startTime is the time that a new Gateway's pods have to become ready.
const startTime = 2 * time.Minute

// Problems returns the faults of Gateways that do not pass by themselves, and those of the ingress controller.
func (w *Writer) Problems() (out []model.SiteProblem) {
	state := w.State()
	in := state.Ingress
	if in == nil {
		return nil
	}
	add := func(format string, args ...any) {
		out = append(out, model.SiteProblem{Code: model.ProblemKubernetes, Subject: model.ClusterSubject(w.Cluster), Text: fmt.Sprintf(format, args...)})
	}
	if orphans := in.orphans(state.Routes); len(orphans) > 0 {
		add("routes name a Gateway that does not exist: %s", model.Few(orphans, 5))
	}
	for _, class := range in.stray {
		add("the Ingresses of IngressClass %s are not served: its spec.parameters must name a Gateway of the class hanse, with its apiGroup and namespace", class)
	}
	for _, g := range in.gateways {
		for _, text := range g.problems(w.Clock.Now()) {
			add("%s: %s", g.referrer(), text)
		}
		for _, text := range g.controllerProblems() {
			out = append(out, model.SiteProblem{Code: model.ProblemControllerFailing, Subject: model.ControllerSubject(w.Cluster, "ingress"), Text: text})
		}
	}
	return out
}

// orphans returns the routes with a parent Gateway that no controller has, so that none writes their status. A cluster without Hanse's Gateways has none.
func (in *Ingress) orphans(routes []*Route) (out []string) {
	for _, r := range routes {
		for _, p := range r.Object.Parents {
			if len(in.gateways) > 0 && p.Kind == policy.RefGateway && !in.existing[p.Service()] {
				out = append(out, fmt.Sprintf("%s %s names %s", r.Object.Kind, r.Object.Path(), p.Service().Path()))
			}
		}
	}
	return out
}

// controllerProblems returns what the ingress controller reports. One that cannot write at all shows by a Service that is missing or lacks a port.
func (g servedGateway) controllerProblems() []string {
	switch {
	case g.Rejected.Reason != "" || len(g.Ports()) == 0 || g.Source.DeletionTimestamp != nil:
		return nil
	case g.service == nil || g.service.report.Error == "" && slices.ContainsFunc(g.Ports(), func(p int32) bool { return !slices.Contains(g.service.ports, p) }):
		return []string{fmt.Sprintf("%s: the ingress controller has not created or updated its Service: check that the controller runs, and read its log", g.referrer())}
	}
	return g.service.report.Problems
}

func (g servedGateway) problems(now time.Time) (out []string) {
	add := func(subject, text string) {
		if text != "" {
			out = append(out, subject+text)
		}
	}
	if add("", cmp.Or(g.Rejected, g.unresolved).Message); g.service != nil {
		add("", g.service.report.Error)
		if !g.service.Ready && g.Source.DeletionTimestamp == nil && now.Sub(g.Source.CreationTimestamp.Time) > startTime {
			add("", "it has no ready proxy: see its pods with the label "+LabelIngress)
		}
	}
	for i, f := range g.faults {
		add("listener "+g.Object.Listeners[i].Name+": ", cmp.Or(f.rejected, f.unresolved).Message)
	}
	for _, name := range g.Certificates() {
		c, _ := g.certificate(name)
		add("Secret "+name+": ", c.problem(now.Add(expiryNotice)))
	}
	return out
}

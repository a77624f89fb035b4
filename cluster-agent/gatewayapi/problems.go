package gatewayapi

import (
	"cmp"
	"fmt"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// expiryNotice is the time before its end date from which a certificate is reported. Renewal tools act earlier, also for certificates of six days.
const expiryNotice = 36 * time.Hour

// Problems returns why statuses are out of date, if they are, and the faults of Gateways that do not pass by themselves.
func (w *Writer) Problems() (out []model.SiteProblem) {
	add := func(text string) {
		out = append(out, model.SiteProblem{Code: model.ProblemKubernetes, Subject: model.ClusterSubject(w.Cluster), Text: text})
	}
	for i := range w.failures {
		if err := w.failures[i].Load(); err != nil && *err != nil {
			add((*err).Error())
		}
	}
	if in := w.State().Ingress; in != nil {
		for _, g := range in.gateways {
			for _, text := range g.problems(w.Clock.Now()) {
				add(fmt.Sprintf("%s: %s", g.referrer(), text))
			}
		}
	}
	return out
}

func (g servedGateway) problems(now time.Time) (out []string) {
	add := func(subject, text string) {
		if text != "" {
			out = append(out, subject+text)
		}
	}
	if add("", cmp.Or(g.Rejected, g.unresolved).Message); g.service != nil {
		add("", g.service.report.Error)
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

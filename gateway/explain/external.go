package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/policy"
)

// External tells how a service outside the federation is called.
type External struct {
	// Document is the name of the ExternalService that says so.
	Document string `json:"document"`
	// Steps are the addresses for these callers: each list is used while those before it cannot be connected to.
	Steps [][]string `json:"steps"`
	// Server tells how the server proves who it is.
	Server string `json:"server"`
	// Reason tells why the asking workload gets no way there; empty if it gets one.
	Reason string `json:"reason,omitempty"`
}

// external completes the explanation for a service outside the federation: nobody there has an identity, a gateway or a readiness to go by.
func (x *explainer) external() Explanation {
	p := x.port.External
	e := &External{Document: p.Name, Steps: [][]string{}, Server: "connections are plaintext, unless the workload itself uses TLS"}
	if id := p.Spec.SPIFFEID(); id != "" {
		b := x.foreignBundle(policy.TrustDomainOf(id))
		e.Server = fmt.Sprintf("it must have the SPIFFE ID %s (%s: %s); the client's proxy presents its workload certificate", id, b.TrustDomain, ForeignText(b))
		if len(b.Roots) == 0 {
			x.of.Fails = "the cluster has no root of trust domain " + b.TrustDomain
		}
	} else if t := p.Spec.TLS; t != nil {
		name, by := "the address's host name", "a CA that the agent's host trusts"
		if t.ServerName != "" {
			name = t.ServerName
		}
		if t.Roots != "" {
			by = "a CA listed in the ExternalService"
		}
		e.Server = fmt.Sprintf("its certificate must be valid for %s and signed by %s", name, by)
	}
	if name := p.Spec.ClientCertificate(); name != "" {
		e.Server += "; the client's proxy presents certificate " + name + " from its own files, and cannot connect without it"
	}
	if m := p.Spec.Match; m != nil {
		e.Steps = append(e.Steps, []string{"the address that a pod with an injected sidecar connects to, if it matches " + m.String() +
			" (public addresses need the pod annotation hanse.dev/capture)"})
	}
	for _, step := range p.Spec.StepsFor(x.port.Port.Number, x.in.Facts.Cluster, x.of.Locality) {
		e.Steps = append(e.Steps, texts(step))
	}
	if w := x.caller; w != nil {
		e.Reason = p.KeptOut(policy.ExternalCall{
			Cluster: x.in.Facts.Cluster, From: w.Locality, Namespace: w.Namespace, Identity: w.SPIFFEID(x.in.Facts.TrustDomain), Captured: w.CapturesPod(),
		})
	}
	x.of.External, x.of.Permissions = e, []Permission{}
	x.of.Traffic, x.of.Routes = x.traffic(), x.routes()
	x.of.Problems = append(x.of.Problems, slices.Concat(x.keptOut(), x.settled, x.trafficProblems())...)
	x.of.Summary = x.externalSummary()
	return x.of
}

func texts(step []policy.ExternalAddress) []string {
	out := make([]string, len(step))
	for i, a := range step {
		out[i] = a.String()
	}
	return out
}

// keptOut returns the caller's problems, with the reason why it gets no way there.
func (x *explainer) keptOut() []string {
	reason, problems := x.of.External.Reason, x.callerProblems()
	if reason == "" || slices.ContainsFunc(problems, func(p string) bool { return strings.Contains(p, reason) }) {
		return problems
	}
	return append([]string{"service " + reason}, problems...)
}

func (x *explainer) externalSummary() string {
	e := x.of.External
	var steps []string
	for _, s := range e.Steps {
		steps = append(steps, strings.Join(s, ", "))
	}
	text := "requests leave the federation for " + strings.Join(steps, ", and on connection failure for ")
	if x.of.Fails != "" {
		text = "requests fail: " + x.of.Fails
	}
	if e.Reason != "" || len(steps) == 0 {
		text = noDestination + "the service is external, and its ExternalService has no address for these clients"
	}
	if routes := x.routeNames(); routes != "" {
		return routes + " routes the requests; for its share to the service itself, " + text
	}
	return text
}

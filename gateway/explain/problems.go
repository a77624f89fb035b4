package explain

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// problems returns everything that stands in the way of calls, the gravest first.
func (x *explainer) problems() []string {
	return slices.Concat(x.callerProblems(), x.authorizationProblems(), x.permissionProblems(), x.localProblems(), x.settled, x.trustProblems(), x.gatewayProblems(),
		x.shiftProblems(), x.trafficProblems(), x.freshnessProblems(), x.workloadProblems(), x.policyProblems(), x.podProblems())
}

// callerProblems returns the problems of the callers themselves.
func (x *explainer) callerProblems() []string {
	out := x.callerFaults()
	if x.caller != nil && x.caller.Gateway != nil {
		out = append(out, fmt.Sprintf("%s is a gateway: it only forwards requests from other clusters and sends none of its own", x.q.Proxy))
	}
	for _, text := range x.upstreamProblems() {
		if !slices.Contains(out, text) {
			out = append(out, text)
		}
	}
	f := x.in.InForce
	if f == nil {
		return out
	}
	overdue := model.CertificateOverdue(time.Duration(f.CertificateSeconds * float64(time.Second)))
	if at := f.CertificateExpiresAt; at != nil && at.After(x.in.Now) && at.Before(x.in.Now.Add(overdue)) {
		out = append(out, fmt.Sprintf("the certificate of proxy %s expires at %s and was not renewed: see its log", x.q.Proxy, at.UTC().Format(time.RFC3339)))
	}
	if !f.Connected {
		out = append(out, fmt.Sprintf("proxy %s is not connected to its agent: its Envoy, if still running, uses the last configuration it received", x.q.Proxy))
	}
	for _, n := range f.Nacks {
		out = append(out, fmt.Sprintf("the Envoy of proxy %s rejected part of its configuration and keeps the last valid one: %s", x.q.Proxy, n.Reason))
	}
	if f.Connected && len(f.Nacks) == 0 && (f.Acknowledged < f.Derived || !f.Newest) {
		out = append(out, fmt.Sprintf("proxy %s has not applied this configuration yet: %s", x.q.Proxy, f.Reason))
	}
	return out
}

// podProblems returns what the callers' Kubernetes cluster lacks, but for what fails all calls.
func (x *explainer) podProblems() []string {
	if x.q.Proxy != "" {
		return nil
	}
	cutOff := func(p model.SiteProblem) bool { return p.Code == model.ProblemPodsCutOff }
	others := slices.DeleteFunc(slices.Clone(x.in.Pods), cutOff)
	return append(model.ProblemTexts(others), x.strictProblems()...)
}

func egressPort(k model.ServiceKey, p model.Port) snapshot.EgressPort {
	return snapshot.EgressPort{Service: k, Number: p.Number, UDP: p.Protocol == model.ProtocolUDP}
}

// calls reports whether the proxy offers its workload the service, or an egress gateway everybody.
func (x *explainer) calls() bool {
	if x.caller.Egress != nil {
		return x.port == nil || x.in.Facts.EgressPorts[egressPort(x.q.Service, x.port.Port)] != 0
	}
	return x.upstreams() > 0
}

// permissionProblems returns the reasons why nobody offers the service, or its port.
func (x *explainer) permissionProblems() []string {
	if x.portReason != "" {
		return []string{model.Text("service %s: %s", x.q.Service, x.portReason)}
	}
	if len(x.ports) > 0 {
		return nil
	}
	out := []string{}
	for _, p := range x.of.Permissions {
		if p.Reason != "" {
			out = append(out, p.Reason)
		}
	}
	if len(out) == 0 {
		out = append(out, model.Text("service %s has no endpoints: no workload in this cluster is registered for it, and there is no other member cluster", x.q.Service))
	}
	return out
}

// trustProblems reports servers whose trust domain this site does not trust: their handshakes fail.
func (x *explainer) trustProblems() []string {
	var out []string
	distrusted := x.distrusted()
	for _, cluster := range slices.Sorted(maps.Keys(distrusted)) {
		out = append(out, distrusted[cluster])
	}
	for _, o := range x.in.Origins {
		for _, text := range o.Refused {
			if strings.Contains(text, x.q.Service.Path()) || strings.Contains(text, model.RecordKey(x.q.Service)) {
				out = append(out, fmt.Sprintf("cluster %s: %s", o.Cluster, text))
			}
		}
	}
	return out
}

// gatewayProblems returns the problems of gateways of clusters that offer the service.
func (x *explainer) gatewayProblems() []string {
	if x.port == nil {
		return nil
	}
	var out []string
	offers := offering(x.port.Request)
	for _, cluster := range offers {
		if len(x.port.Request.Gateways[cluster]) == 0 {
			out = append(out, fmt.Sprintf("cluster %s exports the service, but has no known gateway: 'hanse check' shows if one was lost or has no relay, and 'hanse proxy --gateway' starts one", cluster))
		}
	}
	for _, g := range x.in.Gateways {
		if !slices.Contains(offers, g.Cluster) {
			continue
		}
		name := fmt.Sprintf("gateway %s of %s at %s", g.Gateway, g.Cluster, g.Address)
		switch {
		case g.Reachable == "bad":
			out = append(out, fmt.Sprintf("%s is unreachable (%s): "+
				"check that it is running and that no firewall blocks this cluster", name, ownProbes(g)))
		case g.Draining:
			out = append(out, fmt.Sprintf("%s is out of rotation: it is draining or not ready", name))
		case g.Degraded:
			out = append(out, fmt.Sprintf("the path to %s has much higher latency than before, or packet loss: requests use other clusters where possible", name))
		}
	}
	return out
}

func (x *explainer) freshnessProblems() []string {
	var out []string
	for _, p := range x.of.Permissions {
		o, known := x.origin(p.Cluster)
		if !p.Offered || !known {
			continue
		}
		if o.Stale {
			out = append(out, fmt.Sprintf("the exports of cluster %s are stale: its agent has been silent for %s; check that it is running and can reach a node", o.Cluster, age(o.AgeSeconds)))
		}
		out = append(out, o.Held...)
	}
	return out
}

// workloadProblems returns the problems of this cluster's own workloads that serve the port.
func (x *explainer) workloadProblems() []string {
	var out []string
	if x.port == nil {
		return nil
	}
	for _, w := range x.port.Own {
		if !w.Available() {
			out = append(out, fmt.Sprintf("workload %s of this cluster %s", w.ID, stateText(w, x.in.Now)))
		}
	}
	return out
}

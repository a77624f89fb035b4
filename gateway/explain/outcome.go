package explain

import (
	"fmt"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// fails returns the first reason why all calls fail that have somewhere to go; empty if none is known. Calls that are refused, or tried at what is known to be
// bad, have a summary of their own.
func (x *explainer) fails(now route.Assignment) string {
	if len(now.Priorities) == 0 {
		return ""
	}
	if own := x.callerFaults(); len(own) > 0 {
		return own[0]
	}
	first := shares(now)
	if distrusted := x.distrusted(); !slices.ContainsFunc(first, func(s CallShare) bool { return distrusted[s.Cluster] == "" }) {
		return distrusted[first[0].Cluster]
	}
	return ""
}

// callerFaults returns what fails the callers' calls wherever they are sent.
func (x *explainer) callerFaults() []string {
	var out []string
	if x.q.Proxy == "" {
		for _, p := range x.in.Pods {
			if p.Code == model.ProblemPodsCutOff {
				out = append(out, p.Text)
			}
		}
		return out
	}
	if x.caller.Role() == model.RoleSidecar && !x.calls() {
		out = append(out, fmt.Sprintf("proxy %s does not expose the service to its workload: start it with an --upstream for the service, or with --open-http or --vips", x.q.Proxy))
	}
	if x.caller.Egress != nil && !x.calls() {
		out = append(out, fmt.Sprintf("egress gateway %s does not expose the port: no egress port is allocated for it; check that this cluster imports the service", x.q.Proxy))
	}
	if wrong := x.upstreamProblems(); len(wrong) > 0 && len(wrong) == x.upstreams() {
		out = append(out, wrong...)
	}
	if f := x.in.InForce; f != nil && f.CertificateExpiresAt != nil && !f.CertificateExpiresAt.After(x.in.Now) {
		out = append(out, fmt.Sprintf("the certificate of proxy %s expired at %s, so peers reject its connections; its log shows why it is not renewed",
			x.q.Proxy, f.CertificateExpiresAt.UTC().Format(time.RFC3339)))
	}
	return out
}

// upstreamProblems returns why upstreams of the caller for the service cannot be called.
func (x *explainer) upstreamProblems() []string {
	var out []string
	if x.in.Own != nil {
		for _, p := range x.in.Own.Problems {
			if p.Related == model.RecordKey(x.q.Service) {
				out = append(out, p.Text)
			}
		}
	}
	return out
}

// upstreams counts the caller's ways to the service: those that it declares, and those to all services.
func (x *explainer) upstreams() int {
	n := 0
	if x.caller.Open != nil || x.caller.Capture != nil {
		n++
	}
	for _, u := range x.caller.Upstreams {
		if snapshot.ServiceOf(u, x.caller) == x.q.Service {
			n++
		}
	}
	return n
}

// works reports whether calls get through: whether they go to endpoints that are not known to be bad, of a cluster that is trusted and does not refuse them.
func (x *explainer) works(a route.Assignment) bool {
	distrusted := x.distrusted()
	return len(a.Priorities) > 0 && role(0, a.Priorities[0]) != roleBad && slices.ContainsFunc(shares(a), func(s CallShare) bool {
		return distrusted[s.Cluster] == "" && !x.refused([]CallShare{s})
	})
}

// distrusted returns the clusters that offer the service and whose trust domain this site does not trust, with what to do: handshakes with them fail.
func (x *explainer) distrusted() map[model.ClusterName]string {
	out := map[model.ClusterName]string{}
	for _, p := range x.of.Permissions {
		domain := x.in.Facts.Members[p.Cluster].TrustDomain
		believed := slices.ContainsFunc(x.in.Facts.Bundles, func(b model.Bundle) bool { return b.TrustDomain == domain })
		if p.Offered && !believed && domain != "" {
			out[p.Cluster] = fmt.Sprintf("this cluster has no trusted bundle for trust domain %s (cluster %s): every TLS handshake with that cluster fails; see 'hanse trust list'", domain, p.Cluster)
		}
	}
	return out
}

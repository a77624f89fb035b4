package snapshot

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
)

// Build derives a snapshot. It changes none of its inputs; their order does not matter. The snapshot and a Memory share lists and maps with them,
// which therefore must not be changed any more.
func Build(in Inputs) *Snapshot { return new(Memory).Build(in) }

func (b *builder) build() *Snapshot {
	b.derive()
	b.renew()
	parts := b.memory.replace()
	for d := range b.memory.troubled {
		b.problems = append(b.problems, d.problems...)
	}
	ports := b.withRules(parts.ports)
	s := &Snapshot{
		Index: b.in.Index, Federation: b.in.Federation, Cluster: b.in.Cluster, TrustDomain: b.in.TrustDomain,
		Services: ports, Passthrough: parts.passthrough, Terminated: parts.terminated, Workloads: b.workloadParts(),
		Namespaces: b.namespaces(), Trust: b.trust(), Routes: b.memory.routing.statuses, Consumers: b.memory.routing.consumers,
		Served: parts.served, Unserved: b.unserved(), Pods: b.in.Capture.Pods, Addresses: b.in.Capture.Addresses, VIPs: b.memory.vips,
		Forwards: b.in.Capture.Forwards, Neighbourhoods: b.in.Capture.Neighbourhoods, Extent: b.in.Capture.Extent,
		Ingresses: b.withAccess(b.memory.routing.ingresses),
	}
	if len(b.in.Withdrawn) > 0 {
		s.Withdrawn = b.in.Withdrawn
	}
	s.Shared, s.Relays, s.Proxied = b.in.Shared, b.in.Relays, b.in.Proxied
	s.RemoteGateways = b.remoteGateways()
	s.Isolation = b.in.Isolation
	b.isolationProblems(ports)
	reached := b.reaches()
	b.policyProblems(reached)
	b.bypassProblems(reached)
	b.unmatchedProblems()
	s.Problems = uncountedOnce(model.SortProblems(b.problems))
	return s
}

// builder holds the state of one derivation.
type builder struct {
	in     *Inputs
	memory *Memory
	// sameRules, retargeted and routeChanges tell which of the remembered parts are still valid.
	sameRules    bool
	retargeted   retargeted
	routeChanges routeChanges
	// servers caches serversOf. It holds the ports for which clusters' limits are divided, and no others.
	servers  map[servedPort]servers
	problems []model.SiteProblem
	// flows has the keys of in.Shifts by service, once it is needed.
	flows map[model.ServiceKey][]route.Flow
}

// problem notes an input that could not be turned into configuration.
func (b *builder) problem(code model.ProblemCode, subject, format string, args ...any) {
	b.problems = append(b.problems, model.SiteProblem{Code: code, Subject: subject, Text: model.Text(format, args...)})
}

// byID sorts workloads. Those of one service are sorted among themselves only: to sort all pods of a cluster would be the greatest part of a
// build.
func byID(ws []*model.Workload) {
	slices.SortFunc(ws, func(a, b *model.Workload) int { return strings.Compare(a.ID, b.ID) })
}

// localities returns the localities of all proxies, gateways included, sorted, each once. Workloads without an Envoy have none.
func localities(ws []model.Workload) []model.Locality {
	seen := map[model.Locality]bool{}
	for i := range ws {
		if !ws[i].Plain {
			seen[ws[i].Locality] = true
		}
	}
	return slices.SortedFunc(maps.Keys(seen), model.Locality.Compare)
}

// sortedGateways returns a copy with the gateways of each cluster sorted: once here rather than in every assignment.
func sortedGateways(in map[model.ClusterName][]route.GatewayPoint) map[model.ClusterName][]route.GatewayPoint {
	out := make(map[model.ClusterName][]route.GatewayPoint, len(in))
	for c, points := range in {
		points = slices.Clone(points)
		route.SortPoints(points)
		out[c] = points
	}
	return out
}

// trust keeps one bundle per domain, the newest, and drops those without roots: nothing could be verified against them.
func (b *builder) trust() *Trust {
	t := &Trust{System: b.in.System, Revoked: b.in.Revoked, Foreign: b.memory.rules.foreign}
	for _, bundle := range b.in.Bundles {
		if len(bundle.Roots) == 0 {
			b.problem(model.ProblemBundleRefused, model.TrustSubject(bundle.TrustDomain), "bundle of trust domain %q has no root certificates: its workloads are not trusted", bundle.TrustDomain)
			continue
		}
		t.Bundles = append(t.Bundles, bundle)
	}
	slices.SortFunc(t.Bundles, compareBundles)
	t.Bundles = slices.CompactFunc(t.Bundles, func(x, y model.Bundle) bool { return x.TrustDomain == y.TrustDomain })
	return t
}

// compareBundles orders by domain, the newest first; equally new ones by content, so that the choice among them is stable.
func compareBundles(x, y model.Bundle) int {
	return cmp.Or(strings.Compare(x.TrustDomain, y.TrustDomain), cmp.Compare(y.Sequence, x.Sequence), slices.CompareFunc(x.Roots, y.Roots, bytes.Compare))
}

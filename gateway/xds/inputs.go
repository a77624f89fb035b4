package xds

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// The input sections are the only code that reads the snapshot. Those of a part that does not exist return nil.
type (
	siteInput       struct{}
	trustInput      struct{}
	namespacesInput struct{}
	withdrawalInput struct{ snapshot.Listener }
	// workloadInput leaves out what the workload's health checks say, which changes often, and only in the configuration of its clients.
	workloadInput struct{ id string }
	// portsInput lists the SNIs of all service ports but the local ones, and externalsInput the ports of the services outside the federation.
	portsInput     struct{}
	externalsInput struct{}
	// portInput is a service port without its endpoints, serviceInput all ports of a service likewise, and endpointsInput a port with its endpoints.
	portInput      struct{ sni string }
	serviceInput   struct{ model.ServiceKey }
	endpointsInput struct{ sni string }
	// shiftedInput has the assignments of a client's shifted requests, by SNI.
	shiftedInput struct{ client string }
	// isolationInput has the clients of a Service's isolated ports.
	isolationInput struct{ service model.ServiceKey }
	// consumerInput is a namespace if it has consumer routes, and otherwise empty.
	consumerInput struct{ namespace string }
	// servedInput is a snapshot.Served, with a Service or without, and podInput a captured pod.
	servedInput struct{ sni string }
	podInput    struct{ id string }
	// addressInput is an address that pods or VMs connect to, by its capture.Key, and shardInput lists those of services in a shard.
	addressInput struct {
		pod bool
		key string
	}
	shardInput struct {
		pod   bool
		shard byte
	}
	// forwardsInput has the forwarded ports of an address, by its capture.Key, and neighbourhoodsInput the ranges with captured pods.
	forwardsInput       struct{ key string }
	neighbourhoodsInput struct{}
	extentInput         struct{}
	// exportsInput lists the SNIs that gateways accept.
	exportsInput     struct{}
	passthroughInput struct{ sni string }
	terminatedInput  struct{ sni string }
)

// site names the cluster that a snapshot belongs to.
type site struct {
	federation, trustDomain string
	cluster                 model.ClusterName
}

func (s site) envoySNI() string  { return model.EnvoySNI(s.cluster, s.federation) }
func (s site) egressSNI() string { return model.EgressSNI(s.cluster, s.federation) }

// exports holds the SNIs whose connections gateways forward, and those that they terminate.
type exports struct{ passthrough, terminated []string }

func (b *builder) site() site                            { return use(b, siteInput{}) }
func (b *builder) trusted() snapshot.Trust               { return use(b, trustInput{}) }
func (b *builder) withdrawn(l snapshot.Listener) uint64  { return use(b, withdrawalInput{l}) }
func (b *builder) port(sni string) *snapshot.ServicePort { return use(b, portInput{sni}) }

func (b *builder) ports(snis list, consumer string) (out []*snapshot.ServicePort) {
	for _, sni := range snis.items() {
		out = append(out, b.port(sni).From(consumer))
	}
	return out
}

func (siteInput) build(b *builder) site {
	s := b.graph.snapshot
	return site{s.Federation, s.TrustDomain, s.Cluster}
}

func (trustInput) build(b *builder) snapshot.Trust {
	if t := b.graph.snapshot.Trust; t != nil {
		return *t
	}
	return snapshot.Trust{}
}

func (namespacesInput) build(b *builder) []*snapshot.NamespaceEgress {
	return b.graph.snapshot.Namespaces
}

func (in isolationInput) build(b *builder) map[capture.Socket]capture.Clients {
	return b.graph.snapshot.Isolation[in.service]
}

func (in withdrawalInput) build(b *builder) uint64 { return b.graph.snapshot.Withdrawn[in.Listener] }

func (in workloadInput) build(b *builder) *snapshot.Workload {
	w := b.graph.snapshot.Workload(in.id)
	if w == nil {
		return nil
	}
	out := *w
	out.Health = model.WorkloadHealth{LeftOut: w.Health.LeftOut}
	return &out
}

func (in consumerInput) build(b *builder) string {
	if b.graph.snapshot.Consumers[in.namespace] {
		return in.namespace
	}
	return ""
}

func (portsInput) build(b *builder) []string {
	return slices.DeleteFunc(keys(b.graph.snapshot.Services, portSNI), func(sni string) bool { return strings.HasSuffix(sni, capture.LocalSuffix) })
}

func (externalsInput) build(b *builder) []*snapshot.ServicePort {
	return portsWhere(b.graph.snapshot, func(sp *snapshot.ServicePort) bool { return sp.External != nil })
}

func (in serviceInput) build(b *builder) []*snapshot.ServicePort {
	return snapshot.PortsOfName(portsWhere(b.graph.snapshot, func(sp *snapshot.ServicePort) bool { return sp.Service == in.ServiceKey }), false)
}

func (in portInput) build(b *builder) *snapshot.ServicePort {
	return withoutEndpoints(named(b.graph.snapshot.Services, in.sni, portSNI))
}

func (in endpointsInput) build(b *builder) *snapshot.ServicePort {
	return named(b.graph.snapshot.Services, in.sni, portSNI)
}

func (in shiftedInput) build(b *builder) map[string]route.Assignment {
	var out map[string]route.Assignment
	for _, sp := range b.graph.snapshot.Services {
		if a, ok := sp.Shifted[in.client]; ok {
			if out == nil {
				out = map[string]route.Assignment{}
			}
			out[sp.SNI] = a
		}
	}
	return out
}

func (exportsInput) build(b *builder) exports {
	s := b.graph.snapshot
	return exports{keys(s.Passthrough, passthroughSNI), keys(s.Terminated, terminatedSNI)}
}

func (in passthroughInput) build(b *builder) *snapshot.Passthrough {
	return named(b.graph.snapshot.Passthrough, in.sni, passthroughSNI)
}

func (in terminatedInput) build(b *builder) *snapshot.Terminated {
	return named(b.graph.snapshot.Terminated, in.sni, terminatedSNI)
}

func (in servedInput) build(b *builder) *snapshot.Served {
	return cmp.Or(named(b.graph.snapshot.Served, in.sni, servedSNI), named(b.graph.snapshot.Unserved, in.sni, servedSNI))
}

func (in podInput) build(b *builder) *capture.Pod { return b.graph.snapshot.Pods.At(in.id) }

func (in addressInput) build(b *builder) *capture.Address {
	return addressesOf(b.graph.snapshot, in.pod).At(in.key)
}

func (in forwardsInput) build(b *builder) capture.Forwards {
	return *cmp.Or(b.graph.snapshot.Forwards.At(in.key), new(capture.Forwards))
}

func (neighbourhoodsInput) build(b *builder) (out []netip.Prefix) {
	for _, text := range b.graph.snapshot.Neighbourhoods.Names() {
		out = append(out, netip.MustParsePrefix(text))
	}
	return out
}

func (extentInput) build(b *builder) *capture.Extent { return b.graph.snapshot.Extent }

func (in shardInput) build(b *builder) (out []*capture.Address) {
	for _, a := range addressesOf(b.graph.snapshot, in.pod).Prefixed(string([]byte{in.shard})) {
		if !a.Service.IsZero() {
			out = append(out, a)
		}
	}
	return out
}

func addressesOf(s *snapshot.Snapshot, pod bool) capture.Addresses {
	if pod {
		return s.Addresses
	}
	return s.VIPs
}

// changedCapture adds the input sections of capturing proxies to those of changedInputs.
func changedCapture(prev, next *snapshot.Snapshot, out map[any]bool) {
	served := func(s *snapshot.Served) { out[servedInput{s.SNI}] = true }
	differing(prev.Served, next.Served, servedSNI, served)
	differing(prev.Unserved, next.Unserved, servedSNI, served)
	for id := range next.Pods.Changed(prev.Pods) {
		out[podInput{id}] = true
	}
	if prev.Extent != next.Extent {
		out[extentInput{}] = true
	}
	for key := range next.Forwards.Changed(prev.Forwards) {
		out[forwardsInput{key}] = true
	}
	for _, pod := range []bool{false, true} {
		for key := range addressesOf(next, pod).Changed(addressesOf(prev, pod)) {
			out[addressInput{pod, key}], out[shardInput{pod, key[0]}] = true, true
		}
	}
}

// changedInputs returns the input sections that may differ between two snapshots. A part that has not changed is the same pointer in both.
func changedInputs(prev, next *snapshot.Snapshot) map[any]bool {
	out := map[any]bool{siteInput{}: true, trustInput{}: true, namespacesInput{}: true, neighbourhoodsInput{}: true, relaysInput{}: true, proxiedInput{}: true}
	for _, s := range []*snapshot.Snapshot{prev, next} {
		for n := range s.Consumers {
			if prev.Consumers[n] != next.Consumers[n] {
				out[consumerInput{n}] = true
			}
		}
		for k := range s.Isolation {
			out[isolationInput{service: k}] = true
		}
		for l := range s.Withdrawn {
			if prev.Withdrawn[l] != next.Withdrawn[l] {
				out[withdrawalInput{l}] = true
			}
		}
	}
	differing(prev.Workloads, next.Workloads, func(w *snapshot.Workload) string { return w.ID }, func(w *snapshot.Workload) { out[workloadInput{w.ID}] = true })
	if differing(prev.Services, next.Services, portSNI, func(sp *snapshot.ServicePort) {
		out[portInput{sp.SNI}], out[endpointsInput{sp.SNI}], out[serviceInput{sp.Service}] = true, true, true
		for client := range sp.Shifted {
			out[shiftedInput{client}] = true
		}
		if sp.External != nil {
			out[externalsInput{}] = true
		}
	}) {
		out[portsInput{}] = true
	}
	passed := differing(prev.Passthrough, next.Passthrough, passthroughSNI, func(p *snapshot.Passthrough) { out[passthroughInput{p.SNI}] = true })
	if differing(prev.Terminated, next.Terminated, terminatedSNI, func(t *snapshot.Terminated) { out[terminatedInput{t.SNI}] = true }) || passed {
		out[exportsInput{}] = true
	}
	changedCapture(prev, next, out)
	changedIngresses(prev, next, out)
	changedShared(prev, next, out)
	return out
}

// differing visits the parts that only one of two sorted lists has, and reports whether the lists have different keys.
func differing[T any](prev, next []*T, key func(*T) string, visit func(*T)) (rekeyed bool) {
	resource.Differing(prev, next, key, func(was, is *T) {
		rekeyed = rekeyed || was == nil || is == nil
		visit(cmp.Or(was, is))
		visit(cmp.Or(is, was))
	})
	return rekeyed
}

func servedSNI(s *snapshot.Served) string           { return s.SNI }
func portSNI(sp *snapshot.ServicePort) string       { return sp.SNI }
func passthroughSNI(p *snapshot.Passthrough) string { return p.SNI }
func terminatedSNI(t *snapshot.Terminated) string   { return t.SNI }

func keys[T any](list []*T, key func(*T) string) []string {
	out := make([]string, len(list))
	for i, part := range list {
		out[i] = key(part)
	}
	return out
}

// named returns the part of a sorted list that has a key, or nil.
func named[T any](list []*T, name string, key func(*T) string) *T {
	if i, ok := slices.BinarySearchFunc(list, name, func(part *T, name string) int { return strings.Compare(key(part), name) }); ok {
		return list[i]
	}
	return nil
}

func portsWhere(s *snapshot.Snapshot, match func(*snapshot.ServicePort) bool) (out []*snapshot.ServicePort) {
	for _, sp := range s.Services {
		if match(sp) {
			out = append(out, withoutEndpoints(sp))
		}
	}
	return out
}

func withoutEndpoints(sp *snapshot.ServicePort) *snapshot.ServicePort {
	if sp == nil {
		return nil
	}
	out := *sp
	out.Assignments = nil
	out.Shifted = nil
	return &out
}

package xds

import (
	"cmp"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// The input sections of an ingress. They are separate, so that a changed route rebuilds only its own hosts.
type (
	// ingressInput is an ingress without the routes of its listeners.
	ingressInput struct{ gateway model.ServiceKey }
	// hostNamesInput lists the hosts of a listener, and hostInput is one of them.
	hostNamesInput struct{ listenerKey }
	hostInput      struct {
		listenerKey
		name string
	}
)

// listenerKey identifies a listener of a Gateway.
type listenerKey struct {
	gateway model.ServiceKey
	id      string
}

func (k listenerKey) hosts(s *snapshot.Snapshot) []*snapshot.IngressHost {
	if l := s.Ingress(k.gateway).Listener(k.id); l != nil {
		return l.Hosts
	}
	return nil
}

func (in ingressInput) build(b *builder) *snapshot.Ingress {
	whole := b.graph.snapshot.Ingress(in.gateway)
	if whole == nil {
		return nil
	}
	out := *whole
	out.Listeners = nil
	for _, l := range whole.Listeners {
		out.Listeners = append(out.Listeners, &snapshot.IngressListener{ListenerObject: l.ListenerObject, Conflicted: l.Conflicted})
	}
	return &out
}

func (in hostNamesInput) build(b *builder) []string {
	return keys(in.hosts(b.graph.snapshot), ingressHostName)
}

func (in hostInput) build(b *builder) *snapshot.IngressHost {
	return named(in.hosts(b.graph.snapshot), in.name, ingressHostName)
}

func ingressHostName(h *snapshot.IngressHost) string { return h.Name }

// changedIngresses adds the input sections of ingresses to those of changedInputs.
func changedIngresses(prev, next *snapshot.Snapshot, out map[any]bool) {
	for _, in := range slices.Concat(prev.Ingresses, next.Ingresses) {
		gateway := in.Gateway.Key
		if prev.Ingress(gateway) == next.Ingress(gateway) {
			continue
		}
		out[ingressInput{gateway}] = true
		for _, l := range in.Listeners {
			k := listenerKey{gateway, l.ID()}
			resource.Differing(k.hosts(prev), k.hosts(next), ingressHostName, func(was, is *snapshot.IngressHost) {
				out[hostNamesInput{k}], out[hostInput{k, cmp.Or(was, is).Name}] = true, true
			})
		}
	}
}

package snapshot

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/policy"
)

// Host returns the listener's hostname, or * if it has none.
func (l *IngressListener) Host() string { return cmp.Or(l.Hostname, policy.Any) }

// ListenerFor returns the listener that gets the traffic for a host name at a port, or nil.
func (in *Ingress) ListenerFor(port int32, host string) *IngressListener {
	for name := range widening(host) {
		if i := slices.IndexFunc(in.Listeners, func(l *IngressListener) bool { return l.Port == port && l.Host() == name && l.Distinct() }); i >= 0 {
			return in.Listeners[i]
		}
	}
	return nil
}

// HostFor returns the entry of Hosts that gets the traffic for a host name, or nil.
func (l *IngressListener) HostFor(host string) *IngressHost {
	for name := range widening(host) {
		if i, ok := slices.BinarySearchFunc(l.Hosts, name, func(h *IngressHost, name string) int { return strings.Compare(h.Name, name) }); ok {
			return l.Hosts[i]
		}
	}
	return nil
}

// widening yields a host name or wildcard, and then each wildcard that covers it, from the longest to *.
func widening(name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for next := name; yield(next) && next != policy.Any; {
			_, parent, _ := strings.Cut(strings.TrimPrefix(next, "*."), ".")
			next = strings.TrimSuffix("*."+parent, ".")
		}
	}
}

// CoversHost reports whether a host name or wildcard matches all that another one does.
func CoversHost(wide, name string) bool {
	suffix, wildcard := strings.CutPrefix(wide, "*")
	return wide == name || wildcard && strings.HasSuffix(name, suffix)
}

// intersect returns the names that match both a listener's host and one of a route's hostnames, of which none means all.
func intersect(listener string, route []string) (out []string) {
	if len(route) == 0 {
		return []string{listener}
	}
	for _, name := range route {
		if CoversHost(name, listener) {
			name = listener
		}
		if CoversHost(listener, name) && !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return out
}

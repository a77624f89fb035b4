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

package proxy

import (
	"net/netip"

	"github.com/hanse-mesh/hanse/gateway/xds"
)

// SetRelaySocket records the Unix socket at which a relay's proxy takes connections from its Envoy.
func (s *State) SetRelaySocket(path string) {
	s.change(func(c *Configuration) { c.own = xds.RelayResources(path) })
}

// SetForwarder records the adapt.Adapter.Forward of the proxy. It runs with the state locked.
func (s *State) SetForwarder(forward func([]netip.AddrPort) map[netip.AddrPort]netip.AddrPort) {
	s.change(func(*Configuration) { s.adapter.Forward = forward })
}

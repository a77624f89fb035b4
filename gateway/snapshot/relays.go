package snapshot

import (
	"net/netip"

	"github.com/hanse-mesh/hanse/api/model"
)

// GatewayAddress returns the address at which a gateway is reached from inside its site; false if it binds to no IP address.
func GatewayAddress(w *model.Workload) (host string, port uint16, ok bool) {
	at, err := netip.ParseAddrPort(w.Gateway.Bind)
	if at.Addr().IsUnspecified() {
		return w.Address, at.Port(), true
	}
	return at.Addr().String(), at.Port(), err == nil
}

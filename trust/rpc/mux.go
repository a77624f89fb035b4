package rpc

import (
	"context"
	"crypto/tls"
	"net"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/trust/identity"
)

// Route is the listener of one server on a shared port. Its connections have completed their TLS handshake.
type Route struct {
	*handOver
	protocol string
	config   *tls.Config
}

// NewRoute returns a route for clients that offer an ALPN protocol with the given prefix. Only config verifies them.
func NewRoute(address net.Addr, protocol string, config *tls.Config) *Route {
	return &Route{handOver: newHandOver(address, 0, 0), protocol: protocol, config: config}
}

// Serve feeds the route from a port of its own until ctx ends.
func (r *Route) Serve(ctx context.Context, l net.Listener) error {
	return Mux{Routes: []*Route{r}, Default: r}.Serve(ctx, l)
}

// Mux shares a port among servers. It selects by ALPN before the handshake, so each server keeps its own rules for client certificates.
type Mux struct {
	// Routes are in order of precedence. Default takes clients that match none of them.
	Routes  []*Route
	Default *Route
}

// Serve passes each connection to its route until ctx ends, and then closes l.
func (m Mux) Serve(ctx context.Context, l net.Listener) error {
	l = identity.Listen(l, &tls.Config{MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true, GetConfigForClient: m.configFor})
	return acceptAll(ctx, l, func(conn net.Conn) {
		m.route(conn.(*tls.Conn).ConnectionState().NegotiatedProtocol).hand(conn)
	})
}

// configFor fails the handshake for a server that has stopped, so that its clients know that no request was sent.
func (m Mux) configFor(hello *tls.ClientHelloInfo) (*tls.Config, error) {
	r := m.route(hello.SupportedProtos...)
	select {
	case <-r.closed:
		return nil, net.ErrClosed
	default:
		return r.config, nil
	}
}

func (m Mux) route(offered ...string) *Route {
	for _, r := range m.Routes {
		if slices.ContainsFunc(offered, func(p string) bool { return strings.HasPrefix(p, r.protocol) }) {
			return r
		}
	}
	return m.Default
}

package rpc

import (
	"context"
	"net"
	"time"

	"github.com/hanse-mesh/hanse/internal/connect"
)

// proxyDialer makes TCP connections to federation nodes and agents, through their HTTP proxy or else directly. The server is verified by its certificate
// either way.
type proxyDialer struct {
	proxies   connect.Proxies
	headStart time.Duration
}

var environmentDialer = proxyDialer{connect.FromEnvironment, connect.ProxyHeadStart}

func (w proxyDialer) dial(ctx context.Context, address string) (net.Conn, error) {
	return w.proxies.ProxyFirst(ctx, address, w.headStart, func(ctx context.Context) (net.Conn, error) { return dialDirect(ctx, address) })
}

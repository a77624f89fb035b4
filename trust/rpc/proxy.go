package rpc

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/hanse-mesh/hanse/internal/connect"
)

// proxyHeadStart is the time that the environment's HTTP proxy has before the address is tried directly as well.
const proxyHeadStart = 2 * time.Second

// proxyDialer makes TCP connections to federation nodes and agents. HTTPS_PROXY and NO_PROXY of the environment count, as for every program; but in
// many companies NO_PROXY does not know a new address of the internal network, and the proxy lets nobody in there. So where the proxy does not help,
// a direct connection is tried as well: the server is verified by its certificate either way.
type proxyDialer struct {
	// proxyFor is http.ProxyFromEnvironment, which reads the environment once.
	proxyFor  func(*http.Request) (*url.URL, error)
	headStart time.Duration
}

var environmentDialer = proxyDialer{http.ProxyFromEnvironment, proxyHeadStart}

func (w proxyDialer) dial(ctx context.Context, address string) (net.Conn, error) {
	proxy, err := w.proxyFor(&http.Request{URL: &url.URL{Scheme: "https", Host: address}})
	if err != nil {
		return nil, fmt.Errorf("HTTPS_PROXY in the environment: %w", err)
	}
	if proxy == nil {
		return dialDirect(ctx, address)
	}
	conn, _, errs := connect.Race(ctx, w.headStart,
		func(ctx context.Context) (net.Conn, error) { return connect.Through(ctx, proxy, address) },
		func(ctx context.Context) (net.Conn, error) { return dialDirect(ctx, address) })
	if conn == nil {
		return nil, fmt.Errorf("%w; connecting through %s (HTTPS_PROXY) also failed: %w (use NO_PROXY to bypass the proxy)", errs[1], proxy.Redacted(), errs[0])
	}
	return conn, nil
}

package connect

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"
)

// directHeadStart is the time that a direct connection has before the proxy is tried too. A distant gateway still wins, since the proxy's way is as long.
const directHeadStart = 300 * time.Millisecond

// Proxies returns the HTTP proxy for an address, or nil.
type Proxies func(address string) *url.URL

// DirectFirst connects to a gateway directly, and through its proxy, if it has one, when that does not work. Many sites set HTTPS_PROXY for the
// federation's nodes only. p may be nil. host is that of ThroughByName.
func (p Proxies) DirectFirst(
	ctx context.Context, address, host string, direct Dial,
) (conn net.Conn, proxied bool, err error) {
	var proxy *url.URL
	if p != nil {
		proxy = p(address)
	}
	if proxy == nil {
		conn, err = direct(ctx)
		return conn, false, err
	}
	conn, way, errs := Race(ctx, directHeadStart, direct, func(ctx context.Context) (net.Conn, error) {
		return ThroughByName(ctx, proxy, address, host)
	})
	if conn == nil {
		return nil, false, &Unreachable{proxy, errs[0], errs[1]}
	}
	return conn, way == 1, nil
}

// nameHeadStart is the time that a proxy has for a host name before it is asked for the IP address too.
const nameHeadStart = 500 * time.Millisecond

// ThroughByName is Through for an address that was resolved from host, which may be empty. It asks for the name,
// because most proxies allow destinations by name. It falls back to the address for a proxy that allows only
// addresses, or cannot resolve the name.
func ThroughByName(ctx context.Context, proxy *url.URL, address, host string) (net.Conn, error) {
	if host == "" {
		return Through(ctx, proxy, address)
	}
	_, port, _ := net.SplitHostPort(address)
	conn, _, errs := Race(ctx, nameHeadStart,
		func(ctx context.Context) (net.Conn, error) { return Through(ctx, proxy, net.JoinHostPort(host, port)) },
		func(ctx context.Context) (net.Conn, error) { return Through(ctx, proxy, address) })
	// The error of the form that the proxy allows is the one that names the cause.
	if refusal, ok := errors.AsType[*Refusal](errs[0]); ok && refusal.Code == http.StatusForbidden {
		return nil, errs[1]
	}
	return conn, errs[0]
}

// Unreachable is the error for an address that is reached neither directly nor through its proxy.
type Unreachable struct {
	Proxy           *url.URL
	Direct, Proxied error
}

func (u *Unreachable) Error() string {
	return fmt.Sprintf("%v; connecting through %s (HTTPS_PROXY) also failed: %v", u.Direct, u.Proxy.Host, u.Proxied)
}

package connect

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"time"
)

// directHeadStart is the time that a direct connection has before the proxy is tried too. A distant gateway still wins, since the proxy's way is as long.
const directHeadStart = 300 * time.Millisecond

// Proxies returns the HTTP proxy for an address, or nil.
type Proxies func(address string) *url.URL

// DirectFirst connects to a gateway directly, and through its proxy, if it has one, when that does not work. Many sites set HTTPS_PROXY for the
// federation's nodes only. p may be nil.
func (p Proxies) DirectFirst(ctx context.Context, address string, direct Dial) (conn net.Conn, proxied bool, err error) {
	var proxy *url.URL
	if p != nil {
		proxy = p(address)
	}
	if proxy == nil {
		conn, err = direct(ctx)
		return conn, false, err
	}
	conn, way, errs := Race(ctx, directHeadStart, direct, func(ctx context.Context) (net.Conn, error) { return Through(ctx, proxy, address) })
	if conn == nil {
		return nil, false, &Unreachable{proxy, errs[0], errs[1]}
	}
	return conn, way == 1, nil
}

// Unreachable is the error for an address that is reached neither directly nor through its proxy.
type Unreachable struct {
	Proxy           *url.URL
	Direct, Proxied error
}

func (u *Unreachable) Error() string {
	return fmt.Sprintf("%v; connecting through %s (HTTPS_PROXY) also failed: %v", u.Direct, u.Proxy.Host, u.Proxied)
}

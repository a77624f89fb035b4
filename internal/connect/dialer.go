package connect

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"time"
)

// attemptDelay is the head start of each address of a name over the next one (RFC 8305, section 5).
const attemptDelay = 250 * time.Millisecond

// Dialer is a net.Dialer that races the addresses of a name. net.Dialer tries those of one family in turn, so that a
// first address that drops packets uses up the caller's timeout.
type Dialer net.Dialer

// TCP connects to an address with a Dialer that has no options.
func TCP(ctx context.Context, address string) (net.Conn, error) {
	return new(Dialer).DialContext(ctx, "tcp", address)
}

// TLS is TCP followed by a handshake. The server name defaults to the host of the address.
func TLS(ctx context.Context, address string, config *tls.Config) (net.Conn, error) {
	raw, err := TCP(ctx, address)
	if err != nil {
		return nil, err
	}
	if config.ServerName == "" {
		config = config.Clone()
		config.ServerName, _, _ = net.SplitHostPort(address)
	}
	conn := tls.Client(raw, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		return nil, err
	}
	return conn, nil
}

// DialContext returns the first connection to one of the host's addresses, or the error of the first address.
func (d *Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	plain := (*net.Dialer)(d)
	host, port, _ := net.SplitHostPort(address)
	if _, err := netip.ParseAddr(host); err == nil || host == "" || network != "tcp" {
		return plain.DialContext(ctx, network, address)
	}
	if d.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, d.Timeout)
		defer cancel()
	}
	found, err := d.Resolver.LookupIPAddr(ctx, host)
	if err == nil && len(found) == 0 {
		err = &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	var attempts []Dial
	for _, ip := range alternateFamilies(found) {
		attempts = append(attempts, func(ctx context.Context) (net.Conn, error) {
			return plain.DialContext(ctx, network, net.JoinHostPort(ip.String(), port))
		})
	}
	return staggered(attempts)(ctx)
}

// staggered returns a Dial that starts each attempt when the previous one has failed or has had its head start.
func staggered(attempts []Dial) Dial {
	if len(attempts) == 1 {
		return attempts[0]
	}
	return func(ctx context.Context) (net.Conn, error) {
		conn, _, errs := Race(ctx, attemptDelay, attempts[0], staggered(attempts[1:]))
		return conn, errs[0]
	}
}

// alternateFamilies interleaves IPv4 and IPv6 addresses, so that a broken family costs one attemptDelay.
func alternateFamilies(addresses []net.IPAddr) []net.IPAddr {
	var preferred, others, out []net.IPAddr
	for _, a := range addresses {
		if (a.IP.To4() == nil) == (addresses[0].IP.To4() == nil) {
			preferred = append(preferred, a)
		} else {
			others = append(others, a)
		}
	}
	for _, a := range preferred {
		out = append(out, a)
		if len(others) > 0 {
			out = append(out, others[0])
			others = others[1:]
		}
	}
	return append(out, others...)
}

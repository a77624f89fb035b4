package tcpinfo

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"syscall"

	"github.com/prometheus/procfs"
)

// Attempts records the addresses that a dialer tries: a host name can have several. The zero value is ready, and safe for concurrent use.
type Attempts struct{ tried sync.Map }

// Dial connects, and records the attempts.
func (a *Attempts) Dial(ctx context.Context, d net.Dialer, address string) (net.Conn, error) {
	d.ControlContext = func(_ context.Context, network, address string, c syscall.RawConn) error {
		to, _ := netip.ParseAddrPort(address)
		if a.tried.Store(to.Addr().Unmap().WithZone(""), true); d.Control == nil {
			return nil
		}
		return d.Control(network, address, c)
	}
	return d.DialContext(ctx, "tcp", address)
}

// Replaced reports whether the kernel has replaced the address of a connection from Dial in connect(), as a socket load balancer does.
func (a *Attempts) Replaced(conn net.Conn) (replaced, known bool) {
	// A read can miss a socket while others close.
	const reads = 3
	for range reads {
		if peers := peersOf(conn.LocalAddr().(*net.TCPAddr)); len(peers) > 0 {
			return !slices.ContainsFunc(peers, func(ip netip.Addr) bool { _, ok := a.tried.Load(ip); return ok }), true
		}
	}
	return false, false
}

// peersOf returns the peers of a local address in the kernel's socket table. getpeername would not do: socket load balancers rewrite its result too.
func peersOf(local *net.TCPAddr) (out []netip.Addr) {
	const established = 1
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return nil
	}
	read := fs.NetTCP6 //nolint:staticcheck // Netlink needs the module tcp_diag, which a node may lack.
	if local.IP.To4() != nil {
		read = fs.NetTCP //nolint:staticcheck // As above.
	}
	sockets, _ := read()
	for _, s := range sockets {
		if ip, ok := netip.AddrFromSlice(s.RemAddr); ok && s.St == established && s.LocalPort == uint64(local.Port) && s.LocalAddr.Equal(local.IP) {
			out = append(out, ip.Unmap())
		}
	}
	return out
}

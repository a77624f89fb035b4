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

// DialChecked connects, and reports whether the kernel has replaced the address in connect(), as a socket load balancer does. That is false if it cannot be
// known.
func DialChecked(ctx context.Context, d net.Dialer, address string) (conn net.Conn, rewritten bool, err error) {
	// A host name can have several addresses, which are tried concurrently.
	var tried sync.Map
	d.ControlContext = func(_ context.Context, network, address string, c syscall.RawConn) error {
		to, _ := netip.ParseAddrPort(address)
		if tried.Store(to.Addr().Unmap().WithZone(""), true); d.Control == nil {
			return nil
		}
		return d.Control(network, address, c)
	}
	if conn, err = d.DialContext(ctx, "tcp", address); err != nil {
		return nil, false, err
	}
	peers := peersOf(conn.LocalAddr().(*net.TCPAddr))
	return conn, len(peers) > 0 && !slices.ContainsFunc(peers, func(ip netip.Addr) bool { _, ok := tried.Load(ip); return ok }), nil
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

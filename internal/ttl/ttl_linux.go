package ttl

import (
	"errors"
	"net"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Dialer returns a dialer whose packets start with a TTL.
func Dialer(ttl int) *net.Dialer {
	return &net.Dialer{Control: func(network, _ string, c syscall.RawConn) error {
		if network == "tcp6" {
			return setOption(c, unix.IPPROTO_IPV6, unix.IPV6_UNICAST_HOPS, ttl)
		}
		return setOption(c, unix.IPPROTO_IP, unix.IP_TTL, ttl)
	}}
}

func setOption(c syscall.RawConn, level, option, value int) error {
	var failed error
	err := c.Control(func(fd uintptr) { failed = unix.SetsockoptInt(int(fd), level, option, value) })
	return errors.Join(err, failed)
}

// ListenConfig returns the configuration of a listener for Recording.
func ListenConfig() net.ListenConfig {
	config := net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		// Without it, as in some sandboxes, TTLs are unknown.
		_ = setOption(c, unix.IPPROTO_TCP, unix.TCP_SAVE_SYN, 1)
		return nil
	}}
	// Multipath TCP, Go's default, does not have the option.
	config.SetMultipathTCP(false)
	return config
}

// Recording wraps a listener from ListenConfig, so that the remote address of each connection is an Addr, which TLS and gRPC pass on.
func Recording(l net.Listener) net.Listener { return listener{l} }

type listener struct{ net.Listener }

func (l listener) Accept() (net.Conn, error) {
	accepted, err := l.Listener.Accept()
	if c, ok := accepted.(*net.TCPConn); ok {
		return conn{c, Addr{c.RemoteAddr(), ofSYN(c)}}, nil
	}
	return accepted, err
}

type conn struct {
	*net.TCPConn
	remote Addr
}

func (c conn) RemoteAddr() net.Addr { return c.remote }

// ofSYN reads the TTL from the IP header that the kernel has saved.
func ofSYN(c *net.TCPConn) int {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0
	}
	var header [512]byte
	_ = raw.Control(func(fd uintptr) {
		size := uint32(len(header))
		//nolint:gosec // x/sys has no getsockopt for bytes. A failure leaves the header empty.
		_, _, _ = unix.Syscall6(unix.SYS_GETSOCKOPT, fd, unix.IPPROTO_TCP, unix.TCP_SAVED_SYN, uintptr(unsafe.Pointer(&header)), uintptr(unsafe.Pointer(&size)), 0)
	})
	const ipv6, ttlOffset, hopLimitOffset = 6, 8, 7
	if header[0]>>4 == ipv6 {
		return int(header[hopLimitOffset])
	}
	return int(header[ttlOffset])
}

package connect

import (
	"net"

	"golang.org/x/sys/unix"
)

// limitSilence ends a connection whose data stays unacknowledged for 20 s. gRPC sets that option itself only on a connection that nothing wraps.
func limitSilence(conn net.Conn) {
	const milliseconds = 20_000
	if tcp, ok := conn.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) {
				_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, milliseconds)
			}) //nolint:gosec // A descriptor is small.
		}
	}
}

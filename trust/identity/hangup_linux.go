package identity

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// hungUp reports whether the peer has closed a connection, even if its data is still unread. It is false for one without a socket.
func hungUp(conn net.Conn) bool {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return false
	}
	poll := []unix.PollFd{{Events: unix.POLLRDHUP}}
	if raw, err := socket.SyscallConn(); err == nil {
		// An error leaves Revents empty, and the handshake decides.
		_ = raw.Control(func(fd uintptr) {
			poll[0].Fd = int32(fd)
			_, _ = unix.Poll(poll, 0)
		})
	}
	return poll[0].Revents != 0
}

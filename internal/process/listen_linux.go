package process

import (
	"errors"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// deadAfter is the time after which a connection is closed if the client acknowledges no data. By default the kernel keeps the connection of a client
// that is cut off for a quarter of an hour, and it would take up the place of a watch.
const deadAfter = 30 * time.Second

// ListenForClients is Listen for servers that stream to clients, such as watches: connections of clients that have vanished are closed after 30 s.
func ListenForClients(flag, address string) (net.Listener, error) {
	return ListenWith(net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		var failed error
		err := c.Control(func(fd uintptr) {
			failed = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(deadAfter.Milliseconds()))
		})
		return errors.Join(err, failed)
	}}, flag, address)
}

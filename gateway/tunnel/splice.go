package tunnel

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// A connection waits with a small buffer, and borrows a large one while data flows.
const smallBuffer, largeBuffer = 2 << 10, maxFrame - frameHeader

var largeBuffers = sync.Pool{New: func() any { return new([largeBuffer]byte) }}

// splice copies both ways, passes on the end of each direction, and closes both connections when both have ended or one has broken.
func splice(a, b net.Conn) {
	var directions sync.WaitGroup
	directions.Go(func() { pump(a, b) })
	pump(b, a)
	directions.Wait()
	_, _ = a.Close(), b.Close()
}

// pump copies one direction. A failed write ends only this one: the other may still have the peer's last words to deliver.
func pump(to, from net.Conn) {
	small := make([]byte, smallBuffer)
	var large *[largeBuffer]byte
	for buffer := small; ; {
		n, err := from.Read(buffer)
		if n > 0 {
			if _, err := to.Write(buffer[:n]); err != nil {
				// The sender may read nothing until it has written, which would block the other direction for ever.
				go func() { _, _ = io.Copy(io.Discard, from) }()
				return
			}
		}
		switch {
		case errors.Is(err, io.EOF):
			closeWrite(to)
			return
		case err != nil:
			abort(to)
			abort(from)
			return
		case n == smallBuffer && large == nil:
			large, _ = largeBuffers.Get().(*[largeBuffer]byte)
			buffer = large[:]
		case n < smallBuffer && large != nil:
			largeBuffers.Put(large)
			buffer, large = small, nil
		}
	}
}

func closeWrite(conn net.Conn) {
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite()
	}
}

// abort closes a connection so that its peer does not take that for the end of one direction.
func abort(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0)
	}
	_ = conn.Close()
}

// limitUnsent keeps the kernel from queueing data, behind which handshakes and pings would wait.
func limitUnsent(conn net.Conn) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent) }) //nolint:gosec // A descriptor is small.
	}
}

func dialTCP(ctx context.Context, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}

// serve handles the connections of a listener until it is closed.
func serve(l net.Listener, handle func(net.Conn)) {
	for {
		conn, err := l.Accept()
		switch {
		case err == nil:
			go handle(conn)
		case errors.Is(err, net.ErrClosed):
			return
		default:
			// Descriptors have run out.
			time.Sleep(50 * time.Millisecond)
		}
	}
}

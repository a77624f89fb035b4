package export

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/hanse-mesh/hanse/federation/auditlog"
	"github.com/hanse-mesh/hanse/internal/connect"
)

// answerWithin bounds a connection attempt and a write to a syslog server.
const answerWithin = 5 * time.Second

// maxDatagram is the largest payload of UDP. Longer messages are cut, as RFC 5424 asks: one that cannot be sent would hold up all later ones for good.
const maxDatagram = 65507

// syslog is a server that takes messages of RFC 5424, or those of syslog(3) on a Unix socket. It confirms none: what is under way when it dies is lost.
type syslog struct {
	network, address, host string
	conn                   net.Conn
}

// Write sends a line as one message.
func (s *syslog) Write(ctx context.Context, at time.Time, line []byte) error {
	if s.conn != nil && s.network == "tcp" && closedByPeer(s.conn) {
		_ = s.Close()
	}
	if s.conn == nil {
		conn, err := (&connect.Dialer{Timeout: answerWithin}).DialContext(ctx, s.network, s.address)
		if err != nil {
			return err
		}
		s.conn = conn
	}
	message := auditlog.Syslog(s.host, at, line)
	if s.network == "unixgram" {
		message = auditlog.LocalSyslog(at.Local(), line)
	}
	if s.network == "tcp" {
		// The length before each message, as RFC 6587 has it.
		message = append([]byte(strconv.Itoa(len(message))+" "), message...)
	} else {
		message = message[:min(len(message), maxDatagram)]
	}
	err := s.conn.SetWriteDeadline(time.Now().Add(answerWithin))
	if err == nil {
		_, err = s.conn.Write(message)
	}
	if err != nil {
		_ = s.Close()
		return fmt.Errorf("send to %s: %w", s.address, err)
	}
	return nil
}

// Flush has nothing to wait for.
func (s *syslog) Flush() error { return nil }

// Close ends the connection, if there is one.
func (s *syslog) Close() error {
	if s.conn == nil {
		return nil
	}
	err := s.conn.Close()
	s.conn = nil
	return err
}

// closedByPeer reports whether the other end has closed a connection. The next write would seem to succeed nevertheless.
func closedByPeer(conn net.Conn) bool {
	raw, err := conn.(syscall.Conn).SyscallConn()
	if err != nil {
		return true
	}
	var n int
	var failed error
	err = raw.Read(func(fd uintptr) bool {
		n, _, failed = unix.Recvfrom(int(fd), make([]byte, 1), unix.MSG_PEEK|unix.MSG_DONTWAIT)
		return true
	})
	waits := errors.Is(failed, unix.EAGAIN) || errors.Is(failed, unix.EINTR)
	return err != nil || !waits && (failed != nil || n == 0)
}

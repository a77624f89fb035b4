// Package sockets owns the transport of DNS servers: queries and replies over UDP and TCP, within limits.
package sockets

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	wire "github.com/miekg/dns"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"

	"github.com/hanse-mesh/hanse/cluster-agent/dns"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/run"
)

const (
	// udpReaders is the number of goroutines that read from each UDP socket and answer at once: further queries wait in the kernel, which bounds them.
	udpReaders = 4
	// MaxConnections bounds TCP connections per listener; further ones wait in the kernel.
	MaxConnections = 256
	// MaxQueries bounds the queries of one connection, so that its place becomes free for others.
	MaxQueries = 256
	// idle is the time that a connection may take for its next query (RFC 7766), patience the time for a reply.
	idle     = 8 * time.Second
	patience = 4 * time.Second
	// acceptRest is the pause after a connection could not be accepted for want of descriptors.
	acceptRest = 50 * time.Millisecond
)

// Server answers the queries that arrive at its sockets.
type Server struct {
	UDP []net.PacketConn
	TCP []net.Listener
	// Respond returns the reply to a query; nil means silence. Many goroutines call it at once.
	Respond func(query []byte, by dns.Transport, from net.Addr) []byte

	open atomic.Int64
}

// Run serves until ctx ends or a socket fails, and closes the sockets.
func (s *Server) Run(ctx context.Context) error {
	var tasks []func(context.Context) error
	for _, conn := range s.UDP {
		read := readerOf(conn)
		for range udpReaders {
			tasks = append(tasks, func(ctx context.Context) error { return s.serveUDP(ctx, conn, read) })
		}
	}
	for _, l := range s.TCP {
		tasks = append(tasks, func(ctx context.Context) error { return s.serveTCP(ctx, l) })
	}
	return run.Group(ctx, tasks...)
}

// Connections returns the number of open TCP connections.
func (s *Server) Connections() int { return int(s.open.Load()) }

// serveUDP answers datagrams until ctx ends. Several may read from one socket.
func (s *Server) serveUDP(ctx context.Context, conn net.PacketConn, read datagramReader) error {
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	// One byte more than a query may have: longer ones are recognised by it.
	buffer := make([]byte, dns.MaxQuery+1)
	for {
		n, from, answer, err := read(buffer)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			return fmt.Errorf("read queries at %s/udp: %w", conn.LocalAddr(), err)
		}
		if reply := s.Respond(buffer[:n], dns.UDP, from); reply != nil {
			// A caller who cannot be reached asks again, or does not exist.
			_, _ = answer(reply)
		}
	}
}

// datagramReader reads a query, and returns its sender and the function that replies to it.
type datagramReader func(buffer []byte) (n int, from net.Addr, answer func([]byte) (int, error), err error)

// readerOf returns the reader of a socket. On a wildcard address, a reply must come from the address that was asked (RFC 2181, section 4.1), which the
// kernel does not choose by itself.
func readerOf(conn net.PacketConn) datagramReader {
	udp, ok := conn.(*net.UDPConn)
	if ok && udp.LocalAddr().(*net.UDPAddr).IP.IsUnspecified() {
		// A socket for IPv6 also receives IPv4. One of the two options may be unavailable.
		_, _ = ipv4.NewPacketConn(udp).SetControlMessage(ipv4.FlagDst, true), ipv6.NewPacketConn(udp).SetControlMessage(ipv6.FlagDst, true)
		return func(buffer []byte) (int, net.Addr, func([]byte) (int, error), error) {
			n, session, err := wire.ReadFromSessionUDP(udp, buffer)
			if err != nil {
				return 0, nil, nil, err
			}
			return n, session.RemoteAddr(), func(reply []byte) (int, error) { return wire.WriteToSessionUDP(udp, reply, session) }, nil
		}
	}
	return func(buffer []byte) (int, net.Addr, func([]byte) (int, error), error) {
		n, from, err := conn.ReadFrom(buffer)
		return n, from, func(reply []byte) (int, error) { return conn.WriteTo(reply, from) }, err
	}
}

// serveTCP answers connections until ctx ends, and returns when the last one is closed.
func (s *Server) serveTCP(ctx context.Context, l net.Listener) error {
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	var open sync.WaitGroup
	defer open.Wait()
	places := make(chan struct{}, MaxConnections)
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case places <- struct{}{}:
		}
		conn, err := accept(ctx, l)
		if err != nil {
			return err
		}
		s.open.Add(1)
		open.Go(func() {
			s.converse(ctx, conn)
			s.open.Add(-1)
			<-places
		})
	}
}

// accept returns the next connection. It waits out a lack of descriptors, and skips connections that were given up before.
func accept(ctx context.Context, l net.Listener) (net.Conn, error) {
	for {
		conn, err := l.Accept()
		switch {
		case err == nil:
			return conn, nil
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case !errors.Is(err, syscall.EMFILE) && !errors.Is(err, syscall.ENFILE) && !errors.Is(err, syscall.ECONNABORTED):
			return nil, fmt.Errorf("accept queries at %s/tcp: %w", l.Addr(), err)
		}
		if err := clock.Sleep(ctx, clock.Real{}, acceptRest); err != nil {
			return nil, err
		}
	}
}

// converse answers the queries of one connection, one after the other, each behind its length.
func (s *Server) converse(ctx context.Context, conn net.Conn) {
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	defer conn.Close()
	var length [2]byte
	buffer := make([]byte, dns.MaxQuery)
	for range MaxQueries {
		_ = conn.SetDeadline(time.Now().Add(idle))
		if _, err := io.ReadFull(conn, length[:]); err != nil {
			return
		}
		n := int(binary.BigEndian.Uint16(length[:]))
		if n > len(buffer) {
			return
		}
		if _, err := io.ReadFull(conn, buffer[:n]); err != nil {
			return
		}
		reply := s.Respond(buffer[:n], dns.TCP, conn.RemoteAddr())
		if reply == nil {
			return
		}
		_ = conn.SetDeadline(time.Now().Add(patience))
		if _, err := conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(reply))), reply...)); err != nil {
			return
		}
	}
}

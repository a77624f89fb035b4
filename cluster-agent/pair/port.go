package pair

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/connect"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/trust/identity"
)

const (
	// agentPreface precedes the TLS handshake of the other agent. No TLS record begins with it. A standby must tell connections apart without terminating
	// them, and the proxies' server must never see a certificate that the site's CA has not signed.
	agentPreface = 'S'
	// maxUndecided bounds the connections whose first byte is awaited, for up to firstByteTimeout. More wait in the kernel's queue.
	maxUndecided     = 512
	firstByteTimeout = 5 * time.Second
)

// port divides the connections to the agent's port between the proxies' server and that for the other agent, so that a standby needs no other port.
type port struct {
	pair            *Pair
	listener        net.Listener
	role            Role
	proxies, agents *queue
}

func newPort(p *Pair, l net.Listener, role Role) *port {
	return &port{pair: p, listener: l, role: role, proxies: newQueue(l.Addr()), agents: newQueue(l.Addr())}
}

func (p *port) serveAgents(ctx context.Context) error {
	// The handlers authorize each request.
	config := p.pair.tlsConfig(func(string) error { return nil })
	return process.ServeHTTP(ctx, identity.Listen(p.agents, config), p.pair.handler())
}

func (p *port) accept(ctx context.Context) error {
	var open sync.WaitGroup
	defer open.Wait()
	defer context.AfterFunc(ctx, func() { _ = p.listener.Close() })()
	undecided := make(chan struct{}, maxUndecided)
	for {
		conn, err := p.listener.Accept()
		switch r := p.pair.keeper.record(); {
		case errors.Is(err, net.ErrClosed):
			return cmp.Or(ctx.Err(), err)
		case err != nil:
			// Most likely there is no free file descriptor.
			_ = clock.Sleep(ctx, clock.Real{}, 50*time.Millisecond)
		case r.single() && r.Self == "":
			p.proxies.put(ctx, conn)
		default:
			undecided <- struct{}{}
			open.Go(func() { p.divide(ctx, conn, sync.OnceFunc(func() { <-undecided })) })
		}
	}
}

func (p *port) divide(ctx context.Context, conn net.Conn, decided func()) {
	defer decided()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	first := make([]byte, 1)
	_ = conn.SetReadDeadline(time.Now().Add(firstByteTimeout))
	_, err := io.ReadFull(conn, first)
	_ = conn.SetReadDeadline(time.Time{})
	switch {
	case err != nil:
		_ = conn.Close()
	case first[0] == agentPreface:
		p.agents.put(ctx, conn)
	case p.role == Standby:
		decided()
		p.forward(ctx, &prefixed{conn, first})
	default:
		p.proxies.put(ctx, &prefixed{conn, first})
	}
}

// forward connects a proxy with the active agent, for machines that are not enrolled yet and so know only this
// address. It does so only just after a push, because two standbys would otherwise
// forward to each other without end.
func (p *port) forward(ctx context.Context, conn net.Conn) {
	defer func() { _ = conn.Close() }()
	var pushed time.Time
	p.pair.locked(func() { pushed = p.pair.pushed })
	if p.pair.cfg.Clock.Now().Sub(pushed) > pushTimeout {
		return
	}
	dialer := connect.Dialer{Timeout: connectTimeout}
	active, err := dialer.DialContext(ctx, "tcp", p.pair.keeper.record().PeerAddress)
	if err != nil {
		return
	}
	var copying sync.WaitGroup
	for _, ends := range [][2]net.Conn{{conn, active}, {active, conn}} {
		copying.Go(func() {
			_, _ = io.Copy(ends[0], ends[1])
			_, _ = conn.Close(), active.Close()
		})
	}
	copying.Wait()
}

// prefixed is a connection whose first bytes were read already.
type prefixed struct {
	net.Conn
	unread []byte
}

func (c *prefixed) Read(b []byte) (int, error) {
	if len(c.unread) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// SyscallConn lets identity.Listen see whether the peer has given up.
func (c *prefixed) SyscallConn() (syscall.RawConn, error) {
	if socket, ok := c.Conn.(syscall.Conn); ok {
		return socket.SyscallConn()
	}
	return nil, errors.ErrUnsupported
}

// queue is a net.Listener whose connections come from put.
type queue struct {
	address net.Addr
	conns   chan net.Conn
	closed  chan struct{}
	once    sync.Once
}

func newQueue(address net.Addr) *queue {
	return &queue{address: address, conns: make(chan net.Conn), closed: make(chan struct{})}
}

func (q *queue) put(ctx context.Context, conn net.Conn) {
	select {
	case q.conns <- conn:
	case <-ctx.Done():
		_ = conn.Close()
	}
}

func (q *queue) Accept() (net.Conn, error) {
	select {
	case conn := <-q.conns:
		return conn, nil
	case <-q.closed:
		return nil, net.ErrClosed
	}
}

func (q *queue) Close() error {
	q.once.Do(func() { close(q.closed) })
	return nil
}

func (q *queue) Addr() net.Addr { return q.address }

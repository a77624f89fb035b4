package rpc

import (
	"context"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/peer"

	"github.com/hanse-mesh/hanse/internal/clock"
)

const (
	// sweepInterval is the resolution of a pinger's timeouts.
	sweepInterval = 500 * time.Millisecond
	// sidecarKeepaliveTime replaces keepaliveTime for the sidecars of pods, whose readiness Kubernetes reports.
	sidecarKeepaliveTime = 20 * time.Second
	// heartbeatTime is the longest time for which an agent is silent. It is below agentSilentTime, so that proxies need no pings of their own.
	heartbeatTime = 4 * time.Second
)

// The HTTP/2 frame types and flags that a pinger knows (RFC 9113, section 6).
const (
	frameHeaderSize                            = 9
	frameHeaders, framePing, frameContinuation = 0x1, 0x6, 0x9
	flagAck, flagEndHeaders                    = 0x1, 0x4
)

// ping is a PING frame. heartbeat is the acknowledgement of one: a sign of life to which a client does not respond.
var (
	ping      = [frameHeaderSize + 8]byte{2: 8, 3: framePing}
	heartbeat = [frameHeaderSize + 8]byte{2: 8, 3: framePing, 4: flagAck}
)

// pinger is the keepalive of a server with thousands of idle connections. gRPC's has one interval for all clients, needs a response to each sign of life,
// and wakes the process three times for each ping.
//
// With gRPC's, an idle agent needs four times the CPU for injected pods, which for 3,000 is more than the chart
// requests. An agent that gets only that much then loses healthy sidecars; docs/benchmarks.md has the figures.
// gRPC's interval cannot be long either: a proxy that hears nothing for agentSilentTime sends a request instead.
type pinger struct {
	shaken
	mu    sync.Mutex
	conns map[*pingedConn]struct{}
}

// serverOptions returns the options that put the pinger in the place of gRPC's keepalive.
func (p *pinger) serverOptions() []grpc.ServerOption {
	return []grpc.ServerOption{grpc.Creds(p), grpc.KeepaliveParams(keepalive.ServerParameters{Time: math.MaxInt64}), grpc.StreamInterceptor(noteSidecar)}
}

// ServerHandshake adds a connection to those that are pinged.
func (p *pinger) ServerHandshake(raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	conn, info, err := p.shaken.ServerHandshake(raw)
	if err != nil {
		return nil, nil, err
	}
	return p.add(conn), info, nil
}

func (p *pinger) add(conn net.Conn) *pingedConn {
	c := &pingedConn{Conn: conn, pinger: p}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns[c] = struct{}{}
	return c
}

// noteSidecar is the interceptor that recognizes a sidecar's connection by its Mark. A client that pretends to be one only delays its own removal.
func noteSidecar(server any, stream grpc.ServerStream, _ *grpc.StreamServerInfo, handler grpc.StreamHandler) error {
	if from, ok := peer.FromContext(stream.Context()); ok {
		mark, _ := MarkOf(stream.Context())
		if local, ok := from.LocalAddr.(pingedAddr); ok && mark.Required {
			local.conn.sidecar.Store(true)
		}
	}
	return handler(server, stream)
}

// run sweeps until ctx ends. Silence is counted in sweeps, so that a server that stood still does not blame its clients.
func (p *pinger) run(ctx context.Context) error {
	for p != nil && clock.Sleep(ctx, clock.Real{}, sweepInterval) == nil {
		p.mu.Lock()
		for c := range p.conns {
			c.sweep()
		}
		p.mu.Unlock()
	}
	return nil
}

// pingedConn is a server's HTTP/2 connection, into which a pinger inserts frames.
type pingedConn struct {
	net.Conn
	pinger *pinger
	// unread and unwritten count the sweeps since the last read and write. pinged is set if a ping was sent since the last read.
	unread, unwritten atomic.Int32
	pinged, sidecar   atomic.Bool

	writing sync.Mutex
	written framePosition
}

// sweep starts what is due. It never blocks.
func (c *pingedConn) sweep() {
	interval := keepaliveTime
	if c.sidecar.Load() {
		interval = sidecarKeepaliveTime
	}
	switch unread, unwritten := time.Duration(c.unread.Add(1))*sweepInterval, time.Duration(c.unwritten.Add(1))*sweepInterval; {
	case unread >= interval+keepaliveTimeout:
		go func() { _ = c.Close() }()
	case unread >= interval && !c.pinged.Load():
		go c.insert(ping[:])
	case unwritten >= heartbeatTime:
		go c.insert(heartbeat[:])
	}
}

// insert writes a frame, unless gRPC is in the middle of one. The next sweep then tries again.
func (c *pingedConn) insert(frame []byte) {
	if !c.writing.TryLock() {
		return
	}
	defer c.writing.Unlock()
	if c.written.between() {
		if frame[4] != flagAck {
			c.pinged.Store(true)
		}
		c.unwritten.Store(0)
		_, _ = c.Conn.Write(frame) // gRPC's reader sees a broken connection too.
	}
}

// Read notes a sign of life.
func (c *pingedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.unread.Store(0)
		c.pinged.Store(false)
	}
	return n, err
}

// Write follows gRPC's frames.
func (c *pingedConn) Write(p []byte) (int, error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	c.written.advance(p)
	c.unwritten.Store(0)
	return c.Conn.Write(p)
}

// Close also ends the pings.
func (c *pingedConn) Close() error {
	c.pinger.mu.Lock()
	delete(c.pinger.conns, c)
	c.pinger.mu.Unlock()
	return c.Conn.Close()
}

// pingedAddr is a local address that leads from a stream to its connection, which gRPC does not expose.
type pingedAddr struct {
	net.Addr
	conn *pingedConn
}

// LocalAddr returns a pingedAddr.
func (c *pingedConn) LocalAddr() net.Addr { return pingedAddr{c.Conn.LocalAddr(), c} }

// framePosition is a position in a sequence of HTTP/2 frames.
type framePosition struct {
	// header is that of the current frame, of which filled bytes have passed. payload is the number of bytes until the next one.
	header          [frameHeaderSize]byte
	filled, payload int
	// open is set if another kind of frame may follow the current one: after the server's preface, and outside a header block.
	open bool
}

func (f *framePosition) between() bool { return f.open && f.filled == 0 && f.payload == 0 }

func (f *framePosition) advance(p []byte) {
	for len(p) > 0 {
		skipped := min(f.payload, len(p))
		copied := copy(f.header[f.filled:], p[skipped:])
		f.payload, f.filled, p = f.payload-skipped, f.filled+copied, p[skipped+copied:]
		if h := f.header; f.filled == frameHeaderSize {
			f.payload, f.filled = int(h[0])<<16|int(h[1])<<8|int(h[2]), 0
			f.open = h[3] != frameHeaders && h[3] != frameContinuation || h[4]&flagEndHeaders != 0
		}
	}
}

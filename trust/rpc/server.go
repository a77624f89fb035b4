package rpc

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// Limits bounds what an authenticated client may use.
type Limits struct {
	// message is the largest message in bytes, calls the number of calls at a time on one connection, connections the number of connections of one
	// identity; 0 means any number.
	message, calls, connections int
	// options are further ones of the server.
	options []grpc.ServerOption
	// strangers are further options for callers without a certificate.
	strangers []grpc.ServerOption
	// pinged replaces gRPC's keepalive with a pinger.
	pinged bool
}

var (
	// Members are the limits of nodes and agents.
	Members = Limits{message: MaxGRPCMessage, calls: 256}
	// Starting are the limits of a server that verifies no client and lacks most services yet. Their callers are told to try again.
	Starting = Limits{message: maxStrangerMessage, calls: maxStrangerCalls, strangers: []grpc.ServerOption{
		grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error { return status.Error(codes.Unavailable, "the server is starting") }),
	}}
	// Workloads are the limits of proxies, some of which run beside applications that nobody vouches for. A proxy has one connection with two streams,
	// or two connections if it is older, and lists in one message the resources that it has: some 100 bytes for each. The Workload API adds a connection.
	Workloads = Limits{message: 8 << 20, calls: 4, connections: 6, pinged: true, options: []grpc.ServerOption{
		grpc.StaticStreamWindowSize(siteWindow), grpc.StaticConnWindowSize(siteWindow),
		// TLS buffers what it reads. A second buffer would cost 32 KiB for each of thousands of connections.
		grpc.ReadBufferSize(0),
		// After a change, all connections hold a write buffer at once. TLS writes no more than this at a time.
		grpc.WriteBufferSize(16 << 10),
		// A connection has few streams, so that remembering their headers saves nothing.
		grpc.HeaderTableSize(0),
	}}
)

// The limits of callers without a certificate, which redeem a token with one small call.
const (
	maxStrangers = 128
	// maxFromOne is the number of their connections from one address (IPv6: one /64).
	maxFromOne         = 16
	maxStrangerCalls   = 4
	maxStrangerMessage = 64 << 10
	maxStrangerTime    = 30 * time.Second
)

// Server serves one port with two gRPC servers: one for authenticated callers, which may send large messages for as long as they like, and one for
// all others, whose limits allow no more than redeeming a token. There are two, because gRPC's limits hold for a server as a whole.
type Server struct {
	config             *tls.Config
	members, strangers *grpc.Server
	// each is the number of connections that one member may have; 0 means any number.
	each int
	// pinger is nil if gRPC sends the keepalive pings.
	pinger *pinger
}

// NewServer makes both servers. register adds the same services to each; they must authorize each call themselves.
func NewServer(config *tls.Config, known Limits, register ...func(grpc.ServiceRegistrar)) *Server {
	config = config.Clone()
	config.NextProtos = []string{"h2"}
	b := &Server{
		config: config, each: known.connections,
		strangers: newGRPCServer(maxStrangerTime, append([]grpc.ServerOption{
			grpc.MaxRecvMsgSize(maxStrangerMessage), grpc.MaxConcurrentStreams(maxStrangerCalls), grpc.MaxHeaderListSize(8 << 10)}, known.strangers...)...),
	}
	options := append([]grpc.ServerOption{grpc.MaxRecvMsgSize(known.message), grpc.MaxConcurrentStreams(uint32(known.calls))}, known.options...)
	if known.pinged {
		b.pinger = &pinger{conns: map[*pingedConn]struct{}{}}
		options = append(options, b.pinger.serverOptions()...)
	}
	b.members = newGRPCServer(0, options...)
	for _, r := range register {
		r(b.members)
		r(b.strangers)
	}
	return b
}

// Serve hands each connection to one of the servers until ctx ends.
func (b *Server) Serve(ctx context.Context, l net.Listener) error {
	return b.serve(ctx, identity.Listen(l, b.config))
}

// Route returns the server's route on a shared port, and the function that serves it until ctx ends.
func (b *Server) Route(address net.Addr) (*Route, func(context.Context) error) {
	r := NewRoute(address, "h2", b.config)
	return r, func(ctx context.Context) error { return b.serve(ctx, r) }
}

func (b *Server) serve(ctx context.Context, l net.Listener) error {
	members, strangers := newHandOver(l.Addr(), 0, b.each), newHandOver(l.Addr(), maxStrangers, maxFromOne)
	var last issuers
	return run.Group(ctx,
		b.pinger.run,
		func(ctx context.Context) error { return ServeGRPC(ctx, b.members, members) },
		func(ctx context.Context) error { return ServeGRPC(ctx, b.strangers, strangers) },
		func(ctx context.Context) error {
			return acceptAll(ctx, l, func(conn net.Conn) { divide(conn, members, strangers, &last) })
		},
	)
}

// acceptAll passes each connection to take until ctx ends, and then closes the listener.
func acceptAll(ctx context.Context, l net.Listener, take func(net.Conn)) error {
	defer func() { _ = l.Close() }()
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	for {
		conn, err := l.Accept()
		switch {
		case ctx.Err() != nil:
			if err == nil {
				_ = conn.Close()
			}
			return ctx.Err()
		case errors.Is(err, net.ErrClosed):
			return err
		case err != nil:
			// Most likely there are no free file descriptors: connections that end will free some.
			_ = clock.Sleep(ctx, clock.Real{}, 50*time.Millisecond)
			continue
		}
		take(conn)
	}
}

func divide(conn net.Conn, members, strangers *handOver, last *issuers) {
	to, from := strangers, sourceOf(conn.RemoteAddr())
	if t, ok := conn.(*tls.Conn); ok && len(t.ConnectionState().PeerCertificates) > 0 {
		// Workloads are told apart by their names: replicas share a SPIFFE ID and a common name.
		to, from = members, identity.DescribeWorkload(t.ConnectionState().PeerCertificates[0]).Workload
		last.share(t.ConnectionState().PeerCertificates[1:])
	}
	to.put(conn, from)
}

// issuers are the CA certificates of a client's chain.
type issuers []*x509.Certificate

// share replaces the certificates of a new connection with equal ones of the connection before it. A server parses them for each client, and TLS keeps them,
// at 3 kB each. The list belongs to that connection alone, as sessions are not resumed.
func (last *issuers) share(own issuers) {
	if slices.EqualFunc(own, *last, (*x509.Certificate).Equal) {
		copy(own, *last)
	}
	*last = own
}

// sourceOf returns the source to which a connection is counted: an IPv4 address, or the IPv6 /64, which one host may have to itself.
func sourceOf(a net.Addr) string {
	at, err := netip.ParseAddrPort(a.String())
	if err != nil {
		return a.String()
	}
	ip := at.Addr().Unmap().WithZone("")
	if ip.Is4() {
		return ip.String()
	}
	network, _ := ip.Prefix(64)
	return network.String()
}

// handOver is a net.Listener whose connections come from put, not from a socket. It closes those beyond its limits.
type handOver struct {
	address net.Addr
	conns   chan net.Conn
	closed  chan struct{}
	once    sync.Once
	// limit is the largest number of connections, each that of one source; 0 means no limit.
	limit, each int

	mu   sync.Mutex
	open int
	from map[string]int
}

func newHandOver(address net.Addr, limit, each int) *handOver {
	return &handOver{address: address, conns: make(chan net.Conn), closed: make(chan struct{}), limit: limit, each: each, from: map[string]int{}}
}

func (h *handOver) put(conn net.Conn, from string) {
	if !h.enter(from) {
		_ = conn.Close()
		return
	}
	h.hand(&placed{Conn: conn, leave: sync.OnceFunc(func() { h.leave(from) })}, nil)
}

// hand passes a connection to Accept, without counting it, unless stop is closed first.
func (h *handOver) hand(conn net.Conn, stop <-chan struct{}) {
	select {
	case h.conns <- conn:
	case <-stop:
		_ = conn.Close()
	case <-h.closed:
		_ = conn.Close()
	}
}

// enter counts a new connection, and returns false when a limit is reached.
func (h *handOver) enter(from string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.limit > 0 && h.open >= h.limit || h.each > 0 && h.from[from] >= h.each {
		return false
	}
	h.open++
	h.from[from]++
	return true
}

func (h *handOver) leave(from string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.open--
	if h.from[from]--; h.from[from] == 0 {
		delete(h.from, from)
	}
}

// Accept waits for the next connection from put.
func (h *handOver) Accept() (net.Conn, error) {
	select {
	case conn := <-h.conns:
		return conn, nil
	case <-h.closed:
		return nil, net.ErrClosed
	}
}

// Close ends Accept.
func (h *handOver) Close() error {
	h.once.Do(func() { close(h.closed) })
	return nil
}

// Addr returns the address of the port that both servers share.
func (h *handOver) Addr() net.Addr { return h.address }

// placed is a connection that is counted by a handOver until it is closed.
type placed struct {
	net.Conn
	leave func()
}

// Close closes the connection.
func (p *placed) Close() error {
	p.leave()
	return p.Conn.Close()
}

// shaken are gRPC transport credentials for connections whose TLS handshake is done.
type shaken struct {
	credentials.TransportCredentials
}

// ServerHandshake returns the state of the completed handshake.
func (shaken) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	inner := conn
	if p, ok := conn.(*placed); ok {
		inner = p.Conn
	}
	t, ok := inner.(*tls.Conn)
	if !ok {
		return nil, nil, errors.New("the connection does not use TLS")
	}
	state := t.ConnectionState()
	if state.NegotiatedProtocol != "h2" {
		return nil, nil, errors.New("the client does not support HTTP/2")
	}
	return conn, credentials.TLSInfo{
		State: state, CommonAuthInfo: credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity},
	}, nil
}

// Info names the protocol.
func (shaken) Info() credentials.ProtocolInfo {
	return credentials.ProtocolInfo{SecurityProtocol: "tls"}
}

// Clone returns the same: there is nothing to change.
func (s shaken) Clone() credentials.TransportCredentials { return s }

// ServeGRPC serves until ctx ends. It does not wait for streams to end: their clients move to another server.
func ServeGRPC(ctx context.Context, s *grpc.Server, l net.Listener) error {
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	select {
	case err := <-done:
		return fmt.Errorf("serve gRPC: %w", err)
	case <-ctx.Done():
		s.Stop()
		<-done
		return ctx.Err()
	}
}

package consensus

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hanse-mesh/hanse/internal/run"
)

// stream is the layer below raft's transport: connections that others made and that this node makes. Raft's transport leaves
// connections that it was given open when it closes; the stream closes all.
type stream struct {
	net.Listener
	address raft.ServerAddress
	dial    func(ctx context.Context, name, address string) (net.Conn, error)
	// life ends with the stream: Dial's contract has no context, and a dial must not outlive the node.
	life context.Context
	end  context.CancelFunc
	// ended has a value after an inbound connection has ended.
	ended chan struct{}
	// checked is set once the node's address is accepted. Until then it must not ask for votes.
	checked atomic.Bool
	// redirects has the new address of each target that has moved.
	redirects sync.Map

	mu    sync.Mutex
	conns map[*streamConn]struct{}
}

func newStream(l net.Listener, address string, dial func(context.Context, string, string) (net.Conn, error)) *stream {
	life, end := context.WithCancel(context.Background())
	return &stream{Listener: l, address: raft.ServerAddress(address), dial: dial, life: life, end: end, ended: make(chan struct{}, 1), conns: map[*streamConn]struct{}{}}
}

// Addr is the advertised address, not the one that the listener is bound to.
func (s *stream) Addr() net.Addr { return advertised(s.address) }

// Accept waits for another node's connection.
func (s *stream) Accept() (net.Conn, error) {
	c, err := s.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return s.track(c, true)
}

// target is a node's name and address in one string. Raft's transport dials and pools connections by address alone, so it is given targets instead.
func target(id raft.ServerID, address raft.ServerAddress) raft.ServerAddress {
	return raft.ServerAddress(id) + "@" + address
}

// Dial connects to a target.
func (s *stream) Dial(to raft.ServerAddress, _ time.Duration) (net.Conn, error) {
	if !s.checked.Load() {
		return nil, errors.New("this node is still starting")
	}
	ctx, cancel := context.WithTimeout(s.life, ioTimeout)
	defer cancel()
	name, address, _ := strings.Cut(string(to), "@")
	if moved, ok := s.redirects.Load(to); ok {
		address = moved.(string)
	}
	c, err := s.dial(ctx, name, address)
	if err != nil {
		s.redirects.CompareAndDelete(to, address)
		return nil, err
	}
	return s.track(c, false)
}

// Close closes the listener and every connection.
func (s *stream) Close() error {
	s.end()
	err := s.Listener.Close()
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		_ = c.Conn.Close()
	}
	clear(s.conns)
	return err
}

func (s *stream) track(c net.Conn, inbound bool) (net.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.life.Err() != nil {
		_ = c.Close()
		return nil, net.ErrClosed
	}
	sc := &streamConn{Conn: newStallConn(c, inbound), stream: s, inbound: inbound}
	s.conns[sc] = struct{}{}
	return sc, nil
}

type streamConn struct {
	net.Conn
	stream  *stream
	inbound bool
}

// Close closes the connection and forgets it.
func (c *streamConn) Close() error {
	c.stream.mu.Lock()
	delete(c.stream.conns, c)
	c.stream.mu.Unlock()
	if c.inbound {
		run.Signal(c.stream.ended)
	}
	return c.Conn.Close()
}

type advertised raft.ServerAddress

func (advertised) Network() string  { return "tcp" }
func (a advertised) String() string { return string(a) }

package gossip

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// The first byte of a connection to a shared port says what follows: one of memberlist's streams, or its packets, each after a 16-bit length.
const (
	streamKind byte = iota
	packetsKind
)

const (
	// heartbeatEvery is the interval at which the receiver of packets writes a byte. After tunnelTimeout without one, the sender reconnects: TCP would
	// back off for minutes after a partition, and a load balancer hides the loss of its backend.
	heartbeatEvery = 2 * time.Second
	tunnelTimeout  = 3 * heartbeatEvery
	// queuedPackets is the number of packets that may wait for one node. Further ones are dropped, as UDP would.
	queuedPackets = 64
)

// endpoint is a node at a shared port.
type endpoint struct{ name, address string }

// tunnels carries memberlist's packets and streams over connections to shared ports. It is safe for concurrent use.
type tunnels struct {
	life  context.Context
	tasks *sync.WaitGroup
	dial  func(ctx context.Context, name, address string) (net.Conn, error)
	// packets and streams have what arrives for memberlist.
	packets chan *memberlist.Packet
	streams chan net.Conn

	mu     sync.Mutex
	queues map[endpoint]chan []byte
}

// openTunnels serves a listener until ctx ends. Its goroutines are added to tasks.
func openTunnels(ctx context.Context, tasks *sync.WaitGroup, l net.Listener, dial func(context.Context, string, string) (net.Conn, error)) *tunnels {
	t := &tunnels{life: ctx, tasks: tasks, dial: dial, packets: make(chan *memberlist.Packet), streams: make(chan net.Conn), queues: map[endpoint]chan []byte{}}
	context.AfterFunc(ctx, func() { _ = l.Close() })
	tasks.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			tasks.Go(func() { t.serve(conn) })
		}
	})
	return t
}

// open connects to a node for a stream or for packets.
func (t *tunnels) open(to endpoint, kind byte, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(t.life, timeout)
	defer cancel()
	conn, err := t.dial(ctx, to.name, to.address)
	if err != nil {
		return nil, err
	}
	if _, err := conn.Write([]byte{kind}); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// send queues a packet. It never blocks, because memberlist sends to all nodes from the same goroutines.
func (t *tunnels) send(to endpoint, packet []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	queue := t.queues[to]
	if queue == nil {
		queue = make(chan []byte, queuedPackets)
		t.queues[to] = queue
		go func() {
			t.drain(to, queue)
			t.mu.Lock()
			defer t.mu.Unlock()
			delete(t.queues, to)
		}()
	}
	select {
	case queue <- append(binary.BigEndian.AppendUint16(nil, uint16(len(packet))), packet...):
	default:
	}
}

// drain writes a queue to one connection until that fails. memberlist notices the loss of packets by its probes.
func (t *tunnels) drain(to endpoint, queue <-chan []byte) {
	conn, err := t.open(to, packetsKind, tunnelTimeout)
	if err != nil {
		return
	}
	ctx, cancel := context.WithCancel(t.life)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	go func() {
		defer cancel()
		for {
			if _, err := readByte(conn); err != nil {
				return
			}
		}
	}()
	for err == nil {
		select {
		case frame := <-queue:
			_, err = conn.Write(frame)
		case <-ctx.Done():
			return
		}
	}
}

func readByte(conn net.Conn) (byte, error) {
	if err := conn.SetReadDeadline(time.Now().Add(tunnelTimeout)); err != nil {
		return 0, err
	}
	var b [1]byte
	if _, err := io.ReadFull(conn, b[:]); err != nil {
		return 0, err
	}
	return b[0], conn.SetReadDeadline(time.Time{})
}

// serve passes an inbound connection's stream or packets to memberlist.
func (t *tunnels) serve(conn net.Conn) {
	ctx, cancel := context.WithCancel(t.life)
	defer cancel()
	keepOpen := context.AfterFunc(ctx, func() { _ = conn.Close() })
	switch kind, err := readByte(conn); {
	case err != nil:
	case kind == packetsKind:
		t.tasks.Go(func() { sendHeartbeats(ctx, conn) })
		t.receive(conn)
	case kind == streamKind && t.accept(conn):
		keepOpen()
	}
}

// accept passes a stream to memberlist, and reports false if none runs to take it.
func (t *tunnels) accept(conn net.Conn) bool {
	select {
	case t.streams <- conn:
		return true
	case <-time.After(tunnelTimeout):
	case <-t.life.Done():
	}
	return false
}

func (t *tunnels) receive(conn net.Conn) {
	for {
		var size uint16
		if binary.Read(conn, binary.BigEndian, &size) != nil {
			return
		}
		packet := make([]byte, size)
		if _, err := io.ReadFull(conn, packet); err != nil {
			return
		}
		select {
		case t.packets <- &memberlist.Packet{Buf: packet, From: conn.RemoteAddr(), Timestamp: time.Now()}:
		case <-t.life.Done():
			return
		}
	}
}

func sendHeartbeats(ctx context.Context, conn net.Conn) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(heartbeatEvery):
		}
		if _, err := conn.Write([]byte{0}); err != nil {
			return
		}
	}
}

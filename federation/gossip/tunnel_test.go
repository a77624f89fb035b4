package gossip

import (
	"context"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/hanse-mesh/hanse/federation/catalog"
)

func TestSharedAndSeparatePortsMix(t *testing.T) {
	w := newWorld(t)
	want := NewStore(catalog.Limits{}, w.logger())
	a, b, c := w.start("a", onSharedPort), w.start("b"), w.start("c", onSharedPort)
	w.joined(a, b, c)
	publish(t, want, c, full("north", at(1, 1), record("k", "1")))
	w.agree(want, a, b, c)
	c.stop()
	w.await("c is missed", func() bool { return !a.sees("c").Alive && !b.sees("c").Alive })
}

func TestAMovedNodeIsFoundThoughItsFormerAddressWorks(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	a, b := w.start("a", onSharedPort), w.start("b", onSharedPort)
	w.joined(a, b)
	former := b.cfg.Advertise
	// It cannot tell that it leaves.
	w.mu.Lock()
	w.seeds = append([]string{"a/unreachable:1"}, w.seeds...)
	w.mu.Unlock()
	b.stop()
	w.mu.Lock()
	w.seeds = w.seeds[1:]
	w.mu.Unlock()
	b = w.start("b", onSharedPort)
	w.cables.share(former, b.cfg.Shared)
	w.await("a follows b at its new address", func() bool { return a.sees("b") == Peer{"b", b.cfg.Advertise, true, true} })
	if to, err := a.resolve(memberlist.Address{Name: "b", Addr: aliasOf(former).String()}); err == nil {
		t.Errorf("its former alias leads to %v", to)
	}
}

// pipes is a listener whose connections are in memory.
type pipes struct {
	net.Listener
	conns chan net.Conn
	ctx   context.Context
}

func (p pipes) Close() error { return nil }

func (p pipes) Accept() (net.Conn, error) {
	select {
	case conn := <-p.conns:
		return conn, nil
	case <-p.ctx.Done():
		return nil, net.ErrClosed
	}
}

func TestOnlyASilentTunnelIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var tasks sync.WaitGroup
		defer tasks.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		l, dials := pipes{conns: make(chan net.Conn), ctx: ctx}, 0
		both := openTunnels(ctx, &tasks, l, func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			if dials++; dials == 1 {
				// A load balancer whose backend is lost.
				go func() { _, _ = io.Copy(io.Discard, far) }()
			} else {
				l.conns <- far
			}
			return near, nil
		})
		both.send(endpoint{}, []byte("lost"))
		for _, text := range []string{"first", "second"} {
			time.Sleep(time.Minute)
			both.send(endpoint{}, []byte(text))
			if got := <-both.packets; string(got.Buf) != text {
				t.Errorf("got %q, want %q", got.Buf, text)
			}
		}
		if dials != 2 {
			t.Errorf("%d connections were made, want 2", dials)
		}
	})
}

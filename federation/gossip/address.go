package gossip

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/reconcile"
)

// lookupTimeout bounds one resolution of this node's own name.
const lookupTimeout = 10 * time.Second

// keepMembership runs memberlist at the IP address of this node's advertised name, until ctx ends. A restarted pod's name resolves to nothing at first, or to
// its former address, and memberlist cannot change its address: so it starts when the name resolves, and again when the name has moved.
func (m *Mesh) keepMembership(ctx context.Context) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	// The tunnels outlast ctx, to carry the message that this node leaves.
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	shared := openTunnels(life, &tasks, m.cfg.Shared, m.cfg.DialShared)
	for ctx.Err() == nil {
		var ips []net.IP
		resolve := func(ctx context.Context) (err error) {
			if ips, err = m.ownIPs(ctx); err != nil {
				return fmt.Errorf("it exchanges no catalogs until its own name resolves (--gossip-advertise %s): %w", m.cfg.Advertise, err)
			}
			return nil
		}
		if err := reconcile.Until(ctx, m.cfg.Problems, resolve, reconcile.Every(rejoinEvery)); err != nil {
			return err
		}
		// IPv4 takes precedence, as for the seeds.
		if err := m.runAt(ctx, shared, ips[max(0, slices.IndexFunc(ips, func(ip net.IP) bool { return ip.To4() != nil }))]); err != nil {
			return err
		}
	}
	return ctx.Err()
}

func (m *Mesh) ownIPs(ctx context.Context) ([]net.IP, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	return net.DefaultResolver.LookupIP(ctx, "ip", m.list.AdvertiseAddr)
}

// runAt runs memberlist until ctx ends or the advertised name has moved away from an IP address.
func (m *Mesh) runAt(ctx context.Context, shared *tunnels, ip net.IP) error {
	m.mu.Lock()
	for _, p := range m.peers {
		// A new memberlist reports only the nodes that it finds alive.
		p.alive = false
	}
	m.mu.Unlock()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	config := m.list
	config.AdvertiseAddr, config.Events = ip.String(), eventsUntil{m.list.Events, ctx}
	both, err := m.newTransport(&config, shared)
	if err != nil {
		return fmt.Errorf("gossip on %s: %w", m.cfg.Bind, err)
	}
	config.Transport = both
	list, err := memberlist.Create(&config)
	if err != nil {
		return fmt.Errorf("gossip on %s: %w", m.cfg.Bind, err)
	}
	var joining sync.WaitGroup
	joining.Go(func() { m.join(ctx, list.Join) })
	m.awaitMove(ctx, ip)
	cancel()
	joining.Wait()
	// Others are told that this node leaves; if they cannot be, they will notice.
	_ = list.Leave(time.Second)
	_ = list.Shutdown()
	return nil
}

// eventsUntil silences a memberlist that has stopped. Its suspicion timers outlive it, and would report nodes dead that its successor knows alive.
type eventsUntil struct {
	memberlist.EventDelegate
	running context.Context
}

// NotifyLeave reports a node that has left or died.
func (e eventsUntil) NotifyLeave(n *memberlist.Node) {
	if e.running.Err() == nil {
		e.EventDelegate.NotifyLeave(n)
	}
}

// movedAfter is the number of consecutive responses that must lack the address in use. Name servers may disagree, or rotate a load balancer's addresses.
const movedAfter = 5

// awaitMove returns when ctx ends or the advertised name has moved. A failing name server moves nothing.
func (m *Mesh) awaitMove(ctx context.Context, ip net.IP) {
	if net.ParseIP(m.list.AdvertiseAddr) != nil {
		<-ctx.Done()
		return
	}
	for missing := 0; missing < movedAfter; {
		if clock.Sleep(ctx, m.cfg.Clock, rejoinEvery) != nil {
			return
		}
		missing++
		if ips, err := m.ownIPs(ctx); err != nil || slices.ContainsFunc(ips, ip.Equal) {
			missing = 0
		}
	}
	m.cfg.Logger.Info("this node's name has another IP address now; gossip restarts", "address", m.cfg.Advertise, "former", ip)
}

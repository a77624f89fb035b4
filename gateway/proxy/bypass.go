package proxy

import (
	"context"
	"errors"
	"net/netip"
	"syscall"
	"time"

	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/internal/ttl"
)

// bypassRefresh is the interval at which the elements of the bypass set are renewed.
const bypassRefresh = capture.BypassTimeout / 3

// SignalRules sends capture.BypassTTL or capture.RecaptureTTL to the pod's rules, and reports whether they have responded. Those of an older release do not.
func SignalRules(ctx context.Context, ip netip.Addr, signal int) bool {
	dialer := ttl.Dialer(signal)
	dialer.Timeout = time.Second
	conn, err := dialer.DialContext(ctx, "tcp", netip.AddrPortFrom(ip, capture.OutboundPort).String())
	if err == nil {
		_ = conn.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// KeepBypass keeps the hosts outside the mesh in the pod's bypass set, until ctx ends. signal is SignalRules.
func (c *Capture) KeepBypass(ctx context.Context, signal func(context.Context, netip.Addr, int) bool) error {
	refresh := c.cfg.Clock.NewTimer(bypassRefresh)
	defer refresh.Stop()
	added := map[netip.Addr]bool{}
	for {
		due := false
		select {
		case <-ctx.Done():
			return nil
		case <-c.hostsChanged:
		case <-refresh.C():
			due = true
			refresh.Reset(bypassRefresh)
		}
		wanted := c.bypassed()
		for ip := range added {
			if !wanted[ip] && signal(ctx, ip, capture.RecaptureTTL) {
				delete(added, ip)
			}
		}
		for ip := range wanted {
			if (due || !added[ip]) && !signal(ctx, ip, capture.BypassTTL) {
				break
			}
			added[ip] = true
		}
	}
}

func (c *Capture) bypassed() map[netip.Addr]bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := map[netip.Addr]bool{}
	for _, e := range c.hosts {
		if e.Bypassed() && len(out) < capture.MaxBypassed {
			out[e.Address.Addr()] = true
		}
	}
	return out
}

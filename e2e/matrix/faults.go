//go:build e2e

package matrix

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/wan"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// fault is something that breaks and is mended. prepare, which may be nil, is called before the calls are counted.
type fault struct {
	prepare, strike, mend func(context.Context, *world) error
}

func (w *world) proxy(name string) *proxy {
	for _, s := range w.sites {
		for _, p := range s.proxies {
			if p.name == name {
				return p
			}
		}
	}
	panic("no proxy " + name)
}

// processes are all of a region, or those of one proxy with its application, by what is named.
func (w *world) processes(names ...string) []string {
	var out []string
	for _, name := range names {
		s := w.sites[name]
		if s == nil {
			out = append(out, name)
			if w.Processes.Running("app-" + name) {
				out = append(out, "app-"+name)
			}
			continue
		}
		out = append(out, "node-"+name, "agent-"+name)
		for _, p := range s.proxies {
			out = append(out, w.processes(p.name)...)
		}
	}
	return out
}

// killed kills what is named — regions, proxies with their Envoys and applications, nodes, agents — and starts it again.
func killed(names ...string) fault {
	return fault{
		strike: func(_ context.Context, w *world) error { w.Processes.Kill(w.processes(names...)...); return nil },
		mend:   func(ctx context.Context, w *world) error { return w.restart(ctx, names...) },
	}
}

// startPause follows the start of each process. All regions share one machine, so a dozen starts at once would stall the others too, for over a second.
const startPause = 500 * time.Millisecond

// restart starts what was killed.
func (w *world) restart(ctx context.Context, names ...string) error {
	for _, name := range names {
		parts := []string{name}
		if s := w.sites[name]; s != nil {
			parts = []string{"node-" + name, "agent-" + name}
			for _, p := range s.proxies {
				parts = append(parts, p.name)
			}
		}
		for _, part := range parts {
			if err := w.start(part); err != nil {
				return err
			}
			suite.Sleep(ctx, startPause)
		}
	}
	return nil
}

// start starts a node, an agent, or a proxy with its application.
func (w *world) start(name string) error {
	switch role, region, _ := strings.Cut(name, "-"); role {
	case "node":
		return w.StartNode(w.sites[region].node, "")
	case "agent":
		return w.StartAgent(w.sites[region].agent, "")
	}
	p := w.proxy(name)
	if !w.Processes.Running("app-" + name) {
		if err := w.startApp(p); err != nil {
			return err
		}
	}
	return w.startProxy(p)
}

// frozen stops what is named without ending it, and lets it go on.
func frozen(names ...string) fault {
	return fault{
		strike: func(_ context.Context, w *world) error { w.Processes.Freeze(w.processes(names...)...); return nil },
		mend:   func(_ context.Context, w *world) error { w.Processes.Thaw(w.processes(names...)...); return nil },
	}
}

// appKilled kills a workload's application alone, as a restart of its service does; its proxy and Envoy go on.
func appKilled(name string) fault {
	return fault{
		strike: func(_ context.Context, w *world) error { w.Processes.KillOnly("app-" + name); return nil },
		mend:   func(_ context.Context, w *world) error { return w.startApp(w.proxy(name)) },
	}
}

// appFrozen stops a workload's application alone.
func appFrozen(name string) fault {
	return fault{
		strike: func(_ context.Context, w *world) error { w.Processes.Freeze("app-" + name); return nil },
		mend:   func(_ context.Context, w *world) error { w.Processes.Thaw("app-" + name); return nil },
	}
}

// sidecarKilled kills a workload's proxy and Envoy; the application goes on.
func sidecarKilled(name string) fault {
	return fault{
		strike: func(_ context.Context, w *world) error { w.Processes.Kill(name); return nil },
		mend:   func(_ context.Context, w *world) error { return w.startProxy(w.proxy(name)) },
	}
}

// proxyKilled kills a workload's proxy; its Envoy and the application go on.
func proxyKilled(name string) fault {
	return fault{
		strike: func(_ context.Context, w *world) error { w.Processes.KillOnly(name); return nil },
		mend:   func(_ context.Context, w *world) error { return w.startProxy(w.proxy(name)) },
	}
}

// unhealthy makes a workload's check fail; it goes on answering all else.
func unhealthy(name string) fault {
	return fault{
		strike: func(_ context.Context, w *world) error { return w.Processes.Signal("app-"+name, syscall.SIGUSR1) },
		mend:   func(_ context.Context, w *world) error { return w.Processes.Signal("app-"+name, syscall.SIGUSR2) },
	}
}

// drained takes a proxy out of rotation and, when stop is set, ends it in order a moment later.
func drained(name string, stop bool) fault {
	return fault{
		strike: func(ctx context.Context, w *world) error {
			if _, err := w.Run(ctx, "proxy", "drain", "--data-dir", w.Data(name)); err != nil || !stop {
				return err
			}
			suite.Sleep(ctx, 5*time.Second)
			return w.Stop(name)
		},
		mend: func(ctx context.Context, w *world) error {
			if stop {
				if err := w.startProxy(w.proxy(name)); err != nil {
					return err
				}
				// A drain outlives a restart. The proxy's own socket is there once the old one has been replaced.
				return fleet.Eventually(ctx, 20*time.Second, func() error {
					_, err := w.Run(ctx, "proxy", "undrain", "--data-dir", w.Data(name))
					return err
				})
			}
			_, err := w.Run(ctx, "proxy", "undrain", "--data-dir", w.Data(name))
			return err
		},
	}
}

// flapping makes a workload's check fail and pass again each half second, for a minute.
func flapping(name string) fault {
	return fault{
		strike: func(ctx context.Context, w *world) error {
			for i := range 120 {
				signal := syscall.SIGUSR1
				if i%2 == 1 {
					signal = syscall.SIGUSR2
				}
				if err := w.Processes.Signal("app-"+name, signal); err != nil {
					return err
				}
				suite.Sleep(ctx, 500*time.Millisecond)
			}
			return nil
		},
		mend: func(context.Context, *world) error { return nil },
	}
}

// path changes the ways between regions, given as from and to in turn.
func path(change func(wan.Conditions) wan.Conditions, pairs ...string) fault {
	return fault{
		strike: func(_ context.Context, w *world) error {
			for i := 0; i < len(pairs); i += 2 {
				w.net.Set(pairs[i], pairs[i+1], change(w.net.Conditions(pairs[i], pairs[i+1])))
			}
			return nil
		},
		mend: func(_ context.Context, w *world) error { w.restoreNetwork(); return nil },
	}
}

func cut(c wan.Conditions) wan.Conditions { c.Cut = true; return c }

// lossyAndFar loses 5 % of the frames each way and takes 300 ms there and back.
func lossyAndFar(c wan.Conditions) wan.Conditions {
	c.Loss, c.Delay = 0.05, 150*time.Millisecond
	return c
}

// leaderFrozen freezes the region that serves the requests while its node is the Raft leader.
func leaderFrozen() fault {
	f := frozen("us")
	f.prepare = func(ctx context.Context, w *world) error { return w.elect(ctx, "us") }
	return f
}

// elect deposes the leader until a region's node leads.
func (w *world) elect(ctx context.Context, region string) error {
	const mostElections = 30
	leader, err := w.leader(ctx, "")
	for attempt := 0; err == nil && leader != region; attempt++ {
		if attempt == mostElections {
			return fmt.Errorf("%s has won none of %d elections", region, attempt)
		}
		old := leader
		// After a frozen leader, random timeouts give every node a chance.
		w.Processes.Freeze("node-" + old)
		leader, err = w.leader(ctx, old)
		w.Processes.Thaw("node-" + old)
		if err == nil {
			err = fleet.Eventually(ctx, 30*time.Second, func() error { return w.whole(ctx) })
		}
	}
	return err
}

// leader waits until a node leads that is not the given region's, and returns its region.
func (w *world) leader(ctx context.Context, not string) (leader string, err error) {
	err = fleet.Eventually(ctx, 30*time.Second, func() error {
		var st rest.Status
		for _, region := range order {
			if region == not || w.in(region).Read(ctx, &st, "status", "--server", w.sites[region].node.REST) != nil {
				continue
			}
			if leader = strings.TrimPrefix(st.Leader, "node-"); leader != "" && leader != not {
				return nil
			}
		}
		return fmt.Errorf("%q leads", leader)
	})
	return leader, err
}

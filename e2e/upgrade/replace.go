//go:build e2e

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// order is the order in which an operator replaces what runs: the nodes, the leader last, then the agents, then the proxies of gateways, then
// those of workloads. ORDER=reverse in the environment has new proxies meet old agents, and new agents old nodes.
func (w *world) order(ctx context.Context) ([]*member, error) {
	var status struct{ Leader string }
	if err := w.Using(w.released).Read(ctx, &status, "status"); err != nil {
		return nil, err
	}
	rank := func(m *member) int {
		switch {
		case m.role == "server" && m.name != status.Leader:
			return 0
		case m.role == "server":
			return 1
		case m.role == "agent":
			return 2
		case m.gateway:
			return 3
		}
		return 4
	}
	out := slices.Clone(w.members)
	slices.SortStableFunc(out, func(a, b *member) int { return rank(a) - rank(b) })
	if os.Getenv("ORDER") == "reverse" {
		slices.Reverse(out)
	}
	return out, nil
}

// replace has a member go on with another binary. A proxy is killed, so that its Envoy goes on: one that is asked to end drains its Envoy
// and stops it.
func (w *world) replace(ctx context.Context, binary string, m *member) error {
	if m.role != "proxy" {
		if err := w.Stop(m.name); err != nil {
			return err
		}
		return w.run(ctx, binary, m)
	}
	before, err := w.EnvoyPID(m.name)
	if err != nil {
		return err
	}
	w.Processes.KillOnly(m.name)
	if err := w.run(ctx, binary, m); err != nil {
		return err
	}
	after, err := w.EnvoyPID(m.name)
	if err == nil && before != after {
		err = fmt.Errorf("%s has replaced the Envoy that the release started: its sessions are cut", m.name)
	}
	return err
}

// restartAll asks proxies to end, which drains and stops their Envoys, and starts them again.
func (w *world) restartAll(ctx context.Context, names ...string) error {
	var restarts errgroup.Group
	for _, m := range w.members {
		if slices.Contains(names, m.name) {
			restarts.Go(func() error {
				if err := w.Stop(m.name); err != nil {
					return err
				}
				return w.run(ctx, w.Hanse, m)
			})
		}
	}
	return restarts.Wait()
}

// What Envoys count: resources that they refuse, and listeners or parts of them that were replaced. The sessions of a replaced one end ten minutes
// later.
const (
	refusals     = "update_rejected"
	replacements = "total_listeners_draining|total_filter_chains_draining"
)

// follow waits until every Envoy has taken all changes, and checks that it has counted nothing of what matches the pattern.
func (w *world) follow(ctx context.Context, pattern string) error {
	if _, err := w.Using(w.released).Run(ctx, "wait", "--timeout", "20s"); err != nil {
		return err
	}
	var out []error
	for _, m := range w.of("proxy") {
		text, err := suite.Get(ctx, suite.Socket(filepath.Join(w.Data(m.name), "envoy"), 10*time.Second), "http://envoy/stats?filter="+url.QueryEscape(pattern))
		if err != nil {
			return err
		}
		for line := range strings.Lines(text) {
			if stat, count, _ := strings.Cut(strings.TrimSpace(line), ": "); count != "0" {
				out = append(out, fmt.Errorf("the Envoy of %s says %s: %s", m.name, stat, count))
			}
		}
	}
	return errors.Join(out...)
}

// awaitAll waits until everything of an inventory is there again: also that workloads are ready, and that gateways are reached.
func (w *world) awaitAll(ctx context.Context, before inventory) error {
	return fleet.Eventually(ctx, 20*time.Second, func() error {
		after, err := w.take(ctx)
		if err != nil {
			return err
		}
		if lost := before.lost(after); len(lost) > 0 {
			return errors.New("lost or changed:\n" + strings.Join(lost, "\n"))
		}
		return nil
	})
}

// settled returns an inventory when it lists every proxy as started, and two in a row are alike. Being alike is not
// enough, because an agent can hold back its next status for longer than two inventories take.
func (w *world) settled(ctx context.Context) (inventory, error) {
	last, err := w.take(ctx)
	if err != nil {
		return nil, err
	}
	err = fleet.Eventually(ctx, 30*time.Second, func() error {
		next, err := w.take(ctx)
		if err != nil {
			return err
		}
		lost := last.lost(next)
		last = next
		if len(lost) > 0 {
			return fmt.Errorf("the federation still changes:\n%s", strings.Join(lost, "\n"))
		}
		return w.listsProxies(next)
	})
	return last, err
}

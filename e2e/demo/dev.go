package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/internal/clock"
)

// develop raises the federation, and replaces its processes one by one whenever the binary is built anew. They survive that, and calls go on: each build
// is a rolling upgrade, too. It reports false when it was interrupted before everything ran.
func (s *story) develop(ctx context.Context) bool {
	s.tellAll(ctx, []chapter{
		{"Three federation nodes, one Raft group", s.raiseFederation},
		{"Three clusters join with one-time tokens", s.joinSites},
		{"Gateways and workloads, each with an Envoy of its own", s.startEverything},
	})
	if s.failed+s.unclear > 0 || ctx.Err() != nil {
		return ctx.Err() == nil
	}
	s.lookAround(ctx)
	running := fileState(s.Hanse)
	fmt.Printf("\nRebuild %s with 'make build' to replace the running processes.\n", s.Hanse)
	for {
		built, err := nextBuild(ctx, s.Hanse, running)
		if err != nil {
			return true
		}
		running = built
		began := time.Now()
		fmt.Printf("\n%s: there is a new build\n", began.Format(time.TimeOnly))
		if err := s.replaceAll(ctx); err != nil && ctx.Err() == nil {
			fmt.Printf("  ✗ %v\n    Logs are in %s. The next build goes on from here.\n", err, s.Logs())
		} else if err == nil {
			fmt.Printf("  ✓ all nodes, agents and proxies run it (%.0f s)\n", time.Since(began).Seconds())
		}
	}
}

// fileState tells one build from the next.
func fileState(path string) string {
	info, err := os.Stat(path)
	if err != nil {
		return ""
	}
	return fmt.Sprint(info.ModTime().UnixNano(), info.Size())
}

// nextBuild waits until there is another file than the one that runs, and nobody writes it any more.
func nextBuild(ctx context.Context, path, running string) (string, error) {
	last := running
	for {
		if err := clock.Sleep(ctx, clock.Real{}, 500*time.Millisecond); err != nil {
			return "", err
		}
		now := fileState(path)
		if now != "" && now != running && now == last {
			return now, nil
		}
		last = now
	}
}

// replaceAll replaces nodes, agents, gateways and workloads' proxies, in this order.
func (s *story) replaceAll(ctx context.Context) error {
	for _, name := range s.order {
		n := s.regions[name].node
		if err := s.replace(ctx, n.Name, n.Health, func() error { return s.StartNode(n, "") }); err != nil {
			return err
		}
	}
	for _, name := range s.order {
		site := s.regions[name].site
		if err := s.replace(ctx, site.AgentName(), site.Health, func() error { return s.StartAgent(site, "") }); err != nil {
			return err
		}
	}
	for _, name := range s.order {
		site := s.regions[name].site
		// A proxy that is asked to end stops its Envoy. One that is killed leaves it to the next.
		s.Processes.KillOnly(site.GatewayName())
		if err := s.replace(ctx, site.GatewayName(), site.GatewayHealth, func() error { return s.StartGateway(ctx, site) }); err != nil {
			return err
		}
		for _, l := range s.regionWorkloads(name) {
			s.Processes.KillOnly(l.Name)
			if err := s.replace(ctx, l.Name, l.Health, func() error { return s.StartWorkloadProxy(l) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// replace ends a process in order, if it runs, and starts it again.
func (s *story) replace(ctx context.Context, name, health string, start func() error) error {
	if s.Processes.Running(name) {
		if err := s.Stop(name); err != nil {
			return err
		}
	}
	if err := start(); err != nil {
		return err
	}
	if err := local.WaitReady(ctx, 30*time.Second, health); err != nil {
		return fmt.Errorf("the new %s does not work: %w", name, err)
	}
	return nil
}

package main

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hanse-mesh/hanse/e2e/incident"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

// load estimates the CPU that a trial needs, in requests per second.
func (t *trial) load() float64 {
	const idleProxy = 4
	sum := float64(idleProxy * (len(t.Workloads) + len(t.Clients)))
	for _, c := range t.Clients {
		sum += c.Rate + c.Surge/2
	}
	return sum * float64(len(t.sides))
}

func totalLoad(trials []*trial) float64 {
	sum := 0.0
	for _, t := range trials {
		sum += t.load()
	}
	return sum
}

// divide distributes trials evenly over the fewest rounds whose mean load is within a limit.
func divide(trials []*trial, limit float64) [][]*trial {
	rounds := make([][]*trial, min(len(trials), int(math.Ceil(totalLoad(trials)/limit))))
	heaviestFirst := func(a, b *trial) int { return cmp.Compare(b.load(), a.load()) }
	for _, t := range slices.SortedStableFunc(slices.Values(trials), heaviestFirst) {
		rounds[0] = append(rounds[0], t)
		slices.SortStableFunc(rounds, func(a, b []*trial) int { return cmp.Compare(totalLoad(a), totalLoad(b)) })
	}
	return rounds
}

// run deploys trials, plays them at the same time, and removes them.
func (w *world) run(ctx context.Context, round []*trial) (result strain, err error) {
	began := time.Now()
	sides := map[*world][]*side{}
	sabotaged := map[*world]time.Duration{}
	for _, t := range round {
		home := w
		if t.withoutControl {
			home, err = w.another(ctx)
			if err != nil {
				return result, err
			}
			defer home.Processes.KillStarted()
			sabotaged[home] = t.Lasts / 2
		}
		for _, s := range t.sides {
			sides[home] = append(sides[home], s)
		}
	}
	var all []*side
	for home, own := range sides {
		defer func() { err = errors.Join(err, home.remove(own)) }()
		if err := home.deploy(ctx, own); err != nil {
			return result, err
		}
		all = append(all, own...)
	}
	result.setUp = time.Since(began)
	stopWatching := watchCPU()
	result.stall, err = playAll(ctx, all, sabotaged)
	result.busy = stopWatching()
	return result, err
}

// playAll plays sides, and kills the control planes of some worlds. It returns the longest stall.
func playAll(ctx context.Context, sides []*side, sabotaged map[*world]time.Duration) (time.Duration, error) {
	zero := time.Now().Add(incident.WarmUp)
	var running errgroup.Group
	for w, at := range sabotaged {
		running.Go(func() error {
			suite.Sleep(ctx, incident.WarmUp/2)
			w.Processes.Kill(nodeName)
			suite.Sleep(ctx, time.Until(zero.Add(at)))
			w.Processes.Kill(w.sites[0].AgentName())
			return w.StartAgent(w.sites[0], "")
		})
	}
	stalls := make([]time.Duration, len(sides))
	for i, s := range sides {
		running.Go(func() error {
			// Sides have the same schedules, and would otherwise send their requests in bursts.
			stalls[i] = s.play(ctx, zero.Add(time.Duration(i)*7*time.Millisecond))
			return ctx.Err()
		})
	}
	err := running.Wait()
	return slices.Max(stalls), err
}

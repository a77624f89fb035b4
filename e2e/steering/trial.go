package main

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/federation/rollout"
	"github.com/hanse-mesh/hanse/internal/clock"
)

// plan says how much is tried.
type plan struct{ rate, good, deaths int }

// trial is one rollout and its end.
type trial struct {
	service string
	took    time.Duration
	end     rest.RolloutProgress
}

// String returns the end for a person.
func (t trial) String() string {
	return fmt.Sprintf("%-7s %-10s after %s at step %d of %d %s", t.service, t.end.Phase, t.took.Round(time.Second), t.end.Step+1, t.end.Steps, t.end.Reason)
}

// run makes all trials. An error says that the federation has judged wrongly.
func (w *world) run(ctx context.Context, p plan) error {
	if err := w.besideASlowOne(ctx, p.rate); err != nil {
		return err
	}
	fmt.Println("versions that fail half of their calls, and 2 %")
	bad, err := w.try(ctx, p, nil, "half", "some")
	if err != nil {
		return err
	}
	wrong := 0
	for _, t := range bad {
		fmt.Println(" ", t)
		if t.end.Phase != rollout.RolledBack {
			wrong++
		}
	}
	for _, part := range []struct {
		title string
		runs  int
		dying func() error
	}{{"good versions", p.good, nil}, {"good versions while a region dies", p.deaths, func() error { return w.die(ctx) }}} {
		fmt.Println(part.title)
		for done := 0; done < part.runs; done += atOnce {
			var services []string
			for i := range min(atOnce, part.runs-done) {
				services = append(services, fmt.Sprint("good-", i))
			}
			ended, err := w.try(ctx, p, part.dying, services...)
			if err != nil {
				return err
			}
			for _, t := range ended {
				fmt.Println(" ", t)
				if t.end.Phase != rollout.Complete {
					wrong++
				}
			}
		}
	}
	if wrong > 0 {
		return fmt.Errorf("%d versions were judged wrongly", wrong)
	}
	return nil
}

// steps are those of every rollout.
const steps = `[{weight: 1, hold: 20s}, {weight: 10, hold: 20s}, {weight: 25, hold: 20s}, {weight: 50, hold: 20s}]`

// dyingAfter is the time after which a region dies: at 100 calls a second, that is in the second step.
const dyingAfter = 75 * time.Second

// die kills a region in the middle of the rollouts, and starts it again.
func (w *world) die(ctx context.Context) error {
	if err := clock.Sleep(ctx, clock.Real{}, dyingAfter); err != nil {
		return err
	}
	region := regions[len(regions)-1]
	w.kill(region)
	return w.revive(ctx, region)
}

// try rolls out the next version of some services at the same time, while each is called.
func (w *world) try(ctx context.Context, p plan, meanwhile func() error, services ...string) ([]trial, error) {
	calling, stop := context.WithCancel(ctx)
	defer stop()
	var callers, trials sync.WaitGroup
	out, errs := make([]trial, len(services)), make([]error, len(services)+1)
	for i, service := range services {
		callers.Go(func() { w.follow(calling, service, p.rate, func(int, time.Duration) {}) })
		trials.Go(func() { out[i], errs[i] = w.rollOut(ctx, service) })
	}
	if meanwhile != nil {
		errs[len(services)] = meanwhile()
	}
	trials.Wait()
	stop()
	callers.Wait()
	for _, err := range errs {
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}

func (w *world) rollOut(ctx context.Context, service string) (trial, error) {
	text := fmt.Sprintf("{kind: Rollout, name: %s, spec: {service: {namespace: shop, name: %s}, canary: {name: %s-next}, steps: %s}}", service, service, service, steps)
	if service == "half" {
		text = `{kind: Rollout, name: half, spec: {service: {namespace: shop, name: half}, canary: {name: half-next}, steps: [{weight: 10}]}}`
	}
	return w.carryOut(ctx, service, text)
}

// carryOut applies a service's rollout, starts it, and waits for its end.
func (w *world) carryOut(ctx context.Context, service, text string) (trial, error) {
	t, began := trial{service: service}, time.Now()
	if err := w.Apply(ctx, text); err != nil {
		return t, err
	}
	if _, err := w.Run(ctx, "rollout", "start", service); err != nil {
		return t, err
	}
	for t.end.Phase == "" || t.end.Phase == rollout.Running {
		if err := w.Read(ctx, &t.end, "rollout", "status", service); err != nil {
			return t, err
		}
		if err := clock.Sleep(ctx, clock.Real{}, time.Second); err != nil {
			return t, err
		}
	}
	t.took = time.Since(began)
	return t, nil
}

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/incident"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

const (
	nodeName   = "node"
	exportRule = `{kind: ExportRule, name: shop, spec: {from: ["*"], namespaces: [shop], to: ["*"]}}`
)

// world is a federation of the incidents' sites. The sides of a round share its agents and gateways.
type world struct {
	*local.Federation
	sites  []*local.Site
	limits []fixture.Cgroup
}

func newWorld(ctx context.Context, f *local.Federation) (*world, error) {
	w := &world{Federation: f}
	if err := w.RaiseNodes(ctx, w.NewNode(nodeName, incident.Sites[0])); err != nil {
		return nil, err
	}
	var joining errgroup.Group
	for _, name := range incident.Sites {
		s := w.NewSite(name)
		w.sites = append(w.sites, s)
		joining.Go(func() error {
			if err := w.Join(ctx, s); err != nil {
				return err
			}
			if err := w.StartGateway(ctx, s, concurrencyFlag()); err != nil {
				return err
			}
			return w.Await(ctx, s.GatewayName(), s.GatewayHealth)
		})
	}
	return w, joining.Wait()
}

func concurrencyFlag() string { return fmt.Sprint("--concurrency=", *threads) }

// another starts a second federation, whose control plane can die while other incidents use the first.
func (w *world) another(ctx context.Context) (*world, error) {
	config := w.Config
	config.Dir = w.Data("2")
	f, err := local.New(config)
	if err != nil {
		return nil, err
	}
	return newWorld(ctx, f)
}

// deploy starts sides, and waits until they serve.
func (w *world) deploy(ctx context.Context, sides []*side) error {
	policies := []string{exportRule}
	for _, s := range sides {
		policies = append(policies, s.policies()...)
	}
	if err := w.Apply(ctx, strings.Join(policies, "\n---\n")); err != nil {
		return err
	}
	starting, ctx := errgroup.WithContext(ctx)
	starting.SetLimit(6)
	for _, s := range sides {
		starting.Go(func() error {
			if err := w.start(ctx, s); err != nil {
				return fmt.Errorf("%s (%s): %w", s.Name, s.kind, err)
			}
			return nil
		})
	}
	if err := starting.Wait(); err != nil || *millicores == 0 {
		return err
	}
	return w.throttle(sides)
}

// throttle limits the CPU of Hanse's proxies. A gateway gets the limit once for each side that shares it.
func (w *world) throttle(sides []*side) error {
	limits := map[string]int{}
	for _, s := range sides {
		if s.kind == bareSide {
			continue
		}
		for _, proxy := range s.processes {
			limits[proxy] = *millicores
		}
		for _, site := range w.sites {
			limits[site.GatewayName()] += *millicores
		}
	}
	for proxy, limit := range limits {
		envoy, err := w.EnvoyPID(proxy)
		if err != nil {
			return err
		}
		group, err := fixture.NewCgroup(limit)
		if err != nil {
			return fmt.Errorf("-millicores %w", err)
		}
		w.limits = append(w.limits, group)
		if err := group.Add(w.Processes.Pid(proxy), envoy); err != nil {
			return err
		}
	}
	return nil
}

// remove undoes deploy, also after a failure.
func (w *world) remove(sides []*side) error {
	var errs []error
	for _, group := range w.limits {
		errs = append(errs, suite.Wait(context.Background(), func(context.Context) error { return group.Remove() }))
	}
	w.limits = nil
	var processes []string
	for _, s := range sides {
		processes = append(processes, s.processes...)
		for _, stop := range s.closers {
			stop()
		}
	}
	w.Processes.Kill(processes...)
	return errors.Join(errs...)
}

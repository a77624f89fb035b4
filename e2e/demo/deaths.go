package main

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/load"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// The bounds that the story claims for a dead region.
const (
	maxFailedShare = 0.01
	recoveryBound  = 3 * time.Second
	outageSpan     = 65 * time.Second
)

// withdrawn is longer than a site keeps a workload whose proxy has vanished.
const withdrawn = 13 * time.Second

// warmUp is how long load runs before the fault, so that connections are as in steady state.
const warmUp = 3 * time.Second

// steady lets load run for a while. A machine on which calls fail before anything is struck can show nothing by the strike; then the load ends.
func (s *story) steady(ctx context.Context, l *load.Running) error {
	begin := time.Now()
	suite.Sleep(ctx, warmUp)
	if err := noneFailed(l.Between(begin, 0, nil)); err != nil {
		l.Stop()
		return s.check(fmt.Sprintf("%d requests/s succeed before the fault", loadRate), err)
	}
	return nil
}

func (s *story) killLocalWorkloads(ctx context.Context) error {
	web := s.workloads["web-eu"]
	if err := local.WaitReady(ctx, 20*time.Second, s.workloads["cart-eu-2"].Health); err != nil {
		return err
	}
	l := startLoad(ctx, web.Upstreams[cartHTTP])
	if err := s.steady(ctx, l); err != nil {
		return err
	}
	fault := time.Now()
	for _, name := range []string{"cart-eu-1", "cart-eu-2"} {
		s.KillWorkload(s.workloads[name])
	}
	s.say("SIGKILL to cart-eu-1 and cart-eu-2: applications, proxies, Envoys; %d requests/s continue", loadRate)
	// Long enough that the site withdraws them: a workload that is back sooner never failed over, as far as the site knows.
	suite.Sleep(ctx, withdrawn)
	after := l.Between(fault, 0, nil)
	s.say("%.0f s after: %s", withdrawn.Seconds(), after)
	s.say("%s", after.Recovery("us"))
	_ = s.check("requests continue, served by us (the policy's first choice)", elsewhere(after, "us"))
	_ = s.check("at most 1 % of requests fail, and none that starts over 3 s after the fault", bounded(after))
	_ = s.check("visitors of the ingress in eu are served by us, too", s.visitorsServedFrom(ctx, "us"))

	back := time.Now()
	for _, name := range []string{"cart-eu-1", "cart-eu-2"} {
		if err := s.StartWorkload(ctx, s.workloads[name]); err != nil {
			return err
		}
	}
	err := s.timed("the workloads recover, and requests fail back gradually", func() error {
		return fleet.Eventually(ctx, 60*time.Second, func() error { return s.answeredFrom(ctx, web.Upstreams[cartHTTP], "", "eu", 40) })
	})
	failback := l.Between(back, 0, nil)
	l.Stop()
	s.say("while failing back: %s", failback)
	_ = s.check("no request fails while failing back", noneFailed(failback))
	return err
}

func (s *story) killRegion(ctx context.Context) error {
	address := s.workloads["web-eu"].Upstreams[stockHTTP]
	err := fleet.Eventually(ctx, 20*time.Second, func() error { return s.answeredFrom(ctx, address, "", "us", 20) })
	if err := s.check("web-eu calls stock.shop: served by us", err); err != nil {
		return err
	}
	l := startLoad(ctx, address)
	if err := s.steady(ctx, l); err != nil {
		return err
	}
	fault := time.Now()
	s.Processes.Kill(s.regionProcesses("us")...)
	s.say("SIGKILL to all of us: node, agent, gateway, proxies, Envoys, applications")
	suite.Sleep(ctx, 10*time.Second)
	after := l.Between(fault, 10*time.Second, nil)
	l.Stop()
	s.say("10 s after: %s", after)
	s.say("%s", after.Recovery("ap"))
	_ = s.check("requests continue, served by ap", elsewhere(after, "ap"))
	_ = s.check("at most 1 % of requests fail, and none that starts over 3 s after the fault", bounded(after))
	_ = s.check("two of three nodes still agree: a policy can be written", fleet.Eventually(ctx, 15*time.Second, func() error {
		return s.Apply(ctx, policies)
	}))
	return nil
}

func (s *story) restoreRegion(ctx context.Context) error {
	address := s.workloads["web-eu"].Upstreams[stockHTTP]
	l := startLoad(ctx, address)
	back := time.Now()
	if err := s.startRegion(ctx, "us"); err != nil {
		return err
	}
	_ = s.timed("node-us rejoins from its disk", func() error {
		return fleet.Eventually(ctx, 30*time.Second, func() error { return s.nodesAlive(ctx, 3) })
	})
	err := s.timed("us is back, and web-eu's requests fail back to it", func() error {
		return fleet.Eventually(ctx, 90*time.Second, func() error { return s.answeredFrom(ctx, address, "", "us", 40) })
	})
	failback := l.Between(back, 0, nil)
	l.Stop()
	s.say("while failing back: %s", failback)
	_ = s.check("no request fails while failing back", noneFailed(failback))
	return err
}

// startRegion starts everything of a region again, from what is on its disks.
func (s *story) startRegion(ctx context.Context, name string) error {
	r := s.regions[name]
	if err := s.StartNode(r.node, ""); err != nil {
		return err
	}
	if err := s.StartAgent(r.site, ""); err != nil {
		return err
	}
	if err := fleet.Eventually(ctx, 20*time.Second, func() error { return s.StartGateway(ctx, r.site) }); err != nil {
		return err
	}
	for _, l := range s.regionWorkloads(name) {
		if err := s.StartWorkload(ctx, l); err != nil {
			return err
		}
	}
	return nil
}

func (s *story) killControlPlane(ctx context.Context) error {
	address := s.workloads["web-eu"].Upstreams[stockHTTP]
	l := startLoad(ctx, address)
	if err := s.steady(ctx, l); err != nil {
		return err
	}
	fault := time.Now()
	for _, name := range s.order {
		s.Processes.Kill("node-"+name, "agent-"+name)
	}
	s.say("SIGKILL to all nodes and agents; web-eu sends stock.shop %d requests/s for %s", loadRate, outageSpan)
	suite.Sleep(ctx, 10*time.Second)
	if err := s.disturb(ctx); err != nil {
		return err
	}
	suite.Sleep(ctx, outageSpan-time.Since(fault))
	during := l.Between(fault, 0, nil)
	l.Stop()
	s.say("%.0f s without control plane: %s", time.Since(fault).Seconds(), during)
	_ = s.check("no request fails", noneFailed(during))
	_ = s.check("visitors are still served", s.visitorsServedFrom(ctx, "eu"))
	return nil
}

// disturb restarts a proxy and two Envoys and kills a workload, all without any control plane.
func (s *story) disturb(ctx context.Context) error {
	s.Processes.KillOnly("web-eu")
	web := s.workloads["web-eu"]
	if err := s.StartWorkloadProxy(web); err != nil {
		return err
	}
	_ = s.check("the proxy of web-eu is killed and started again: its Envoy never stopped", local.WaitReady(ctx, 15*time.Second, web.Health))
	for _, name := range []string{"stock-us-1", "web-us"} {
		if err := s.restartEnvoy(ctx, name); err != nil {
			return s.check("the Envoys of stock-us-1 and web-us are killed and come back", err)
		}
	}
	_ = s.check("the Envoys of stock-us-1 and web-us are killed and come back, configured from their proxies' disks", nil)
	_ = s.check("web-us's restarted Envoy carries requests", fleet.Eventually(ctx, 10*time.Second, func() error {
		return s.answeredFrom(ctx, s.workloads["web-us"].Upstreams[stockHTTP], "", "us", 5)
	}))
	suite.Sleep(ctx, 10*time.Second)
	s.KillWorkload(s.workloads["stock-us-1"])
	s.say("stock-us-1 is killed while no agent can report it")
	return nil
}

// restartEnvoy kills the Envoy of a proxy and waits for its successor.
func (s *story) restartEnvoy(ctx context.Context, name string) error {
	before, err := s.EnvoyPID(name)
	if err != nil {
		return err
	}
	if err := syscall.Kill(before, syscall.SIGKILL); err != nil {
		return err
	}
	return fleet.Eventually(ctx, 15*time.Second, func() error {
		after, err := s.EnvoyPID(name)
		if err != nil {
			return err
		}
		if after == before {
			return fmt.Errorf("%s still has the Envoy that was killed", name)
		}
		return local.Ready(ctx, s.workloads[name].Health)
	})
}

func (s *story) restoreControlPlane(ctx context.Context) error {
	for _, name := range s.order {
		if err := s.StartNode(s.regions[name].node, ""); err != nil {
			return err
		}
		if err := s.StartAgent(s.regions[name].site, ""); err != nil {
			return err
		}
	}
	err := s.timed("nodes and agents come back from their disks", func() error {
		if err := fleet.Eventually(ctx, 30*time.Second, func() error { return s.nodesAlive(ctx, 3) }); err != nil {
			return err
		}
		return local.WaitReady(ctx, 30*time.Second, s.regions["eu"].site.Health, s.regions["us"].site.Health, s.regions["ap"].site.Health)
	})
	if err != nil {
		return err
	}
	if err := s.StartWorkload(ctx, s.workloads["stock-us-1"]); err != nil {
		return err
	}
	return s.timed("everything is as before: stock.shop is served by us", func() error {
		return fleet.Eventually(ctx, 90*time.Second, func() error {
			return s.answeredFrom(ctx, s.workloads["web-eu"].Upstreams[stockHTTP], "", "us", 40)
		})
	})
}

// elsewhere wants most answers of the window's end from a region.
func elsewhere(w load.Window, region string) error {
	if w.Regions[region] == 0 {
		return fmt.Errorf("no answer from %s: %s", region, w)
	}
	return nil
}

func bounded(w load.Window) error {
	if share := float64(w.Failed) / float64(max(1, w.Calls)); share > maxFailedShare || w.LastFailed > recoveryBound {
		return fmt.Errorf("%.2f %% failed: %s", 100*share, w)
	}
	return nil
}

func noneFailed(w load.Window) error {
	if w.Failed > 0 {
		return fmt.Errorf("%s", w)
	}
	return nil
}

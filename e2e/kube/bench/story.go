package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/e2e/kube/plane"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// caller is the proxy in the second cluster that knows all services.
const caller = "caller-c2"

// settled is how long nothing changes before an account of what the agents use is taken.
const settled = 15 * time.Second

// benchmark raises two clusters with as many services each, changes those of the first and watches an Envoy of the second, and then adds a
// third.
func (w *world) benchmark(ctx context.Context, o options) error {
	if err := w.raiseFederation(ctx); err != nil {
		return err
	}
	first, second := plane.Load{Prefix: "first", Services: o.services, Endpoints: o.endpoints}, plane.Load{Prefix: "second", Services: o.services, Endpoints: o.endpoints}
	one, err := w.raiseCluster(ctx, 1)
	if err != nil {
		return err
	}
	two, err := w.raiseCluster(ctx, 2)
	if err != nil {
		return err
	}
	if err := w.startGateway(ctx, one); err != nil {
		return err
	}
	if err := w.startCaller(ctx, two); err != nil {
		return err
	}
	if err := w.account(ctx, "empty", one, two); err != nil {
		return err
	}
	fmt.Printf("%d services of %d endpoints in each of two clusters, all exported\n", o.services, o.endpoints)
	began := time.Now()
	if err := two.Fill(ctx, second); err != nil {
		return err
	}
	if err := one.Fill(ctx, first); err != nil {
		return err
	}
	if err := w.awaitAll(ctx, one, two, first, 2*o.services); err != nil {
		return err
	}
	fmt.Printf("  created, known to the Envoy and imported after %.1f s\n", time.Since(began).Seconds())
	if err := w.quiet(ctx, one, two); err != nil {
		return err
	}
	if err := w.changes(ctx, o, one, two, first); err != nil {
		return err
	}
	return w.third(ctx, o, one, two)
}

// cluster is a control plane with its agent.
type cluster struct {
	*plane.Plane
	name, region string
	// site and health are the agent's addresses, gateway is where others reach the cluster.
	site, health, gateway string
}

// raiseCluster starts a cluster with its agent.
func (w *world) raiseCluster(ctx context.Context, i int) (*cluster, error) {
	p, err := plane.Start(ctx, w.Federation, w.apiserver, i)
	if err != nil {
		return nil, err
	}
	c := &cluster{Plane: p, name: fmt.Sprint("c", i), region: region(i), site: w.Ports.Address(), health: w.Ports.Address()}
	return c, w.startAgent(ctx, c)
}

// awaitAll waits until the caller's Envoy can call every service of a load through its cluster's gateway, and until the cluster of that Envoy
// has an import for each of so many: what is still being written would be in all figures that follow.
func (w *world) awaitAll(ctx context.Context, from, to *cluster, l plane.Load, imports int) error {
	envoy, healthy := w.envoyOf(caller), "::"+from.gateway+"::health_flags::healthy"
	return fleet.Eventually(ctx, 15*time.Minute, func() error {
		text, err := get(ctx, envoy, "http://envoy/clusters?filter="+l.Prefix+"-")
		if err != nil {
			return err
		}
		if n := strings.Count(text, healthy); n < l.Services {
			return fmt.Errorf("the Envoy of %s can call %d of %d services in %s", to.name, n, l.Services, from.name)
		}
		list, err := to.MCS.MulticlusterV1beta1().ServiceImports("").List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		done := 0
		for i := range list.Items {
			if len(list.Items[i].Spec.IPs) > 0 {
				done++
			}
		}
		if done < imports {
			return fmt.Errorf("%d of %d ServiceImports in %s have an address", done, imports, to.name)
		}
		return nil
	})
}

// changes measures quiet, then while other changes are made.
func (w *world) changes(ctx context.Context, o options, one, two *cluster, l plane.Load) error {
	envoy, err := w.followEnvoy(ctx, caller)
	if err != nil {
		return err
	}
	defer envoy.close()
	fmt.Println("EndpointSlice in c1 → Envoy in c2, from when the API server has it")
	alone, err := arrivals(ctx, one, l, envoy, o.changes)
	if err != nil {
		return err
	}
	quiet := arrived("quiet", alone)
	before, err := w.costs(one, two)
	if err != nil {
		return err
	}
	var churned []arrival
	began := time.Now()
	made, err := one.Churn(ctx, l, o.rate, func() (err error) {
		churned, err = arrivals(ctx, one, l, envoy, o.changes)
		return err
	})
	if err != nil {
		return err
	}
	busy := arrived(fmt.Sprintf("%.0f others a second", float64(made)/time.Since(began).Seconds()), churned)
	after, err := w.costs(one, two)
	if err != nil {
		return err
	}
	fmt.Printf("agents meanwhile: c1 %.0f %% and c2 %.0f %% of a processor\n", after[0].Since(before[0]), after[1].Since(before[1]))
	if err := w.account(ctx, "after the changes", one, two); err != nil {
		return err
	}
	aim("p99 quiet", quiet < 60*time.Millisecond, "under 60 ms")
	aim("p99 while others change", busy < 250*time.Millisecond, "under 250 ms")
	return nil
}

// third adds a cluster of the same size, and shows what that costs the second's agent.
func (w *world) third(ctx context.Context, o options, one, two *cluster) error {
	first := plane.Load{Prefix: "first", Services: o.services, Endpoints: o.endpoints}
	before, err := w.restingHeap(ctx, two)
	if err != nil {
		return err
	}
	three, err := w.raiseCluster(ctx, 3)
	if err != nil {
		return err
	}
	if err := w.startGateway(ctx, three); err != nil {
		return err
	}
	if err := three.Fill(ctx, first); err != nil {
		return err
	}
	if err := w.awaitAll(ctx, three, two, first, 2*o.services); err != nil {
		return err
	}
	after, err := w.restingHeap(ctx, two)
	if err != nil {
		return err
	}
	more := after - before
	fmt.Printf("a third cluster that exports what the first does: c2's agent keeps %.1f MiB more\n", mebibytes(more))
	aim("a further remote cluster", more < 2<<20, "under 2 MiB more")
	return nil
}

// resting is the most that an agent without work uses, in percent of a processor.
const resting = 2

// restingHeap is what an agent holds once it has nothing to do: it goes on to write what it imports after Envoys know of it.
func (w *world) restingHeap(ctx context.Context, p *cluster) (int64, error) {
	err := fleet.Eventually(ctx, 5*time.Minute, func() error {
		before, err := w.agentCost(p)
		if err != nil {
			return err
		}
		if err := pause(ctx, settled); err != nil {
			return err
		}
		after, err := w.agentCost(p)
		if used := after.Since(before); err == nil && used > resting {
			return fmt.Errorf("%s's agent still uses %.1f %% of a processor", p.name, used)
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	return w.agentHeap(ctx, p)
}

// quiet accounts for agents that have nothing to do.
func (w *world) quiet(ctx context.Context, planes ...*cluster) error {
	before, err := w.costs(planes...)
	if err != nil {
		return err
	}
	if err := pause(ctx, settled); err != nil {
		return err
	}
	after, err := w.costs(planes...)
	if err != nil {
		return err
	}
	if err := w.account(ctx, "full", planes...); err != nil {
		return err
	}
	for i, p := range planes {
		fmt.Printf("  %s idle: %.1f %% of a processor\n", p.name, after[i].Since(before[i]))
		aim(p.name+"'s agent", after[i].Resident < 150<<20, "under 150 MiB")
	}
	return nil
}

func (w *world) costs(planes ...*cluster) ([]fleet.Cost, error) {
	var out []fleet.Cost
	for _, p := range planes {
		c, err := w.agentCost(p)
		if err != nil {
			return nil, err
		}
		out = append(out, c)
	}
	return out, nil
}

// account prints the agents' memory.
func (w *world) account(ctx context.Context, when string, planes ...*cluster) error {
	for _, p := range planes {
		c, err := w.agentCost(p)
		if err != nil {
			return err
		}
		held, err := w.agentHeap(ctx, p)
		if err != nil {
			return err
		}
		fmt.Printf("  %s's agent, %s: %.1f MiB resident (at most %.1f), %.1f MiB of it in use; %.1f s of a processor\n",
			p.name, when, mebibytes(c.Resident), mebibytes(c.Peak), mebibytes(held), c.CPU.Seconds())
	}
	return nil
}

// aim says whether a figure is as wanted. A machine that does other things at once may miss one: that is no error.
func aim(what string, met bool, wanted string) {
	verdict := "met"
	if !met {
		verdict = "MISSED"
	}
	fmt.Printf("  aim %s: %s, %s\n", what, wanted, verdict)
}

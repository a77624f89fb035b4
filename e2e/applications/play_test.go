//go:build e2e

package applications

import (
	"cmp"
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hanse-mesh/hanse/e2e/suite"
)

// A comparison is a situation on its two sides.
type comparison struct {
	name           string
	clients        []client
	hanse, control *side
	// played is set once the outcomes of both sides are complete.
	played bool
}

// A sideKind is how a side configures failover.
type sideKind string

const (
	// hanseSide has the defaults.
	hanseSide sideKind = "hanse"
	// controlSide has a FailoverPolicy with "shift: false".
	controlSide sideKind = "control"
)

// A side is a situation with one configuration of failover. The two kinds share no sidecar.
type side struct {
	situation
	// name is unique in the run.
	name    string
	service string
	kind    sideKind

	// workloads are by site.
	workloads map[string]*workload
	upstreams map[clientProxy]*endpoint
	// outcomes has an entry for each request of each client.
	outcomes outcomes
}

func newComparison(g group, s situation, seed uint64) *comparison {
	name := g.name + "-" + s.name
	service := g.name
	if g.separate {
		service = name
	}
	newSide := func(kind sideKind) *side {
		var pending outcomes
		for _, c := range s.clients {
			for _, r := range c.schedule(seed, name) {
				pending = append(pending, outcome{request: r})
			}
		}
		return &side{
			situation: s,
			name:      name + "-" + string(kind),
			service:   service + "-" + string(kind),
			kind:      kind,
			workloads: map[string]*workload{},
			upstreams: map[clientProxy]*endpoint{},
			outcomes:  pending,
		}
	}
	return &comparison{
		name:    name,
		clients: s.clients,
		hanse:   newSide(hanseSide),
		control: newSide(controlSide),
	}
}

// sidecar returns the proxy that the client uses.
func (c client) sidecar() clientProxy {
	return cmp.Or(c.proxy, webEU)
}

// play plays all sides on one timeline, and completes their outcomes.
func play(ctx context.Context, sides []*side) error {
	// The first requests are not due before all are scheduled.
	start := time.Now().Add(time.Second)
	var playing errgroup.Group
	for _, s := range sides {
		for _, e := range s.events {
			playing.Go(func() error {
				suite.Sleep(ctx, time.Until(start.Add(e.at)))
				return e.do(s.workloads[e.site])
			})
		}
		for i := range s.outcomes {
			o := &s.outcomes[i]
			playing.Go(func() error {
				suite.Sleep(ctx, time.Until(start.Add(o.at)))
				o.delay = time.Since(start) - o.at
				o.site, o.err = s.upstreams[o.client.sidecar()].send(ctx, o.request)
				return ctx.Err()
			})
		}
	}
	if err := playing.Wait(); err != nil {
		return err
	}
	for _, s := range sides {
		if err := s.countExecutions(); err != nil {
			return err
		}
	}
	return nil
}

// countExecutions completes the outcomes with the applications' records.
func (s *side) countExecutions() error {
	executions := map[string]int{}
	for _, w := range s.workloads {
		ids, err := w.executions()
		if err != nil {
			return err
		}
		for _, id := range ids {
			executions[id]++
		}
	}
	for i := range s.outcomes {
		s.outcomes[i].executions = executions[s.outcomes[i].id]
	}
	return nil
}

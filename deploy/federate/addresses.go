package federate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/deploy/contexts"
	"github.com/hanse-mesh/hanse/deploy/install"
	"github.com/hanse-mesh/hanse/deploy/topology"
)

// moveNodes changes the load balancers of a cluster's nodes one at a time, each only while all nodes respond.
func (r *run) moveNodes(ctx context.Context, s *site) error {
	for n := range s.record.Nodes {
		balancer := s.plan.NodeBalancer(n)
		if balancer.Changes() == 0 {
			continue
		}
		name := s.record.NodeName(n)
		s.Say("changing the load balancer of node %s", name)
		if err := r.readdress(ctx, s, balancer); err != nil {
			return err
		}
		// A new address restarts all of the cluster's nodes in turn, so the quorum needs this one meanwhile.
		err := r.await(ctx, "the other nodes to reach node "+name, func(ctx context.Context) error {
			return r.tellNodes(ctx, r.sites, map[string]string{name: s.record.Addresses[n]})
		})
		if err != nil {
			return err
		}
		if err := r.restartNodes(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// readdress applies load balancers in a running federation, and records the addresses that result.
func (r *run) readdress(ctx context.Context, s *site, balancers install.Plan) error {
	if err := r.applyBalancers(ctx, s, balancers); err != nil {
		return err
	}
	if err := topology.CheckAddresses(r.records()); err != nil {
		return err
	}
	r.moving = true
	if err := s.save(ctx, s.record); err != nil {
		return err
	}
	return r.connect()
}

func (r *run) applyBalancers(ctx context.Context, s *site, balancers install.Plan) error {
	ctx, cancel := context.WithTimeout(ctx, r.Wait)
	defer cancel()
	if err := s.Apply(ctx, balancers); err != nil {
		return err
	}
	addresses, err := s.AwaitBalancers(ctx, s.plan)
	if err == nil {
		s.record.Addresses = addresses
	}
	return err
}

// redirectNodes tells all nodes the addresses of all others, while any may have changed. Waits repeat it, because a
// node forgets an address when it restarts or fails to reach it. Failures are normal meanwhile.
func (r *run) redirectNodes(ctx context.Context) {
	if !r.moving || !r.redirecting.TryLock() {
		return
	}
	defer r.redirecting.Unlock()
	_ = r.tellNodes(ctx, r.reachable, topology.Addresses(r.records()))
}

// tellNodes gives addresses to the nodes of some clusters, and fails unless each reaches all of them.
func (r *run) tellNodes(ctx context.Context, sites []*site, addresses map[string]string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	args := []string{"node", "redirect"}
	for name, address := range addresses {
		args = append(args, name+"="+address)
	}
	return contexts.Each(sites, func(s *site) (failed error) {
		for n := range s.record.Nodes {
			failed = errors.Join(failed, s.inNode(ctx, n, nil, nil, args...))
		}
		return failed
	})
}

// redirectAgents tells the agents where the nodes are, if they may not know. awaitAgent checks the result.
func (r *run) redirectAgents(ctx context.Context, state topology.State) {
	_ = contexts.Each(r.reachable, func(s *site) error {
		if !s.found.Admitted || !r.moving && slices.Contains(state.Connected, s.record.Cluster) {
			return nil
		}
		return r.redirectAgent(ctx, s)
	})
}

func (r *run) redirectAgent(ctx context.Context, s *site) error {
	return s.inAgent(ctx, nil, append([]string{"agent", "redirect"}, r.servers()...)...)
}

// awaitAgent waits until the federation hears from a cluster's agent. An agent is also ready without any node.
func (r *run) awaitAgent(ctx context.Context, s *site) error {
	return r.await(ctx, "the agent of "+s.record.Cluster+" to connect", func(ctx context.Context) error {
		state, err := r.federation.State(ctx)
		if err != nil || slices.Contains(state.Connected, s.record.Cluster) {
			return err
		}
		return errors.Join(fmt.Errorf("see 'hanse agent status --kube-context %s'", s.Context), r.redirectAgent(ctx, s))
	})
}

// silentSites returns a note on the members that this command cannot reach, and that the federation does not hear.
func (r *run) silentSites(state topology.State) []string {
	silent := slices.DeleteFunc(slices.Clone(state.Members), func(name string) bool {
		return slices.Contains(state.Connected, name)
	})
	if len(silent) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("the agents of %s are not connected; if the nodes' addresses have changed, run "+
		"'hanse agent redirect %s' at each", strings.Join(silent, ", "), strings.Join(state.Addresses(), " "))}
}

package federate

import (
	"context"
	"slices"

	"github.com/hanse-mesh/hanse/deploy/contexts"
	"github.com/hanse-mesh/hanse/deploy/install"
)

// founder returns the cluster whose first node is yet to found the federation; nil if that is done.
func (r *run) founder() *site {
	if at := slices.IndexFunc(r.sites, func(s *site) bool { return s.record.Founding }); at >= 0 {
		return r.sites[at]
	}
	return nil
}

// found creates the federation unless it exists, and connects to it.
//
// The order makes a second federation impossible: the pin is recorded before the first node starts, a recorded pin is never replaced, and the seed is
// deleted before anything joins.
func (r *run) found(ctx context.Context) (err error) {
	founder := r.founder()
	if founder != nil && founder.record.Pin == "" {
		if err := r.sow(ctx, founder); err != nil {
			return err
		}
	}
	if err := r.connect(); err != nil || founder == nil {
		return err
	}
	if err := r.startFounder(ctx, founder); err != nil {
		return contexts.Blame(founder, err)
	}
	return r.saveAll(ctx)
}

// connect saves the nodes' addresses on this machine, and uses them from now on.
func (r *run) connect() (err error) {
	if err := r.Workstation.Remember(r.sites[0].record, r.servers()); err != nil {
		return err
	}
	r.federation, err = r.Workstation.Connect(r.sites[0].record, r.servers())
	return err
}

// sow creates the federation's keys, and hands the seed to the founder.
func (r *run) sow(ctx context.Context, founder *site) error {
	// The deletion of an earlier Secret is awaited here, where Ctrl-C still works.
	if err := founder.setTokens(ctx, nil); err != nil {
		return contexts.Blame(founder, err)
	}
	keys, err := newKeys(founder.record.Federation, founder.record.Addresses, r.Clock.Now())
	if err != nil {
		return err
	}
	seed, err := keys.seed(founder.record, nil, nil)
	if err != nil {
		return err
	}
	for _, s := range r.sites {
		s.record.Pin = keys.pin()
	}
	if err := keys.keep(r.Workstation, founder.record); err != nil {
		return err
	}
	// Ctrl-C waits for these two requests, or it would leave the root key of a federation that never starts.
	ctx = context.WithoutCancel(ctx)
	if err := founder.setTokens(ctx, map[int]install.NodeJoin{0: {Token: seed}}); err != nil {
		return contexts.Blame(founder, err)
	}
	return contexts.Blame(founder, founder.save(ctx, founder.record))
}

func (r *run) startFounder(ctx context.Context, s *site) error {
	if err := r.applyNodes(ctx, s, func() {}); err != nil {
		return err
	}
	if _, err := r.awaitState(ctx, "this machine to reach the first node, at "+s.record.Addresses[0]+" or by port forwarding"); err != nil {
		return err
	}
	if err := s.setTokens(ctx, nil); err != nil {
		return err
	}
	s.record.Founding = false
	return s.save(ctx, s.record)
}

package rest

import (
	"context"
	"fmt"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/trust/foreign"
)

// checkForeign rejects a ForeignTrustDomain that agents would not use.
func (s *service) checkForeign(d policy.Document) error {
	spec, ok := d.Spec().(policy.ForeignTrustDomainSpec)
	if !ok {
		return nil
	}
	if err := s.Consensus.View().CheckForeign(spec.TrustDomain); err != nil {
		return fmt.Errorf("spec.trustDomain: %w", err)
	}
	if err := foreign.SourceOf(spec).Check(s.Clock.Now()); err != nil {
		return fmt.Errorf("spec.bundle: %w", err)
	}
	return nil
}

// foreignBundles returns an entry for each foreign trust domain and cluster, including the clusters that do not respond.
func (s *service) foreignBundles(ctx context.Context, v *state.View) (out []model.ForeignBundle) {
	domains := mapped(policy.Of[policy.ForeignTrustDomain](s.monitor.Policies(v)), func(p policy.ForeignTrustDomain) string { return p.Spec.TrustDomain })
	if slices.Sort(domains); len(domains) == 0 {
		return nil
	}
	clusters := s.memberNames()
	sites, failures := askAll[[]model.ForeignBundle](ctx, s, clusters, caPatience, model.QueryForeign, struct{}{})
	for _, domain := range slices.Compact(domains) {
		for i, cluster := range clusters {
			b := model.ForeignBundle{TrustDomain: domain, Problem: "its agent has not received the policy yet"}
			if at := slices.IndexFunc(sites[i], func(b model.ForeignBundle) bool { return b.TrustDomain == domain }); at >= 0 {
				b = sites[i][at]
			} else if failures[i] != nil {
				b.Problem = "unknown: " + failures[i].Error()
			}
			b.Cluster = cluster
			out = append(out, b)
		}
	}
	return out
}

package rest

import (
	"fmt"

	"github.com/hanse-mesh/hanse/api/policy"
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

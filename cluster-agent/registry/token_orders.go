package registry

import (
	"cmp"
	"fmt"

	"github.com/hanse-mesh/hanse/api/model"
)

const (
	// maxTokensForOrders is the number of tokens at which a site rejects orders. It is below maxTokens, so that the
	// federation cannot keep the site's own operator from creating tokens.
	maxTokensForOrders = maxTokens - 1000
	// minOrderedSecret is the length of the secrets that Mint makes.
	minOrderedSecret = 43
)

// MintOrdered creates a workload token for an admin of the federation. The namespace must be open to EnrolmentRules,
// by which that admin can get any of its identities anyway. Like a rule, the token and its workloads' renewals end when
// the site closes the namespace.
func (s *Site) MintOrdered(o model.WorkloadTokenOrder) (model.WorkloadToken, error) {
	token, err := s.orderedToken(o)
	if err != nil {
		return model.WorkloadToken{}, err
	}
	if o.DryRun {
		return s.describeToken(token.Token), nil
	}
	if err := s.addToken(&token, maxTokensForOrders); err != nil {
		return model.WorkloadToken{}, &model.QueryError{Code: model.QueryConflict, Message: err.Error()}
	}
	// After an error the token stays, because an earlier order may have created it, and its uses must not return.
	if err := s.saveTokens(); err != nil {
		return model.WorkloadToken{}, fmt.Errorf("store the workload token: %w", err)
	}
	if err := s.replica().Commit(); err != nil {
		return model.WorkloadToken{}, fmt.Errorf("replicate the workload token: %w", err)
	}
	s.cfg.Logger.Info("workload token created through the API",
		"token", token.ID, "namespace", token.Namespace, "by", o.Actor.Name, "request_id", o.Actor.RequestID)
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.describeToken(cmp.Or(s.tokens[token.ID], &token).Token), nil
}

// orderedToken checks an order, and returns its token.
func (s *Site) orderedToken(o model.WorkloadTokenOrder) (storedToken, error) {
	spec := TokenSpec{
		Namespace: o.Namespace, ServiceAccount: o.ServiceAccount, Services: o.Services, Uses: o.Uses, TTL: o.TTL,
	}.withDefaults()
	switch err := spec.validate(); {
	case err != nil:
		return storedToken{}, &model.QueryError{Code: model.QueryInvalid, Message: err.Error()}
	case len(o.Secret) < minOrderedSecret:
		return storedToken{}, &model.QueryError{Code: model.QueryInvalid, Message: "the token's secret is too short"}
	case !s.opened(o.Namespace):
		return storedToken{}, &model.QueryError{Code: model.QueryDenied, Message: fmt.Sprintf(
			"cluster %s does not let the API create tokens for namespace %s: add it to --enrolment-namespaces of a "+
				"VM cluster's agent, or run 'hanse token create workload' on the agent's host",
			s.cfg.Cluster, o.Namespace)}
	}
	// The ID is derived, so that a node cannot choose that of another token.
	id := [8]byte(hashSecret("id " + o.Secret))
	token := spec.token(id, o.Secret, s.cfg.Clock.Now())
	token.Ordered = true
	return token, nil
}

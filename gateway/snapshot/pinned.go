package snapshot

import (
	"fmt"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/reflex"
)

// PinnedBecause returns the reason why servers must not refuse a rule's requests; empty if there is none. A refusal
// is harmless only if the default retries follow it. The rule's retry settings replace those of the TrafficPolicy.
func PinnedBecause(rule policy.HTTPRouteRule, ofPolicy policy.TrafficRetry) string {
	const needed = reflex.LastAttempt - 1
	retry := rule.Retry
	if retry == nil {
		retry = &policy.HTTPRouteRetry{Attempts: ofPolicy.Attempts}
	}
	switch {
	case rule.SessionPersistence != nil:
		return "the rule has session persistence"
	case retry.Attempts != nil && *retry.Attempts < needed:
		return fmt.Sprintf("retry.attempts is %d, and a refusal needs %d", *retry.Attempts, needed)
	case retry.Backoff != "" && policy.Duration(retry.Backoff).Length() != reflex.Backoff:
		return "the rule sets retry.backoff"
	}
	return ""
}

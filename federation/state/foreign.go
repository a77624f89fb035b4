package state

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// CheckForeign returns why a trust domain cannot be a foreign one.
func (v *View) CheckForeign(domain string) error {
	switch member, taken := v.ClusterByTrustDomain(domain); {
	case taken:
		return fmt.Errorf("it is the trust domain of cluster %s", member.Name)
	case strings.HasSuffix("."+domain, "."+v.Federation):
		return fmt.Errorf("%s and the names below it are reserved for the federation and its members", v.Federation)
	case slices.ContainsFunc(v.EndedCAs, func(e model.EndedCA) bool { return e.TrustDomain == domain }):
		return fmt.Errorf("%s was the trust domain of a member", domain)
	}
	return nil
}

// checkNotForeign rejects a new member that would inherit the access of a foreign trust domain.
func (v *View) checkNotForeign(domain string) error {
	const kind = string(policy.KindForeignTrustDomain)
	for _, name := range v.Names(kind) {
		var d document[struct{ TrustDomain string }]
		if json.Unmarshal(v.Object(model.Ref{Kind: kind, Name: name}), &d) == nil && d.Spec.TrustDomain == domain {
			return refuse(Conflict, "trust domain %s is taken by %s %s: choose another trust domain, or delete that policy first", domain, kind, name)
		}
	}
	return nil
}

package state

import (
	"encoding/json"

	"github.com/hanse-mesh/hanse/api/policy"
)

// extendedRules is the command version from which on nodes know negations and wildcards in authorization policies. Earlier ones would pass such a policy
// to older agents as it is, and these would not enforce it.
const extendedRules = 6

// extendedAuthorization returns the document of a command if it is an authorization policy that older agents cannot read.
func extendedAuthorization(c PutPolicy) (d document[policy.AuthorizationPolicySpec], extended bool) {
	if policy.Kind(c.Kind) != policy.KindAuthorizationPolicy || json.Unmarshal(c.JSON, &d) != nil {
		return d, false
	}
	return d, d.Spec.Extended()
}

// basicDocuments returns the documents for agents that know no extended authorization policies.
func (v *View) basicDocuments() RefMap[json.RawMessage] {
	out := v.Documents
	for ref, text := range v.Documents.All() {
		if d, extended := extendedAuthorization(PutPolicy{Kind: ref.Kind, JSON: text}); extended {
			d.Spec = d.Spec.Basic()
			out = out.With(ref, encode(d))
		}
	}
	return out
}

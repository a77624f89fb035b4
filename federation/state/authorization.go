package state

import (
	"bytes"
	"encoding/json"
	"iter"

	"github.com/hanse-mesh/hanse/api/model"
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

// anonymousRules is the first command version, and the first protocol, with AuthorizationPolicySpec.NeedsProtocol8.
const anonymousRules = 8

// RewritesAuthorization reports whether ProtoFor replaces a policy that needs anonymousRules.
func (v *View) RewritesAuthorization(protocol uint32) bool {
	for range v.stricterDocuments(protocol) {
		return true
	}
	return false
}

// stricterDocuments yields a replacement for each policy that needs anonymousRules, if the protocol is older.
func (v *View) stricterDocuments(protocol uint32) iter.Seq2[model.Ref, json.RawMessage] {
	return func(yield func(model.Ref, json.RawMessage) bool) {
		if protocol >= anonymousRules {
			return
		}
		for ref, text := range v.Documents.All() {
			// This runs for each change and older agent, so most documents must not be decoded.
			has := func(word string) bool { return bytes.Contains(text, []byte(word)) }
			if !has(`"anonymous":`) && !has(`"except":`) && !has(policy.AnySegments) {
				continue
			}
			if d, _ := extendedAuthorization(PutPolicy{Kind: ref.Kind, JSON: text}); d.Spec.NeedsProtocol8() {
				d.Spec = d.Spec.ForProtocol7()
				if !yield(ref, encode(d)) {
					return
				}
			}
		}
	}
}

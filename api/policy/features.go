package policy

import "slices"

// The entries in SiteStatus.Enforces for fields that are newer than their kind. An agent without the entry cannot read a document that uses them.
const (
	featureTokens   = "JWTProvider/cookie-claims"
	featureLimits   = "RateLimit/match-key"
	featureExternal = "ExternalService/match-certificate"
)

// Features returns the entries that agents of this release announce for such fields.
func Features() []string { return []string{featureTokens, featureLimits, featureExternal} }

// Requires returns the entry in SiteStatus.Enforces of the agents that enforce the document: its kind, or one of Features.
func (d Document) Requires() string {
	switch p := d.Policy.(type) {
	case *JWTProvider:
		if p.Spec.Cookie != "" || len(p.Spec.ClaimHeaders) > 0 {
			return featureTokens
		}
	case *RateLimit:
		if slices.ContainsFunc(p.Spec.Limits, CallLimit.Scoped) {
			return featureLimits
		}
	case *ExternalService:
		if p.Spec.Match != nil || p.Spec.ClientCertificate() != "" {
			return featureExternal
		}
	}
	return string(d.Kind)
}

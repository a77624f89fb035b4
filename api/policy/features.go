package policy

import (
	"regexp/syntax"
	"slices"
	"strings"
)

// The entries in SiteStatus.Enforces for fields that are newer than their kind. An agent without the entry cannot read a document that uses them.
const (
	featureTokens   = "JWTProvider/cookie-claims"
	featureKeys     = "JWTProvider/discovery-mesh"
	featureLimits   = "RateLimit/match-key"
	featureExternal = "ExternalService/match-certificate"
	featureRoutes   = "HTTPRoute/cors-sessions-faults"
	featureBalance  = "TrafficPolicy/per-request"
	featureVouched  = "ExternalAuthorizer/grpc"
	featureWriter   = "FailoverPolicy/active"
	featureIngress  = "Gateway/requests-names"
	featureDirect   = "HTTPRoute/direct-variables"
	featureCiphers  = "Gateway/versions-ciphers"
	featurePaths    = "RateLimit/path-suffixes"
	// featureAnonymous is required by no document, because other agents get AuthorizationPolicySpec.ForProtocol7.
	featureAnonymous = "AuthorizationPolicy/anonymous-suffixes"
)

// Features returns the entries that agents of this release announce for such fields.
func Features() []string {
	return []string{
		featureTokens, featureKeys, featureLimits, featureExternal, featureRoutes, featureBalance, featureVouched,
		featureWriter, featureIngress, featureDirect, featureCiphers, featurePaths, featureAnonymous,
	}
}

// Requires returns the entry in SiteStatus.Enforces of the agents that enforce the document: its kind, or one of Features.
func (d Document) Requires() string {
	if p, ok := d.Policy.(*RateLimit); ok && denial(p.Spec.Limits).NeedsProtocol8() {
		return featurePaths
	}
	if t, _ := d.Target(); t.AtIngress() {
		return string(KindGateway)
	}
	switch p := d.Policy.(type) {
	case *FailoverPolicy:
		if _, fenced := p.Spec.Fence(); fenced {
			return featureWriter
		}
	case *Gateway:
		if slices.ContainsFunc(p.Spec.Listeners, func(l GatewayListener) bool { return len(l.TLS.Options()) > 0 }) {
			return featureCiphers
		}
		if p.Spec.Requests != nil || slices.ContainsFunc(p.Spec.Listeners, func(l GatewayListener) bool { return l.clientCA() != "" || beyondLabel(l.Name) }) {
			return featureIngress
		}
	case *JWTProvider:
		if InMesh(p.Spec.JWKSURL) || strings.HasSuffix(p.Spec.JWKSURL, DiscoveryPath) {
			return featureKeys
		}
		if p.Spec.Cookie != "" || len(p.Spec.ClaimHeaders) > 0 {
			return featureTokens
		}
	case *ExternalAuthorizer:
		if p.Spec.GRPC != nil {
			return featureVouched
		}
	case *RateLimit:
		if slices.ContainsFunc(p.Spec.Limits, CallLimit.Scoped) {
			return featureLimits
		}
	case *ExportRule:
		if len(p.Spec.ForeignDomains()) > 0 {
			return string(KindForeignTrustDomain)
		}
	case *ExternalService:
		if p.Spec.SPIFFEID() != "" {
			return string(KindForeignTrustDomain)
		}
		if p.Spec.Match != nil || p.Spec.ClientCertificate() != "" {
			return featureExternal
		}
	case *TrafficPolicy:
		if p.Spec.Balance != nil && p.Spec.Balance.PerRequest {
			return featureBalance
		}
	case interface{ HTTP() HTTPRoute }:
		s := p.HTTP().Spec
		if s.needsDirect() {
			return featureDirect
		}
		if slices.ContainsFunc(s.Rules, HTTPRouteRule.forIngresses) || slices.ContainsFunc(s.ParentRefs, func(r ParentReference) bool { return beyondLabel(r.SectionName) }) {
			return featureIngress
		}
		if slices.ContainsFunc(s.ParentRefs, ParentReference.IsGateway) {
			return string(KindGateway)
		}
		if slices.ContainsFunc(s.Rules, HTTPRouteRule.extended) || slices.ContainsFunc(s.ParentRefs, func(r ParentReference) bool { return r.Group == "core" }) {
			return featureRoutes
		}
	}
	return string(d.Kind)
}

// needsDirect reports whether the route has a field or a value that agents without featureDirect reject.
func (s HTTPRouteSpec) needsDirect() bool {
	newer := func(f HTTPRouteFilter) bool {
		return f.CORS != nil && len(f.CORS.AllowOriginPatterns) > 0 || f.headers() != nil && f.headers().Variables
	}
	for _, r := range s.Rules {
		ofBackends := mapped(r.BackendRefs, func(b HTTPBackendRef) []HTTPRouteFilter { return b.Filters })
		if r.DirectResponse != nil || slices.ContainsFunc(slices.Concat(append(ofBackends, r.Filters)...), newer) {
			return true
		}
	}
	return false
}

func beyondLabel(name string) bool { return len(name) > maxLabelValue || strings.Contains(name, ".") }

// forIngresses reports whether the rule has a value that agents without featureIngress reject or misread.
func (r HTTPRouteRule) forIngresses() bool {
	setsHost := func(b HTTPBackendRef) bool { return SetHost(b.Filters) != "" }
	return beyondLabel(r.Name) || SetHost(r.Filters) != "" || slices.ContainsFunc(r.BackendRefs, setsHost) || slices.ContainsFunc(r.Filters, HTTPRouteFilter.hasDollar)
}

// extended reports whether the rule has a field or a value that agents without featureRoutes reject.
func (r HTTPRouteRule) extended() bool {
	newer := func(f HTTPRouteFilter) bool {
		return f.CORS != nil || f.path().lastGroup() > 0 || f.RequestRedirect != nil && f.RequestRedirect.loops()
	}
	return r.Fault != nil || r.SessionPersistence != nil || slices.ContainsFunc(r.Filters, newer) || slices.ContainsFunc(r.Matches, HTTPRouteMatch.long) ||
		slices.ContainsFunc(r.backends(), func(b BackendReference) bool { return b.Group == "core" })
}

// long reports whether the match has a regular expression above Envoy's default limit.
func (m HTTPRouteMatch) long() bool {
	kind, path := m.PathMatch()
	return slices.ContainsFunc(slices.Concat(m.Headers, m.QueryParams, []HTTPValueMatch{{Type: kind, Value: path}}), func(v HTTPValueMatch) bool {
		if v.Type != MatchRegularExpression {
			return false
		}
		parsed, err := syntax.Parse(v.Value, syntax.Perl)
		return err == nil && programSize(parsed) > 100
	})
}

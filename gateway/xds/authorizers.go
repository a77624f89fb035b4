package xds

import (
	"slices"
	"strings"
	"time"

	mutationrulesv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	extauthzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_authz/v3"
	filterchainv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/filter_chain/v3"
	headermutationv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/header_mutation/v3"
	rbacfilterv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/meter"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
	"github.com/hanse-mesh/hanse/trust/authz"
)

const (
	// principalHeader tells an authorizer over HTTP the client's SPIFFE ID. In conf.IdentityHeader, its own Envoy
	// writes who asks.
	principalHeader = "x-hanse-principal"
	peerIdentity    = "%DOWNSTREAM_PEER_URI_SAN%"
	setCookie       = "set-cookie"
	// matched and unmatched are the decisions of the filter that looks whether a policy wants its authorizer to be asked.
	matched, unmatched = "ask", "pass"
	// selectionNote ends the name of the dynamic metadata that has that decision.
	selectionNote = "shadow_effective_policy_id"
)

// question is what an authorizer is asked about at a port.
type question struct {
	authz.Ask
	// trial is set for a policy in dry-run mode: the answer is counted, and changes nothing.
	trial bool
}

// questions returns those of all policies for a port.
func questions(a snapshot.Access) []question {
	var out []question
	for _, ask := range a.AsksInOrder() {
		out = append(out, question{ask, false})
	}
	if a.Trial == nil {
		return out
	}
	for _, ask := range a.Trial.Asks {
		if !slices.ContainsFunc(a.Asks, func(enforced authz.Ask) bool { return enforced.Policy == ask.Policy }) {
			out = append(out, question{ask, true})
		}
	}
	return out
}

// withAuthorizers adds the filter by which authorizers are asked. Callers are told when one does not answer: he has not refused them.
func withAuthorizers(m *hcmv3.HttpConnectionManager) {
	m.HttpFilters = slices.Insert(m.HttpFilters, len(m.HttpFilters)-1,
		conf.HTTPFilter(conf.AskFilter, &filterchainv3.FilterChainConfig{}))
	m.LocalReplyConfig.Mappers = append(m.LocalReplyConfig.Mappers, &hcmv3.ResponseMapper{
		Filter: codeDetails("ext_authz_error"),
		Body:   conf.InlineString("hanse: the service that decides about this call does not answer\n"),
	})
}

// asking returns the filters that call the authorizers of a port. Headers are removed once, so that no policy removes what another one's authorizer has set.
func asking(sni string, a snapshot.Access) (chain []*corev3.TypedExtensionConfig) {
	if names := authorizerHeaders(a); len(names) > 0 {
		chain = append(chain, &corev3.TypedExtensionConfig{
			Name: "hanse.authorizer_headers", TypedConfig: conf.Pack(without(names)),
		})
	}
	for _, q := range questions(a) {
		chain = append(chain,
			&corev3.TypedExtensionConfig{
				Name: "rules/" + q.Policy, TypedConfig: conf.Pack(selection(q.notes(), q.Rules...)),
			},
			&corev3.TypedExtensionConfig{Name: q.Policy, TypedConfig: conf.Pack(q.filter(sni))})
	}
	return chain
}

// without returns a filter that removes headers from requests.
func without(headers []string) *headermutationv3.HeaderMutation {
	m := &headermutationv3.Mutations{}
	for _, name := range headers {
		m.RequestMutations = append(m.RequestMutations, &mutationrulesv3.HeaderMutation{Action: &mutationrulesv3.HeaderMutation_Remove{Remove: name}})
	}
	return &headermutationv3.HeaderMutation{Mutations: m}
}

// selection returns a filter that refuses nothing, and notes whether a call matches some rules. The filter that asks cannot look at callers itself.
func selection(notes string, rules ...authz.Rule) *rbacfilterv3.RBAC {
	var list []*conf.FieldRule
	for _, r := range rules {
		list = append(list, decision(ruleMatches(r, authz.Possibly), matched, rbacv3.RBAC_ALLOW))
	}
	return &rbacfilterv3.RBAC{
		ShadowRulesStatPrefix: notes, ShadowMatcher: conf.FirstOf(list, rbacAction(unmatched, rbacv3.RBAC_ALLOW)),
	}
}

// notes begins the names under which selection leaves its findings.
func (q question) notes() string { return "asked_" + q.Policy + "_" }

// filter returns the filter that asks about the calls which selection has found.
func (q question) filter(sni string) *extauthzv3.ExtAuthz {
	s := q.Authorizer.Spec
	f := &extauthzv3.ExtAuthz{
		StatPrefix:          meter.Asked(statName(sni), q.Policy, q.trial, s.FailOpen),
		TransportApiVersion: corev3.ApiVersion_V3,
		FailureModeAllow:    s.FailOpen,
		StatusOnError:       &typev3.HttpStatus{Code: typev3.StatusCode_ServiceUnavailable},
		ValidateMutations:   true,
		ShadowMode:          q.trial,
		FilterEnabledMetadata: &matcherv3.MetadataMatcher{
			Filter: conf.RBACFilter,
			Path:   []*matcherv3.MetadataMatcher_PathSegment{{Segment: &matcherv3.MetadataMatcher_PathSegment_Key{Key: q.notes() + selectionNote}}},
			Value:  textValue(matched),
		},
	}
	if q.trial {
		f.DecoderHeaderMutationRules = &mutationrulesv3.HeaderMutationRules{DisallowAll: wrapperspb.Bool(true)}
	}
	if s.Protocol == policy.AskGRPC {
		f.Services = &extauthzv3.ExtAuthz_GrpcService{GrpcService: askOverGRPC(s)}
	} else {
		q.askOverHTTP(f)
	}
	return f
}

func askOverGRPC(s policy.ExternalAuthorizerSpec) *corev3.GrpcService {
	return &corev3.GrpcService{
		Timeout:     duration(s.Patience().Length()),
		RetryPolicy: kept(s),
		TargetSpecifier: &corev3.GrpcService_EnvoyGrpc_{EnvoyGrpc: &corev3.GrpcService_EnvoyGrpc{
			ClusterName: askedBy(s), Authority: s.Service.Key().Host(),
		}},
	}
}

// askOverHTTP tells the filter which headers the authorizer gets, and which ones of its answer the application.
func (q question) askOverHTTP(f *extauthzv3.ExtAuthz) {
	s, settings := q.Authorizer.Spec, policy.AuthorizerHTTP{}
	if s.HTTP != nil {
		settings = *s.HTTP
	}
	out := &extauthzv3.HttpService{
		ServerUri: &corev3.HttpUri{
			Uri: "http://" + s.Service.Key().Host(), Timeout: duration(s.Patience().Length()),
			HttpUpstreamType: &corev3.HttpUri_Cluster{Cluster: askedBy(s)},
		},
		PathPrefix:  settings.Path,
		RetryPolicy: kept(s),
		AuthorizationRequest: &extauthzv3.AuthorizationRequest{
			HeadersToAdd: []*corev3.HeaderValue{{Key: principalHeader, Value: peerIdentity}},
		},
	}
	if len(settings.AllowedResponseHeaders) > 0 && !q.trial {
		// A cookie that the authorizer sets or renews is for the browser.
		upstream := slices.DeleteFunc(slices.Clone(settings.AllowedResponseHeaders), func(name string) bool { return strings.EqualFold(name, setCookie) })
		out.AuthorizationResponse = &extauthzv3.AuthorizationResponse{AllowedUpstreamHeaders: headersNamed(upstream)}
		if len(upstream) < len(settings.AllowedResponseHeaders) {
			out.AuthorizationResponse.AllowedClientHeadersOnSuccess = headersNamed([]string{setCookie})
		}
	}
	f.AllowedHeaders = headersNamed(settings.AllowedHeaders)
	f.Services = &extauthzv3.ExtAuthz_HttpService{HttpService: out}
}

// kept has a question kept for another attempt. When there is one, and where, is a setting of the cluster: see askAgain. Envoy takes the longest pause for
// the time that a single attempt may take.
func kept(s policy.ExternalAuthorizerSpec) *corev3.RetryPolicy {
	return &corev3.RetryPolicy{RetryBackOff: &corev3.BackoffStrategy{BaseInterval: duration(time.Millisecond), MaxInterval: duration(s.Patience().Length())}}
}

// headersNamed returns nil for no names: Envoy refuses an empty list.
func headersNamed(names []string) *matcherv3.ListStringMatcher {
	if len(names) == 0 {
		return nil
	}
	out := &matcherv3.ListStringMatcher{}
	for _, name := range names {
		out.Patterns = append(out.Patterns, &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Exact{Exact: name}, IgnoreCase: true})
	}
	return out
}

// askedBy returns the name of the Envoy cluster by which an authorizer is asked.
func askedBy(s policy.ExternalAuthorizerSpec) string {
	return resource.AuthorizerPrefix + s.Service.String() + "|" + s.Protocol
}

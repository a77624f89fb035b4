package xds

import (
	"math"
	"slices"
	"strconv"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	ratelimitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	localratelimitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/local_ratelimit/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	sslinputsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/common_inputs/ssl/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

const (
	// callerBuckets is the number of callers or keys whose calls one limit counts at an Envoy. When there are more, the one that has not called for the longest
	// time is forgotten, and begins with a full bucket if it comes back.
	callerBuckets = 10000
	// callerID is the name of the input that gives the caller's SPIFFE ID.
	callerID = "envoy.matching.inputs.uri_san"
)

// withLimits adds the filters for rate limits to a listener's, behind all that refuse calls for other reasons.
func withLimits(m *hcmv3.HttpConnectionManager) {
	idle := &localratelimitv3.LocalRateLimit{StatPrefix: "unlimited"}
	m.HttpFilters = slices.Insert(m.HttpFilters, len(m.HttpFilters)-1, conf.HTTPFilter(conf.LimitFilter, idle),
		conf.HTTPFilter(conf.TrialLimitFilter, idle))
}

// limited adds rate limits to the configuration of a route or virtual host, whose buckets are its own. The name is that of the route configuration.
//
// One filter takes a token from each bucket in turn, the slowest first, and returns none when a later one is empty. So each enforced limit has its own
// filter: the callers' limits come first, so that what they reject costs the others nothing, and of each kind the bucket that is filled fastest.
func limited(filters map[string]*anypb.Any, name string, l snapshot.Limits) map[string]*anypb.Any {
	if filters == nil && !l.None() {
		filters = map[string]*anypb.Any{}
	}
	if len(l.Trial) > 0 {
		filters[conf.TrialLimitFilter] = conf.Pack(limiter(trialStats+limitStat(name), l.Trial))
	}
	chain := enforcedLimits("limit/", name, l)
	if len(chain) > 0 {
		filters[conf.LimitFilter], chain = chain[0].GetTypedConfig(), chain[1:]
	}
	return conf.Chained(filters, conf.AskFilter, chain)
}

// lateLimits returns the filters of the limits that follow the authorizers.
func lateLimits(name string, l snapshot.Limits) []*corev3.TypedExtensionConfig {
	chain := slices.Concat(scopeFilters(l), enforcedLimits("late-limit/", name, l))
	if len(l.Trial) > 0 {
		chain = append(chain, &corev3.TypedExtensionConfig{
			Name: "late-limit/trial", TypedConfig: conf.Pack(limiter(trialStats+limitStat(name), l.Trial)),
		})
	}
	return chain
}

func enforcedLimits(prefix, name string, l snapshot.Limits) (chain []*corev3.TypedExtensionConfig) {
	for i, one := range l.InOrder() {
		c := limiter(limitStat(name), []snapshot.Limit{one})
		c.FilterEnforced = allCalls()
		chain = append(chain, &corev3.TypedExtensionConfig{Name: prefix + strconv.Itoa(i), TypedConfig: conf.Pack(c)})
	}
	return chain
}

func limitStat(name string) string { return strings.ReplaceAll(statName(name), "|", "_") }

// limiter returns a filter that counts calls against each of some limits.
func limiter(stat string, limits []snapshot.Limit) *localratelimitv3.LocalRateLimit {
	out := &localratelimitv3.LocalRateLimit{
		StatPrefix:    stat,
		FilterEnabled: allCalls(),
		// Envoy demands a bucket for calls that match no descriptor. All calls match, unless a limit has a scope.
		TokenBucket:                     &typev3.TokenBucket{MaxTokens: 1, FillInterval: seconds(1)},
		AlwaysConsumeDefaultTokenBucket: wrapperspb.Bool(false),
		MaxDynamicDescriptors:           u32(callerBuckets),
		RateLimitedAsResourceExhausted:  true,
		EnableRetryAfterHeader:          true,
	}
	for i, l := range limits {
		number := strconv.Itoa(i)
		count := &routev3.RateLimit{Actions: []*routev3.RateLimit_Action{{ActionSpecifier: &routev3.RateLimit_Action_GenericKey_{
			GenericKey: &routev3.RateLimit_Action_GenericKey{DescriptorKey: "limit", DescriptorValue: number},
		}}}}
		entries := []*ratelimitv3.RateLimitDescriptor_Entry{{Key: "limit", Value: number}}
		if l.PerCaller {
			action, key := byCaller(l)
			count.Actions = append(count.Actions, action)
			// Without a value, the entry stands for each one.
			entries = append(entries, &ratelimitv3.RateLimitDescriptor_Entry{Key: key})
		}
		if l.Scope != nil {
			actions, more := scopeEntries(l.Scope)
			count.Actions, entries = append(count.Actions, actions...), append(entries, more...)
			out.TokenBucket = &typev3.TokenBucket{MaxTokens: math.MaxUint32, TokensPerFill: u32(math.MaxUint32), FillInterval: seconds(1)}
		}
		out.RateLimits = append(out.RateLimits, count)
		out.Descriptors = append(out.Descriptors, &ratelimitv3.LocalRateLimitDescriptor{Entries: entries, TokenBucket: bucket(l)})
	}
	return out
}

// byCaller counts the calls of each caller by themselves. The filter for permissions has let through only those that prove one SPIFFE ID.
func byCaller(l snapshot.Limit) (action *routev3.RateLimit_Action, key string) {
	if l.ByAddress {
		// One IPv6 client has a whole /64.
		network := &routev3.RateLimit_Action_MaskedRemoteAddress{V6PrefixMaskLen: u32(64)}
		return &routev3.RateLimit_Action{ActionSpecifier: &routev3.RateLimit_Action_MaskedRemoteAddress_{MaskedRemoteAddress: network}}, "masked_remote_address"
	}
	return &routev3.RateLimit_Action{ActionSpecifier: &routev3.RateLimit_Action_Extension{
		Extension: &corev3.TypedExtensionConfig{Name: callerID, TypedConfig: conf.Pack(&sslinputsv3.UriSanInput{})},
	}}, callerID
}

func bucket(l snapshot.Limit) *typev3.TokenBucket {
	every := &durationpb.Duration{Seconds: int64(l.Every / 1000), Nanos: int32(l.Every%1000) * 1e6}
	return &typev3.TokenBucket{MaxTokens: l.Burst, TokensPerFill: u32(l.Requests), FillInterval: every}
}

func allCalls() *corev3.RuntimeFractionalPercent {
	return &corev3.RuntimeFractionalPercent{DefaultValue: &typev3.FractionalPercent{Numerator: 100, Denominator: typev3.FractionalPercent_HUNDRED}}
}

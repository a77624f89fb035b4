package conf

import (
	"net/netip"

	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	ipv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/input_matchers/ip/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

type (
	// Predicate is a condition of Envoy's matching API.
	Predicate = xdsmatcherv3.Matcher_MatcherList_Predicate
	// FieldRule is a predicate with its result.
	FieldRule = xdsmatcherv3.Matcher_MatcherList_FieldMatcher
)

// OnMatch is the result of a rule: an action, or a further matcher.
type OnMatch = xdsmatcherv3.Matcher_OnMatch

// Action returns an action as a rule's result.
func Action(a *xdscorev3.TypedExtensionConfig) *OnMatch {
	return &OnMatch{OnMatch: &xdsmatcherv3.Matcher_OnMatch_Action{Action: a}}
}

// Nested returns a matcher as a rule's result.
func Nested(m *xdsmatcherv3.Matcher) *OnMatch {
	return &OnMatch{OnMatch: &xdsmatcherv3.Matcher_OnMatch_Matcher{Matcher: m}}
}

// FirstOf returns the decision of the first rule that matches, or else another one.
func FirstOf(list []*FieldRule, otherwise *xdsmatcherv3.Matcher_OnMatch) *xdsmatcherv3.Matcher {
	m := &xdsmatcherv3.Matcher{OnNoMatch: otherwise}
	if len(list) > 0 {
		m.MatcherType = &xdsmatcherv3.Matcher_MatcherList_{
			MatcherList: &xdsmatcherv3.Matcher_MatcherList{Matchers: list},
		}
	}
	return m
}

// PredicateOf returns a test of one input as a predicate.
func PredicateOf(p *xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate) *Predicate {
	return &Predicate{MatchType: &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_{SinglePredicate: p}}
}

// InputMatches compares an input with a string matcher.
func InputMatches(name string, input proto.Message, m *xdsmatcherv3.StringMatcher) *Predicate {
	return PredicateOf(&xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate{
		Input:   &xdscorev3.TypedExtensionConfig{Name: name, TypedConfig: Pack(input)},
		Matcher: &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_ValueMatch{ValueMatch: m},
	})
}

// Matches compares the whole of an input with a regular expression.
func Matches(name string, input proto.Message, pattern string) *Predicate {
	regex := &xdsmatcherv3.StringMatcher_SafeRegex{SafeRegex: &xdsmatcherv3.RegexMatcher{
		EngineType: &xdsmatcherv3.RegexMatcher_GoogleRe2{GoogleRe2: &xdsmatcherv3.RegexMatcher_GoogleRE2{}},
		Regex:      pattern,
	}}
	return InputMatches(name, input, &xdsmatcherv3.StringMatcher{MatchPattern: regex})
}

// AnyOf holds if one of the parts does.
func AnyOf(parts ...*Predicate) *Predicate {
	if len(parts) == 1 {
		return parts[0]
	}
	return &Predicate{MatchType: &xdsmatcherv3.Matcher_MatcherList_Predicate_OrMatcher{
		OrMatcher: &xdsmatcherv3.Matcher_MatcherList_Predicate_PredicateList{Predicate: parts},
	}}
}

// Not negates a predicate.
func Not(p *Predicate) *Predicate {
	return &Predicate{MatchType: &xdsmatcherv3.Matcher_MatcherList_Predicate_NotMatcher{NotMatcher: p}}
}

// Exactly matches one text.
func Exactly(text string) *matcherv3.StringMatcher {
	return &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Exact{Exact: text}}
}

// ExactMap returns a matcher that looks the value of an input up in a table.
func ExactMap(input proto.Message, table map[string]*OnMatch, otherwise *OnMatch) *xdsmatcherv3.Matcher {
	m := &xdsmatcherv3.Matcher{OnNoMatch: otherwise}
	if len(table) > 0 {
		m.MatcherType = &xdsmatcherv3.Matcher_MatcherTree_{MatcherTree: &xdsmatcherv3.Matcher_MatcherTree{
			Input: &xdscorev3.TypedExtensionConfig{Name: "input", TypedConfig: Pack(input)},
			TreeType: &xdsmatcherv3.Matcher_MatcherTree_ExactMatchMap{
				ExactMatchMap: &xdsmatcherv3.Matcher_MatcherTree_MatchMap{Map: table},
			},
		}}
	}
	return m
}

// Among matches some IP addresses.
func Among(list []netip.Addr) *xdscorev3.TypedExtensionConfig {
	ranges := make([]*corev3.CidrRange, len(list))
	for i, a := range list {
		ranges[i] = &corev3.CidrRange{AddressPrefix: a.String(), PrefixLen: wrapperspb.UInt32(uint32(a.BitLen()))}
	}
	return &xdscorev3.TypedExtensionConfig{
		Name: "envoy.matching.matchers.ip", TypedConfig: Pack(&ipv3.Ip{StatPrefix: "callers", CidrRanges: ranges}),
	}
}

// ChainNamed selects a filter chain.
func ChainNamed(name string) *OnMatch {
	return Action(&xdscorev3.TypedExtensionConfig{Name: "chain", TypedConfig: Pack(wrapperspb.String(name))})
}

// AddressRule applies to the connections whose address, which the input provides, is in a result of Among.
func AddressRule(input proto.Message, addresses *xdscorev3.TypedExtensionConfig, then *OnMatch) *FieldRule {
	return &FieldRule{OnMatch: then, Predicate: AddressIn(input, addresses)}
}

// AddressIn matches if the address that the input provides is in a result of Among.
func AddressIn(input proto.Message, addresses *xdscorev3.TypedExtensionConfig) *Predicate {
	return PredicateOf(&xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate{
		Input:   &xdscorev3.TypedExtensionConfig{Name: "address", TypedConfig: Pack(input)},
		Matcher: &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_CustomMatch{CustomMatch: addresses},
	})
}

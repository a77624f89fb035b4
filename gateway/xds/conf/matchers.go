package conf

import (
	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	"google.golang.org/protobuf/proto"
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

package snapshot

import (
	"cmp"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// rankedRule is a rule with all that decides which one counts where several cover a call.
type rankedRule struct {
	CallRule
	origin
	// match is the place of the match within its rule.
	match int
	// called is the service whose calls it is about, and port the port.
	called model.ServiceKey
	port   model.Port
}

// origin is the route that a rule comes from.
type origin struct {
	kind policy.Kind
	name string
	// since is the index at which a document was made, or an object's creation time.
	since uint64
	// attachment is nil for a document.
	attachment *attachment
}

// precedence puts objects before documents.
func (o origin) precedence() int {
	if o.attachment != nil {
		return 0
	}
	return 1
}

// shadowed notes rules that never count because another route covers the same calls and comes first.
func (r *router) shadowed(ranked []rankedRule) {
	for rule, by := range covered(ranked) {
		if by.Route == rule.Route && by.Kind == rule.Kind {
			continue
		}
		why := "the older route"
		if by.precedence() < rule.precedence() {
			why = "a Kubernetes object of cluster " + string(r.cluster)
		}
		r.origin = rule.origin
		r.warn(rule.called, "its rule %d never applies to requests for %s: %s %s matches the same requests and takes precedence as %s; "+
			"delete one of them, or change their matches", rule.Number, rule.called, by.Kind, by.Route, why)
	}
}

// compare orders rules as Gateway API says: the more specific match first, then the older route, then its name, then the place in the route. Gateway
// API leaves regular expressions open; they come after exact paths. For equal matches, an object comes before a document of any age.
func (r rankedRule) compare(o rankedRule) int {
	kind, length := r.rank()
	otherKind, otherLength := o.rank()
	return cmp.Or(
		cmp.Compare(kind, otherKind),
		cmp.Compare(otherLength, length),
		policy.CompareRanks(r.ingressRank(), o.ingressRank()),
		cmp.Compare(min(1, len(o.Match.Method)), min(1, len(r.Match.Method))),
		cmp.Compare(len(o.Match.Headers), len(r.Match.Headers)),
		cmp.Compare(len(o.Match.QueryParams), len(r.Match.QueryParams)),
		cmp.Compare(r.precedence(), o.precedence()),
		cmp.Compare(r.since, o.since),
		strings.Compare(r.Route, o.Route),
		strings.Compare(string(r.Kind), string(o.Kind)),
		cmp.Compare(r.Number, o.Number),
		cmp.Compare(r.match, o.match),
	)
}

// ingressRank returns the path of an Ingress that the rule's regular expression is made of; empty for any other rule.
func (r rankedRule) ingressRank() string {
	if r.Ingress == nil {
		return ""
	} else if kind, _ := r.Match.PathMatch(); kind != policy.MatchRegularExpression {
		return ""
	}
	return r.Ingress.Rules[r.Number-1].Rank
}

// rank returns the place of a match by its kind, and how long it is among those of one kind.
func (r rankedRule) rank() (kind, length int) {
	name, path := r.Match.PathMatch()
	switch name {
	case policy.MatchExact:
		return 0, len(path)
	case policy.MatchRegularExpression:
		return 1, len(cmp.Or(r.ingressRank(), path))
	case policy.MatchPathPrefix:
		if path != "/" {
			return 2, len(path)
		}
		return 4, 0
	}
	// A gRPC method comes after all services, and before what covers everything.
	return 3, len(path)
}

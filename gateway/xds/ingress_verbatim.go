package xds

import (
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// dotSegment matches the paths from which normalization would remove a segment. \C also matches invalid UTF-8.
const dotSegment = `\C*[/\\](?:\.|%2[eE]){1,2}(?:[/\\;]\C*)?`

// dotSegmentRoutes returns the route that rejects dot segments at a Gateway with verbatim paths. Otherwise
// /public/../admin would match a rule for /public. A host that passes all paths on unchanged needs none.
func dotSegmentRoutes(rules []snapshot.CallRule) []*routev3.Route {
	confines := func(r snapshot.CallRule) bool {
		kind, path := r.Match.PathMatch()
		return kind != policy.MatchExact && (path != "/" || r.Rule.Filter(policy.FilterRewrite) != nil)
	}
	if !slices.ContainsFunc(rules, confines) {
		return nil
	}
	match := matchOf(pathCase{kind: policy.MatchRegularExpression, path: dotSegment}, policy.HTTPRouteMatch{})
	return []*routev3.Route{conf.DirectResponse(match, 400, "hanse: this host accepts no dot segments in paths\n")}
}

package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// RouteRule tells what a route does with a part of the calls. The first rule that covers a call counts.
type RouteRule struct {
	// Route is the route's kind and name.
	Route string `json:"route"`
	// Rule is the rule's place in the route, from 1.
	Rule uint32 `json:"rule"`
	// Calls tells which calls it covers, GoTo what becomes of them.
	Calls string `json:"calls"`
	GoTo  string `json:"goTo"`
}

// routes returns the rules for the calls to the port, in the order in which they are tried, and notes what is wrong with them.
func (x *explainer) routes() []RouteRule {
	namespace := ""
	if x.caller != nil {
		namespace = snapshot.ClientNamespace(x.caller)
	}
	rules, problems := snapshot.Rules(x.in.Facts, x.q.Service, x.port.Port, x.port.Request.Home != 0, namespace)
	if x.caller != nil && x.caller.Ingress != nil {
		if i := slices.IndexFunc(rules, func(r snapshot.CallRule) bool { return r.Rule.Name != policy.RolloutRule }); i >= 0 {
			x.of.Problems = append(x.of.Problems, fmt.Sprintf("an ingress ignores %s %s, whose parent is the service: add its rules to a route of the Gateway", rules[i].Kind, rules[i].Route))
		}
		return nil
	}
	for _, p := range problems {
		x.of.Problems = append(x.of.Problems, p.Text)
	}
	x.rules = rules
	var out []RouteRule
	for _, r := range rules {
		out = append(out, x.routeRule(r))
	}
	return out
}

func (x *explainer) routeRule(r snapshot.CallRule) RouteRule {
	return RouteRule{Route: string(r.Kind) + " " + r.Route, Rule: r.Number, Calls: r.Match.String(), GoTo: x.goTo(r)}
}

// goTo tells what becomes of a rule's calls.
func (x *explainer) goTo(r snapshot.CallRule) string {
	total := uint32(0)
	for _, b := range r.Rule.BackendRefs {
		total += b.Share()
	}
	parts := []string{r.Rule.TargetText()}
	if total > 0 {
		parts = nil
		for i, b := range r.Rule.BackendRefs {
			x.ownShare = x.ownShare || b.Share() > 0 && b.Name == x.q.Service.Name
			text := policy.Percentage(b.Share(), total) + " " + x.named(b.Ref())
			if r.Backends[i].SNI == "" && b.Share() > 0 {
				text += " (unavailable: its share of requests fails)"
			}
			parts = append(parts, text)
		}
	}
	if r.Rollout != "" {
		parts = append(parts, "weights set by the rollout of "+r.Rollout)
	}
	for _, f := range r.Rule.Filters {
		if f.RequestMirror != nil {
			parts = append(parts, "mirrored to "+x.named(f.RequestMirror.BackendRef))
		}
	}
	if r.Rule.Filter(policy.FilterRewrite) != nil {
		parts = append(parts, "rewritten")
	}
	if r.Rule.Filter(policy.FilterCORS) != nil {
		parts = append(parts, "CORS")
	}
	if r.Rule.SessionPersistence != nil {
		parts = append(parts, "sticky")
	}
	if f := r.Rule.Fault; f.ActiveAt(x.in.Now) {
		parts = append(parts, "faults injected until "+f.Until)
	}
	if request, attempt := r.Rule.Limits(); request+attempt > 0 {
		parts = append(parts, fmt.Sprintf("timeout %s", max(request, attempt)))
	}
	return strings.Join(parts, ", ")
}

// named returns a service with the namespace that the reference means.
func (x *explainer) named(ref policy.BackendReference) string {
	if ref.Namespace == "" {
		ref.Namespace = x.q.Service.Namespace
	}
	return ref.String()
}

// routeNames returns the names of the routes that have rules for the calls.
func (x *explainer) routeNames() string {
	var out []string
	for _, r := range x.of.Routes {
		if !slices.Contains(out, r.Route) {
			out = append(out, r.Route)
		}
	}
	return strings.Join(out, ", ")
}

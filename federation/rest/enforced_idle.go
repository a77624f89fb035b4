package rest

import (
	"fmt"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/rollout"
	"github.com/hanse-mesh/hanse/federation/state"
)

// idle warns of what a document says in vain, or against a rollout.
func (e enforcement) idle(d policy.Document) []string {
	var out []string
	expired := func(at string, f *policy.TrafficFault) {
		if f != nil && f.Until != "" && !f.ActiveAt(e.now) {
			out = append(out, fmt.Sprintf("%s.fault.until: %s is in the past: no faults will be injected", at, f.Until))
		}
	}
	if route, ok := d.Policy.(*policy.HTTPRoute); ok {
		for i, rule := range route.Spec.Rules {
			expired(fmt.Sprintf("spec.rules[%d]", i), rule.Fault)
		}
	}
	switch p := d.Policy.(type) {
	case *policy.TrafficPolicy:
		expired("spec", p.Spec.Fault)
	case *policy.HTTPRoute, *policy.GRPCRoute:
		for _, name := range e.rolloutsOf(d) {
			if r, found, err := rollout.Load(e.view, name, e.now, nil); found && err == nil && r.Status != nil && r.Disturbs(d) {
				out = append(out, fmt.Sprintf("Rollout/%s (%s) has set the weights of this route to %d and %d: different weights block the rollout or undo its result",
					r.Rollout.Name, r.Status.Phase, 100-r.Status.Weight, r.Status.Weight))
			}
		}
	}
	return out
}

// rolloutsOf returns the names of the rollouts that set the weights of a route. They are about a service of its new or its stored version.
func (e enforcement) rolloutsOf(route policy.Document) []string {
	held, _ := heldOrAll(e.view, route.Ref())
	var out []string
	for _, t := range append(route.Targets(), held.Targets()...) {
		for _, r := range policy.Values[policy.Rollout](e.Policies.About(policy.KindRollout, t)) {
			if r.RouteRef() == route.Ref() && !slices.Contains(out, r.Name) {
				out = append(out, r.Name)
			}
		}
	}
	return out
}

// leavesShare warns of the share that a canary keeps when its rollout is deleted on the way.
func leavesShare(v *state.View, held policy.Document) []string {
	if held.Kind != policy.KindRollout {
		return nil
	}
	s, _, err := rollout.Load(v, held.Name(), time.Time{}, nil)
	if err != nil || s.Route.Policy == nil || s.Status == nil || s.Status.Phase == rollout.Complete || s.Status.Weight == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s remains and sends %d%% of requests to the canary: delete it too, or set its weights", s.Rollout.RouteRef(), s.Status.Weight)}
}

// stillNamed warns of the authorization policies that name a document which is deleted: what they say of it is in doubt then, and calls are refused.
func (s *service) stillNamed(v *state.View, held policy.Document, also ...state.DeletePolicy) []string {
	if held.Kind != policy.KindJWTProvider && held.Kind != policy.KindExternalAuthorizer {
		return nil
	}
	left := s.monitor.Policies(v)
	for _, gone := range also {
		left = left.Store(model.Ref(gone), nil)
	}
	var out []string
	for _, d := range policy.Of[policy.AuthorizationPolicy](left) {
		if slices.Contains(d.Spec.Named(held.Kind), held.Name()) {
			out = append(out, fmt.Sprintf("AuthorizationPolicy/%s refers to it and denies all matching requests without it: delete that policy first", d.Name))
		}
	}
	names := func(l policy.CallLimit) bool { return slices.Contains(l.Providers(), held.Name()) }
	for _, d := range policy.Of[policy.RateLimit](left) {
		if held.Kind == policy.KindJWTProvider && slices.ContainsFunc(d.Spec.Limits, names) {
			out = append(out, fmt.Sprintf("RateLimit/%s refers to it and counts requests regardless of their token without it: change that policy first", d.Name))
		}
	}
	return out
}

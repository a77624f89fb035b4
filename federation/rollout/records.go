package rollout

import (
	"bytes"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/state"
)

// Load returns what the state holds about a rollout; found is false if there is none of the name. What callers saw is not in the state.
// policies is the node's index of decoded policies. Only Next and Act use it, so it may be nil for other callers.
func Load(v *state.View, name string, now time.Time, policies func(*state.View) policy.Set) (s Situation, found bool, err error) {
	d, err := v.Policy(model.Ref{Kind: string(policy.KindRollout), Name: name})
	p, found := d.Policy.(*policy.Rollout)
	if err != nil || !found {
		return s, false, err
	}
	if s.Status, err = Read(v.Object(Ref(name))); err != nil {
		return s, true, err
	}
	s.Rollout, s.Now = *p, now
	s.Ahead = func() string { return ahead(v, p.Spec.Service) }
	s.Differences = func() []string { return policy.NewCoverage(policies(v)).Differences(p.Spec) }
	s.Route, err = v.Policy(p.RouteRef())
	return s, true, err
}

// ahead returns the route that takes all calls to a service already, if there is one.
func ahead(v *state.View, service policy.RolloutService) string {
	for _, kind := range []policy.Kind{policy.KindHTTPRoute, policy.KindGRPCRoute} {
		for _, name := range v.Names(string(kind)) {
			ref := model.Ref{Kind: string(kind), Name: name}
			// Most routes are about other services: these need not be parsed.
			if !bytes.Contains(v.Object(ref), []byte(`"`+service.Name+`"`)) {
				continue
			}
			if d, err := v.Policy(ref); err == nil && takesAll(d, service) {
				return ref.String()
			}
		}
	}
	return ""
}

// Entry returns the entry that carries out a decision, on condition that what it goes by is as it was in the view.
func (s Situation) Entry(v *state.View, d Decision) (state.Entry, error) {
	name := s.Rollout.Name
	status := Ref(name)
	set := state.ApplyPolicies{Put: []state.PutPolicy{{Kind: status.Kind, Name: name, JSON: d.Status.Write(name)}}}
	if d.Route.Policy != nil && !same(d.Route, s.Route) {
		text, err := d.Route.CanonicalJSON()
		if err != nil {
			return state.Entry{}, err
		}
		set.Put = append(set.Put, state.PutPolicy{Kind: string(d.Route.Kind), Name: d.Route.Name(), JSON: text})
	}
	e := state.Entry{Command: set, Allowance: state.Exempt}
	for _, ref := range []model.Ref{{Kind: string(policy.KindRollout), Name: name}, status, s.Rollout.RouteRef()} {
		e.Expect = append(e.Expect, state.Expectation{Ref: ref, Index: v.ModifiedAt(ref)})
	}
	return e, nil
}

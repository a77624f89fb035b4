package site

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/state"
)

const failoverKind = string(policy.KindFailoverPolicy)

// keepingWriters decodes the state that follows a known one. It keeps the known version of each FailoverPolicy whose
// switchover a recovery has undone, and returns their names: the former primary may lack what the present one has
// written. Any later write of such a policy has a higher index than the kept version, and so replaces it.
func keepingWriters(known state.Decoded, p *hansev1.State) (state.Decoded, []string, error) {
	v, err := known.Next(p)
	if err != nil {
		return state.Decoded{}, nil, err
	}
	undone := undoneSwitchovers(known.View, v)
	if len(undone) == 0 {
		return state.Decoded{View: v, Proto: p}, nil, nil
	}
	isUndone := func(e *hansev1.Policy) bool {
		return e.GetKind() == failoverKind && slices.Contains(undone, e.GetName())
	}
	kept := proto.CloneOf(p)
	kept.Policies = slices.DeleteFunc(slices.Clone(p.GetPolicies()), isUndone)
	for _, e := range known.Proto.GetPolicies() {
		if isUndone(e) {
			kept.Policies = append(kept.Policies, e)
		}
	}
	v, err = known.Next(kept)
	return state.Decoded{View: v, Proto: kept}, undone, err
}

// undoneSwitchovers returns the names of the FailoverPolicies that are older in a state than in the known one, and
// activate a cluster which the known version excludes.
func undoneSwitchovers(known, told *state.View) (names []string) {
	if known == nil || state.Generation(told.Index) == 0 {
		return nil
	}
	for name, p := range told.Failover.All() {
		then, _ := p.Spec.Fence()
		ref := model.Ref{Kind: failoverKind, Name: name}
		if then.Active == "" || then.Paused || told.ModifiedAt(ref) >= known.ModifiedAt(ref) {
			continue
		}
		if fenceIn(known, name).Excludes(model.ClusterName(then.Active)) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// fenceIn returns the entry of a FailoverPolicy that names a single writer; the zero value if there is none.
func fenceIn(v *state.View, name string) policy.RegionOrder {
	p, _ := v.Failover.Get(name)
	fence, _ := p.Spec.Fence()
	return fence
}

// writerProblems reports the policies that keepingWriters has kept; c.mu is held.
func (c *Core) writerProblems() (out []model.SiteProblem) {
	for _, name := range c.keptWriters {
		fence := fenceIn(c.view, name)
		follows := "switchover to " + fence.Active
		if fence.Paused {
			follows = "pause"
		}
		out = append(out, model.SiteProblem{
			Code: model.ProblemSwitchoverUndone, Subject: model.PolicySubject(failoverKind, name),
			Text: fmt.Sprintf("names a former writer since a recovery; agents still follow its later %s", follows),
		})
	}
	return out
}

package analyze

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// callers looks for those who call now and could not any more.
func (a *analysis) callers() {
	for _, s := range a.sorting {
		if len(s.calls) > 0 {
			for _, c := range a.changesAt(s.key) {
				a.shutOut(s, c)
			}
			a.closed(s)
		}
	}
}

// changesAt returns what the documents change in the authorization policies of a service, and what each one in dry-run mode would change then.
func (a *analysis) changesAt(k model.ServiceKey) []change {
	covering := func(s policy.Set) []policy.AuthorizationPolicy {
		return slices.DeleteFunc(about[policy.AuthorizationPolicy](s, policy.TargetOf(k)), func(p policy.AuthorizationPolicy) bool { return !p.Spec.Target.Covers(k) })
	}
	whole := change{before: covering(a.before), after: covering(a.after)}
	var names []string
	for _, p := range slices.Concat(whole.before, whole.after) {
		if a.isGiven(policy.KindAuthorizationPolicy, p.Name) {
			names = append(names, p.Name)
		}
	}
	slices.Sort(names)
	var out []change
	for _, name := range slices.Compact(names) {
		was, p := policy.Find[policy.AuthorizationPolicy](a.before, name), policy.Find[policy.AuthorizationPolicy](a.after, name)
		if was == nil || !reflect.DeepEqual(was.Spec, p.Spec) {
			whole.of = append(whole.of, changed{name, was, p})
		}
		if i := slices.IndexFunc(whole.after, func(o policy.AuthorizationPolicy) bool { return o.Name == name }); i >= 0 && !p.Spec.Enforced() {
			enforced := slices.Clone(whole.after)
			enforced[i].Spec.Mode = policy.ModeEnforce
			out = append(out, change{before: whole.after, after: enforced, of: []changed{{name, nil, &enforced[i]}}, trial: true})
		}
	}
	if len(whole.of) > 0 {
		out = append(out, whole)
	}
	return out
}

// change is a step from some authorization policies to others.
type change struct {
	before, after []policy.AuthorizationPolicy
	// of are the policies that differ.
	of []changed
	// trial is set for a policy in dry-run mode: the change is that it would be enforced.
	trial bool
}

// changed is a policy before a change, nil if there was none, and after it.
type changed struct {
	name       string
	was, wants *policy.AuthorizationPolicy
}

// about reports whether the policy is enforced at a port of a service in a cluster, before or after.
func (c changed) about(cluster model.ClusterName, k model.ServiceKey, p model.Port) bool {
	return slices.ContainsFunc([]*policy.AuthorizationPolicy{c.was, c.wants}, func(one *policy.AuthorizationPolicy) bool {
		return one != nil && one.Spec.Enforced() && one.Spec.Target.Selects(cluster, k, p)
	})
}

// caller is who calls a service.
type caller struct {
	name, identity string
	cluster        model.ClusterName
}

func (c caller) String() string {
	return fmt.Sprintf("%s in %s", cmp.Or(c.name, "pods without a sidecar"), c.cluster)
}

// outcome is what a change means for a caller.
type outcome struct {
	calls uint64
	// refused and limited name the policy by which no call, or not every call, is let in any more.
	refused, limited string
}

// shutOut notes the callers of a service that a change refuses.
func (a *analysis) shutOut(s *service, c change) {
	j := judge{analysis: a, service: s, change: c, guards: map[guarded][2]authz.Guard{}}
	found := map[caller]outcome{}
	for _, call := range s.calls {
		if call.CallerIdentity == "" || call.Uses() == 0 {
			continue
		}
		who := caller{call.Caller, call.CallerIdentity, call.CallerCluster}
		o, lets := j.outcome(call)
		if !lets {
			continue
		}
		o.calls = found[who].calls + call.Uses()
		o.refused, o.limited = cmp.Or(found[who].refused, o.refused), cmp.Or(found[who].limited, o.limited)
		found[who] = o
	}
	a.tell(s, c, found)
}

// tell adds a finding for each policy that refuses callers of a service.
func (a *analysis) tell(s *service, c change, found map[caller]outcome) {
	refused, limited := map[string][]string{}, map[string][]string{}
	for who, o := range found {
		text := fmt.Sprintf("%s, %s: %d requests", who, who.identity, o.calls)
		switch {
		case o.refused != "":
			refused[o.refused] = append(refused[o.refused], text)
		case o.limited != "":
			limited[o.limited] = append(limited[o.limited], text)
		}
	}
	of := func(n int) string {
		if len(found) == 1 {
			return "the only client of " + s.text()
		}
		if n == len(found) {
			return fmt.Sprintf("all %d clients of %s", n, s.text())
		}
		return fmt.Sprintf("%d of %d clients of %s", n, len(found), s.text())
	}
	for _, name := range slices.Sorted(maps.Keys(refused)) {
		document, list := authorizationRef(name), refused[name]
		switch {
		case c.trial:
			a.add(wouldRefuse, document, fmt.Sprintf("would deny %s seen in the last minute if it were enforced", of(len(list))), list...)
		case len(list) == len(found):
			a.addAs(diagnose.Error, refusesCallers, document, fmt.Sprintf("denies %s seen in the last minute: ALL of its current traffic would fail", of(len(list))), list...)
		default:
			a.add(refusesCallers, document, fmt.Sprintf("denies %s seen in the last minute", of(len(list))), list...)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(limited)) {
		if !c.trial {
			a.add(mayRefuse, authorizationRef(name),
				fmt.Sprintf("may deny %s seen in the last minute, depending on the port, method, path, headers or JWTs of their requests, which are not recorded", of(len(limited[name]))), limited[name]...)
		}
	}
}

// judge compares what guards say before and after a change.
type judge struct {
	*analysis
	service *service
	change  change
	guards  map[guarded][2]authz.Guard
}

// guarded is a port in a cluster.
type guarded struct {
	cluster model.ClusterName
	port    int
}

// outcome returns what the change means for those who make some calls; lets is false if none of them were let in before. The calls do not tell which port
// they are to.
func (j judge) outcome(call model.PairCalls) (o outcome, lets bool) {
	clusters := []model.ClusterName{call.ServingCluster}
	if call.ServingCluster == "" {
		clusters = nil
		for _, offer := range j.service.offers {
			clusters = append(clusters, offer.Cluster)
		}
	}
	open, refused := 0, 0
	for _, cluster := range clusters {
		for i := range j.service.ports {
			guards := j.guardsAt(guarded{cluster, i})
			was, is := guards[0].Caller(call.CallerIdentity), guards[1].Caller(call.CallerIdentity)
			if was.Refused {
				continue
			}
			open++
			switch {
			case is.Refused:
				refused++
				o.refused = cmp.Or(o.refused, j.blamed(guarded{cluster, i}, is.Policy))
			case !reflect.DeepEqual(was.Only, is.Only) || !reflect.DeepEqual(was.Except, is.Except):
				if len(is.Only)+len(is.Except) > 0 {
					rule := slices.Concat(is.Except, is.Only)[0]
					o.limited = cmp.Or(o.limited, j.blamed(guarded{cluster, i}, rule.Policy))
				}
			}
		}
	}
	if 0 < refused && refused < open {
		o.limited, o.refused = cmp.Or(o.refused, o.limited), ""
	}
	return o, open > 0
}

func (j judge) guardsAt(at guarded) [2]authz.Guard {
	made, there := j.guards[at]
	if !there {
		port := j.service.ports[at.port]
		for i, policies := range [][]policy.AuthorizationPolicy{j.change.before, j.change.after} {
			made[i] = authz.GuardFor(asIfKnown(policies), j.members, at.cluster, j.service.key, port, false)
		}
		j.guards[at] = made
	}
	return made
}

// blamed returns the changed policy by which a call is refused: the one whose rule decided, or the first one that is about the port. When no rule decided,
// nothing allows the call: then a policy that denies others is not to blame.
func (j judge) blamed(at guarded, decided string) string {
	first := ""
	for _, c := range j.change.of {
		if c.name == decided {
			return decided
		}
		if decided == "" && c.wants.Spec.Action == policy.ActionDeny && (c.was == nil || c.was.Spec.Action == policy.ActionDeny) {
			continue
		}
		if first == "" && c.about(at.cluster, j.service.key, j.service.ports[at.port]) {
			first = c.name
		}
	}
	return first
}

// closed notes the clusters that call a service and could not any more, by the export and import rules.
func (a *analysis) closed(s *service) {
	before, after := about[policy.ExportRule](a.before, policy.TargetOf(s.key)), about[policy.ExportRule](a.after, policy.TargetOf(s.key))
	for _, call := range s.calls {
		origin, to := a.members[call.ServingCluster], call.CallerCluster
		if call.Uses() == 0 || origin.Name == "" || origin.Name == to || !policy.Exports(before, origin, s.key, to) || !policy.Admits(a.imports[0], to, origin.Name, s.key) {
			continue
		}
		text := fmt.Sprintf("makes %s of cluster %s unavailable to cluster %s, whose workloads used it in the last minute", s.text(), origin.Name, to)
		evidence := fmt.Sprintf("%s: %d requests", caller{name: call.Caller, cluster: to}, call.Uses())
		for _, r := range before {
			if r.Spec.Opens(origin.Name, s.key) && !policy.Exports(after, origin, s.key, to) {
				a.addIfGiven(refusesCallers, policy.DocumentOf(r).Ref(), text, evidence)
			}
		}
		if !policy.Admits(a.imports[1], to, origin.Name, s.key) {
			for _, r := range a.imports[1] {
				a.addIfGiven(refusesCallers, policy.DocumentOf(r).Ref(), text, evidence)
			}
		}
	}
}

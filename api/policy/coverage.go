package policy

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"

	"github.com/hanse-mesh/hanse/api/model"
)

// Coverage finds the policies that requests escape. A policy applies to the service at which a request arrives, so a route or rollout that sends requests
// to another service takes them out of the first one's policies. It is not safe for concurrent use.
type Coverage struct {
	set Set
	// escapes has the escapes of the routes in noted, by the policy that is escaped.
	escapes map[model.Ref][]string
	noted   map[*Entry]bool
}

// NewCoverage returns the coverage of a set. A question costs as much as the policies about the services in question.
func NewCoverage(s Set) *Coverage {
	return &Coverage{set: s, escapes: map[model.Ref][]string{}, noted: map[*Entry]bool{}}
}

// guard is an enforced policy that protects its target.
type guard struct {
	model.Ref
	target Target
	// effect is the spec without the target: policies with equal effects can stand for each other.
	effect any
	// allows is set for an Allow policy, which admits requests that the other Allow policies of its target deny.
	allows bool
	except []Exemption
}

// guarding is a policy with a target that acts where a request arrives.
type guarding interface {
	// guard returns false if the policy has no such effect, as in a dry run. It leaves out the Ref.
	guard() (guard, bool)
}

func (p AuthorizationPolicy) guard() (guard, bool) {
	s := p.Spec
	effect := AuthorizationPolicySpec{Action: s.Action, Authorizer: s.Authorizer, Rules: s.Rules}
	return guard{target: s.Target, effect: effect, allows: s.Action == ActionAllow, except: s.Except}, s.Enforced()
}

func (p RateLimit) guard() (guard, bool) {
	return guard{target: p.Spec.Target, effect: p.Spec.Limits}, p.Spec.Enforced()
}

func (p TrafficPolicy) guard() (guard, bool) {
	s := p.Spec.ofBackend()
	acts := !reflect.ValueOf(s).IsZero()
	s.From = p.Spec.From
	return guard{target: p.Spec.Target, effect: s}, acts
}

// The kinds of guarding policies, and of routes.
var (
	guardKinds = kindsWhere(func(d Descriptor) bool { return d.Type.Implements(reflect.TypeFor[guarding]()) })
	routeKinds = kindsWhere(func(d Descriptor) bool { _, ok := d.New().Route(); return ok })
)

// ofBackend returns the settings that are taken from a route's backend. The others are those of the service that was asked for, whichever answers.
func (s TrafficPolicySpec) ofBackend() TrafficPolicySpec {
	out := TrafficPolicySpec{Circuit: s.Circuit, Balance: s.Balance, Session: s.Session, Outlier: s.Outlier}
	if s.Timeouts != nil && s.Timeouts.Connect != "" {
		out.Timeouts = &TrafficTimeouts{Connect: s.Timeouts.Connect}
	}
	if s.Retry != nil && s.Retry.Budget != nil {
		out.Retry = &TrafficRetry{Budget: s.Retry.Budget}
	}
	return out
}

// at returns the guards that may apply to a backend. Port 0 and no clusters stand for all; a port that a target names by name may be any.
func (c *Coverage) at(b BackendReference) []guard {
	var guards []guard
	for _, kind := range guardKinds {
		for _, e := range c.set.About(kind, TargetOf(b.Service())) {
			if g, acts := e.Policy.(guarding).guard(); acts {
				g.Ref = e.Ref
				guards = append(guards, g)
			}
		}
	}
	mayBePort := func(port string) bool {
		n, err := strconv.Atoi(port)
		return err != nil || n == int(b.Port)
	}
	return slices.DeleteFunc(guards, func(g guard) bool {
		return !g.target.Covers(b.Service()) || !g.target.Overlaps(Target{Clusters: b.Clusters}) ||
			slices.ContainsFunc(g.except, func(e Exemption) bool { return e.Covers(b.Service(), b.Port) }) ||
			b.Port != 0 && len(g.target.Ports) > 0 && !slices.ContainsFunc(g.target.Ports, mayBePort)
	})
}

// lacking returns the guards of one backend for which the other has no equal, in all the clusters and at all the ports where it matters.
func (c *Coverage) lacking(one, other BackendReference) []guard {
	there := c.at(other)
	if one.Service() == other.Service() && one.Port != other.Port && other.Port != 0 {
		// A name stands for one port of a service, and it is not known for which.
		there = slices.DeleteFunc(there, func(o guard) bool {
			return len(o.target.Ports) > 0 && !matches(o.target.Ports, strconv.Itoa(int(other.Port)))
		})
	}
	return slices.DeleteFunc(c.at(one), func(g guard) bool {
		needed := Target{Clusters: g.target.Clusters, Ports: g.target.Ports}
		if len(other.Clusters) > 0 && (len(one.Clusters) > 0 || len(needed.Clusters) == 0) {
			needed.Clusters = other.Clusters
		}
		if other.Port != 0 {
			needed.Ports = nil
		}
		return slices.ContainsFunc(there, func(o guard) bool {
			has := Target{Clusters: o.target.Clusters}
			if other.Port == 0 {
				has.Ports = o.target.Ports
			}
			return has.Includes(needed) && reflect.DeepEqual(g.effect, o.effect)
		})
	})
}

// escape is a policy that does not treat diverted requests as it treats those that stay.
type escape struct {
	policy model.Ref
	text   string
}

// escaped returns the policies that requests escape by a diversion. An Allow policy that the other service lacks makes that one stricter, unless it has none.
func (c *Coverage) escaped(m diversion) []escape {
	out := c.rewrittenPast(m)
	if m.from.Service() == m.to.Service() && m.from.Port == m.to.Port {
		return out
	}
	allows := func(g guard) bool { return g.allows }
	for _, g := range c.lacking(m.from, m.to) {
		if !g.allows || !slices.ContainsFunc(c.at(m.to), allows) {
			out = append(out, escape{g.Ref, fmt.Sprintf("%s applies to %s, but not to %s", g.Ref, m.from.place(), m.to.place())})
		}
	}
	for _, g := range c.lacking(m.to, m.from) {
		if g.allows && slices.ContainsFunc(c.at(m.from), allows) {
			out = append(out, escape{g.Ref, fmt.Sprintf("%s admits requests to %s, but not to %s", g.Ref, m.to.place(), m.from.place())})
		}
	}
	return out
}

// rewrittenPast returns the policies that requests escape because the route changes them.
func (c *Coverage) rewrittenPast(m diversion) []escape {
	if !m.rule.changesRequests() {
		return nil
	}
	var out []escape
	for _, g := range c.at(m.from) {
		if limits, ok := g.effect.([]CallLimit); ok {
			g.effect = denial(limits)
		}
		if p, ok := g.effect.(AuthorizationPolicySpec); ok && !g.allows {
			if how := m.rule.rewrittenPast(p); how != "" {
				out = append(out, escape{g.Ref, fmt.Sprintf("%s applies to %s, but %s", g.Ref, m.from.place(), how)})
			}
		}
	}
	return out
}

// place names a backend in messages.
func (r BackendReference) place() string {
	text := r.Service().Path()
	if r.Port != 0 {
		text += ":" + strconv.Itoa(int(r.Port))
	}
	if len(r.Clusters) > 0 {
		text += " in " + model.Few(r.Clusters, 5)
	}
	return text
}

// Coverable reports whether documents of the kind guard requests or divert them, so that Coverage may have something to say of them.
func (k Kind) Coverable() bool {
	return k == KindRollout || k.Guards() || slices.Contains(routeKinds, k)
}

// Guards reports whether documents of the kind protect their target. Only Coverage and package lint compare them with each other.
func (k Kind) Guards() bool { return slices.Contains(guardKinds, k) }

// Standalone reports whether a document is a guard whose target no route of the set concerns, and that reads no vouched header. No other guard affects
// its findings then.
func (s Set) Standalone(d Document) bool {
	t, _ := d.Target()
	return d.Kind.Guards() && !s.mayReadVouched(d) && !slices.ContainsFunc(routeKinds, func(k Kind) bool { return len(s.About(k, t)) > 0 })
}

// Escapes says which policies the requests of a route or rollout escape; for a policy, by which routes requests escape it.
func (c *Coverage) Escapes(d Document) []string {
	if p, ok := d.Policy.(guarding); ok {
		g, _ := p.guard()
		c.noteRoutes(g.target)
		return distinct(c.escapes[d.Ref()])
	}
	var out []string
	for _, m := range diverted(d) {
		for _, e := range c.escaped(m) {
			out = append(out, "lets requests bypass a policy: "+e.text)
		}
	}
	return distinct(out)
}

// noteRoutes adds the escapes of the routes from and to a target.
func (c *Coverage) noteRoutes(t Target) {
	for _, kind := range routeKinds {
		for _, route := range c.set.About(kind, t) {
			if c.noted[route] {
				continue
			}
			c.noted[route] = true
			for _, m := range diverted(route.Document) {
				for _, e := range c.escaped(m) {
					c.escapes[e.policy] = append(c.escapes[e.policy], fmt.Sprintf("%s lets requests bypass it: %s", route.Ref, e.text))
				}
			}
		}
	}
}

// Differences says which policies treat a rollout's canary otherwise than its stable version: with those, it would be more open, or fail requests that the
// stable version serves.
func (c *Coverage) Differences(s RolloutSpec) []string {
	stable, canary := s.versions()
	var out []string
	for _, pair := range [][2]BackendReference{{stable, canary}, {canary, stable}} {
		for _, g := range c.lacking(pair[0], pair[1]) {
			// A stricter limit or other traffic settings for the canary alone are a common precaution.
			if pair[0].place() == stable.place() || g.Kind == string(KindAuthorizationPolicy) {
				out = append(out, fmt.Sprintf("%s applies to %s, but not to %s", g.Ref, pair[0].place(), pair[1].place()))
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// versions returns the stable version and the canary, each with its port.
func (s RolloutSpec) versions() (stable, canary BackendReference) {
	stable, canary = s.Present(), s.Next()
	stable.Port, canary.Port = cmp.Or(stable.Port, s.Service.Port), cmp.Or(canary.Port, s.Service.Port)
	return stable, canary
}

package policy

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// Traffic holds the settings that count for calls from one cluster to one service port.
type Traffic struct {
	// Settings has the blocks that count, and neither target nor callers. It shares them with the policies.
	Settings TrafficPolicySpec
	// Choices say which policy each of the blocks is from.
	Choices []TrafficChoice
}

// TrafficChoice names the policy whose block counts.
type TrafficChoice struct {
	Block  string `json:"block"`
	Policy string `json:"policy"`
	// Others would count without it, in that order; the first Ties of them are as specific as it is.
	Others []string `json:"others,omitempty"`
	Ties   int      `json:"ties,omitempty"`
	// Express is true when the policy names the service or the port, and not only a namespace.
	Express bool `json:"-"`
}

// trafficBlock is a part of a TrafficPolicySpec that counts or not as a whole.
type trafficBlock struct {
	name string
	set  func(*TrafficPolicySpec) bool
	copy func(to, from *TrafficPolicySpec)
}

// trafficBlocks are all blocks, in the order of their fields.
var trafficBlocks = []trafficBlock{
	{"timeouts", func(s *TrafficPolicySpec) bool { return s.Timeouts != nil }, func(to, from *TrafficPolicySpec) { to.Timeouts = from.Timeouts }},
	{"retry", func(s *TrafficPolicySpec) bool { return s.Retry != nil }, func(to, from *TrafficPolicySpec) { to.Retry = from.Retry }},
	{"circuit", func(s *TrafficPolicySpec) bool { return s.Circuit != nil }, func(to, from *TrafficPolicySpec) { to.Circuit = from.Circuit }},
	{"balance", func(s *TrafficPolicySpec) bool { return s.Balance != nil }, func(to, from *TrafficPolicySpec) { to.Balance = from.Balance }},
	{"session", func(s *TrafficPolicySpec) bool { return s.Session != nil }, func(to, from *TrafficPolicySpec) { to.Session = from.Session }},
	{"body", func(s *TrafficPolicySpec) bool { return s.Body != nil }, func(to, from *TrafficPolicySpec) { to.Body = from.Body }},
	{"tcp", func(s *TrafficPolicySpec) bool { return s.TCP != nil }, func(to, from *TrafficPolicySpec) { to.TCP = from.TCP }},
	{"fault", func(s *TrafficPolicySpec) bool { return s.Fault != nil }, func(to, from *TrafficPolicySpec) { to.Fault = from.Fault }},
	{"outlier", func(s *TrafficPolicySpec) bool { return s.Outlier != nil }, func(to, from *TrafficPolicySpec) { to.Outlier = from.Outlier }},
	{"log", func(s *TrafficPolicySpec) bool { return s.Log != nil }, func(to, from *TrafficPolicySpec) { to.Log = from.Log }},
	{"trace", func(s *TrafficPolicySpec) bool { return s.Trace != nil }, func(to, from *TrafficPolicySpec) { to.Trace = from.Trace }},
}

// same reports whether two specs say the same in this block.
func (b trafficBlock) same(x, y *TrafficPolicySpec) bool {
	var of, other TrafficPolicySpec
	b.copy(&of, x)
	b.copy(&other, y)
	return reflect.DeepEqual(of, other)
}

func trafficBlockNames() []string {
	var out []string
	for _, b := range trafficBlocks {
		out = append(out, b.name)
	}
	return out
}

// Blocks names the blocks that the spec has.
func (s *TrafficPolicySpec) Blocks() []string {
	var out []string
	for _, b := range trafficBlocks {
		if b.set(s) {
			out = append(out, b.name)
		}
	}
	return out
}

// TrafficFor returns the settings for calls from a cluster to a service port. Of each block, the most specific policy's counts: one that names the
// service comes before one that names only its namespace, and that before one for all; then one that names the port, and then one that names the
// callers' cluster. Ties go to the smaller name.
func TrafficFor(policies []TrafficPolicy, from model.ClusterName, service model.ServiceKey, port model.Port) Traffic {
	var selecting []*TrafficPolicy
	for i := range policies {
		s := &policies[i].Spec
		if (len(s.From) == 0 || matches(s.From, string(from))) && s.Target.Selects("", service, port) {
			selecting = append(selecting, &policies[i])
		}
	}
	rank := func(p *TrafficPolicy) int { return p.Spec.rank(from, service) }
	slices.SortFunc(selecting, func(a, b *TrafficPolicy) int {
		return cmp.Or(cmp.Compare(rank(b), rank(a)), strings.Compare(a.Name, b.Name))
	})
	var out Traffic
	for _, b := range trafficBlocks {
		having := slices.DeleteFunc(slices.Clone(selecting), func(p *TrafficPolicy) bool { return !b.set(&p.Spec) })
		if len(having) == 0 {
			continue
		}
		first := having[0]
		b.copy(&out.Settings, &first.Spec)
		c := TrafficChoice{Block: b.name, Policy: first.Name, Express: rank(first)&(namesService|namesPort) != 0}
		for _, p := range having[1:] {
			tied := rank(p) == rank(first)
			if tied && b.same(&p.Spec, &first.Spec) {
				// One manifest in several clusters makes several policies that do not contradict each other.
				continue
			}
			c.Others = append(c.Others, p.Name)
			if tied {
				c.Ties++
			}
		}
		out.Choices = append(out.Choices, c)
	}
	return out
}

// What a policy names makes it more specific: the larger number counts for more than all smaller ones together.
const (
	namesCallers = 1 << iota
	namesPort
	namesNamespace
	namesService
)

func (s *TrafficPolicySpec) rank(from model.ClusterName, service model.ServiceKey) int {
	out := 0
	if slices.Contains(s.From, string(from)) {
		out |= namesCallers
	}
	if len(s.Target.Ports) > 0 && !slices.Contains(s.Target.Ports, Any) {
		out |= namesPort
	}
	if slices.Contains(s.Target.Namespaces, service.Namespace) {
		out |= namesNamespace
	}
	if slices.Contains(s.Target.Services, service.Name) {
		out |= namesService
	}
	return out
}

// VoidField is a setting that has no effect on calls to a port.
type VoidField struct {
	// Block and Name are the block and the field, such as "timeouts" and "timeouts.request".
	Block, Name string
	// Reason completes "it has no effect, because …".
	Reason string
}

// Void lists the settings that have no effect on calls to a port of a protocol. affinity tells that the service asks for session affinity itself, by the
// client's address.
func (s *TrafficPolicySpec) Void(p model.Protocol, affinity bool) []VoidField {
	var out []VoidField
	add := func(name string, given, fits bool) {
		if given && !fits {
			block, _, _ := strings.Cut(name, ".")
			out = append(out, VoidField{block, name, "the port's protocol is " + string(p)})
		}
	}
	http, sessions := p.IsHTTP(), p.HasSessions()
	if t := s.Timeouts; t != nil {
		add("timeouts.connect", t.Connect != "", http || sessions)
		add("timeouts.request", t.Request != "", http)
		add("timeouts.idle", t.Idle != "", http)
	}
	add("retry", s.Retry != nil && *s.Retry != TrafficRetry{}, http)
	if c := s.Circuit; c != nil {
		add("circuit.maxConnections", c.MaxConnections > 0, http || sessions)
		add("circuit.maxRequests", c.MaxRequests > 0, http)
		add("circuit.maxPending", c.MaxPending > 0, http)
	}
	inSession := s.Session != nil && *s.Session != TrafficSession{}
	if b := s.Balance; b != nil {
		add("balance.algorithm", b.Algorithm != "", http || sessions)
		add("balance.requestsPerConnection", b.RequestsPerConnection > 0, http)
		add("balance.perRequest", b.PerRequest, http)
		switch {
		case b.Algorithm == "" || !http && !sessions:
		case http && inSession:
			out = append(out, VoidField{"balance", "balance.algorithm", "spec.session selects the endpoints"})
		case affinity:
			out = append(out, VoidField{"balance", "balance.algorithm", "the service's own session affinity selects the endpoints"})
		}
	}
	add("session", inSession, http)
	add("body.maxBytes", s.Body != nil && s.Body.MaxBytes > 0, http && p != model.ProtocolGRPC)
	add("tcp.idle", s.TCP != nil && s.TCP.Idle != "", sessions)
	add("fault", s.Fault != nil && *s.Fault != TrafficFault{}, http)
	add("outlier", s.Outlier != nil && !s.Outlier.Off(), http)
	add("log", s.Log != nil && !s.Log.Disabled, http || sessions)
	add("trace", s.Trace != nil && s.Trace.Percent > 0, http)
	return out
}

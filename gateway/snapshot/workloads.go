package snapshot

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// touch notes workloads whose parts may have changed.
func (m *Memory) touch(list ...*model.Workload) {
	for _, w := range list {
		if m.touched != nil && !w.Plain {
			m.touched[w.ID] = w
		}
	}
}

// redefine has the upstreams that name a service resolved again.
func (m *Memory) redefine(k model.ServiceKey) { m.redefined[k], m.touched = true, nil }

// workloadParts returns the parts of all proxies, sorted by ID.
func (b *builder) workloadParts() []*Workload {
	m := b.memory
	if m.touched == nil {
		m.touched, m.proxies = map[string]*model.Workload{}, nil
		for i := range b.in.Workloads {
			m.touch(&b.in.Workloads[i])
		}
		maps.DeleteFunc(m.workloads, func(id string, _ *Workload) bool { return m.touched[id] == nil })
		defer func() { m.servers = b.servers }()
	}
	var changed []*Workload
	for id, own := range m.touched {
		if w := b.workloadPart(own); w != m.workloads[id] || m.proxies == nil {
			changed, m.workloads[id] = append(changed, w), w
		}
	}
	m.proxies, m.touched = replaced(m.proxies, nil, changed, func(w *Workload) string { return w.ID }), map[string]*model.Workload{}
	m.redefined = map[model.ServiceKey]bool{}
	maps.Copy(m.servers, b.servers)
	return m.proxies
}

func (b *builder) workloadPart(own *model.Workload) *Workload {
	old := b.memory.workloads[own.ID]
	same := old != nil && sameWorkload(&old.Workload, own) && b.sameLimits(old)
	redefined := func(u model.Upstream) bool { return b.memory.redefined[ServiceOf(u, own)] }
	if same && !slices.ContainsFunc(own.Upstreams, redefined) {
		return old
	}
	w := &Workload{Workload: *own}
	b.resolveCalls(w)
	if same && slices.Equal(old.Calls, w.Calls) && slices.Equal(old.Problems, w.Problems) {
		return old
	}
	w.Callers = b.callers(own)
	w.Access = b.accessTo(own)
	return w
}

// callers returns the trust domains whose workloads may call this one: always its own, and for an exported one those of the clusters that export
// rules name.
func (b *builder) callers(w *model.Workload) []string {
	if !w.Export || !w.Serves() {
		return []string{b.in.TrustDomain}
	}
	return b.callersOf(w.Service)
}

// callersOf returns the trust domains whose workloads may call an exported service.
func (b *builder) callersOf(k model.ServiceKey) []string {
	domains := append([]string{b.in.TrustDomain}, authz.Callers(b.in.Exports, b.in.Members, b.in.Cluster, k)...)
	domains = append(domains, authz.ForeignCallers(b.in.Exports, b.memory.rules.foreign, b.in.Members[b.in.Cluster], k)...)
	slices.Sort(domains)
	return slices.Compact(domains)
}

// resolveCalls finds the service port of each declared upstream. An upstream without one is reported in Problems until a later snapshot finds it.
func (b *builder) resolveCalls(w *Workload) {
	bound := make(map[string]bool, len(w.Upstreams))
	for _, u := range w.Upstreams {
		u.Service = ServiceOf(u, &w.Workload)
		if bound[u.Bind] {
			b.upstreamProblem(w, u, model.ProblemUpstreamWrong, u.Bind+" is already used by another upstream: give each upstream its own address")
			continue
		}
		bound[u.Bind] = true
		p, code, reason := b.resolve(u)
		if p != nil {
			if kept := p.KeptOut(b.in.Cluster, b.in.TrustDomain, w.Workload); kept != "" {
				p, code, reason = nil, model.ProblemUpstreamDenied, "service "+kept
			}
		}
		if p == nil {
			b.upstreamProblem(w, u, code, reason)
			continue
		}
		w.Calls = append(w.Calls, Call{Bind: u.Bind, SNI: p.SNI, Protocol: p.Port.Protocol})
	}
}

// ServiceOf returns the service that an upstream names, which by default is in the workload's namespace.
func ServiceOf(u model.Upstream, w *model.Workload) model.ServiceKey {
	return model.ServiceKey{Namespace: cmp.Or(u.Service.Namespace, w.Namespace), Name: u.Service.Name}
}

func (b *builder) upstreamProblem(w *Workload, u model.Upstream, code model.ProblemCode, reason string) {
	w.Problems = append(w.Problems, model.SiteProblem{
		Code: code, Subject: model.ProxySubject(b.in.Cluster, w.ID), Related: model.RecordKey(u.Service), Text: model.Text("upstream %s: %s", u.Service, reason),
	})
}

// resolve returns the service port that an upstream names, or nil, with the kind of problem and the reason why there is none.
func (b *builder) resolve(u model.Upstream) (*ServicePort, model.ProblemCode, string) {
	var ports []*ServicePort
	udp := false
	if s := b.memory.services[u.Service]; s != nil {
		for _, p := range PortsOfName(s.serviceParts.ports, false) {
			if p.Port.Protocol == model.ProtocolUDP {
				udp = true
			} else {
				ports = append(ports, p)
			}
		}
	}
	if len(ports) == 0 && udp {
		return nil, model.ProblemUpstreamWrong, "service has only UDP ports, which are reachable only through egress gateways"
	}
	if len(ports) == 0 {
		return nil, model.ProblemUpstreamUnknown, fmt.Sprintf("service is not known here: is it registered, or exported to cluster %q?", b.in.Cluster)
	}
	numbers := make([]model.Port, len(ports))
	for i, p := range ports {
		numbers[i] = p.Port
	}
	at, reason := PickPort(numbers, u.Port)
	if at < 0 {
		return nil, model.ProblemUpstreamWrong, reason
	}
	return ports[at], "", ""
}

// PickPort finds the port that an upstream names: by number, by name, or the only one when it names none. It returns the port's index, or -1 and why
// there is none. When clusters give one name to several numbers, the first claimant's counts.
func PickPort(ports []model.Port, named string) (at int, reason string) {
	if named == "" {
		if len(ports) == 1 {
			return 0, ""
		}
		return -1, "no port is specified and the service has several: specify one of " + portNames(ports)
	}
	if at = slices.IndexFunc(ports, func(p model.Port) bool { return named == strconv.Itoa(int(p.Number)) }); at >= 0 {
		return at, ""
	}
	if at = slices.IndexFunc(ports, func(p model.Port) bool { return named == p.Name }); at >= 0 {
		return at, ""
	}
	return -1, fmt.Sprintf("service has no port %q: specify one of %s", named, portNames(ports))
}

func portNames(ports []model.Port) string {
	names := make([]string, 0, len(ports))
	for _, p := range ports {
		n := strconv.Itoa(int(p.Number))
		if p.Name != "" {
			n = p.Name + " (" + n + ")"
		}
		names = append(names, n)
	}
	return strings.Join(names, ", ")
}

package route

import "slices"

// placer collects the endpoints of an assignment, each address for one source.
type placer struct {
	endpoints []Endpoint
	// good is the number of healthy endpoints, once all of them are collected.
	good int
	// index is nil while a scan is cheaper.
	index map[address]bool
	// fenced leaves out unready workloads, and the gateways of clusters that have no others.
	fenced bool
}

type address struct {
	host string
	port uint16
}

// scanLimit is the number of endpoints up to which a linear search for duplicates is cheaper than an index.
const scanLimit = 24

// place gives each source its endpoints. An address that several sources name belongs to the nearest one where it is healthy; sources that are left
// without any endpoint are dropped. The slice has no spare capacity, because an agent holds the endpoints of every service.
func place(r *Request, sources []source) ([]source, []Endpoint) {
	n := 0
	for i := range sources {
		n += len(sources[i].local) + len(sources[i].points)
	}
	p := placer{endpoints: make([]Endpoint, 0, n), fenced: r.Order.Fenced()}
	if n > scanLimit {
		p.index = make(map[address]bool, n)
	}
	for i := range sources {
		sources[i].healthy = p.add(&sources[i], serving)
	}
	for i := range sources {
		sources[i].spare = p.add(&sources[i], spare)
	}
	p.good = len(p.endpoints)
	for i := range sources {
		sources[i].bad = p.add(&sources[i], bad)
	}
	if len(p.endpoints) < cap(p.endpoints) {
		p.endpoints = append(make([]Endpoint, 0, len(p.endpoints)), p.endpoints...)
	}
	kept := sources[:0]
	for _, s := range sources {
		s.absent = s.absent || s.left || s.unready > 0
		if s.absent || s.healthy.len()+s.spare.len()+s.bad.len() > 0 {
			s.settle(r)
			kept = append(kept, s)
		}
	}
	return kept, p.endpoints
}

// use is the role of an endpoint within its source.
type use int

const (
	// serving endpoints take the source's calls, spare ones wait until those are dead, bad ones until everything is.
	serving use = iota
	spare
	bad
)

// useOf returns the use of a gateway: bad when nothing is ready behind it, and spare when its path is degraded and a better one exists.
func (s *source) useOf(g GatewayPoint) use {
	switch {
	case s.ready == 0 || !g.usable():
		return bad
	case g.Degraded && !s.degraded:
		return spare
	default:
		return serving
	}
}

// add appends the source's endpoints of the given use whose addresses are not taken yet.
//
// A gateway that drains is left out, unless nothing better is left: Envoy then closes its connections to it as soon as they are idle, and the gateway
// can stop. If the gateway stayed in the list as a last resort, they would stay open until it cuts them.
func (p *placer) add(s *source, u use) span {
	from := len(p.endpoints)
	healthy := u != bad
	for _, e := range s.local {
		// An ordinary name keeps the meaning of readiness: for a standby or a sealed server, it is not a matter of load.
		if u == bad && e.Unready && (p.fenced || s.rank <= rankHome) {
			s.unready++
		} else if u != spare && e.Available == healthy && !p.taken(address{e.Address, e.Port}) {
			p.endpoints = append(p.endpoints, Endpoint{Address: e.Address, Port: e.Port, Weight: max(1, e.Weight), Healthy: healthy, Via: viaOf(e)})
		}
	}
	for i, g := range s.points {
		if g.Draining && p.good > 0 || p.fenced && s.ready == 0 {
			s.left = true
			continue
		}
		// A relay's address leads to many clusters. The points are sorted, so this cluster can have it twice only in a row.
		if s.useOf(g) == u && (g.Relayed && !repeats(s.points, i) || !g.Relayed && !p.taken(address{g.Address, g.Port})) {
			p.endpoints = s.mix.appendGateway(p.endpoints, Endpoint{
				Address: g.Address, Port: g.Port, Weight: 1, Healthy: healthy, Gateway: true,
				Unreached: g.Reach == ReachBad, Relayed: g.Relayed, Slack: g.Slack,
			})
		}
	}
	return span{from, len(p.endpoints)}
}

// repeats reports whether a point has the address of the one before it.
func repeats(points []GatewayPoint, i int) bool {
	return i > 0 && points[i-1].Address == points[i].Address && points[i-1].Port == points[i].Port
}

func viaOf(e LocalEndpoint) Via {
	if e.Plain {
		return ViaPlain
	}
	return ViaEnvoy
}

// taken reports whether the address is among the endpoints already; with an index it also reserves it.
func (p *placer) taken(a address) bool {
	if p.index != nil {
		seen := p.index[a]
		p.index[a] = true
		return seen
	}
	for i := range p.endpoints {
		if p.endpoints[i].Port == a.port && p.endpoints[i].Address == a.host && !p.endpoints[i].Relayed {
			return true
		}
	}
	return false
}

// settle computes the capacity that the source can serve, now that its endpoints are known.
func (s *source) settle(r *Request) {
	if len(s.local) > 0 {
		s.ready, s.total = float64(s.healthy.len()), float64(s.healthy.len()+s.bad.len()+s.unready)
		s.addReady(s.ready, r.ramp(s.cluster, s.locality, false))
	}
	if s.healthy.len() == 0 {
		s.ready, s.steady, s.climbing = 0, 0, 0
	}
}

// serves reports whether calls may be sent to the source as long as others live.
func (s *source) serves() bool { return s.steady+s.climbing > 0 }

// healthyGroups makes groups of the healthy endpoints of sources that serve, weighted by their parts.
func healthyGroups(sources []source, endpoints []Endpoint) []Group {
	sum, n := 0.0, 0
	for i := range sources {
		if s := &sources[i]; s.serves() {
			sum, n = sum+s.part, n+1
		}
	}
	if n == 0 {
		return nil
	}
	out := make([]Group, 0, n)
	for i := range sources {
		if s := &sources[i]; s.serves() {
			out = append(out, s.group(s.healthy.of(endpoints), weight(s.part, sum)))
		}
	}
	return out
}

// heldGroups makes groups of the healthy endpoints that get no calls while others live, weighted by the ready capacity behind them: all endpoints of
// sources that are held down, and spare ones with degraded paths.
func heldGroups(sources []source, endpoints []Endpoint) []Group {
	var out []Group
	for i := range sources {
		s := &sources[i]
		held := slices.Clone(s.spare.of(endpoints))
		if !s.serves() {
			held = append(held, s.healthy.of(endpoints)...)
		}
		if len(held) > 0 {
			out = append(out, s.group(held, uint32(min(maxWeight, max(1, s.ready)))))
		}
	}
	return out
}

// badGroups makes groups of all bad endpoints, weighted by their number.
func badGroups(sources []source, endpoints []Endpoint) []Group {
	var out []Group
	for i := range sources {
		if s := &sources[i]; s.bad.len() > 0 {
			out = append(out, s.group(s.bad.of(endpoints), uint32(min(maxWeight, s.bad.len()))))
		}
	}
	return out
}

func (s *source) group(endpoints []Endpoint, weight uint32) Group {
	return Group{Cluster: s.cluster, Locality: s.locality, Weight: weight, Endpoints: endpoints, Gives: s.gives}
}

// span is a range of the collected endpoints.
type span struct{ from, to int }

func (s span) len() int { return s.to - s.from }

func (s span) of(e []Endpoint) []Endpoint { return e[s.from:s.to:s.to] }

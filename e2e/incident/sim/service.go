package sim

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/outlier"
	"github.com/hanse-mesh/hanse/e2e/incident"
	"github.com/hanse-mesh/hanse/gateway/route"
)

// service is the workloads of one service, and each site's view of them.
type service struct {
	*world
	workloads []*workload
	agents    map[string]*agent
	// next is the service that its workloads call, if any.
	next *service
}

func (w *world) newService(workloads []incident.Workload, next *service) *service {
	s := &service{world: w, agents: map[string]*agent{}, next: next}
	for i, described := range workloads {
		a := &workload{Workload: described, id: strconv.Itoa(i), service: s, active: map[*proxy]int{}}
		if w.Plain && i > 0 && workloads[i-1].Site == a.Site {
			a.gate = s.workloads[i-1].gate
		} else {
			a.gate = w.newGate()
		}
		s.workloads = append(s.workloads, a)
	}
	for _, site := range incident.Sites {
		s.agents[site] = &agent{service: s, site: site}
	}
	for _, site := range incident.Sites {
		a := s.agents[site]
		a.assign()
		w.every(model.CountPause, a.report)
		w.every(time.Second, a.assign)
	}
	return s
}

// agent decides where the clients of one site send their requests.
type agent struct {
	*service
	site   string
	shifts route.Shifts
	judge  outlier.Judge
	// proxies are those of the site's clients.
	proxies []*proxy

	request route.Request
	hosts   map[route.Place][]*workload
	// usual is the configuration of the proxies without a shift.
	usual *endpoints
}

// endpoints is a proxy's configuration.
type endpoints struct {
	route.Assignment
	priorities [][]group
	// percent is the result of route.Assignment.Separated.
	percent uint32
}

// group is the ready workloads of a place, with their share of a priority.
type group struct {
	share float64
	hosts []*workload
}

func (a *workload) locality() model.Locality {
	return model.Locality{Region: a.Site, Zone: cmp.Or(a.Zone, "a")}
}

func (a *agent) placeOf(cluster model.ClusterName, zone string) route.Place {
	if string(cluster) != a.site {
		zone = ""
	}
	return route.Place{Cluster: cluster, Zone: zone}
}

// report passes the proxies' counts to the shift rule and to outlier detection.
func (a *agent) report() {
	var reports []model.CallReport
	for _, p := range a.proxies {
		reports = append(reports, p.report())
	}
	a.after(a.ReportDelay+time.Second*3/4, func() {
		for i, r := range reports {
			a.shifts.Hear(a.proxies[i].name, model.Locality{}, r)
		}
		if a.shifts.Step(func(route.Flow) []route.Option { return route.Options(a.request) }) {
			a.assignShifts()
		}
	})

	judged := outlier.Service{Limits: map[uint16]outlier.Limits{0: outlier.LimitsOf(policy.TrafficOutlier{})}}
	for _, w := range a.workloads {
		if w.Site == a.site && !a.Plain {
			a.judge.Hear(w.id, []model.PortAnswers{w.answers}, a.clock())
			w.answers = model.PortAnswers{}
			judged.Workloads = append(judged.Workloads, outlier.Workload{
				ID: w.id, Ready: w.ready(), Zone: w.locality().Zone,
			})
		}
	}
	a.judge.Review([]outlier.Service{judged}, a.clock())
}

// assign derives the clients' priorities. Both sides have the same order of sites, and no ramp after a repair.
func (a *agent) assign() {
	a.request = route.Request{
		Cluster: model.ClusterName(a.site), From: model.Locality{Region: a.site, Zone: "a"},
		Order:    policy.RegionOrder{To: incident.Sites, Shift: &a.shift},
		Adaptive: true,
		Gateways: map[model.ClusterName][]route.GatewayPoint{},
	}
	a.hosts = map[route.Place][]*workload{}
	for _, w := range a.workloads {
		ready := w.ready() && a.agents[w.Site].judge.Verdict(w.id) == outlier.Verdict{}
		a.offer(w, ready)
		if p := a.placeOf(model.ClusterName(w.Site), w.locality().Zone); ready {
			a.hosts[p] = append(a.hosts[p], w)
		}
	}
	a.usual = a.configure(nil)
	a.assignShifts()
}

func (a *agent) assignShifts() {
	for _, p := range a.proxies {
		p.endpoints = a.usual
		if s, ok := a.shifts.Current()[route.Flow{Client: p.name}]; ok {
			p.endpoints = a.configure(s.Shift)
		}
	}
}

func (a *agent) configure(shift route.Shift) *endpoints {
	r, e := a.request, &endpoints{}
	r.Shift = shift
	e.Assignment, e.percent = route.Assign(r).Separated()
	for _, p := range e.Priorities {
		if !p.Groups[0].Endpoints[0].Healthy {
			continue
		}
		total := 0.0
		for _, g := range p.Groups {
			total += float64(g.Weight)
		}
		var groups []group
		for _, g := range p.Groups {
			groups = append(groups, group{float64(g.Weight) / total, a.hosts[a.placeOf(g.Cluster, g.Locality.Zone)]})
		}
		e.priorities = append(e.priorities, groups)
	}
	return e
}

// offer adds a workload to the agent's request.
func (a *agent) offer(w *workload, ready bool) {
	r, cluster := &a.request, model.ClusterName(w.Site)
	if w.Site == a.site {
		r.Local = append(r.Local, route.LocalEndpoint{Address: w.id, Locality: w.locality(), Available: ready})
		return
	}
	r.Gateways[cluster] = []route.GatewayPoint{{Address: w.Site, Locality: w.locality()}}
	at := slices.IndexFunc(r.Remote, func(c route.RemoteCapacity) bool { return c.Cluster == cluster })
	if at < 0 {
		at = len(r.Remote)
		capacity := model.Capacity{Locality: w.locality()}
		r.Remote = append(r.Remote, route.RemoteCapacity{Cluster: cluster, Capacity: capacity})
	}
	r.Remote[at].Total++
	if ready {
		r.Remote[at].Ready++
	}
}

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
		a := &workload{Workload: described, id: strconv.Itoa(i), service: s, active: map[string]int{}}
		if w.Plain && i > 0 && workloads[i-1].Site == a.Site {
			a.gate = s.workloads[i-1].gate
		} else {
			a.gate = w.newGate()
		}
		s.workloads = append(s.workloads, a)
	}
	for _, site := range incident.Sites {
		s.agents[site] = &agent{service: s, site: site, results: map[route.Place]*counts{}}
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
	// results and moved are what the clients' proxies have not reported yet.
	results map[route.Place]*counts
	moved   model.Count

	request     route.Request
	priorities  [][]group
	shiftedFrom []model.ClusterName
}

type counts struct {
	model.PortResults
	durations model.DurationCounts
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

func (a *agent) count(r *request, status int) {
	to := r.current.to
	p := a.placeOf(model.ClusterName(to.Site), to.locality().Zone)
	if a.results[p] == nil {
		a.results[p] = &counts{PortResults: model.PortResults{Cluster: p.Cluster, Zone: p.Zone}}
	}
	c := a.results[p]
	c.Requests++
	if status == statusCancelled || status >= statusError {
		c.Failed++
	} else if status != statusOK {
		c.Rejected++
	}
	if status != statusCancelled {
		c.durations.Add(int((a.now - r.began).Milliseconds()), 1)
	}
	if r.refusedIn != "" {
		a.moved++
	}
}

// report passes the proxies' counts to the shift rule and to outlier detection.
func (a *agent) report() {
	moved := model.Outcome{CallPair: model.CallPair{Service: model.ServiceKey{}.Path()}, Reason: model.OutcomeMoved}
	report := model.CallReport{Outcomes: []model.OutcomeCount{{Outcome: moved, Count: a.moved}}}
	for _, c := range a.results {
		c.Durations = c.durations.Durations()
		report.Results = append(report.Results, c.PortResults)
	}
	clear(a.results)
	a.moved = 0
	a.after(a.ReportDelay+time.Second*3/4, func() {
		a.shifts.Hear(model.Locality{}, report)
		a.shifts.Step(func(route.Flow) []route.Option { return route.Options(a.request) })
	})

	judged := outlier.Service{Limits: map[uint16]outlier.Limits{0: outlier.LimitsOf(policy.TrafficOutlier{})}}
	for _, w := range a.workloads {
		if w.Site == a.site && !a.Plain {
			a.judge.Hear(w.id, []model.PortAnswers{w.answers}, a.clock())
			w.answers = model.PortAnswers{}
			judged.Workloads = append(judged.Workloads, outlier.Workload{ID: w.id, Ready: w.ready()})
		}
	}
	a.judge.Review([]outlier.Service{judged}, a.clock())
}

// assign derives the clients' priorities. Both sides have the same order of sites, and no ramp after a repair.
func (a *agent) assign() {
	a.request = route.Request{
		Cluster: model.ClusterName(a.site), From: model.Locality{Region: a.site, Zone: "a"},
		Order:    policy.RegionOrder{To: incident.Sites, Shift: &a.shift},
		Adaptive: true, Shift: a.shifts.Current()[route.Flow{}].Shift,
		Gateways: map[model.ClusterName][]route.GatewayPoint{},
	}
	hosts := map[route.Place][]*workload{}
	for _, w := range a.workloads {
		ready := w.ready() && a.agents[w.Site].judge.Verdict(w.id) == outlier.Verdict{}
		a.offer(w, ready)
		if p := a.placeOf(model.ClusterName(w.Site), w.locality().Zone); ready {
			hosts[p] = append(hosts[p], w)
		}
	}
	assignment := route.Assign(a.request)
	a.shiftedFrom = assignment.ShiftedFrom
	a.priorities = nil
	for _, p := range assignment.Priorities {
		if !p.Groups[0].Endpoints[0].Healthy {
			continue
		}
		total := 0.0
		for _, g := range p.Groups {
			total += float64(g.Weight)
		}
		var groups []group
		for _, g := range p.Groups {
			groups = append(groups, group{float64(g.Weight) / total, hosts[a.placeOf(g.Cluster, g.Locality.Zone)]})
		}
		a.priorities = append(a.priorities, groups)
	}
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

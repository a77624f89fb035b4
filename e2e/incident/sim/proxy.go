package sim

import (
	"fmt"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
)

// proxy is the sidecar of some clients.
type proxy struct {
	*agent
	*endpoints
	number int
	name   string
	// results and moved are what it has not reported yet.
	results map[route.Place]*counts
	moved   model.Count
}

type counts struct {
	model.PortResults
	durations model.DurationCounts
}

// proxy returns one of a site's proxies, and starts it if necessary.
func (s *service) proxy(site string, number int) *proxy {
	a := s.agents[site]
	if at := slices.IndexFunc(a.proxies, func(p *proxy) bool { return p.number == number }); at >= 0 {
		return a.proxies[at]
	}
	p := &proxy{
		agent: a, endpoints: a.usual, number: number, name: fmt.Sprint(site, number),
		results: map[route.Place]*counts{},
	}
	a.proxies = append(a.proxies, p)
	return p
}

func (p *proxy) count(r *request, status int) {
	to := r.current.to
	place := p.placeOf(model.ClusterName(to.Site), to.locality().Zone)
	if p.results[place] == nil {
		p.results[place] = &counts{PortResults: model.PortResults{Cluster: place.Cluster, Zone: place.Zone}}
	}
	c := p.results[place]
	c.Requests++
	if status == statusCancelled || status >= statusError {
		c.Failed++
	} else if status != statusOK {
		c.Rejected++
	}
	if status == statusError {
		c.Errors++
	}
	if status != statusCancelled {
		c.durations.Add(int((p.now - r.began).Milliseconds()), 1)
	}
	if r.refusedIn != "" {
		p.moved++
	}
}

func (p *proxy) report() model.CallReport {
	moved := model.Outcome{CallPair: model.CallPair{Service: model.ServiceKey{}.Path()}, Reason: model.OutcomeMoved}
	report := model.CallReport{Outcomes: []model.OutcomeCount{{Outcome: moved, Count: p.moved}}}
	for _, c := range p.results {
		c.Durations = c.durations.Durations()
		report.Results = append(report.Results, c.PortResults)
	}
	clear(p.results)
	p.moved = 0
	return report
}

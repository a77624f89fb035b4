package main

import (
	"slices"
	"strings"
	"sync"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

// federationName is the demo's federation; each region's trust domain is REGION.federationName.
const federationName = "hanse.test"

// httpPort is what the demo's services offer to HTTP callers.
const httpPort = local.HTTPPort

// world is everything that the demo runs: three regions on one machine.
type world struct {
	*local.Federation
	regions map[string]*region
	order   []string
	ingress local.Entrance

	mu        sync.Mutex
	workloads map[string]*local.Workload
}

// region is a federation node and a site with its workloads.
type region struct {
	node *local.Node
	site *local.Site
}

func newWorld(hanse, envoy, dir string) (*world, error) {
	federation, err := suite.Prepare(federationName, hanse, envoy, dir)
	if err != nil {
		return nil, err
	}
	w := &world{
		Federation: federation, regions: map[string]*region{}, order: []string{"eu", "us", "ap"}, workloads: map[string]*local.Workload{},
	}
	for _, name := range w.order {
		w.regions[name] = &region{federation.NewNode("node-"+name, name), federation.NewSite(name)}
	}
	return w, nil
}

// define gives a workload its ports and keeps it.
func (w *world) define(l *local.Workload) *local.Workload {
	w.Define(l)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.workloads[l.Name] = l
	return l
}

// regionProcesses are the names of all processes of a region.
func (w *world) regionProcesses(name string) []string {
	r := w.regions[name]
	out := []string{r.node.Name, r.site.AgentName(), r.site.GatewayName()}
	for _, l := range w.regionWorkloads(name) {
		out = append(out, l.Name, l.AppName())
	}
	return out
}

func (w *world) regionWorkloads(name string) []*local.Workload {
	w.mu.Lock()
	defer w.mu.Unlock()
	var out []*local.Workload
	for _, l := range w.workloads {
		if l.Site == name {
			out = append(out, l)
		}
	}
	slices.SortFunc(out, func(a, b *local.Workload) int { return strings.Compare(a.Name, b.Name) })
	return out
}

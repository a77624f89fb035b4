//go:build e2e

package matrix

import (
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/load"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/wan"
)

const federationName = "matrix.test"

// order is the regions: callers stand in the first, and fall back from the second to the third.
var order = []string{"eu", "us", "ap"}

// roundTrips are how far the regions are from each other when nothing is wrong.
var roundTrips = map[[2]string]time.Duration{
	{"eu", "us"}: 80 * time.Millisecond,
	{"eu", "ap"}: 160 * time.Millisecond,
	{"us", "ap"}: 120 * time.Millisecond,
}

// jitter is added to each way by chance.
const jitter = 2 * time.Millisecond

// world is three regions with everything that runs in them.
type world struct {
	*local.Federation
	net   *wan.Network
	sites map[string]*site
	// protocol is that of the current pass, and record holds the outcomes of its requests.
	protocol string
	record   *load.Record
}

// site holds the processes of a region.
type site struct {
	host  local.Host
	node  *local.Node
	agent *local.Site
	// proxies are gateways and workloads.
	proxies []*proxy
}

// proxy is a workload or a gateway: the proxy, its Envoy, and the application behind it.
type proxy struct {
	name, region  string
	service       string
	gateway       bool
	index         int
	token, health string
}

func newWorld(dir string) (*world, error) {
	network, err := wan.New(order...)
	if err != nil {
		return nil, err
	}
	f, err := suite.NewFederation(federationName, dir)
	if err != nil {
		return nil, err
	}
	// Operators work in the first region.
	w := &world{Federation: f.On(suite.Host(network.Region(order[0]))), net: network, sites: map[string]*site{}}
	for _, name := range order {
		host := suite.Host(network.Region(name))
		w.sites[name] = &site{host: host, node: host.Node("node-"+name, name), agent: host.Site(name)}
	}
	w.restoreNetwork()
	return w, nil
}

// restoreNetwork sets the distances between the regions as they are when nothing is wrong.
func (w *world) restoreNetwork() {
	for pair, rtt := range roundTrips {
		w.between(pair[0], pair[1], wan.Conditions{Delay: rtt / 2, Jitter: jitter})
	}
}

// between sets both ways between two regions.
func (w *world) between(a, b string, c wan.Conditions) {
	w.net.Set(a, b, c)
	w.net.Set(b, a, c)
}

// in returns the federation for processes and commands in a region.
func (w *world) in(region string) *local.Federation { return w.On(w.sites[region].host) }

//go:build e2e

package robustness

import (
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/wan"
	"github.com/hanse-mesh/hanse/federation/rest"
)

// balance forwards a port of a host to its node, as a TCP load balancer does, until the returned listener is closed.
func (c *cluster) balance(host string, port int) (l net.Listener) {
	region := c.net.Region(host)
	suite.Must(c.t, region.Do(func() (err error) {
		l, err = net.Listen("tcp", c.host(host).At(port))
		return err
	}))
	c.t.Cleanup(func() { _ = l.Close() })
	go suite.Forward(l, func() (net.Conn, error) {
		return region.Dial(c.t.Context(), "tcp", c.host(host).At(sharedPort))
	})
	return l
}

// awaitWrite waits until a node acknowledges a write. Each request has a second, so that one to a lost leader does not hide the next leader.
func (c *cluster) awaitWrite(n *node) {
	api := c.client(time.Second)
	c.eventually(n.name+" acknowledges a write", func() error {
		r := api.do(c.t.Context(), c.api(n), request{key: "k", value: fmt.Sprint("v", time.Now().UnixNano())})
		return suite.Expect(r.status == http.StatusOK, "status %d", r.status)
	})
}

// awaitPorts waits until every running node knows n as alive, with these ports for gRPC, REST, Raft and gossip.
func (c *cluster) awaitPorts(n *node, ports ...int) {
	for _, at := range c.nodes {
		if at.down {
			continue
		}
		c.eventually(at.name+" knows the addresses of "+n.name, func() error {
			s, err := c.status(at)
			i := slices.IndexFunc(s.Nodes, func(v rest.NodeView) bool { return v.Name == n.name })
			if i < 0 {
				return fmt.Errorf("it is not listed: %w", err)
			}
			v := s.Nodes[i]
			same := slices.EqualFunc([]string{v.GRPCAddress, v.RESTAddress, v.RaftAddress, v.GossipAddress}, ports, func(address string, port int) bool {
				return strings.HasSuffix(address, fmt.Sprint(":", port))
			})
			return suite.Expect(same && v.Alive, "it has %+v", v)
		})
	}
}

// awaitCatalog joins a cluster, and waits until its catalog has reached every node, for all but one by gossip.
func (c *cluster) awaitCatalog(name, host string) {
	site := c.host(host).Site(name)
	suite.Must(c.t, c.Join(c.t.Context(), site))
	for _, n := range c.nodes {
		c.eventually(n.name+" has the catalog of "+name, func() error {
			s, err := c.status(n)
			has := slices.ContainsFunc(s.Clusters, func(v rest.ClusterView) bool { return string(v.Name) == name && v.Feed != nil })
			return suite.Expect(has, "it has %+v (%v)", s.Clusters, err)
		})
	}
}

func TestOnePortBehindLoadBalancers(t *testing.T) {
	const first, second = 443, 8443
	c := newHosts(t, 3)
	c.port = first
	c.net.Firewall(first, second, healthPort)
	balancers := map[string]net.Listener{}
	for _, host := range c.hosts {
		balancers[host] = c.balance(host, first)
	}
	c.found(c.add("n1"))
	c.grow(3)
	for _, n := range c.nodes {
		c.awaitPorts(n, first, first, first, first)
	}
	c.awaitCatalog("eu", "clients")
	c.awaitHealthy()
	move := func(n *node) {
		suite.Must(t, balancers[n.host].Close())
		n.port = first + second - n.port
		balancers[n.host] = c.balance(n.host, n.port)
		began := time.Now()
		c.start(n)
		c.awaitWrite(n)
		t.Logf("%s acknowledges writes %.1f s after its start at another address", n.name, time.Since(began).Seconds())
		c.awaitPorts(n, n.port, n.port, n.port, n.port)
	}

	t.Log("the leader stops, and starts at another address")
	leader := c.leader()
	suite.Must(t, c.Stop(leader.name))
	move(leader)

	t.Log("a follower crashes and misses a write; then the quorum needs it at another address")
	followers := c.followers()
	c.kill(followers[0])
	c.awaitWrite(followers[1])
	c.kill(followers[1])
	c.awaitLeaderless()
	move(followers[0])
	c.start(followers[1])
	c.awaitReady()
	c.awaitHealthy()

	c.loseLeader("killed", func(n *node) { c.kill(n) })
	c.loseLeader("cut off", func(n *node) { c.isolate(n, wan.Conditions{Cut: true}) })
}

func (c *cluster) followers() []*node {
	leader := c.leader()
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return n == leader })
}

func (c *cluster) awaitLeaderless() {
	for _, n := range c.nodes {
		c.eventually(n.name+" has no leader", func() error { return suite.Expect(c.ready(n) != nil, "it is ready") })
	}
}

func (c *cluster) isolate(n *node, with wan.Conditions) {
	for _, other := range c.nodes {
		if other != n {
			c.net.Set(n.host, other.host, with)
			c.net.Set(other.host, n.host, with)
		}
	}
}

// loseLeader logs how long writes stop, and then brings the leader back.
func (c *cluster) loseLeader(how string, lose func(*node)) {
	leader, survivor := c.leader(), c.followers()[0]
	began := time.Now()
	lose(leader)
	c.awaitWrite(survivor)
	c.t.Logf("leader %s: writes resume after %.1f s", how, time.Since(began).Seconds())
	if c.isolate(leader, wan.Conditions{}); leader.down {
		c.start(leader)
	}
	c.awaitWrite(leader)
	c.awaitHealthy()
}

// Members with separate ports move to one port, one at a time.
func TestFromSeparatePortsToOnePort(t *testing.T) {
	c := newSeparateCluster(t, 3)
	restart := func(n *node, flags ...string) {
		suite.Must(t, c.Stop(n.name))
		c.start(n, flags...)
		c.awaitWrite(n)
	}
	onePort := func(n *node) []string {
		return []string{"--rest-advertise", n.advertised(), "--raft-advertise", n.advertised(), "--gossip-advertise", n.advertised()}
	}

	for _, n := range c.nodes {
		c.awaitPorts(n, 7700, 7701, 7702, 7703)
	}
	c.awaitCatalog("separate", "h1")

	t.Log("the members move to one port")
	for _, n := range c.nodes {
		restart(n, onePort(n)...)
		c.awaitPorts(n, 7700, 7700, 7700, 7700)
	}
	// The CLI learns the addresses from a response.
	_, err := c.Run(t.Context(), "node", "list")
	suite.Must(t, err)
	c.restPort = 0
	c.net.Firewall(sharedPort, healthPort)
	c.awaitCatalog("shared", "h2")
	c.awaitHealthy()
}

//go:build e2e

package robustness

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/wan"
)

var (
	seed       = flag.Uint64("seed", 1, "seed of the faults and requests")
	faultCount = flag.Int("faults", len(faults), "number of faults; each round has every kind once")
)

// trial is a cluster under faults.
type trial struct {
	*cluster
	random *rand.Rand
	*history
}

// faults are given all nodes in random order. What they leave broken is healed after a few seconds.
var faults = []struct {
	name   string
	inject func(*trial, []*node)
}{
	{"kill", func(t *trial, n []*node) { t.kill(n[:1+t.random.IntN(len(n))]...) }},
	{"pause", func(t *trial, n []*node) { t.Processes.Freeze(n[0].name, n[t.random.IntN(2)].name) }},
	{"one-way partition", func(t *trial, n []*node) {
		at := 1 + t.random.IntN(len(n)-1)
		t.impair(n[:at], n[at:], wan.Conditions{Cut: true})
	}},
	{"slow links", func(t *trial, n []*node) {
		t.impair(n[:3], n, wan.Conditions{Delay: 150 * time.Millisecond, Jitter: 200 * time.Millisecond, Loss: 0.03, Rate: 500_000})
	}},
	{"stale DNS", func(t *trial, n []*node) {
		t.kill(n[0])
		t.publish(n[0], []string{"", n[0].host}[t.random.IntN(2)])
		n[0].host = t.freeHost()
		t.start(n[0])
	}},
	{"reused address", (*trial).reuseAddress},
	{"removal and join", (*trial).replace},
}

func (t *trial) impair(from, to []*node, c wan.Conditions) {
	for _, a := range from {
		for _, b := range to {
			if a != b {
				t.net.Set(a.host, b.host, c)
			}
		}
	}
}

// reuseAddress runs two of five nodes, one at an address to which a stopped node's name still resolves. Then only the other three run, and must have
// everything that was acknowledged.
func (t *trial) reuseAddress(n []*node) {
	t.kill(n...)
	n[1].host, n[2].host = n[2].host, n[1].host
	t.publish(n[1], n[1].host)
	t.start(n[0])
	t.start(n[1])
	suite.Sleep(t.t.Context(), 10*time.Second)
	t.kill(n[:2]...)
	t.restart(n[2:])
	t.awaitWrites()
}

// replace removes a node and joins another, half of the time under the same name, while a further node is killed.
func (t *trial) replace(n []*node) {
	t.kill(n[0])
	t.eventually(n[0].name+" is removed", func() error {
		_, err := t.Run(t.t.Context(), "node", "remove", n[0].name, "--server", t.api(t.leader()))
		if err != nil && !strings.Contains(err.Error(), "there is no node") {
			suite.Sleep(t.t.Context(), time.Second)
			return err
		}
		return nil
	})
	t.nodes = slices.Clone(n[1:])
	t.join([]string{n[0].name, fmt.Sprint("n", t.joins+1)}[t.random.IntN(2)])
	t.hold()
	t.kill(n[1])
}

// hold lets a fault last for a random time around Raft's timeouts.
func (t *trial) hold() {
	suite.Sleep(t.t.Context(), time.Duration(t.random.IntN(6000))*time.Millisecond)
}

// restart corrects the names of nodes, and has them run.
func (t *trial) restart(nodes []*node) {
	for _, n := range nodes {
		t.publish(n, n.host)
	}
	for _, n := range nodes {
		if n.down {
			t.start(n)
		}
		t.Processes.Thaw(n.name)
	}
}

func (t *trial) awaitWrites() {
	enough := t.acknowledged.Load() + 20
	t.eventually("writes succeed", func() error {
		if t.acknowledged.Load() < enough {
			return errors.New("too few are acknowledged")
		}
		return nil
	})
}

// victims returns the nodes in random order, half of the time with the leader first.
func (t *trial) victims() []*node {
	n := slices.Clone(t.nodes)
	t.random.Shuffle(len(n), func(i, j int) { n[i], n[j] = n[j], n[i] })
	if at := slices.Index(n, t.leader()); t.random.IntN(2) == 0 {
		n[0], n[at] = n[at], n[0]
	}
	return n
}

func TestLinearizableUnderFaults(test *testing.T) {
	t := &trial{newCluster(test, 5), rand.New(rand.NewPCG(*seed, 0)), &history{began: time.Now(), statuses: map[int]int{}}}
	ctx, stop := context.WithCancel(test.Context())
	var clients sync.WaitGroup
	for id, host := range t.hosts {
		c := t.client(8 * time.Second)
		clients.Go(func() { t.run(ctx, id, c, t.host(host).At(sharedPort), rand.New(rand.NewPCG(*seed, uint64(id+1)))) })
	}
	defer func() { stop(); clients.Wait(); t.check(t.cluster) }()
	var round []int
	for i := range *faultCount {
		if i%len(faults) == 0 {
			round = t.random.Perm(len(faults))
		}
		fault, victims := faults[round[i%len(faults)]], t.victims()
		test.Logf("%s fault %d: %s, starting with %s", time.Now().Format(time.TimeOnly), i+1, fault.name, victims[0].name)
		fault.inject(t, victims)
		t.hold()
		t.impair(t.nodes, t.nodes, wan.Conditions{})
		t.restart(t.nodes)
		t.awaitReady()
		t.awaitWrites()
	}
	t.awaitHealthy()
}

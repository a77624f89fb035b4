//go:build e2e

package robustness

import (
	"crypto/rand"
	"encoding/hex"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/wan"
)

var megabytes = flag.Int("megabytes", 2, "size of the policies that a node receives over a slow link")

const slowRate = 2_000_000

// fill stores random policies, and returns the size of their text.
func (c *cluster) fill() int64 {
	size, random := 0, make([]byte, 100)
	for size < *megabytes*1e6 {
		var text strings.Builder
		for text.Len() < 200_000 {
			paths := make([]string, 32)
			for i := range paths {
				_, _ = rand.Read(random)
				paths[i] = "/" + hex.EncodeToString(random)
			}
			fmt.Fprintf(&text, "---\nkind: AuthorizationPolicy\nname: p%d\nspec: {target: {namespaces: [n%[1]d]}, action: Deny, rules: [{to: [{paths: [%s]}]}]}\n",
				size+text.Len(), strings.Join(paths, ","))
		}
		suite.Must(c.t, c.Apply(c.t.Context(), text.String()))
		size += text.Len()
	}
	return int64(size)
}

// keepWriting writes to the first node until the returned function is called. No write may fail.
func (c *cluster) keepWriting(pause time.Duration) (stop func()) {
	api, address, writes := c.client(time.Minute), c.api(c.nodes[0]), 0
	return suite.Repeat(c.t, pause, func() error {
		writes++
		r := api.do(c.t.Context(), address, request{key: "k", value: fmt.Sprint("v", writes)})
		return suite.Expect(r.status == http.StatusOK, "a write got status %d", r.status)
	}).Stop
}

func (c *cluster) awaitLog(name, text string) {
	c.eventually(name+" logs "+text, func() error {
		if log, _ := os.ReadFile(c.Log(name)); !strings.Contains(string(log), text) {
			return os.ErrNotExist
		}
		return nil
	})
}

// joinSlowly joins a second node over the slow link, calls during, and waits until the node votes.
func (c *cluster) joinSlowly(size int64, writeEvery time.Duration, during func(joiner *node)) {
	c.net.Set("h1", "h2", wan.Conditions{Delay: 20 * time.Millisecond, Rate: slowRate})
	c.net.Set("h2", "h1", wan.Conditions{Delay: 20 * time.Millisecond, Rate: slowRate})
	defer c.keepWriting(writeEvery)()
	began := time.Now()
	during(c.join("n2"))
	c.awaitReady()
	took, transfer := time.Since(began).Seconds(), float64(size*8)/slowRate
	c.t.Logf("joined in %.0f s, %.2f times the transfer of %.1f MB", took, took/transfer, float64(size)/1e6)
	c.awaitHealthy()
}

func TestSlowJoinByLog(t *testing.T) {
	c := newCluster(t, 1)
	c.joinSlowly(c.fill(), 200*time.Millisecond, func(*node) {})
}

func TestSlowJoinBySnapshot(t *testing.T) {
	c := newCluster(t, 1, "--snapshot-entries", "500")
	c.fill()
	func() {
		defer c.keepWriting(10 * time.Millisecond)()
		c.awaitLog("n1", "compacting logs")
	}()
	// A snapshot also holds the audit log, with up to 8 MiB of copies of the policies.
	snapshots, _ := filepath.Glob(c.nodes[0].dir + "/raft/snapshots/*/state.bin")
	var size int64
	for _, path := range snapshots {
		if info, err := os.Stat(path); err == nil {
			size = max(size, info.Size())
		}
	}
	c.joinSlowly(size, time.Second, func(*node) { c.awaitLog("n2", "Installed remote snapshot") })
}

func TestSlowJoinerDies(t *testing.T) {
	c := newCluster(t, 1)
	c.joinSlowly(c.fill(), 200*time.Millisecond, func(joiner *node) {
		c.awaitLog("n1", "node has no vote yet")
		c.kill(joiner)
		if out, _ := c.Run(t.Context(), "check"); !strings.Contains(out, "n2 does not count toward quorum") {
			t.Errorf("check says:\n%s", out)
		}
		c.awaitLog("n1", "alive=false")
		c.start(joiner)
	})
}

func TestNodeWaitsForItsName(t *testing.T) {
	c := newSeparateCluster(t, 2)
	n := c.nodes[1]
	former := n.host
	suite.Must(c.t, c.Stop(n.name))
	c.publish(n, "")
	n.host = c.freeHost()
	c.start(n)
	c.awaitLog(n.name, "waiting for this node's own name")
	c.publish(n, former)
	c.eventually("it gossips with its former address", func() error {
		conn, err := c.host("clients").Dial(t.Context(), "tcp", c.local(n).Gossip)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	c.publish(n, n.host)
	c.awaitLog(n.name, "gossip restarts")
	c.awaitHealthy()

	c.kill(n)
	c.publish(n, "")
	c.start(n, "--raft-listen", "n2.test:7702")
	c.awaitLog(n.name, "waiting for a listen address")
	c.publish(n, n.host)
	c.awaitReady()
}

// Every node gossips with another's address at first, and restarts its gossip while it suspects the others.
func TestNodesSwapTheirAddresses(t *testing.T) {
	c := newSeparateCluster(t, 3)
	c.kill(c.nodes...)
	for i, n := range c.nodes {
		n.host = c.nodes[(i+1)%3].published
		c.start(n)
	}
	suite.Sleep(t.Context(), 8*time.Second)
	for _, n := range c.nodes {
		c.publish(n, n.host)
	}
	for _, n := range c.nodes {
		c.awaitLog(n.name, "gossip restarts")
	}
	// The fault lasts until the stopped memberlists' suspicions have expired.
	suite.Sleep(t.Context(), 50*time.Second)
	c.awaitHealthy()
}

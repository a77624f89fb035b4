//go:build e2e

package postgres

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/wan"
)

const (
	upstream  = "127.0.0.1:6432"
	documents = `
{kind: ExportRule, name: shop, spec: {from: ['*'], namespaces: [shop], to: ['*']}}
---
{kind: FailoverPolicy, name: db, spec: {namespace: shop, services: [db], failover: [{from: '*', active: eu}]}}`
)

var (
	must  = suite.Must
	sites = []string{"eu", "us", "ap"}
)

func TestMain(m *testing.M) { suite.Isolate(m, nil) }

// world has its node and its operator in ap.
type world struct {
	*local.Federation
	net    *wan.Network
	node   *local.Node
	eu, us *database
	// sent numbers the writes.
	sent atomic.Int64

	mu sync.Mutex
	// results has, for each attempt of a site's client, the site that has committed it, or nothing.
	results   map[string][]string
	committed []string
}

func raise(t *testing.T) *world {
	network, err := wan.New(sites...)
	must(t, err)
	f, err := suite.NewFederation("postgres.test", suite.Dir())
	must(t, err)
	ctx, home := t.Context(), suite.Host(network.Region("ap"))
	w := &world{Federation: f.On(home), net: network, node: home.Node("node", "ap"), results: map[string][]string{}}
	w.eu, w.us = newDatabase(t, f, w.site("eu")), newDatabase(t, f, w.site("us"))
	w.eu.start(t, nil)
	w.eu.await(t, "create table writes (n bigint primary key, client text)", "")
	w.us.start(t, w.eu)
	must(t, w.RaiseNodes(ctx, w.node), w.Apply(ctx, documents))
	for _, name := range sites {
		s := w.site(name)
		must(t, w.Join(ctx, s))
		w.startProxy(t, s, "", 7730, "--upstream", "service=db,bind="+upstream)
		if name != "ap" {
			must(t, w.On(s.Host).StartGateway(ctx, s))
			w.startProxy(t, s, "db", 7731, "--service", "db", "--export", "--port", "name=sql,number=5432,protocol=tcp,target="+s.Host.At(postgresPort),
				"--check", "kind=http,path=/primary,target="+s.Host.At(checkPort))
		}
		go w.write(ctx, s)
	}
	return w
}

func (w *world) site(name string) *local.Site { return suite.Host(w.net.Region(name)).Site(name) }

func (w *world) startProxy(t *testing.T, s *local.Site, service string, health int, flags ...string) {
	token, err := suite.ProxyToken(t.Context(), w.Federation, s.Name, service, false)
	must(t, err)
	must(t, w.On(s.Host).StartProxy(cmp.Or(service, "web")+"-"+s.Name, s.Host.At(health), token, append(flags, "--locality", s.Name+"/"+s.Name+"-a")...))
}

// write inserts rows over one connection for as long as that works, as a pool does.
func (w *world) write(ctx context.Context, from *local.Site) {
	var s *session
	for ; ctx.Err() == nil; suite.Sleep(ctx, 20*time.Millisecond) {
		var err error
		if s == nil {
			s, err = connect(ctx, from.Host, upstream)
		}
		n, server := w.sent.Add(1), ""
		if err == nil {
			if server, err = s.exchange("Q", fmt.Sprintf("insert into writes values (%d, '%s') returning current_setting('cluster_name')", n, from.Name)); err != nil {
				_ = s.Close()
				s, server = nil, ""
			}
		}
		w.mu.Lock()
		if w.results[from.Name] = append(w.results[from.Name], server); err == nil {
			w.committed = append(w.committed, fmt.Sprint(n))
		}
		w.mu.Unlock()
	}
}

// servedBy waits until a site, or none, has served five attempts in a row of each client.
func (w *world) servedBy(t *testing.T, server string, clients ...string) {
	t.Helper()
	w.mu.Lock()
	clear(w.results)
	w.mu.Unlock()
	for _, c := range clients {
		suite.Until(t, func() error {
			w.mu.Lock()
			defer w.mu.Unlock()
			last := w.results[c][max(0, len(w.results[c])-5):]
			return suite.Expect(slices.Equal(last, slices.Repeat([]string{server}, 5)), "the client in %s is served by %q, want %q", c, last, server)
		})
	}
}

// closed returns a function that fails the test if a later write of some clients has reached a server.
func (w *world) closed(t *testing.T, d *database, clients ...string) func() {
	since := w.sent.Load()
	return func() {
		t.Helper()
		got := d.received(t, since)
		if slices.ContainsFunc(clients, func(c string) bool { return got[c] > 0 }) {
			t.Fatalf("%s is not active and ready, and has received writes: %v", d.site, got)
		}
	}
}

func (w *world) switchover(t *testing.T, code int, says string, flags ...string) {
	t.Helper()
	began := time.Now()
	out, err := w.Run(t.Context(), append([]string{"switchover", "db"}, flags...)...)
	t.Logf("switchover %v after %s: %s", flags, time.Since(began).Round(time.Millisecond), out)
	if (err == nil) != (code == 0) || err != nil && suite.ExitCode(err) != code || !strings.Contains(out, says) {
		t.Fatalf("%v; want exit code %d and %q", err, code, says)
	}
}

func (w *world) cut(site string, cut bool) {
	for _, other := range sites {
		if other != site {
			w.net.Set(site, other, wan.Conditions{Cut: cut})
			w.net.Set(other, site, wan.Conditions{Cut: cut})
		}
	}
}

// exchange makes the standby the primary once the mesh has switched over, and checks that it has every committed write.
func (w *world) exchange(t *testing.T, primary, standby *database, standbyClosed func()) {
	w.servedBy(t, "", sites...)
	primary.stop(t)
	standbyClosed()
	standby.promote(t)
	w.servedBy(t, standby.site, "eu", "us")
	w.mu.Lock()
	committed := slices.Clone(w.committed)
	w.mu.Unlock()
	standby.await(t, "select count(*) from writes where n in ("+strings.Join(committed, ",")+")", fmt.Sprint(len(committed)))
	primary.start(t, standby)
}

func TestOnlyTheActiveAndReadyClusterGetsWrites(t *testing.T) {
	w := raise(t)
	usClosed := w.closed(t, w.us, sites...)
	w.servedBy(t, "eu", sites...)
	w.switchover(t, 0, "eu is active; in force", "--to", "eu")
	suite.Until(t, func() error {
		out, err := w.Run(t.Context(), "check", "--only", "proxy-unready,proxy-trouble,policy-ineffective,failover-blocked")
		return suite.Expect(err == nil && !strings.Contains(out, "warning "), "a healthy pair has findings: %s %v", out, err)
	})

	t.Log("the primary's check fails while its agent is frozen")
	w.Processes.Freeze("agent-eu")
	w.eu.failing.Store(true)
	w.servedBy(t, "", sites...)
	euClosed := w.closed(t, w.eu, sites...)
	w.servedBy(t, "", sites...)
	euClosed()
	w.eu.failing.Store(false)
	w.Processes.Thaw("agent-eu")
	w.servedBy(t, "eu", sites...)
	w.settle(t)

	t.Log("a planned switchover, while the former primary is still ready")
	w.switchover(t, 0, "us is active; in force", "--to", "us")
	euClosed = w.closed(t, w.eu, sites...)
	w.exchange(t, w.eu, w.us, usClosed)
	w.servedBy(t, "us", sites...)

	t.Log("a switchover that the client in ap does not learn of")
	w.Processes.Kill("agent-ap")
	w.switchover(t, 7, "eu is active; not confirmed by:\n  ap:", "--to", "eu")
	usClosed = w.closed(t, w.us, sites...)
	w.exchange(t, w.us, w.eu, euClosed)
	must(t, w.StartAgent(w.site("ap"), ""))
	w.servedBy(t, "eu", sites...)

	_, err := w.Run(t.Context(), "snapshot", "save", w.Data("snapshot"))
	must(t, err)
	w.partition(t, usClosed)
	w.recoveries(t)
	t.Logf("%d attempts; eu has received %v, and us %v", w.sent.Load(), w.eu.received(t, 0), w.us.received(t, 0))
}

func (w *world) settle(t *testing.T) {
	_, err := w.Run(t.Context(), "wait")
	must(t, err)
}

// recoveries restores a snapshot in which eu is active, while us is. Both databases are primaries by now.
func (w *world) recoveries(t *testing.T) {
	t.Log("a restore from before the switchover, which the operator repeats")
	euClosed := w.closed(t, w.eu, sites...)
	w.restore(t, "first")
	w.Processes.Kill("agent-eu")
	must(t, w.StartAgent(w.site("eu"), ""))
	w.settle(t)
	w.servedBy(t, "us", sites...)
	w.switchover(t, 0, "us is active; in force", "--to", "us")
	w.servedBy(t, "us", sites...)
	w.awaitUndone(t, false)

	t.Log("another restore, after which the operator returns to the snapshot's writer")
	w.restore(t, "second")
	euClosed()
	w.switchover(t, 0, "eu is active; in force", "--to", "eu")
	usClosed := w.closed(t, w.us, sites...)
	w.servedBy(t, "eu", sites...)
	w.awaitUndone(t, false)
	usClosed()
}

// restore replaces the node with one from the snapshot, in a new directory.
func (w *world) restore(t *testing.T, dir string) {
	w.Processes.Kill(w.node.Name)
	w.node.Dir = w.Data(dir)
	restore := []string{
		"snapshot", "restore", w.Data("snapshot"), "--yes", "--others-are-gone", "--keep-tokens=*",
		"--root-key-file", filepath.Join(w.Dir, "root.key"),
	}
	_, err := w.Run(t.Context(), append(restore, w.NodeFlags(w.node)...)...)
	must(t, err, w.StartNode(w.node, ""))
	w.awaitUndone(t, true)
	w.settle(t)
	w.servedBy(t, "us", sites...)
}

func (w *world) awaitUndone(t *testing.T, want bool) {
	t.Helper()
	suite.Until(t, func() error {
		out, err := w.Run(t.Context(), "check", "--only", "switchover-undone")
		reported := strings.Contains(out, "still follow its later switchover to us")
		return suite.Expect(reported == want && (err != nil) == want, "reported is not %t: %s %v", want, out, err)
	})
}

func (w *world) partition(t *testing.T, usClosed func()) {
	t.Log("the active cluster is cut off, and stays the only writer")
	w.cut("eu", true)
	closedToOthers := w.closed(t, w.eu, "us", "ap")
	w.switchover(t, 7, "eu is active; not confirmed by:\n  eu:", "--to", "us")
	w.us.promote(t)
	must(t, w.us.Await(t.Context(), "db-us", w.us.host.At(7731)))
	w.servedBy(t, "", "us", "ap")
	w.servedBy(t, "eu", "eu")
	usClosed()

	t.Log("after a forced switchover it serves its own client, until the partition ends")
	w.switchover(t, 7, "us is active; not confirmed by:\n  eu:", "--to", "us", "--force")
	w.servedBy(t, "us", "us", "ap")
	w.servedBy(t, "eu", "eu")
	suite.Until(t, func() error {
		out, _ := w.Run(t.Context(), "check", "--only", "importers-disagree")
		return suite.Expect(strings.Contains(out, "may have two writers"), "the split is not reported: %s", out)
	})
	closedToOthers()
	w.cut("eu", false)
	w.settle(t)
	w.switchover(t, 0, "us is active; in force", "--to", "us")
	euClosed := w.closed(t, w.eu, sites...)
	w.servedBy(t, "us", sites...)
	euClosed()
}

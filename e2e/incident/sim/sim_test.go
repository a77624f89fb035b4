package sim

import (
	"flag"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hanse-mesh/hanse/e2e/incident"
)

var (
	seeds = flag.Uint64("seeds", 140, "the number of generated incidents")
	first = flag.Uint64("first", 0, "the first seed; the gates were tuned on some below 700,000")
)

// recovery is the time after a repair in which requests may still fail.
const recovery = 15 * time.Second

// excess returns the largest share and number of requests that a site's clients lose beyond those in another run.
func excess(got, other incident.Scores) (share float64, requests int) {
	for site, o := range other {
		more := got[site].Failed - o.Failed
		if s := float64(more) / float64(o.Requests); s > share {
			share, requests = s, more
		}
	}
	return share, requests
}

func TestNamedIncidents(t *testing.T) {
	// The most failed requests of all sites. The others must only be no worse than with shift: false.
	most := map[string]int{
		"No fault":                                           0,
		"Burst of 40 requests":                               0,
		"Rolling deployment":                                 0,
		"Region responds 500":                                20,
		"Region responds 500, 1 request/s":                   20,
		"Region responds 500, 200 requests/s":                80,
		"Region fails 20 %":                                  65,
		"Region hangs":                                       80,
		"Region hangs, eight client threads":                 180,
		"Region responds 500, neighbour fails 10 %":          90,
		"Zone responds 500":                                  20,
		"One of two workloads fails 35 %":                    40,
		"20 clients, 5 replicas: region responds 500":        130,
		"Region responds 500, both 70 % full, clients retry": 150,
		"Region is unready, both 70 % full, clients retry":   140,
		"Region is overloaded":                               120,
		"Region responds 500, small neighbour":               25,
	}
	for _, in := range incident.Named() {
		on, off := Run(in, true, 1, 0), Run(in, false, 1, 0)
		outlasts := on.FailedSince(in.Lasts+recovery) > 0 && off.FailedSince(in.Lasts+recovery) == 0
		if share, _ := excess(on, off); share > 0.015 || outlasts {
			t.Errorf("%s: eu %+v, us %+v", in.Name, on["eu"], on["us"])
		}
		if limit, ok := most[in.Name]; ok && on.FailedSince(0) > limit {
			t.Errorf("%s: %d requests fail, want at most %d", in.Name, on.FailedSince(0), limit)
		}
		if off.FailedSince(0) == 0 && on["eu"].Away > 0 {
			t.Errorf("%s: %d requests leave their cluster, although none would fail", in.Name, on["eu"].Away)
		}
		delete(most, in.Name)
	}
	if len(most) > 0 {
		t.Errorf("unknown incidents: %v", most)
	}
}

func TestALastingQueueDoesNotBecomeUsual(t *testing.T) {
	named := incident.Named()
	in := named[slices.IndexFunc(named, func(in incident.Incident) bool { return len(in.Clients) == 2 })]
	in.Lasts = 10 * time.Minute
	for _, in.Plain = range []bool{false, true} {
		if us := Run(in, true, 1, 0)["us"]; us.Failed > 0 {
			t.Errorf("%s, plain %v: %d requests of the healthy region fail", in.Name, in.Plain, us.Failed)
		}
	}
}

// A refused request that no other region takes returns to the peer of the workload that has refused it.
func TestCommonErrorsDoNotOverloadAPeer(t *testing.T) {
	in := incident.Incident{Lasts: time.Minute, Irregular: true, RoundTrip: 20 * time.Millisecond}
	for _, site := range incident.Sites[:2] {
		w := incident.Workload{Site: site, Latency: 200 * time.Millisecond, Slots: 3, Queue: 1000}
		w.Fault.Errors = 0.1
		in.Workloads = append(in.Workloads, w, w)
		in.Clients = append(in.Clients, incident.Client{Site: site, Rate: 21, Writes: 0.5, Timeout: 2 * time.Second})
	}
	if share, n := excess(Run(in, true, 1, 0), Run(in, false, 1, 0)); share > 0.01 {
		t.Errorf("a site loses %d requests more than with shift: false", n)
	}
}

// Nine of ten requests of an ingress are for a broken domain, so they fail in long runs in any region.
func TestRequestsThatFailAnywhereMoveFewOthers(t *testing.T) {
	in := incident.Incident{Lasts: time.Minute, Irregular: true}
	for _, site := range incident.Sites[:2] {
		in.Workloads = append(in.Workloads, incident.Workload{Site: site, Latency: 10 * time.Millisecond})
		in.Clients = append(in.Clients,
			incident.Client{Site: site, Rate: 1},
			incident.Client{Site: site, Surge: 9, Kind: incident.Poison, Troubled: true})
	}
	for seed := range uint64(20) {
		if eu := Run(in, true, seed, 0)["eu"]; 10*eu.Away > eu.Requests {
			t.Errorf("seed %d: %d of %d requests move", seed, eu.Away, eu.Requests)
		}
	}
}

// comparison has the differences between the defaults and shift: false, in the mean of some runs.
type comparison struct {
	// worse and better are the largest shares of a site's requests that one side loses beyond the other.
	worse, better float64
	// failed and moved are the largest numbers of a site's requests that only the defaults lose, or serve elsewhere.
	failed, moved float64
	outlasts      bool
	// on and off are the shares of all requests that fail.
	on, off float64
}

// compare plays a generated incident with different choices of the load balancers.
func compare(seed uint64, runs int) (c comparison) {
	in := incident.Generate(seed)
	type sums struct{ requests, failed, moved float64 }
	sites := map[string]sums{}
	var lateOn, lateOff int
	for luck := range uint64(runs) {
		on, off := Run(in, true, seed, luck), Run(in, false, seed, luck)
		for site, o := range off {
			s := sites[site]
			s.requests += float64(o.Requests)
			s.failed += float64(on[site].Failed - o.Failed)
			s.moved += float64(on[site].Away - o.Away)
			sites[site] = s
		}
		c.on += failedShare(on) / float64(runs)
		c.off += failedShare(off) / float64(runs)
		lateOn += on.FailedSince(in.Lasts + recovery)
		lateOff += off.FailedSince(in.Lasts + recovery)
	}
	for _, s := range sites {
		c.worse = max(c.worse, s.failed/s.requests)
		c.better = max(c.better, -s.failed/s.requests)
		c.failed = max(c.failed, s.failed/float64(runs))
		c.moved = max(c.moved, s.moved/float64(runs))
	}
	c.outlasts = lateOn >= runs && lateOff == 0
	return c
}

// harms reports whether the defaults fail or move over two more requests of a healthy application. Moving counts only
// where nothing fails without it.
func (c comparison) harms(seed uint64) bool {
	healthy := seed%uint64(len(incident.Causes)) < incident.Healthy
	return healthy && (c.failed > 2 || c.moved > 2 && c.off == 0)
}

// judge compares one run, and repeats a worse one: the load balancers' choices alone can make it so.
func judge(seed uint64) comparison {
	const repeats = 8
	c := compare(seed, 1)
	if c.worse > 0.01 || c.outlasts || c.harms(seed) {
		return compare(seed, repeats)
	}
	return c
}

func TestARunIsReproducible(t *testing.T) {
	in := incident.Generate(3)
	if !reflect.DeepEqual(Run(in, true, 3, 0), Run(in, true, 3, 0)) {
		t.Error("two runs differ")
	}
}

// summary counts the incidents of one cause.
type summary struct {
	incidents, better, worse, outlasting int
	// on and off sum up the shares of failed requests.
	on, off float64
}

func count(n *int, is bool) {
	if is {
		*n++
	}
}

func failedShare(s incident.Scores) float64 {
	requests := 0
	for _, site := range s {
		requests += site.Requests
	}
	return float64(s.FailedSince(0)) / float64(requests)
}

func (s *summary) add(c comparison) {
	s.incidents++
	s.on += c.on
	s.off += c.off
	count(&s.better, c.better > 0.01 && c.worse <= 0.01)
	count(&s.worse, c.worse > 0.01)
	count(&s.outlasting, c.outlasts)
}

func (s *summary) row(name string) string {
	n := float64(s.incidents) / 100
	return fmt.Sprintf("| %s | %d | %.1f %% | %.1f %% | %d | %d | %d |\n", name, s.incidents, s.on/n, s.off/n,
		s.better, s.worse, s.outlasting)
}

// The aim is that no incident is worse. docs/benchmarks.md explains those that are.
func TestGeneratedIncidents(t *testing.T) {
	comparisons := make([]comparison, *seeds)
	var judging errgroup.Group
	judging.SetLimit(runtime.GOMAXPROCS(0))
	for i := range *seeds {
		judging.Go(func() error {
			comparisons[i] = judge(*first + i)
			return nil
		})
	}
	_ = judging.Wait()

	var all summary
	byCause := make([]summary, len(incident.Causes))
	for i := range *seeds {
		c, seed := comparisons[i], *first+i
		cause := seed % uint64(len(incident.Causes))
		all.add(c)
		byCause[cause].add(c)
		text := fmt.Sprintf("seed %d, %s: a site loses %.1f requests more, %.1f %%, and %.1f more move",
			seed, incident.Causes[cause], c.failed, 100*c.worse, c.moved)
		if c.worse > 0.05 || c.harms(seed) {
			t.Error(text)
		} else if c.worse > 0.01 {
			t.Log(text)
		}
	}
	table := "| Cause | Incidents | Failed | With `shift: false` | Better | Worse | Outlasting |\n"
	table += "|---|---|---|---|---|---|---|\n"
	for i, cause := range incident.Causes {
		table += byCause[i].row(cause)
	}
	t.Log("\n" + table + all.row("all"))
	if 100*all.worse > 3*all.incidents || 100*all.outlasting > all.incidents || all.on > 0.8*all.off {
		t.Error("want at most 3 % worse, 1 % outlasting, and 80 % of the failures")
	}
}

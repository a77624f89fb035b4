package sim

import (
	"flag"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/incident"
)

var (
	seeds   = flag.Uint64("seeds", 140, "the number of generated incidents")
	first   = flag.Uint64("first", 0, "the first seed; the gates were tuned on some below 400,000")
	control = flag.Bool("control", false, "also compare two runs with shift: false, and repeat the worse incidents")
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

func outlasts(in incident.Incident, got, other incident.Scores) bool {
	return got.FailedSince(in.Lasts+recovery) > 0 && other.FailedSince(in.Lasts+recovery) == 0
}

func TestNamedIncidents(t *testing.T) {
	// The most failed requests of all sites. The others must only be no worse than with shift: false.
	most := map[string]int{
		"No fault":                                           0,
		"Burst of 40 requests":                               0,
		"Rolling deployment":                                 0,
		"Region responds 500":                                10,
		"Region responds 500, 1 request/s":                   10,
		"Region responds 500, 200 requests/s":                10,
		"Region fails 20 %":                                  15,
		"Region hangs":                                       35,
		"Region hangs, eight client threads":                 110,
		"Region responds 500, neighbour fails 10 %":          90,
		"Zone responds 500":                                  10,
		"One of two workloads fails 35 %":                    10,
		"gRPC: region responds INTERNAL":                     10,
		"gRPC: region hangs":                                 40,
		"Region responds 500, both 70 % full, clients retry": 140,
		"Region is unready, both 70 % full, clients retry":   180,
		"Surge of 10 s in all regions, clients retry":        280,
		"Region is overloaded":                               15,
		"Region responds 500, small neighbour":               15,
	}
	for _, in := range incident.Named() {
		on, off := Run(in, true, 1, 0), Run(in, false, 1, 0)
		if share, _ := excess(on, off); share > 0.01 || on.FailedSince(in.Lasts+recovery) > 0 {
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
	in := named[slices.IndexFunc(named, func(in incident.Incident) bool { return len(in.Clients) > 1 })]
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

// Each of these incidents is worse than with shift: false unless the gates and the shift rule handle its case.
func TestIncidentsThatCanSpread(t *testing.T) {
	for seed, name := range map[uint64]string{
		47:     "clients outwait a hang beside an imperfect neighbour",
		129:    "guests meet a cold cache at a workload that serves one request at a time",
		1088:   "monitors and long polls make a hang look like a queue",
		1587:   "guests are slow from their first request on",
		2261:   "guests that have no other place are shed while there is room",
		3837:   "long polls pile up after a start",
		5807:   "the next zone is small, and its queue is as long as a stream",
		200127: "slow guests start a queue at pods without a sidecar, whose clients retry",
	} {
		if share, late := meanExcess(seed); share > 0.01 || late {
			t.Errorf("seed %d, %s: a site loses %.1f %% more; outlasting: %v", seed, name, 100*share, late)
		}
	}
}

// meanExcess is excess and outlasts over further runs of a generated incident. The load balancers' choices alone can
// make one run worse than another.
func meanExcess(seed uint64) (share float64, late bool) {
	const runs = 8
	in := incident.Generate(seed)
	more := map[string]float64{}
	var lateOn, lateOff int
	for luck := uint64(1); luck <= runs; luck++ {
		on, off := Run(in, true, seed, luck), Run(in, false, seed, luck)
		for site, o := range off {
			more[site] += float64(on[site].Failed-o.Failed) / float64(o.Requests) / runs
		}
		lateOn += on.FailedSince(in.Lasts + recovery)
		lateOff += off.FailedSince(in.Lasts + recovery)
	}
	return slices.Max(slices.Collect(maps.Values(more))), lateOn > 0 && lateOff == 0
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
	// The last two again, between two runs with shift: false.
	worseByChance, outlastingByChance int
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

func (s *summary) add(in incident.Incident, on, off, again incident.Scores) {
	differs := func(a, b incident.Scores) bool {
		share, _ := excess(a, b)
		return share > 0.01
	}
	s.incidents++
	s.on += failedShare(on)
	s.off += failedShare(off)
	count(&s.better, differs(off, on) && !differs(on, off))
	count(&s.worse, differs(on, off))
	count(&s.outlasting, outlasts(in, on, off))
	count(&s.worseByChance, differs(again, off))
	count(&s.outlastingByChance, outlasts(in, again, off))
}

func (s *summary) row(name string) string {
	n := float64(s.incidents) / 100
	return fmt.Sprintf("| %s | %d | %.1f %% | %.1f %% | %d | %d (%d) | %d (%d) |\n", name, s.incidents, s.on/n, s.off/n,
		s.better, s.worse, s.worseByChance, s.outlasting, s.outlastingByChance)
}

// The aim is that no incident is worse. docs/benchmarks/partial-outages.md explains those that are, and the bounds here
// keep them from becoming more.
func TestGeneratedIncidents(t *testing.T) {
	var all summary
	byCause := make([]summary, len(incident.Causes))
	for seed := *first; seed < *first+*seeds; seed++ {
		in := incident.Generate(seed)
		on, off := Run(in, true, seed, 0), Run(in, false, seed, 0)
		again := off
		if *control {
			again = Run(in, false, seed, 1)
		}
		cause := slices.Index(incident.Causes, in.Name)
		all.add(in, on, off, again)
		byCause[cause].add(in, on, off, again)
		share, requests := excess(on, off)
		harmed := cause < incident.Healthy && off.FailedSince(0) == 0 && requests > 0
		if share > 0.01 || harmed {
			t.Logf("seed %d, %s: a site loses %d requests more, %.1f %%", seed, in.Name, requests, 100*share)
		}
		if *control && (share > 0.01 || outlasts(in, on, off)) {
			mean, late := meanExcess(seed)
			t.Logf("seed %d, in further runs: %.1f %%; outlasting: %v", seed, 100*mean, late)
		}
		if harmed {
			t.Errorf("seed %d: healthy traffic loses requests", seed)
		}
	}
	table := "| Cause | Incidents | Failed | With `shift: false` | Better | Worse | Outlasting |\n"
	table += "|---|---|---|---|---|---|---|\n"
	for i, cause := range incident.Causes {
		table += byCause[i].row(cause)
	}
	t.Log("\n" + table + all.row("all"))
	if 100*all.worse > 3*all.incidents || 100*all.outlasting > all.incidents || all.on > 0.7*all.off {
		t.Error("want at most 3 % worse, 1 % outlasting, and 70 % of the failures")
	}
}

package outlier

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

const port = 80

var start = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// site is a service whose workloads report every two seconds how they have answered, as their proxies do.
type site struct {
	Judge
	service Service
	now     time.Time
	// calls is the number of calls that each workload gets in a report, failing the share of them that it fails.
	calls   uint64
	failing map[string]float64
}

func newSite(workloads int, o policy.TrafficOutlier) *site {
	s := &site{now: start, calls: 60, failing: map[string]float64{}, service: Service{Limits: map[uint16]Limits{port: LimitsOf(o)}}}
	for i := range workloads {
		s.service.Workloads = append(s.service.Workloads, Workload{ID: fmt.Sprint("w", i), Ready: true})
	}
	return s
}

// second lets a second pass, in which the workloads with even numbers report, or the others.
func (s *site) second() {
	s.now = s.now.Add(time.Second)
	for i, w := range s.service.Workloads {
		if (s.now.Second()+i)%2 == 0 {
			s.Hear(w.ID, []model.PortAnswers{{Port: port, Calls: s.calls, Errors: uint64(float64(s.calls) * s.failing[w.ID])}}, s.now.Add(time.Duration(i)*time.Millisecond))
		}
	}
	s.Review([]Service{s.service}, s.now)
}

func (s *site) out() []string {
	var out []string
	for _, w := range s.service.Workloads {
		if s.Verdict(w.ID) != (Verdict{}) {
			out = append(out, w.ID)
		}
	}
	return out
}

// until lets time pass until a condition holds, and returns how long that took.
func (s *site) until(t *testing.T, ok func() bool) time.Duration {
	t.Helper()
	began := s.now
	for !ok() {
		if s.second(); s.now.Sub(began) > time.Hour {
			t.Fatalf("left out are %v for an hour", s.out())
		}
	}
	return s.now.Sub(began)
}

func TestAFailingWorkloadIsLeftOutForLongerEachTime(t *testing.T) {
	s := newSite(3, policy.TrafficOutlier{})
	for range 10 {
		s.second()
	}
	s.failing["w1"] = 0.8
	isOut := func() bool { return slices.Equal(s.out(), []string{"w1"}) }
	if took := s.until(t, isOut); took > 6*time.Second {
		t.Errorf("it is left out after %s", took)
	}
	if got, want := s.Verdict("w1").Reason, "80% of its last 120 requests failed, compared with 0% for the service's other workloads in this cluster"; got != want {
		t.Errorf("the reason is %q, want %q", got, want)
	}
	for _, want := range []time.Duration{30, 60, 120, 240, 300, 300} {
		if took := s.until(t, func() bool { return !isOut() }); took != want*time.Second {
			t.Errorf("it is left out for %s, want %ds", took, want)
		}
		s.until(t, isOut)
	}
	s.failing["w1"] = 0
	s.until(t, func() bool { return !isOut() })
	for range 300 {
		s.second()
	}
	s.failing["w1"] = 1
	s.until(t, isOut)
	if took := s.until(t, func() bool { return !isOut() }); took != 30*time.Second {
		t.Errorf("after five good minutes it is left out for %s", took)
	}
}

func TestAFifthOfErrorsSufficesWithinAZone(t *testing.T) {
	s := newSite(3, policy.TrafficOutlier{})
	s.failing["w1"] = 0.25
	if took := s.until(t, func() bool { return slices.Equal(s.out(), []string{"w1"}) }); took > 6*time.Second {
		t.Errorf("it is left out after %s", took)
	}
}

func TestWhoIsNotLeftOut(t *testing.T) {
	none := int32(0)
	for name, c := range map[string]struct {
		change func(*site)
		policy policy.TrafficOutlier
	}{
		"a workload that fails some calls": {change: func(s *site) { s.failing["w0"] = 0.15 }},
		"one whose zone has clients of its own": {change: func(s *site) {
			s.failing["w0"] = 0.45
			s.service.Workloads[0].Zone = "b"
		}},
		"one of all that fail":      {change: func(s *site) { s.failing = map[string]float64{"w0": 1, "w1": 1, "w2": 1} }},
		"one that fails a bit more": {change: func(s *site) { s.failing = map[string]float64{"w0": 0.6, "w1": 0.4, "w2": 0.4} }},
		"one with few calls":        {change: func(s *site) { s.failing["w0"], s.calls = 1, 1 }, policy: policy.TrafficOutlier{MinCalls: 40}},
		"the only one that is ready": {change: func(s *site) {
			s.failing["w0"], s.service.Workloads[1].Ready, s.service.Workloads[2].Ready = 1, false, false
		}},
		"anybody, where the policy says so": {change: func(s *site) { s.failing["w0"] = 1 }, policy: policy.TrafficOutlier{MaxPercent: &none}},
	} {
		s := newSite(3, c.policy)
		c.change(s)
		for range 200 {
			if s.second(); len(s.out()) > 0 {
				t.Errorf("%s: left out: %+v", name, s.Verdict(s.out()[0]))
				break
			}
		}
	}
}

// A workload that was left out gets calls again when the others are no longer ready, or no policy selects it any more.
func TestWhoIsNeededReturnsAtOnce(t *testing.T) {
	for name, change := range map[string]func(*site){
		"the other one dies": func(s *site) { s.service.Workloads[1].Ready = false },
		"the policy is gone": func(s *site) { s.service.Workloads = nil },
	} {
		s := newSite(2, policy.TrafficOutlier{})
		s.failing["w0"] = 1
		s.until(t, func() bool { return len(s.out()) == 1 })
		change(s)
		if s.second(); s.Verdict("w0") != (Verdict{}) {
			t.Errorf("%s: it is still left out", name)
		}
	}
}

func TestAClockThatGoesBack(t *testing.T) {
	s := newSite(3, policy.TrafficOutlier{})
	s.failing["w1"] = 1
	s.second()
	s.now = s.now.Add(-time.Hour)
	s.Review([]Service{s.service}, s.now)
	s.now = s.now.Add(time.Hour)
	s.until(t, func() bool { return slices.Equal(s.out(), []string{"w1"}) })
}

// Laws: whatever workloads report, no more of them are left out than the limit says, and never the last one that is ready; and when there are no more
// calls, everybody returns.
func TestLawsOfLeavingOut(t *testing.T) {
	seen := 0
	rapid.Check(t, func(t *rapid.T) {
		most := rapid.Int32Range(0, 100).Draw(t, "most")
		o := policy.TrafficOutlier{MaxPercent: &most, MinCalls: rapid.Int32Range(0, 50).Draw(t, "calls"), ErrorPercent: rapid.Int32Range(20, 100).Draw(t, "errors"),
			Duration: policy.Duration(rapid.SampledFrom([]string{"", "1s", "1m"}).Draw(t, "duration"))}
		s := newSite(rapid.IntRange(1, 7).Draw(t, "workloads"), o)
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			w := &s.service.Workloads[rapid.IntRange(0, len(s.service.Workloads)-1).Draw(t, "who")]
			if rapid.IntRange(0, 3).Draw(t, "what") == 0 {
				w.Ready = !w.Ready
			} else {
				s.failing[w.ID] = rapid.SampledFrom([]float64{0, 0.3, 1}).Draw(t, "failing")
			}
			for range rapid.IntRange(1, 10).Draw(t, "seconds") {
				s.second()
				ready, out := 0, 0
				for _, w := range s.service.Workloads {
					if w.Ready {
						ready++
						if s.Verdict(w.ID) != (Verdict{}) {
							out++
						}
					}
				}
				if out > ready*int(most)/100 || out > 0 && out == ready {
					t.Fatalf("%d of %d ready workloads are left out, and %d %% may be", out, ready, most)
				}
				seen += out
			}
		}
		// What they have answered lately can still leave somebody out.
		for _, length := range []time.Duration{time.Minute, LimitsOf(o).longest()} {
			s.now = s.now.Add(length)
			s.Review([]Service{s.service}, s.now)
		}
		if len(s.out()) > 0 {
			t.Fatalf("%v never return", s.out())
		}
	})
	if seen == 0 {
		t.Error("nobody was ever left out")
	}
}

// Law: what befalls all workloads alike leaves nobody out, whenever each of them reports.
func TestLawNobodyIsLeftOutWithoutADifference(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const perSecond = 100
		// failing has the seconds in which the application fails, up to the end of the last report.
		var failing []bool
		for bad := rapid.Bool().Draw(t, "begins badly"); len(failing) < 60; bad = !bad {
			failing = append(failing, slices.Repeat([]bool{bad}, rapid.IntRange(4, 30).Draw(t, "lasts"))...)
		}
		limits := map[uint16]Limits{port: LimitsOf(policy.TrafficOutlier{ErrorPercent: rapid.Int32Range(20, 100).Draw(t, "errors")})}
		var j Judge
		service := Service{Limits: limits}
		// late is by how many milliseconds a workload reports later than the first one could.
		late := rapid.SliceOfN(rapid.IntRange(0, 1999), 2, 6).Draw(t, "late")
		for i := range late {
			service.Workloads = append(service.Workloads, Workload{ID: fmt.Sprint("w", i), Ready: true})
		}
		for at := 2000; at < 1000*len(failing); at++ {
			now := start.Add(time.Duration(at) * time.Millisecond)
			for i, by := range late {
				if at >= 2000+by && (at-by)%2000 == 0 {
					a := model.PortAnswers{Port: port}
					for ms := at - 2000; ms < at; ms += 1000 / perSecond {
						a.Calls++
						if failing[ms/1000] {
							a.Errors++
						}
					}
					j.Hear(fmt.Sprint("w", i), []model.PortAnswers{a}, now)
				}
			}
			if at%250 != 0 {
				continue
			}
			j.Review([]Service{service}, now)
			for _, w := range service.Workloads {
				if v := j.Verdict(w.ID); v != (Verdict{}) {
					t.Fatalf("after %d ms %s is left out: %s", at, w.ID, v.Reason)
				}
			}
		}
	})
}

func BenchmarkReview(b *testing.B) {
	s := newSite(1000, policy.TrafficOutlier{})
	for _, w := range s.service.Workloads {
		s.failing[w.ID] = 1
	}
	for range 60 {
		s.second()
	}
	b.ReportAllocs()
	for b.Loop() {
		s.Review([]Service{s.service}, s.now)
	}
}

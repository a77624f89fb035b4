package route

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// threeRegions has us at 20 ms and ap at 200 ms.
func threeRegions() Request {
	r := Request{Cluster: "eu", From: euA, Adaptive: true, Local: own(euA, 1, 1), Remote: []RemoteCapacity{far("us", usA, 1, 1), far("ap", apA, 3, 3)}, Gateways: gateways("us", "ap")}
	r.Gateways["us"][0].Distance, r.Gateways["ap"][0].Distance = 20*time.Millisecond, 200*time.Millisecond
	return r
}

func TestShiftsAndDistancesInAssignments(t *testing.T) {
	const unchanged = "eu@eu/a:100 | ap@ap/a:75 us@us/a:25"
	for name, c := range map[string]struct {
		change func(*Request)
		want   string
	}{
		"shifted":           {func(*Request) {}, "eu@eu/a:40 us@us/a:60 | ap@ap/a:100"},
		"nearest first":     {func(r *Request) { r.Shift = nil }, "eu@eu/a:100 | us@us/a:100 | ap@ap/a:100"},
		"similar distances": {func(r *Request) { r.Shift, r.Gateways["ap"][0].Distance = nil, 59*time.Millisecond }, unchanged},
		"unknown distance":  {func(r *Request) { r.Shift, r.Gateways["us"][0].Distance = nil, 0 }, unchanged},
		"an order":          {func(r *Request) { r.Shift, r.Order.To = nil, []string{"ap"} }, "eu@eu/a:100 | ap@ap/a:100 | us@us/a:100"},
		"TCP":               {func(r *Request) { r.Adaptive = false }, unchanged},
		"turned off":        {func(r *Request) { r.Order.Shift = new(false) }, unchanged},
		"single writer":     {func(r *Request) { r.Order.Active = "eu" }, "eu@eu/a:100"},
		"only":              {func(r *Request) { r.Order = policy.RegionOrder{To: []string{"ap"}, Only: true} }, "eu@eu/a:100 | ap@ap/a:100"},
		"draining":          {func(r *Request) { r.Drains = map[model.ClusterName]uint32{"us": 25} }, "eu@eu/a:75 us@us/a:25 | ap@ap/a:100"},
		"drained":           {func(r *Request) { r.Drains = map[model.ClusterName]uint32{"us": HeldDown} }, "eu@eu/a:100 | ap@ap/a:100 | us@us/a:100"},
		"the sender died":   {func(r *Request) { r.Local = nil }, "us@us/a:100 | ap@ap/a:100"},
	} {
		r := threeRegions()
		r.Shift = Shift{{Place: Place{"eu", "a"}, Gives: 0.6}, {Place: Place{Cluster: "us"}, Gets: 1}}
		c.change(&r)
		if got := strings.Join(show(Assign(r)), " | "); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

// Whatever clients report, and however the service changes meanwhile, a shift changes only weights and priorities, and its shares add up.
func TestAnyResultsGiveSoundAssignments(t *testing.T) {
	addresses := func(r Request) []Endpoint {
		return slices.SortedFunc(slices.Values(endpoints(Assign(r))), func(a, b Endpoint) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	}
	rapid.Check(t, func(t *rapid.T) {
		var s Shifts
		for range 2 {
			r := genRequest(t, false)
			r.Adaptive = true
			options, want := Options(r), addresses(r)
			for range 8 {
				for _, o := range options {
					n := rapid.SampledFrom([]uint64{0, 1, 50, 10_000_000}).Draw(t, "requests")
					s.Hear("web", model.Locality{}, []model.PortResults{{Cluster: o.Cluster, Zone: o.Zone, Requests: n, Failed: n * rapid.Uint64Range(0, 2).Draw(t, "halves") / 2}})
				}
				s.Step(func(Flow) []Option { return options }, "")
				r.Shift = s.Current()[Flow{}].Shift
				checkShape(t, Assign(r))
				sum, shares := 0.0, r.Shift.Shares(options)
				for _, share := range shares {
					sum += math.Abs(share)
				}
				if whole := math.Abs(sum-1) < negligible; !slices.Equal(addresses(r), want) || len(options) > 0 && !whole {
					t.Fatalf("%v gives the shares %v: %v", r.Shift, shares, show(Assign(r)))
				}
			}
		}
	})
}

// report runs some steps in which each client sends 200 requests, of which the clients named in failing see those in eu fail.
func report(s *Shifts, steps int, clients, failing string) {
	options := Options(threeRegions())
	for range steps {
		for i, share := range s.Current()[payFlow].Shift.Shares(options) {
			for client := range strings.FieldsSeq(clients) {
				r := model.PortResults{Service: pay, Port: 80, Cluster: options[i].Cluster, Zone: options[i].Zone, Requests: uint64(math.Round(200 * share))}
				if i == 0 && strings.Contains(failing, client) {
					r.Failed = r.Requests
				}
				s.Hear(client, euA, []model.PortResults{r})
			}
		}
		s.Step(func(Flow) []Option { return options }, "")
	}
}

var payFlow = Flow{Service: pay, Port: 80, From: euA}

func TestTheRestOfALoanDoesNotDelayTheNextOne(t *testing.T) {
	var fresh, returning Shifts
	rest := Shift{{Place: Place{"eu", "a"}, Gives: 0.005}, {Place: Place{Cluster: "us"}, Gets: 1}}
	returning.Restore([]SavedShift{{Flow: payFlow, Shift: rest, UsualMillis: make([]float64, len(rest))}})
	report(&fresh, 2, "a", "a")
	report(&returning, 2, "a", "a")
	if got, want := returning.Current()[payFlow].Moved, fresh.Current()[payFlow].Moved; got < want-negligible {
		t.Errorf("%.3f has moved, and %.3f without an earlier shift", got, want)
	}
}

func TestOneClientsFailuresMoveNothing(t *testing.T) {
	for failing, want := range map[string]int{"a": 0, "a b": 1} {
		var s Shifts
		if report(&s, 10, "a b c", failing); len(s.Current()) != want {
			t.Errorf("with failures of %s: %+v", failing, s.Current())
		}
	}
}

func TestAShiftShowsItsEvidenceAndDecaysWithoutIt(t *testing.T) {
	var s Shifts
	report(&s, 10, "a", "a")
	want := "99 % of the requests from eu/a to shop/pay:80 go to us: eu/a fails 100 %, us fails 0 %; they begin to return after 10s without bad responses"
	if got := s.Current()[payFlow].Text(payFlow); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if report(&s, 60, "", ""); len(s.Current()) > 0 {
		t.Errorf("without reports: %+v", s.Current())
	}
	if report(&s, idleSteps, "", ""); !s.Idle() {
		t.Error("a flow without requests is kept")
	}
}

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
					failed := n * rapid.Uint64Range(0, 2).Draw(t, "halves") / 2
					results := []model.PortResults{{Cluster: o.Cluster, Zone: o.Zone, Requests: n, Failed: failed}}
					s.Hear("", model.Locality{}, model.CallReport{Results: results})
				}
				s.Step(func(Flow) []Option { return options })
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

// condition is the health of the clients' own place.
type condition struct {
	fails, slow bool
	// errors makes the failures those that show no lack of capacity.
	errors bool
	// everywhere extends it to all places.
	everywhere bool
	// refused is the share of the requests that the own place refuses, and the next one serves.
	refused float64
	// failsAway fails a third of the requests to the other places.
	failsAway bool
	// saturated is set if the client's Envoy lacks CPU.
	saturated bool
	// queueMillis, if set, is the duration of the other places' responses.
	queueMillis int
	// imperfect fails a tenth of the own place's requests, and silent lets no request to another place end.
	imperfect, silent bool
}

// report runs some steps with 200 requests each.
func report(s *Shifts, steps int, request Request, c condition) {
	options := Options(request)
	for range steps {
		all := model.CallReport{Pinning: c.saturated}
		shares := s.Current()[payFlow].Shift.Shares(options)
		refused := c.refused * shares[0]
		shares[0] -= refused
		shares[1] += refused
		for i, share := range shares {
			n := uint64(math.Round(200 * share))
			r := model.PortResults{
				Service: pay, Port: 80, Cluster: options[i].Cluster, Zone: options[i].Zone, Requests: n,
			}
			affected := i == 0 || c.everywhere
			if affected && c.fails {
				r.Failed = n
			}
			if affected && c.imperfect {
				r.Failed = n / 10
			}
			if i > 0 && c.failsAway {
				r.Failed = n / 3
			}
			if i > 0 && c.silent {
				continue
			}
			if c.errors {
				r.Errors = r.Failed
			}
			var durations model.DurationCounts
			millis := map[bool]int{false: 20, true: 1400}[affected && c.slow]
			if i > 0 {
				millis = max(millis, c.queueMillis)
			}
			durations.Add(millis, n)
			r.Durations = durations.Durations()
			all.Results = append(all.Results, r)
		}
		moved := model.Outcome{CallPair: model.CallPair{Service: pay.Path()}, Reason: model.OutcomeMoved}
		all.Outcomes = []model.OutcomeCount{{Outcome: moved, Count: model.Count(math.Round(200 * refused))}}
		s.Hear(payFlow.Client, euA, all)
		// Another client has no trouble.
		healthy := model.PortResults{Service: pay, Port: 80, Cluster: "eu", Zone: "a", Requests: 1000}
		s.Hear("monitor", euA, model.CallReport{Results: []model.PortResults{healthy}})
		s.Step(func(Flow) []Option { return options })
	}
}

var payFlow = Flow{Service: pay, Port: 80, From: euA, Client: "web"}

func TestWhatAShiftMoves(t *testing.T) {
	allowing, zones := threeRegions(), threeRegions()
	allowing.Order.ShiftSlow = true
	zones.Local = append(zones.Local,
		LocalEndpoint{Address: "10.9.9.9", Locality: model.Locality{Region: "eu", Zone: "b"}, Available: true})
	for name, c := range map[string]struct {
		request Request
		condition
		least, most float64
	}{
		"failures":                  {threeRegions(), condition{fails: true}, 0.95, 1},
		"failures everywhere":       {threeRegions(), condition{fails: true, everywhere: true}, 0, largestTrial},
		"refusals":                  {threeRegions(), condition{fails: true, refused: 1}, 0, 0},
		"refusals that fail there":  {threeRegions(), condition{refused: 1, failsAway: true}, 0, 0},
		"some that are not refused": {threeRegions(), condition{fails: true, refused: 0.99}, 0.95, 1},
		"a client that lacks CPU":   {threeRegions(), condition{refused: 1, saturated: true}, 0.95, 1},
		"its timeouts":              {threeRegions(), condition{fails: true, saturated: true}, 0, 0},
		"its delays":                {zones, condition{slow: true, saturated: true}, 0, 0},
		"its server errors":         {threeRegions(), condition{fails: true, errors: true, saturated: true}, 0.95, 1},
		"slowness":                  {threeRegions(), condition{slow: true}, 0, 0},
		"slowness with shiftSlow":   {allowing, condition{slow: true}, 0.95, 1},
		"slowness with a next zone": {zones, condition{slow: true}, 0.95, 1},
		"a next zone with a queue":  {zones, condition{slow: true, queueMillis: 20_000}, 0, largestTrial},
		"slowness everywhere":       {allowing, condition{slow: true, everywhere: true}, 0, largestTrial},
	} {
		var s Shifts
		report(&s, 5, c.request, condition{})
		report(&s, 10, c.request, c.condition)
		if moved := s.Current()[payFlow].Moved; moved < c.least || moved > c.most+negligible {
			t.Errorf("%s: %.2f has moved", name, moved)
		}
		if c.most > largestTrial && len(s.Current()) != 1 {
			t.Errorf("%s: another client's requests are shifted: %+v", name, s.Current())
		}
		report(&s, 20, c.request, condition{})
		if len(s.Current()) > 0 {
			t.Errorf("%s: 40 s after the repair: %+v", name, s.Current())
		}
	}
}

func TestRequestsAreSuspectUnlessTheirPlaceRespondsWithErrors(t *testing.T) {
	for _, errors := range []bool{false, true} {
		var s Shifts
		r := threeRegions()
		report(&s, 5, r, condition{fails: true, errors: errors})
		r.Shift = s.Current()[payFlow].Shift
		if a := Assign(r); len(a.ShiftedFrom) != 1 || a.Suspect == errors {
			t.Errorf("errors is %t: %+v", errors, r.Shift)
		}
	}
}

func TestAShiftSeparatesItsSides(t *testing.T) {
	for gives, want := range map[float64]string{
		0:     "0: eu@eu/a:100 | us@us/a:100 | ap@ap/a:100",
		0.25:  "75: eu@eu/a:100 | us@us/a:100 | ap@ap/a:100",
		0.999: "99: us@us/a:100 | eu@eu/a:100 | ap@ap/a:100",
	} {
		r := threeRegions()
		r.Shift = Shift{{Place: Place{"eu", "a"}, Gives: gives}, {Place: Place{Cluster: "us"}, Gets: 1}}
		a, percent := Assign(r).Separated()
		if got := fmt.Sprintf("%d: %s", percent, strings.Join(show(a), " | ")); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestClientsAreAtHomeWhileTheirClusterComesFirst(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Request)
		want   bool
	}{
		"ready":       {func(*Request) {}, true},
		"unready":     {func(r *Request) { r.Local = own(euA, 0, 1) }, true},
		"importer":    {func(r *Request) { r.Local = nil }, false},
		"shared zone": {func(r *Request) { r.Remote[0].Locality = euA }, false},
		"turned off":  {func(r *Request) { r.Order.Shift = new(false) }, false},
	} {
		r := threeRegions()
		c.change(&r)
		if got := Assign(r).AtHome; got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestRequestsReturnQuicklyFromAQueue(t *testing.T) {
	for millis, returned := range map[int]bool{400: false, 3000: true} {
		var s Shifts
		report(&s, 5, threeRegions(), condition{})
		report(&s, 10, threeRegions(), condition{fails: true, queueMillis: millis})
		report(&s, 5, threeRegions(), condition{queueMillis: millis})
		if moved := s.Current()[payFlow].Moved; (moved < 0.1) != returned {
			t.Errorf("a receiver that takes %d ms keeps %.2f", millis, moved)
		}
	}
}

func TestATrialLeavesPlacesThatHang(t *testing.T) {
	for silent, want := range map[bool]bool{false: true, true: false} {
		var s Shifts
		report(&s, 5, threeRegions(), condition{})
		report(&s, 15, threeRegions(), condition{imperfect: true, silent: silent})
		if moved := s.Current()[payFlow].Moved; (moved > 0) != want {
			t.Errorf("silent %v: %.2f of the requests are moved", silent, moved)
		}
	}
}

func TestEachTrialHasTheSameTimeToRespond(t *testing.T) {
	var s Shifts
	report(&s, 5, threeRegions(), condition{})
	report(&s, 2+reportSteps, threeRegions(), condition{imperfect: true, silent: true})
	us := s.flows[payFlow].at(Place{Cluster: "us"})
	if us.silence.steps == 0 {
		t.Fatalf("no trial is waiting: %+v", s.Current())
	}
	s.flows[payFlow].shift = nil
	report(&s, 1, threeRegions(), condition{silent: true})
	if us.silence != (silence{}) {
		t.Errorf("the next trial begins with %+v", us.silence)
	}
}

func TestAPlaceGetsFewRequestsUntilItResponds(t *testing.T) {
	var s Shifts
	report(&s, 5, threeRegions(), condition{})
	most := 0.0
	for range 15 {
		report(&s, 1, threeRegions(), condition{imperfect: true, silent: true})
		most = max(most, s.Current()[payFlow].Moved)
	}
	if most == 0 || most > 0.03 {
		t.Errorf("up to %.3f of the requests are moved", most)
	}
}

func TestAShiftShowsItsEvidenceAndDecaysWithoutIt(t *testing.T) {
	var s Shifts
	report(&s, 10, threeRegions(), condition{fails: true})
	idle := func(steps int) {
		for range steps {
			s.Step(func(Flow) []Option { return Options(threeRegions()) })
		}
	}
	want := "99 % of the requests from web in eu/a to shop/pay:80 go to us: eu/a fails 100 %, us fails 0 %; " +
		"they begin to return after 6s without bad responses"
	if got := s.Current()[payFlow].Text(payFlow, 0); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	idle(60)
	if len(s.Current()) > 0 {
		t.Errorf("without reports: %+v", s.Current())
	}
	idle(idleSteps)
	if !s.Idle() {
		t.Error("a flow without requests is kept")
	}
}

package route

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

// smallServer serves two requests at a time for 200 ms each, and sheds new ones while eight wait. It holds the times at which they end.
type smallServer []int

// serve returns the duration of a request in milliseconds; 0 if it is shed.
func (s *smallServer) serve(now int) int {
	*s = slices.DeleteFunc(*s, func(end int) bool { return end <= now })
	begin := now
	if len(*s) >= 2+8 {
		return 0
	} else if len(*s) >= 2 {
		begin = (*s)[len(*s)-2]
	}
	*s = append(*s, begin+200)
	return begin + 200 - now
}

// besideSmallNeighbour has the clients of a dead region send 24 requests a second. The next region is a smallServer with 7 of its own, and the last has room.
// It returns the seconds in which the server sheds a request.
func besideSmallNeighbour(seed uint64, seconds int) (shed []int) {
	r, c, server := rand.New(rand.NewPCG(seed, 0)), outage{}.importer(0, 0), smallServer{}
	c.request.Remote[0].Ready = 0
	c.route()
	step := int(model.CountPause.Milliseconds())
	late, phase, credit := r.IntN(step), r.IntN(step), 0.0
	serve := func(now int) (millis int) {
		if millis = server.serve(now); millis == 0 {
			shed = append(shed, now/1000)
		}
		return millis
	}
	for now := range 1000 * seconds {
		if now%(1000/7) == 0 {
			serve(now)
		}
		if now%(1000/24) == 0 {
			// Envoy picks localities by weighted round robin.
			to, millis := 2, 200
			if credit += c.shares[1]; credit >= 1 {
				to, millis, credit = 1, serve(now), credit-1
			}
			var counts model.DurationCounts
			counts.Add(millis+int(roundTrip(0, to)), 1)
			result := model.PortResults{Cluster: modelRegions[to], Requests: 1, Failed: uint64(1 - min(1, millis)), Durations: counts.Durations()}
			c.inbox[now+millis+late] = append(c.inbox[now+millis+late], result)
		}
		c.shifts.Hear("client", model.Locality{}, c.inbox[now])
		if now%step == phase && c.shifts.Step(func(Flow) []Option { return Options(c.request) }, fmt.Sprint(r.Uint32())) {
			c.route()
		}
	}
	return shed
}

// The model of whole seconds is too coarse for a queue that fills within a few steps.
func TestAReturnStopsBeforeAQueueOverflows(t *testing.T) {
	const relieved, seconds = 45, 120
	for seed := range uint64(10) {
		if shed := slices.DeleteFunc(besideSmallNeighbour(seed, seconds), func(at int) bool { return at < relieved }); len(shed) > 0 {
			t.Errorf("seed %d: requests are shed in the seconds %v", seed, shed)
		}
	}
}

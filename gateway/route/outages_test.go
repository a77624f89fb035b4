package route

import (
	"cmp"
	"flag"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

var situations = flag.Int("situations", 20, "the number of generated outages")

// settled is the time after which the rule is compared with the oracle.
const settled = 60

// generatedOutage also reports whether the healthy capacity exceeds the demand by a quarter.
func generatedOutage(seed uint64) (o outage, roomy bool) {
	r := rand.New(rand.NewPCG(seed, 0))
	between := func(a, b float64) float64 { return a + (b-a)*r.Float64() }
	o = outage{
		seconds: 600, queue: []float64{0.1, 0.5, 5}[r.IntN(3)], importers: []int{1, 3, 10}[r.IntN(3)], late: []int{1, 2, 4}[r.IntN(3)],
		chain: r.IntN(4) == 0, shared: r.IntN(5) == 0, lost: []float64{0, 0, 0.2}[r.IntN(3)], always: []float64{0, 0, 0, 0.01}[r.IntN(4)],
	}
	for i := range o.demand {
		o.demand[i] = between(20, 400)
		o.capacity[i] = o.demand[i] * between(1.3, 4)
	}
	healthy := o.capacity[1] + o.capacity[2]
	switch seed % 5 {
	case 0, 1:
		o.errors[0] = min(1, between(0.1, 1.2))
	case 2:
		o.delay[0] = 2 * clientTimeout
	default:
		o.capacity[0] = o.demand[0] * between(0.2, 0.9)
		healthy += o.capacity[0]
	}
	return o, healthy >= 1.25*sumOf(o.demand)
}

func TestShiftsAgainstAnOracle(t *testing.T) {
	var gaps []float64
	var belowToday, neighboursLose float64
	for seed := range uint64(*situations) {
		o, roomy := generatedOutage(seed)
		with, without := meanOf(o.run(seed, true, 0)[settled:]), meanOf(o.run(seed, false, 0)[settled:])
		gap, loss := o.oracle()-with.all, without.neighbours-with.neighbours
		if belowToday = max(belowToday, without.all-with.all); roomy {
			gaps, neighboursLose = append(gaps, gap), max(neighboursLose, loss)
		}
		if with.all < without.all-1 || roomy && (gap > 8 || loss > 2) {
			t.Errorf("seed %d: %.1f with the rule, %.1f without, oracle %.1f: %+v", seed, with, without, o.oracle(), o)
		}
	}
	slices.Sort(gaps)
	p95 := gaps[len(gaps)*95/100]
	t.Logf("%d with headroom: median %.1f, p95 %.1f and at worst %.1f points below the oracle, neighbours lose at most %.1f; of all, at worst %.1f below no rule",
		len(gaps), gaps[len(gaps)/2], p95, gaps[len(gaps)-1], neighboursLose, belowToday)
	if p95 > 2 {
		t.Error("over 5 % of the situations are more than 2 points below the oracle")
	}
}

// recovery returns the second from which 95 % of region 0's requests succeed for ten seconds.
func recovery(list []second) float64 {
	at := 0
	for at < len(list)-10 && slices.ContainsFunc(list[at:at+10], func(s second) bool { return s.own < 0.95 }) {
		at++
	}
	return float64(at)
}

// homecoming returns the seconds from the repair until all requests are back.
func homecoming(list []second) float64 {
	at := len(list)
	for at > 0 && list[at-1].home > 0.999 {
		at--
	}
	return float64(at + repairSeconds - len(list))
}

func duringFault(list []second) []second { return list[settled : len(list)-repairSeconds] }

// swing returns the standard deviation of the share that stays at home.
func swing(list []second) (sum float64) {
	list = duringFault(list)
	mean := meanOf(list).home
	for _, s := range list {
		sum += math.Pow(100*s.home-mean, 2)
	}
	return math.Sqrt(sum / float64(len(list)))
}

// from returns an outage.later that calls set with 1 for some seconds, and with 0 otherwise.
func from(begin, seconds int, set func(o *outage, on float64)) func(*outage, int) {
	return func(o *outage, now int) {
		if set(o, 0); now >= begin && now < begin+seconds {
			set(o, 1)
		}
	}
}

// receiverFails has all requests shift to region 1, which then fails too.
func receiverFails(seconds int, rate float64) outage {
	return outage{demand: [3]float64{20, 5, 0.01}, errors: [3]float64{1, 0, 1}, seconds: 200, later: from(settled, seconds, func(o *outage, on float64) { o.errors[1] = rate * on })}
}

func TestShiftsInNamedOutages(t *testing.T) {
	type three = [3]float64
	movedAtFirst := func(l []second) float64 { return 100 - meanOf(l[:settled]).home }
	moved := func(l []second) float64 { return 100 - meanOf(duringFault(l)).home }
	stayed := func(l []second) float64 { return meanOf(duringFault(l)).home }
	failed := func(l []second) float64 { return 100 - meanOf(duringFault(l)).all }
	neighboursFailed := func(l []second) float64 { return 100 - meanOf(duringFault(l)).neighbours }
	ownFailed := func(l []second) float64 { return 100 - meanOf(duringFault(l)).own }
	few, tight := three{20, 5, 5}, three{110, 400, 400}
	for _, c := range []struct {
		name    string
		measure func([]second) float64
		most    float64
		outage
	}{
		{"total failure", recovery, 10, outage{errors: three{1}}},
		{"total failure, few requests", recovery, 30, outage{demand: few, errors: three{1}}},
		{"hang", recovery, 30, outage{demand: few, delay: three{9000}}},
		{"a fifth fails", recovery, 45, outage{demand: few, errors: three{0.2}}},
		{"two regions fail", recovery, 30, outage{errors: three{1, 1}}},
		{"slow region", stayed, 10, outage{delay: three{800}}},
		{"neighbours that are always slower", failed, 2, outage{errors: three{1}, delay: three{0, 500, 500}, demand: three{200, 0.01, 0.01}}},
		{"return", homecoming, 120, outage{demand: few, errors: three{1}}},
		{"return after relapses", homecoming, 360, outage{capacity: tight}},
		{"steady overload", swing, 10, outage{capacity: tight}},
		{"steady overload, 20 importers", swing, 10, outage{capacity: tight, importers: 20}},
		{"overload keeps a fair part", func(l []second) float64 { return 100 - meanOf(l[25:85]).home }, 75, outage{demand: three{36, 1, 1}, capacity: three{20, 40, 40}, millis: 180, queue: 0.8}},
		{"death beside a small neighbour", neighboursFailed, 2.2, outage{dead: true, demand: three{24, 7, 0.01}, capacity: three{40, 10, 120}, millis: 180, queue: 0.8}},
		{"late reports", failed, 10, outage{capacity: tight, late: 10}},
		{"small neighbour", neighboursFailed, 2.2, outage{demand: three{400, 70, 50}, capacity: three{500, 100, 700}, errors: three{1}, importers: 20, queue: 5}},
		{"too much for all", neighboursFailed, 2.2, outage{demand: three{600, 140, 140}, capacity: three{200, 200, 200}, importers: 20, queue: 5}},
		{"errors everywhere", movedAtFirst, 10, outage{demand: few, errors: three{0.3, 0.3, 0.3}}},
		{"total failure everywhere", movedAtFirst, 10, outage{errors: three{1, 1, 1}}},
		{"slow everywhere", movedAtFirst, 10, outage{demand: few, delay: three{800, 800, 800}}},
		{"the neighbours deny", moved, 2, outage{errors: three{0.2}, denied: three{0, 1, 1}}},
		{"a tenth always fails", moved, 2, outage{always: 0.1}},
		{"a tenth always fails, then a region", failed, 15, outage{always: 0.1, errors: three{1}}},
		{"total failure, too much for the others", neighboursFailed, 2.2, outage{demand: three{600, 140, 140}, capacity: three{900, 200, 200}, errors: three{1}, importers: 3, queue: 0.1}},
		{"the first neighbour denies", recovery, 30, outage{demand: few, errors: three{1}, denied: three{0, 1}}},
		{"a third is always rejected", stayed, 3, outage{demand: few, errors: three{1}, rejects: 0.33}},
		{"the receiver of a slow region rejects", ownFailed, 5, outage{demand: few, delay: three{500}, seconds: 200, later: from(90, 999, func(o *outage, on float64) { o.denied[1] = 0.3 * on })}},
		{"the receiver fails, too", func(l []second) float64 { return recovery(l[settled:]) }, 12, outage{demand: few, delay: three{9000}, later: from(settled, 999, func(o *outage, on float64) { o.errors[1] = on })}},
		{"the only receiver fails for 3 s", ownFailed, 6, receiverFails(3, 1)},
		{"the only receiver fails for 20 s", ownFailed, 40, receiverFails(20, 1)},
		{"the only receiver fails 15 %", ownFailed, 30, receiverFails(999, 0.15)},
		{"the only receiver fails half", ownFailed, 60, receiverFails(999, 0.5)},
		{"the only receiver loses capacity", neighboursFailed, 3, outage{errors: three{1, 0, 1}, demand: three{200, 50, 0.01}, queue: 0.1, later: from(90, 999, func(o *outage, on float64) { o.capacity[1] = 400 - 250*on })}},
		{"long polls", moved, 0, outage{polls: 0.3, pollSeconds: 30}},
		{"short polls", moved, 5, outage{polls: 0.3, pollSeconds: 5}},
		{"one request a minute", moved, 0, outage{demand: three{1.0 / 60, 1, 1}, errors: three{0.5, 0.5, 0.5}}},
		{"a long tail", moved, 0, outage{demand: few, millis: 100, spread: 1.2, seconds: 3600}},
		{"a long tail, then a failure", failed, 2, outage{demand: few, millis: 100, spread: 1.2, errors: three{1}}},
		{"a long tail, and the return", homecoming, 120, outage{demand: few, millis: 100, spread: 1.2, errors: three{1}}},
		{"a healthy hour", moved, 0, outage{demand: few, seconds: 3600}},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := c.outage
			o.demand, o.capacity = cmp.Or(o.demand, three{200, 50, 50}), cmp.Or(o.capacity, three{400, 400, 400})
			o.queue, o.seconds = cmp.Or(o.queue, 0.5), cmp.Or(o.seconds, 600)
			var got []float64
			for seed := range uint64(*situations / 20) {
				got = append(got, c.measure(o.run(seed, true, repairSeconds)))
			}
			slices.Sort(got)
			// With few requests, chance decides when the evidence suffices.
			p90 := got[(len(got)*9-1)/10]
			if t.Logf("median %.1f, p90 %.1f, worst %.1f", got[len(got)/2], p90, slices.Max(got)); p90 > c.most+negligible {
				t.Errorf("want at most %v in nine of ten runs", c.most)
			}
		})
	}
}

package reflex

import (
	"math"
	"math/bits"
	"time"
)

const (
	// A workload is failing when its results fit a rate of failures of failingExcess above its usual one much better
	// than the usual one: by the factor exp(certainty), which four failures in a row reach (a CUSUM test).
	failingExcess, certainty = 0.25, 12
	// The usual rate counts as at least leastUsual and at most mostUsual, and follows the results within usualSpan.
	leastUsual, mostUsual = 0.01, 0.25
	usualSpan             = 2 * time.Minute
	// downRate is the rate of failures from which any place that is not down is better.
	downRate = 0.7
	// doubtfulFailures is the number of failures among the last 64 results from which a workload is doubtful.
	doubtfulFailures = 4

	// The pause before a trial grows by pauseGrowth with each failed one.
	shortestPause, longestPause = 2 * time.Second, 32 * time.Second
	pauseGrowth                 = 4
	// sampleRate is the number of attempts a second that probes and trials select. Each success adds one.
	sampleRate = 4
	// A failed probe delays the trial until goodProbes have succeeded.
	goodProbes = 8
	// recoveryRun is the number of successes in a row that open the gate.
	recoveryRun = 30

	// When returnRun refused requests have come back, and few others were taken, refusals rest for a while.
	returnRun                 = 8
	shortestRest, longestRest = time.Second, 16 * time.Second
	// takenPerReturn defines "few" for a workload that is not down. It is high because clients avoid a workload that
	// they have tried: most returns go to its peers, which they can overload.
	takenPerReturn = 12
)

// health closes a gate while its application fails or hangs.
type health struct {
	closed   bool
	closedAt time.Time
	// silence is set if a hang has closed it, and unconfirmed while that may be a batch of long requests.
	silence     time.Duration
	unconfirmed bool
	// abandoned is set once a client has given up on a request.
	abandoned bool
	// usual is the usual rate of failures, and suspicion the evidence for a higher one.
	usual, suspicion float64
	recorded         time.Time
	// failures has a bit for each of the last results, and results counts those since suspicion arose.
	failures uint64
	results  int
	// successes counts those in a row, without probes.
	successes int

	// A trial admits some requests of all methods from nextTrial on, until one fails. tried is the time of the last.
	nextTrial, tried time.Time
	pause            time.Duration
	// probesNeeded is the number of successful probes that the trial waits for.
	probesNeeded int
	// probed is the time of the last probe, and unprobed counts the refusals since then.
	probed   time.Time
	unprobed int

	// refused and returned count the requests that were sent away and have come back, last at the times asked
	// and returnedAt.
	refused, returned            int
	asked, returnedAt, restUntil time.Time
	rest                         time.Duration
}

func (h *health) begin(r *Rule, now time.Time) {
	switch {
	case !h.closed:
	case r.Action == Probe:
		h.probed = now
		h.unprobed = 0
	case r.SendsAway():
		h.refused++
		h.unprobed++
		h.asked = now
	case r.Final:
		h.countReturn(now)
	case !r.Refuses() && !now.Before(h.nextTrial):
		h.tried = now
	}
}

func (h *health) countReturn(now time.Time) {
	h.returnedAt = now
	h.returned++
	if h.returned < returnRun {
		return
	}
	// Each return costs round trips. That is worth it for few requests only if they would surely fail here.
	few := takenPerReturn * returnRun
	if h.down() {
		few = 1
	}
	if h.refused-h.returned > few {
		h.rest = 0
	} else if now.After(h.restUntil) {
		h.rest = min(max(2*h.rest, shortestRest), longestRest)
		h.restUntil = now.Add(h.rest)
	}
	h.refused = 0
	h.returned = 0
}

func (h *health) record(r *Rule, failed bool, now time.Time) {
	h.results = min(h.results+1, 32)
	h.failures <<= 1
	if failed {
		h.failures |= 1
	}
	if !h.closed || now.Before(h.restUntil) {
		weight := min(leastUsual, float64(now.Sub(h.recorded))/float64(usualSpan))
		h.usual = min(mostUsual, h.usual+weight*(float64(h.failures&1)-h.usual))
	}
	h.recorded = now
	switch {
	case !h.closed:
		h.suspect(failed, now)
	case r.Action == Probe && failed:
		h.probesNeeded = goodProbes
	case r.Action == Probe:
		h.probesNeeded = max(0, h.probesNeeded-1)
	case failed:
		h.postponeTrial(now)
	default:
		h.successes++
		if h.unconfirmed || h.successes >= recoveryRun || float64(h.successes)*h.usual >= 2 {
			h.open()
		}
	}
}

func (h *health) suspect(failed bool, now time.Time) {
	usual := max(leastUsual, h.usual)
	odds := (1 - usual - failingExcess) / (1 - usual)
	if failed {
		odds = (usual + failingExcess) / usual
	}
	h.suspicion += math.Log(odds)
	if h.suspicion <= 0 {
		h.open()
	} else if h.suspicion >= certainty {
		h.close(now)
	}
}

func (h *health) open() {
	*h = health{
		usual: h.usual, recorded: h.recorded, failures: h.failures,
		pause: h.pause, nextTrial: h.nextTrial, returnedAt: h.returnedAt,
	}
}

// expire opens a gate that gets no requests, as while its workload is ejected. An early failure closes it again.
func (h *health) expire() {
	confirmed := !h.unconfirmed
	h.open()
	if confirmed {
		h.suspicion = certainty
	}
}

func (h *health) close(now time.Time) {
	h.closed = true
	h.closedAt = now
	if now.Sub(h.nextTrial) > usualSpan {
		h.pause = 0
	}
	h.postponeTrial(now)
}

func (h *health) postponeTrial(now time.Time) {
	h.successes = 0
	h.unconfirmed = false
	if now.Before(h.nextTrial) {
		return
	}
	h.pause = min(max(pauseGrowth*h.pause, shortestPause), longestPause)
	h.nextTrial = now.Add(h.pause)
	h.tried = time.Time{}
}

// stall closes the gate for a hang. If no request has arrived lately, the waiting ones may be downloads or long polls,
// and the next one decides.
func (h *health) stall(silence time.Duration, arriving bool, now time.Time) {
	h.open()
	h.silence = silence
	if arriving {
		h.close(now)
		return
	}
	h.closed = true
	h.unconfirmed = true
	h.nextTrial = now
}

// endStall opens the gate if a request has succeeded after a silence: the application was only slow.
func (h *health) endStall(took time.Duration) {
	if h.silence > 0 && took >= shortestSilence-Tick {
		h.open()
	}
}

// doubtful reports whether recent failures suggest that the workload is no better than one that is failing.
func (h *health) doubtful(now time.Time) bool {
	failed := h.suspicion > certainty/3 || bits.OnesCount64(h.failures) >= doubtfulFailures
	return failed && !h.closed && now.Sub(h.recorded) < recently
}

func (h *health) down() bool {
	if h.silence > 0 {
		return true
	}
	const latest = 0b111
	recovering := h.results >= bits.OnesCount32(latest) && h.failures&latest == 0
	failed := bits.OnesCount64(h.failures & (1<<h.results - 1))
	return !recovering && float64(failed) >= downRate*float64(h.results)
}

// apply sets the switches of a closed gate. rate is that of all attempts, and quick is set if responses usually take
// less than ProbeTimeout.
func (h *health) apply(s *Settings, rate float64, quick bool, now time.Time) {
	percent := func(perSecond int) int { return int(min(100, math.Ceil(100*float64(perSecond)/max(1, rate)))) }
	refuse := 100
	if h.unconfirmed && h.inTrial(now) {
		refuse = 0
	} else if h.inTrial(now) {
		refuse -= percent(sampleRate + h.successes)
	}
	// Only a workload without requests of its own tries those of others.
	refuseOthers := 100
	if now.Sub(h.asked) > memory {
		refuseOthers = refuse
	}
	s.Percent[NoOptional] = refuseOthers
	if h.down() {
		s.Percent[NoMoved] = refuseOthers
		s.Percent[NoForeign] = refuseOthers
	}
	if now.Before(h.restUntil) {
		return
	}
	// Requests that return show the application's health, and probes would multiply along a chain of services.
	useful := quick && !h.unconfirmed && now.Sub(h.returnedAt) > 2*longestRest
	// A failed probe is no Optional request, so a workload that was never down makes none.
	wasDown := h.down() || h.probesNeeded > 0
	if useful && wasDown && h.successes == 0 && h.nextTrial.Sub(now) < streamAge {
		s.Percent[Probing] = percent(sampleRate + goodProbes - h.probesNeeded)
	}
	// Clients that outwait a hang lose nothing by it, but would by a neighbour's errors.
	outwaited := h.silence > 0 && !h.abandoned && now.Sub(h.closedAt) < memory
	if h.down() && !outwaited {
		s.Percent[Down] = refuse
	} else {
		s.Percent[Failing] = refuse
	}
}

func (h *health) inTrial(now time.Time) bool {
	if now.Before(h.nextTrial) {
		return false
	}
	if h.successes > 0 {
		return true
	}
	// Probes may fail for a reason of their own, so they cannot delay a trial for ever.
	probing := now.Sub(h.probed) < shortestPause || h.unprobed < goodProbes
	delayed := h.probesNeeded > 0 && probing && now.Sub(h.nextTrial) < memory
	awaited := now.Sub(h.tried) < longestPause
	return !delayed && !awaited
}

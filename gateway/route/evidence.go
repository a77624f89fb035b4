package route

import "github.com/hanse-mesh/hanse/api/model"

const (
	// A place is judged by its last recentRequests.
	recentRequests = 60
	// fading is the weight that evidence keeps in a step, so that rare requests never add up to a verdict.
	fading = 0.95
	// A place is sick when fewestBad requests, and sickRate of all, are bad beyond the usual rate.
	fewestBad, sickRate = 2.8, 0.04
	// downRate is the rate of failures from which it is down.
	downRate = 0.9
	// fewestTimed is the number of responses below which a median says nothing.
	fewestTimed = 10
	// streamMillis is the duration from which a response counts as a stream or a long poll.
	streamMillis = 10_000
	// reportSteps is the time that a request's result can take to arrive.
	reportSteps = 3
	// A usual value follows a better one by the weight quickly in each step, and a worse one by slowly.
	quickly, slowly = 0.1, 0.005
)

// evidence is what the clients of one Flow have seen of one place.
type evidence struct {
	step, recent tally
	// usualMillis is its usual median, including the round trip; 0 until that is known.
	usualMillis float64
	// slowFrom is the duration from which a response is bad. It is 0 unless most are that slow, because many healthy
	// services have a long tail.
	slowFrom float64
	// sick is its excess of bad requests, and failing the same without the slow ones.
	sick, failing float64
	// ill counts the steps in which it was sick and had bad requests, and calm those since the last of them.
	ill, calm int
	// errors is set if most of its latest failures show no lack of capacity.
	errors bool
	// streak counts the requests since the last step with a bad one.
	streak  float64
	silence silence
}

// silence is a run of steps in which a receiver has ended no request.
type silence struct {
	steps int
	// requests is the least number that it got in them.
	requests float64
}

// judge adds a step's requests.
func (e *evidence) judge(usualRate float64) {
	bad := e.step.bad(e.slowFrom)
	e.streak += e.step.requests
	if bad > 0 {
		e.streak = 0
	}
	recovered := e.streak*e.recent.rate(e.recent.bad(e.slowFrom)) >= 2*fewestBad
	collapsed := e.step.failed >= fewestTimed && e.step.rate(e.step.failed) >= downRate
	if recovered || collapsed {
		e.recent = tally{}
	}
	t := &e.recent
	t.slide(&e.step, recentRequests)
	if t.errors != 0 {
		e.errors = t.errors > 0
	}
	e.slowFrom = model.SlowFrom(e.usualMillis)
	if e.usualMillis == 0 || t.from(e.slowFrom) < 0.7*max(fewestTimed, t.requests-t.failed) {
		e.slowFrom = 0
	}
	e.sick = t.excess(t.bad(e.slowFrom), usualRate)
	e.failing = t.excess(t.failed, usualRate)
	e.calm++
	if e.sick == 0 {
		e.ill = 0
	} else if e.step.bad(e.slowFrom) > 0 {
		e.ill++
		e.calm = 0
	}
}

// learnLatency updates the usual median. Errors often come at once, and would make a place look fast.
func (e *evidence) learnLatency() {
	t := &e.recent
	if e.step.requests == 0 || t.from(0) < fewestTimed || t.rate(t.failed+t.rejected) > 0.3 {
		return
	}
	if e.usualMillis == 0 {
		e.usualMillis = t.median()
	}
	e.usualMillis = follow(e.usualMillis, min(t.median(), model.SlowFrom(e.usualMillis)))
}

// follow moves a usual value towards the present one.
func follow(usual, present float64) float64 {
	return usual + min(quickly*(present-usual), slowly*(present-usual))
}

// await counts a receiver's requests as failed if none has ended for much longer than slowFrom milliseconds. In a hang,
// they would otherwise be no evidence until the client's timeout, which can be minutes.
func (e *evidence) await(requests, slowFrom float64) {
	s := &e.silence
	s.steps++
	s.requests += requests
	waited := model.CountPause.Milliseconds() * int64(s.steps-reportSteps)
	if s.requests >= 2*fewestBad && float64(waited) > slowFrom {
		e.step = tally{requests: s.requests, failed: s.requests}
		e.recent.add(1, &e.step)
	}
}

func (e *evidence) down() bool { return e.failing > 0 && e.recent.rate(e.recent.failed) >= downRate }

// verdict is the result of comparing a place with a sick one.
type verdict int

const (
	unknown verdict = iota
	better
	noBetter
)

// compare judges a place against a sick one. Responses from slowFrom milliseconds on are bad, unless that is 0.
func (e *evidence) compare(sick *evidence, slowFrom float64) verdict {
	t, other := &e.recent, &sick.recent
	bad, worse := t.bad(slowFrom), other.bad(slowFrom)
	half := t.rate(bad) <= other.rate(worse)/2
	switch {
	case half && t.fewer(bad, other, worse):
		return better
	case !half && bad >= 1:
		return noBetter
	}
	return unknown
}

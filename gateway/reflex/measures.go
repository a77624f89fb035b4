package reflex

import (
	"math"
	"slices"
	"time"
)

// lane is the requests under one circuit breaker.
type lane struct {
	// pending are the times at which those in flight began, in order, and used is that of the last request.
	pending []time.Time
	used    time.Time
	latency latency
}

func (l *lane) begin(now time.Time) {
	// Ends can be lost, for example in a hot restart.
	const most = 100_000
	l.pending = append(l.pending[len(l.pending)/most:], now)
	l.used = now
}

// end removes the request that began nearest to a time. Only ages matter, so requests need no identifiers.
func (l *lane) end(began time.Time) {
	if len(l.pending) == 0 {
		return
	}
	at, _ := slices.BinarySearchFunc(l.pending, began, time.Time.Compare)
	if at == len(l.pending) || at > 0 && began.Sub(l.pending[at-1]) < l.pending[at].Sub(began) {
		at--
	}
	l.pending = slices.Delete(l.pending, at, at+1)
}

func (l *lane) olderThan(age time.Duration, now time.Time) int {
	n, _ := slices.BinarySearchFunc(l.pending, now.Add(-age), time.Time.Compare)
	return n
}

// history counts events by time, to within a Tick, for twice the time of memory.
type history []mark

// mark is the number of all events until shortly after a time.
type mark struct {
	at    time.Time
	total int
}

func (h *history) add(now time.Time) {
	marks := *h
	if len(marks) == 0 {
		marks = history{{at: now}, {at: now}}
	}
	if last := marks[len(marks)-1]; now.Sub(last.at) >= Tick/2 {
		marks = append(marks, mark{at: now, total: last.total})
	}
	marks[len(marks)-1].total++
	for now.Sub(marks[1].at) > 2*memory {
		marks = marks[1:]
	}
	*h = marks
}

// between returns the number of events after from, and until to.
func (h *history) between(from, to time.Time) int { return h.until(to) - h.until(from) }

func (h *history) until(t time.Time) int {
	if len(*h) == 0 {
		return 0
	}
	later, _ := slices.BinarySearchFunc(*h, t.Add(1), func(m mark, t time.Time) int { return m.at.Compare(t) })
	return (*h)[max(0, later-1)].total
}

// covers reports whether the first event was at least so long ago.
func (h *history) covers(span time.Duration, now time.Time) bool {
	return len(*h) > 0 && now.Sub((*h)[0].at) >= span
}

// durations has the time of the last response of each duration, in steps of half an octave. A maximum would show only
// the long polls.
type durations [24]time.Time

func (d *durations) index(took time.Duration) int {
	return min(len(d)-1, int(2*math.Log2(1+float64(took)/float64(Tick))))
}

func (d *durations) add(took time.Duration, now time.Time) { d[d.index(took)] = now }

// seen reports whether a response since a time has taken about from shortest to longest.
func (d *durations) seen(shortest, longest time.Duration, since time.Time) bool {
	return slices.ContainsFunc(d[d.index(shortest):d.index(longest)+1], since.Before)
}

// latency follows the durations of successful requests.
type latency struct {
	latest [32]time.Duration
	count  int
	// usual is the median. It follows a fall within seconds and a rise within minutes, so that a queue stands out.
	usual   time.Duration
	updated time.Time
	// slow is the number of responses in a row beyond queueFrom, slowSince the time of the first, and quickAt that of
	// the last other response.
	slow               int
	slowSince, quickAt time.Time
}

const (
	// queueRun is the number of slow responses in a row that show a queue. A long tail has quick ones in between.
	queueRun = 3
	// queueSpan is the time for which they must last. After a pause of a throttled process, they come at once.
	queueSpan = 250 * time.Millisecond
	// queueMargin is the least delay that counts as a queue.
	queueMargin = 50 * time.Millisecond
)

// add records a response. held keeps the usual duration from rising, or a lasting queue would become usual.
func (l *latency) add(took time.Duration, held bool, now time.Time) {
	const first, falling, rising = 5, 4, 100
	l.latest[l.count%len(l.latest)] = took
	l.count++
	if l.count <= first {
		l.usual = l.percentile(50)
	} else if now.Sub(l.updated) >= time.Second {
		change := l.percentile(50) - l.usual
		if held {
			change = min(0, change)
		}
		l.usual += min(change/falling, change/rising)
		l.updated = now
	}
	if l.slow == 0 {
		l.slowSince = now
	}
	l.slow++
	if took <= l.queueFrom() {
		l.slow = 0
		l.quickAt = now
	}
}

func (l *latency) percentile(p int) time.Duration {
	latest := l.latest
	sorted := latest[:min(max(1, l.count), len(latest))]
	slices.Sort(sorted)
	return sorted[len(sorted)*p/100]
}

// slowest returns a duration that few recent responses have exceeded.
func (l *latency) slowest() time.Duration { return l.percentile(90) }

func (l *latency) queueFrom() time.Duration { return 2*l.usual + queueMargin }

func (l *latency) queueing(now time.Time) bool {
	return l.slow >= queueRun && now.Sub(l.slowSince) >= queueSpan
}

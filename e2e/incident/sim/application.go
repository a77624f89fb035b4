package sim

import (
	"cmp"
	"math"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/e2e/incident"
)

// The statuses with a meaning here.
const (
	statusCancelled   = 0
	statusOK          = 200
	statusError       = 500
	statusUnavailable = 503
)

// workload is an application.
type workload struct {
	incident.Workload
	id      string
	service *service
	// gate is in its sidecar, or for a plain pod in its site's gateway.
	gate  *gate
	slots slots
	// active counts the attempts in flight by the client's proxy.
	active  map[*proxy]int
	answers model.PortAnswers
	// warmAt is the time from which its cache has other sites' data.
	warmAt time.Duration
}

func (a *workload) fault() incident.Fault { return a.FaultAt(a.service.now, a.service.Lasts) }

func (a *workload) ready() bool { return !a.fault().Unready }

// slots serves some requests at once, and queues the others in order of arrival.
type slots struct {
	busy    int
	waiting []func()
}

// acquire runs a function once fewer than limit others are busy. A limit of 0 is none.
func (s *slots) acquire(limit int, run func()) {
	if limit > 0 && s.busy >= limit {
		s.waiting = append(s.waiting, run)
		return
	}
	s.busy++
	run()
}

func (s *slots) release() {
	if len(s.waiting) == 0 {
		s.busy--
		return
	}
	next := s.waiting[0]
	s.waiting = s.waiting[1:]
	next()
}

// receive serves a request once its body has arrived.
func (a *workload) receive(at *attempt) {
	if at.kind != incident.Upload || at.takes == 0 {
		a.serve(at)
		return
	}
	at.incomplete = true
	a.service.after(at.takes, func() {
		at.incomplete = false
		a.serve(at)
	})
}

func (a *workload) serve(at *attempt) {
	s, fault := a.service, a.fault()
	switch {
	case at.ended:
	case at.kind == incident.Monitor:
		at.end(statusOK)
	case s.next != nil:
		what := at.content
		if what.kind == incident.Upload {
			what.takes = 0
		}
		from := s.next.proxy(a.Site, 0)
		at.inner = from.send(what, func(status int, _ string) { at.end(status) })
	case fault.Hangs:
		s.after(s.Lasts-s.now, func() { a.serve(at) })
	case at.kind == incident.Poison || s.draw(at.serial, forError) < fault.Errors:
		at.end(cmp.Or(fault.Status, statusError))
	case at.kind == incident.LongPoll || at.kind == incident.Stream:
		at.streaming = at.kind == incident.Stream
		s.after(at.takes, func() { at.end(statusOK) })
	case a.Slots > 0 && a.slots.busy >= a.Slots && len(a.slots.waiting) >= a.Queue:
		at.end(statusUnavailable)
	default:
		a.slots.acquire(a.Slots, func() { s.shared.acquire(s.SharedSlots, func() { a.work(at) }) })
	}
}

func (a *workload) work(at *attempt) {
	a.service.after(a.latency(at), func() {
		a.service.shared.release()
		a.slots.release()
		at.end(statusOK)
	})
}

func (a *workload) latency(at *attempt) time.Duration {
	s := a.service
	latency := cmp.Or(a.fault().Latency, a.Latency)
	if at.kind == incident.Ordinary {
		latency = cmp.Or(at.takes, latency)
	}
	if s.Irregular {
		latency = scale(latency, 0.5-0.5*math.Log(1-s.draw(at.serial, forLatency)))
	}
	if at.from.site != a.Site && a.Site != incident.Sites[0] {
		a.warmAt = cmp.Or(a.warmAt, s.now+10*time.Second)
		if s.now < a.warmAt {
			latency += s.Cold
		}
	}
	return latency
}

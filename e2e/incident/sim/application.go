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
	statusTimeout     = 504
)

// workload is an application.
type workload struct {
	incident.Workload
	id      string
	service *service
	// gate is in its sidecar, or for a plain pod in its site's gateway.
	gate    *gate
	busy    int
	waiting []func()
	// active counts the attempts in flight by the client's site.
	active  map[string]int
	answers model.PortAnswers
	// warmAt is the time from which its cache has other sites' data.
	warmAt time.Duration
}

func (a *workload) fault() incident.Fault { return a.FaultAt(a.service.now, a.service.Lasts) }

func (a *workload) ready() bool { return !a.fault().Unready }

func (a *workload) serve(at *attempt) {
	s, fault := a.service, a.fault()
	switch {
	case at.ended:
	case at.kind == incident.Monitor:
		at.end(statusOK)
	case s.next != nil:
		at.inner = s.next.send(a.Site, at.content, func(status int, _ string) { at.end(status) })
	case fault.Hangs:
		s.after(s.Lasts-s.now, func() { a.serve(at) })
	case s.draw(at.serial, forError+at.deliveries<<8) < fault.Errors:
		at.end(cmp.Or(fault.Status, statusError))
	case at.kind == incident.LongPoll:
		s.after(at.takes, func() { at.end(statusOK) })
	case a.Slots == 0 || a.busy < a.Slots:
		a.work(at)
	case len(a.waiting) < a.Queue:
		a.waiting = append(a.waiting, func() { a.work(at) })
	default:
		at.end(statusUnavailable)
	}
}

func (a *workload) work(at *attempt) {
	a.busy++
	a.service.after(a.latency(at), func() {
		a.busy--
		if len(a.waiting) > 0 {
			next := a.waiting[0]
			a.waiting = a.waiting[1:]
			next()
		}
		at.end(statusOK)
	})
}

func (a *workload) latency(at *attempt) time.Duration {
	s := a.service
	latency := cmp.Or(at.takes, a.fault().Latency, a.Latency)
	if s.Irregular {
		latency = scale(latency, 0.5-0.5*math.Log(1-s.draw(at.serial, forLatency)))
	}
	if at.from != a.Site && a.Site != incident.Sites[0] {
		a.warmAt = cmp.Or(a.warmAt, s.now+10*time.Second)
		if s.now < a.warmAt {
			latency += s.Cold
		}
	}
	return latency
}

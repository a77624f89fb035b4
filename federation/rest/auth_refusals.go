package rest

import (
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/monitor"
)

// Refused counts the requests that a node has refused since it started.
type Refused struct {
	// Credentials counts requests without a valid credential, Rights those of callers who lack the right to what they asked for.
	Credentials, Rights uint64
}

// refusals collects refused requests until the node reports them, in its events and in its log. It is safe for concurrent use.
type refusals struct {
	mu                  sync.Mutex
	credentials, rights *access.Refusals
	count               Refused
}

func newRefusals() *refusals {
	return &refusals{credentials: access.NewRefusals(), rights: access.NewRefusals()}
}

// Refused returns the number of requests that this node has refused.
func (a *API) Refused() Refused {
	r := a.service.refusals
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.count
}

// noteCredential records a request that was not authenticated. A request without any credential is only counted: browsers begin with one.
// That an address has to wait says less than why it must, so the reason that was noted last stays.
func (r *refusals) noteCredential(source string, f *refusal) {
	if f.status == http.StatusServiceUnavailable {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count.Credentials++
	switch {
	case f.status == http.StatusTooManyRequests:
		r.credentials.Note(access.Network(addressOf(source)), "")
	case f.shown || f.status == http.StatusForbidden:
		r.credentials.Note(access.Network(addressOf(source)), f.detail)
	}
}

// noteRights records a request whose caller lacks the right to it. Reads are counted, and leave no other trace: 'hanse describe' and 'check'
// try them for everybody, and make do without.
func (r *refusals) noteRights(c access.Caller, request *http.Request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count.Rights++
	if reads(request) {
		return
	}
	r.rights.Note(fmt.Sprintf("%s, %s", c.Actor.Name, c.Actor.Credential), request.Method+" "+clip(request.URL.Path)+" (has "+c.Roles()+")")
}

// take returns the refusals that are due to be reported, as events of this node.
func (r *refusals) take(now time.Time, node string) []monitor.Event {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []monitor.Event
	add := func(t monitor.EventType, f access.Refusal, format string) {
		text := fmt.Sprintf(format, f.Who, f.Last)
		if f.Times > 1 {
			text += fmt.Sprintf(" (the last of %d denied requests)", f.Times)
		}
		out = append(out, monitor.Event{Type: t, Subject: model.Ref{Kind: model.KindNode, Name: node}, Message: text})
	}
	for _, f := range r.credentials.Take(now) {
		add(monitor.EventCredentialRefused, f, "a credential from %s was rejected: %.300s")
	}
	for _, f := range r.rights.Take(now) {
		add(monitor.EventRightsLacking, f, "%s, was denied %s")
	}
	return out
}

// tellRefusals reports refused requests at a bounded rate: in the log for those who gather logs, in the events for "hanse events".
func (s *service) tellRefusals() []monitor.Event {
	events := s.refusals.take(s.Clock.Now(), s.Node)
	for _, e := range events {
		s.Logger.Warn("refused", "type", string(e.Type), "what", e.Message)
	}
	return events
}

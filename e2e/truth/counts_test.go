//go:build e2e

package truth

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/wan"
	"github.com/hanse-mesh/hanse/federation/rest"
)

// result is the HTTP status that a client got, or one of the constants.
type result int

const (
	// broken is a gRPC error or a closed connection. unsent is a request of a client whose sidecar does not listen.
	broken result = iota + 1
	cancelled
	unsent
	// serverErrors and serverResets are counted by servers, once for each attempt.
	serverErrors
	serverResets
)

// tally counts what the applications see. It is safe for concurrent use.
type tally struct {
	mu       sync.Mutex
	counts   map[seenAt]int
	inFlight atomic.Int64
}

type seenAt struct {
	service string
	result  result
}

func (t *tally) add(v *service, r result) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts == nil {
		t.counts = map[seenAt]int{}
	}
	t.counts[seenAt{v.subject(), r}]++
}

func (t *tally) begin() (end func()) {
	t.inFlight.Add(1)
	return func() { t.inFlight.Add(-1) }
}

func (t *tally) read() map[seenAt]int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.counts)
}

// failures returns the number of requests that did not succeed, of all clients.
func (t *tally) failures() (n int) {
	for at, count := range t.read() {
		if at.result != http.StatusOK && at.result != serverErrors && at.result != serverResets {
			n += count
		}
	}
	return n
}

// figure names a count that both the applications and Hanse have.
type figure struct{ service, name string }

// reason is an outcome that Hanse must count for each request with some result.
type reason struct {
	is      model.OutcomeReason
	inbound bool
	result  result
	// perAttempt adds the clients' retries, which only Envoy sees.
	perAttempt bool
}

// comparison holds the totals at the last comparison, so that a difference is reported once.
type comparison struct {
	seen    map[seenAt]int
	counted rest.Calls
	// requests is the number of requests on which both sides have agreed.
	requests int
}

func figuresSeen(seen map[seenAt]int, at string, why reason) map[figure]int {
	out := map[figure]int{{at, string(why.is)}: seen[seenAt{at, why.result}]}
	for k, n := range seen {
		var names []string
		switch k.result {
		case unsent:
		case serverErrors:
			names = []string{"errors of the application"}
		case serverResets:
			names = []string{"resets by the application"}
		case cancelled:
			names = []string{"cancelled"}
		case http.StatusOK:
			names = []string{"requests"}
		default:
			names = []string{"requests", "failed"}
		}
		for _, name := range names {
			out[figure{k.service, name}] += n
		}
	}
	return out
}

func figuresCounted(calls rest.Calls, at string, why reason) map[figure]int {
	out := map[figure]int{}
	add := func(service, name string, n uint64) { out[figure{service, name}] += int(n) } //nolint:gosec // The counts are small.
	for _, c := range calls.Calls {
		add(c.Service, "requests", c.Requests+c.Connections)
		add(c.Service, "failed", c.Failed()+c.ClientErrors)
		add(c.Service, "cancelled", c.Cancelled)
	}
	for _, o := range calls.Outcomes {
		switch n := uint64(o.Count); {
		case o.Inbound && o.TCP:
			// The client's Envoy sees a connection that was made and closed.
			add(o.Service, "failed", n)
		case o.Inbound && o.Reason == model.OutcomeError:
			add(o.Service, "errors of the application", n)
		case o.Inbound && o.Reason == model.OutcomeReset:
			add(o.Service, "resets by the application", n)
		case o.Service == at && why.perAttempt && o.Reason == model.OutcomeRetried:
			add(at, string(why.is), -n)
		}
		// In a cycle, a service also passes its own errors on, with another status.
		own := o.Reason != model.OutcomeError || why.result == serverErrors ||
			strings.HasSuffix(o.Detail, fmt.Sprint(why.result))
		if o.Service == at && o.Reason == why.is && o.Inbound == why.inbound && own {
			add(at, string(why.is), uint64(o.Count))
		}
	}
	return out
}

// compareCounts waits until Hanse has counted exactly what the applications saw since the last comparison: each service's requests, failures and errors, and
// one service's outcomes with a reason. No requests may be sent meanwhile.
func (s *shop) compareCounts(at *service, why reason) error {
	before, now := s.compared, s.compared
	defer func() { s.compared = now }()
	return suite.Wait(s.ctx, func(context.Context) error {
		now.counted = rest.Calls{}
		if err := s.Read(s.ctx, &now.counted, "top", "--window", "total"); err != nil {
			return err
		}
		if now.seen = s.seen.read(); s.seen.inFlight.Load() > 0 {
			return errors.New("requests are in flight")
		}
		seen := minus(figuresSeen(now.seen, at.subject(), why), figuresSeen(before.seen, at.subject(), why))
		counted := minus(figuresCounted(now.counted, at.subject(), why), figuresCounted(unexpired(before.counted, now.counted), at.subject(), why))
		var wrong []string
		for f := range minus(maps.Clone(seen), counted) {
			if missing := seen[f] - counted[f]; s.compares(f, at, why) && (missing < 0 || float64(missing) > s.mayMiss*float64(seen[f])) {
				wrong = append(wrong, fmt.Sprintf("%s, %s: %d seen, %d counted", f.service, f.name, seen[f], counted[f]))
			}
		}
		if why.is != "" && seen[figure{at.subject(), string(why.is)}] == 0 {
			wrong = append(wrong, fmt.Sprintf("no request to %s had the result %d", at.name, why.result))
		}
		if slices.Sort(wrong); len(wrong) > 0 {
			return fmt.Errorf("the counts differ: %q\nseen: %v\noutcomes: %v", wrong, minus(maps.Clone(now.seen), before.seen), minus(outcomesOf(now.counted), outcomesOf(before.counted)))
		}
		for _, v := range s.services {
			now.requests += seen[figure{v.subject(), "requests"}]
		}
		return nil
	})
}

// compares reports whether a figure must agree. On a saturated machine Envoys lose connections to each other, and with them responses that an application
// has counted. So the short form compares only the first client's figures and the incident's own.
func (s *shop) compares(f figure, at *service, why reason) bool {
	first := s.web[0].subject()
	return wan.Inside() || slices.Contains([]figure{{first, "requests"}, {first, "failed"}, {at.subject(), string(why.is)}}, f)
}

// unexpired returns the earlier totals of the series that still exist: one expires 15 minutes after its last request.
func unexpired(before, now rest.Calls) rest.Calls {
	before.Calls = slices.DeleteFunc(slices.Clone(before.Calls), func(c model.PairCalls) bool {
		return !slices.ContainsFunc(now.Calls, func(n model.PairCalls) bool { return n.CallPair == c.CallPair })
	})
	before.Outcomes = slices.DeleteFunc(slices.Clone(before.Outcomes), func(o model.OutcomeCount) bool {
		return !slices.ContainsFunc(now.Outcomes, func(n model.OutcomeCount) bool { return n.Outcome == o.Outcome })
	})
	return before
}

func outcomesOf(calls rest.Calls) map[string]int {
	out := map[string]int{}
	for _, o := range calls.Outcomes {
		out[fmt.Sprintf("\n%s inbound=%t %s (%s)", o.Service, o.Inbound, o.Reason, o.Detail)] += int(o.Count) //nolint:gosec // The counts are small.
	}
	return out
}

// minus subtracts b from a, and removes the zeros.
func minus[K comparable](a, b map[K]int) map[K]int {
	for k, n := range b {
		a[k] -= n
	}
	maps.DeleteFunc(a, func(_ K, n int) bool { return n == 0 })
	return a
}

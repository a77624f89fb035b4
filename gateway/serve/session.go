package serve

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hanse-mesh/hanse/gateway/xds/resource"
	"github.com/hanse-mesh/hanse/internal/run"
)

// The limits of one stream. A client's mistake must not use up the server's memory.
const (
	maxTypes = 16
	maxNames = 65536
	// maxOwed bounds the responses of a type that are not answered, together with their names.
	maxOwed = 1 << 18
)

// session is one open stream. The cache's lock guards it.
type session struct {
	class *class
	name  string
	// paced is Cache.ForEnvoy.
	paced bool
	// slot is set by the server before it reads a request.
	slot *throttle
	// sender sends the responses that are due. It alone uses again, the last time for which it has set a timer.
	sender run.Job
	again  time.Time
	// began is the time of the first request.
	began time.Time
	// ordered are the subscriptions in the order of resource.Types, others after them.
	ordered []*subscription
	nonces  uint64
	nacks   rejections
}

// subscription returns that of a type, or nil.
func (s *session) subscription(typeURL string) *subscription {
	if i := slices.IndexFunc(s.ordered, func(u *subscription) bool { return u.typeURL == typeURL }); i >= 0 {
		return s.ordered[i]
	}
	return nil
}

// request applies a request to its type's subscription.
func (s *session) request(req *discovery.DeltaDiscoveryRequest, now time.Time) error {
	t := req.GetTypeUrl()
	u := s.subscription(t)
	switch {
	case u != nil:
		u.change(req, s.class.set)
	case t == "":
		return status.Error(codes.InvalidArgument, "a request has no type URL")
	case len(s.ordered) == maxTypes:
		return status.Errorf(codes.ResourceExhausted, "more than %d resource types on one stream", maxTypes)
	default:
		u, s.began = newSubscription(req), cmp.Or(s.began, now)
		s.ordered = append(s.ordered, u)
		slices.SortStableFunc(s.ordered, func(a, b *subscription) int { return cmp.Compare(rank(a.typeURL), rank(b.typeURL)) })
	}
	for _, n := range req.GetResourceNamesUnsubscribe() {
		if !u.wants(n) {
			delete(s.nacks, rejected{t, n})
		}
	}
	if len(u.names) > maxNames {
		return status.Errorf(codes.ResourceExhausted, "more than %d names subscribed of %s", maxNames, t)
	}
	return nil
}

func rank(typeURL string) int {
	if i := slices.Index(resource.Types, typeURL); i >= 0 {
		return i
	}
	return len(resource.Types)
}

func (s *session) pending() bool { return slices.ContainsFunc(s.ordered, (*subscription).pending) }

// due returns the responses to send now: additions by type, then removals in the reverse order. If some are held back, it also returns when to ask again at
// the latest. Changes that arrive while the stream's sender is blocked are merged, so no queue grows.
func (s *session) due(now time.Time) (out []response, again time.Time, err error) {
	if !s.class.served {
		return nil, again, nil
	}
	p := pacer{session: s, now: now}
	send := func(u *subscription, whole response) {
		for r := range p.split(whole) {
			s.nonces++
			r.nonce = strconv.FormatUint(s.nonces, 10)
			if u.expect(r, now); u.owed > maxOwed {
				err = fmt.Errorf("more than %d resources of %s are not acknowledged", maxOwed, u.typeURL)
			}
			out = append(out, r)
		}
	}
	add := func(u *subscription) {
		warming := p.warming(u)
		first, due := u.additions(s.class.set, func(r *resource.Resource) bool { return p.waits(u, r, warming) })
		if due {
			send(u, first)
		}
		for _, r := range u.retries(s.class.set, first.resources) {
			send(u, r)
		}
	}
	for _, u := range s.ordered {
		if !u.pending() || p.collects(u) {
			continue
		}
		if routes := p.awaitedRoutes(u); routes != nil {
			add(routes)
		}
		add(u)
	}
	for _, u := range slices.Backward(s.ordered) {
		if len(u.stale) > 0 {
			keeps := p.keeps(u)
			waits := func(name string) bool { return (keeps || p.lingers(u, name)) && p.delays(u, name) }
			if r := u.removals(s.class.set, waits); len(r.removed) > 0 {
				send(u, r)
			}
		}
		maps.DeleteFunc(u.waiting, func(name string, _ time.Time) bool { _, stale := u.stale[name]; return !stale })
	}
	return out, p.again, err
}

// settled reports whether the client has acknowledged everything that it asked for and refused nothing.
func (s *session) settled() bool {
	return s.class.served && len(s.nacks) == 0 && len(s.ordered) > 0 && !s.pending() && !s.awaitsAnswer()
}

func (s *session) awaitsAnswer() bool {
	return slices.ContainsFunc(s.ordered, func(u *subscription) bool { return len(u.unanswered) > 0 })
}

package serve

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/gateway/xds/resource"
	"github.com/hanse-mesh/hanse/internal/clock"
)

// patience bounds the time for which a resource or its removal waits for others. A new cluster warms until it has its endpoints and secrets, and for one DNS lookup or health check of a second.
// Longer waits have another cause, and must not keep a policy from taking effect.
const patience = 5 * time.Second

// maxScanned is the number of warming clusters that each listener and route is searched for. With more of them, all wait.
const maxScanned = 32

// pacer decides which responses an Envoy must not get yet. It makes before it breaks: no listener or route refers to a cluster before that is usable, and no
// cluster is removed while one may still refer to it. Its methods hold nothing back for a relay.
type pacer struct {
	*session
	now time.Time
	// held is set once an addition was held back, and again is the earliest end of a wait.
	held  bool
	again time.Time
}

// until reports whether a wait that began at some time lasts.
func (p *pacer) until(began time.Time) bool {
	end := began.Add(patience)
	if end.After(p.now) {
		p.again = clock.Sooner(p.again, end)
	}
	return end.After(p.now)
}

// delays reports whether a resource, or its removal, may be held back further. Clusters can keep coming that it would have to wait for.
func (p *pacer) delays(u *subscription, name string) bool {
	if u.waiting == nil {
		u.waiting = map[string]time.Time{}
	}
	u.waiting[name] = cmp.Or(u.waiting[name], p.now)
	return p.until(u.waiting[name])
}

// collects reports whether changes of listeners or routes are merged until the last response of their type is answered.
// For any change, Envoy goes through all filter chains of a listener, or all hosts of a route configuration: a second
// for a gateway with 1,000 services, and 90 ms for 3,000 hosts. Routes overtake listeners, whose present versions need
// them.
func (p *pacer) collects(u *subscription) bool {
	collects := p.paced && refersToClusters(u) && len(u.unanswered) > 0
	p.held = p.held || collects
	return collects
}

// awaitedRoutes returns the subscription of routes if it must be served before u; otherwise nil. A listener warms until
// it has its routes, and Envoy discards it if its next version arrives first. During a series of changes, no version
// would then become active, although Envoy acknowledges each.
func (p *pacer) awaitedRoutes(u *subscription) *subscription {
	routes := p.subscription(resource.RouteType)
	if !p.paced || u.typeURL != resource.ListenerType || routes == nil {
		return nil
	}
	for _, held := range routes.stale {
		if held == unknown {
			return routes
		}
	}
	return nil
}

// waits reports whether a resource refers to a cluster that is still warming. Envoy acknowledges clusters only once all are warm, and
// would fail the requests that it routes to a new one before that. A reference is found by the cluster's name among the bytes, whatever field holds it: a
// route's, a mirror's, an authorizer's or a TCP proxy's. Other resources, such as the routes with a port's policies, do not wait.
func (p *pacer) waits(u *subscription, r *resource.Resource, warming []string) bool {
	waits := len(warming) > maxScanned || slices.ContainsFunc(warming, func(name string) bool { return bytes.Contains(r.Body.GetValue(), []byte(name)) })
	waits = waits && p.delays(u, r.Name)
	p.held = p.held || waits
	return waits
}

// warming returns the names of the clusters for which the resources of a subscription may have to wait.
func (p *pacer) warming(u *subscription) (names []string) {
	if clusters := p.subscription(resource.ClusterType); p.paced && clusters != nil && refersToClusters(u) {
		for _, r := range clusters.unanswered {
			if len(r.warming) > 0 && p.until(r.sent) {
				names = append(names, r.warming...)
			}
		}
	}
	return names
}

func refersToClusters(u *subscription) bool {
	return u.typeURL == resource.ListenerType || u.typeURL == resource.RouteType
}

// keeps reports whether the removals of a type must wait: for all additions, and those of clusters and what these use until Envoy has answered for its new
// listeners and routes. After a reconnect it has yet to ask for these.
func (p *pacer) keeps(u *subscription) bool {
	if p.held || !p.paced || refersToClusters(u) {
		return p.held
	}
	for _, t := range []string{resource.ListenerType, resource.RouteType} {
		switch referring := p.subscription(t); {
		case referring == nil:
			if slices.ContainsFunc(p.class.set, func(l resource.Set) bool { return len(l[t]) > 0 }) &&
				p.until(p.began) {
				return true
			}
		case len(referring.unanswered) > 0:
			return true
		}
	}
	return false
}

// lingers reports whether the removal of a resource waits for as long as it may. Envoy resets the checks in flight to an authorizer when it removes the cluster,
// and does not report when the last one has ended.
func (p *pacer) lingers(u *subscription, name string) bool {
	return p.paced && u.typeURL == resource.ClusterType && strings.HasPrefix(name, resource.AuthorizerPrefix)
}

// split gives each secret a response of its own. Envoy acknowledges a rejected secret when it is sent again, so the halves of a rejected response would all
// pass for accepted.
func (p *pacer) split(r response) iter.Seq[response] {
	return func(yield func(response) bool) {
		for ; p.paced && r.typeURL == resource.SecretType && len(r.resources) > 1; r.resources = r.resources[1:] {
			if !yield(response{typeURL: r.typeURL, resources: r.resources[:1]}) {
				return
			}
		}
		yield(r)
	}
}

package serve

import (
	"maps"
	"slices"
	"sync"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"

	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// everything is the name that subscribes to all resources of a type.
const everything = "*"

// The entries of subscription.stale that are no versions.
const (
	// missing stands for a resource that the client does not have.
	missing = ""
	// unknown stands for one that needs a response even when nothing differs: it is newly subscribed, or subscribed again.
	unknown = "\x00"
)

// subscription holds the names of one type that a stream has asked for, and what its client has. The cache's lock guards it.
//
// It stores only how the client differs from its class's set, so a stream that is up to date needs no memory per resource. What a client has rejected counts
// as held: only another version is worth sending.
type subscription struct {
	typeURL  string
	wildcard bool
	names    map[string]struct{}
	// stale has the client's version of each resource that may differ from the set's.
	stale map[string]string
	// fresh is set until the first response: the client has nothing but what stale lists. Under a wildcard a response is due then, even an empty one.
	fresh bool
	// retry are groups of names, most of them out of rejected responses, each to be sent in a response of its own.
	retry [][]string
	// unanswered are the responses that the client has neither acknowledged nor rejected, oldest first. owed counts them and their names.
	unanswered []receipt
	owed       int
	// waiting has the time since which each name in stale has been held back.
	waiting map[string]time.Time
}

// response is the content of a DeltaDiscoveryResponse.
type response struct {
	typeURL, nonce string
	resources      []*resource.Resource
	removed        []string
	// warming are the names of the clusters among resources that are new to the client.
	warming []string
	// identifier is the control plane's. more is set when further responses of the same change follow.
	identifier string
	more       bool
}

// receipt is what is kept of a response until the client answers. It has no resource, so that a client that never does keeps no old version in memory.
type receipt struct {
	nonce                   string
	names, removed, warming []string
	// version is that of the only resource of a response; empty for other responses.
	version string
	sent    time.Time
}

func (r receipt) size() int { return 1 + len(r.names) + len(r.removed) }

// expect notes a response that awaits its answer.
func (u *subscription) expect(r response, now time.Time) {
	kept := receipt{nonce: r.nonce, names: make([]string, len(r.resources)), removed: r.removed, warming: r.warming, sent: now}
	for i, one := range r.resources {
		kept.names[i] = one.Name
	}
	if len(r.resources) == 1 {
		kept.version = r.resources[0].Version
	}
	u.unanswered, u.owed = append(u.unanswered, kept), u.owed+kept.size()
}

// newSubscription handles the first request of a type on a stream: resources that the client has already are not sent again if their version is still right,
// and are removed if they are gone.
func newSubscription(req *discovery.DeltaDiscoveryRequest) *subscription {
	named := req.GetResourceNamesSubscribe()
	u := &subscription{
		typeURL: req.GetTypeUrl(), wildcard: len(named) == 0 || slices.Contains(named, everything), fresh: true,
		names: map[string]struct{}{}, stale: req.GetInitialResourceVersions(),
	}
	for _, n := range named {
		if n == everything {
			continue
		}
		if u.names[n] = struct{}{}; u.stale[n] == missing {
			u.hold(n, unknown)
		}
	}
	u.forgetUnwanted()
	return u
}

// change handles a later request: names that are subscribed again are sent again, because the client may have dropped them.
func (u *subscription) change(req *discovery.DeltaDiscoveryRequest, set resource.Layers) {
	for _, n := range req.GetResourceNamesSubscribe() {
		switch {
		case n != everything:
			u.names[n] = struct{}{}
			u.hold(n, unknown)
		case !u.wildcard && !u.fresh:
			for held := range u.names {
				u.mark([]change{{name: held}}, set)
			}
			fallthrough
		case !u.wildcard:
			u.wildcard, u.fresh = true, true
		}
	}
	dropped := req.GetResourceNamesUnsubscribe()
	u.wildcard = u.wildcard && !slices.Contains(dropped, everything)
	for _, n := range dropped {
		if _, named := u.names[n]; named && u.wildcard {
			// The client cannot know whether "*" still covers the name: it must be told.
			u.hold(n, unknown)
		}
		delete(u.names, n)
	}
	if len(dropped) > 0 {
		u.forgetUnwanted()
	}
}

// spareMaps holds empty maps for subscription.stale. A change needs one for each stream, until its response is sent.
var spareMaps = sync.Pool{New: func() any { return map[string]string{} }}

func (u *subscription) hold(name, version string) {
	if u.stale == nil {
		u.stale = spareMaps.Get().(map[string]string)
	}
	u.stale[name] = version
}

func (u *subscription) forgetUnwanted() {
	maps.DeleteFunc(u.stale, func(n, _ string) bool { return !u.wants(n) })
}

func (u *subscription) wants(name string) bool {
	_, named := u.names[name]
	return u.wildcard || named
}

// mark notes that some resources are about to differ from their versions in a set.
func (u *subscription) mark(changes []change, before resource.Layers) {
	for _, c := range changes {
		if _, stale := u.stale[c.name]; stale || !u.wants(c.name) {
			continue
		}
		if c.was == nil {
			c.was = before.Find(u.typeURL, c.name)
		}
		if c.was == nil {
			u.hold(c.name, missing)
		} else {
			u.hold(c.name, c.was.Version)
		}
	}
}

func (u *subscription) pending() bool { return u.fresh || len(u.stale) > 0 || len(u.retry) > 0 }

// additions returns what must be sent before any removal: changed resources, and the newly subscribed names that do not exist. It reports whether a response is
// due, which may be empty. The names that stay in stale are to be removed, or are held back by wait.
func (u *subscription) additions(set resource.Layers, wait func(*resource.Resource) bool) (out response, due bool) {
	out.typeURL, due = u.typeURL, u.fresh && u.wildcard
	add := func(r *resource.Resource, held string) {
		if wait(r) {
			u.hold(r.Name, held)
			return
		}
		out.resources = append(out.resources, r)
		if held == missing && u.typeURL == resource.ClusterType {
			out.warming = append(out.warming, r.Name)
		}
	}
	stale := u.stale
	u.stale, u.fresh = nil, false
	if due {
		for _, r := range set.Of(u.typeURL) {
			if _, listed := stale[r.Name]; !listed {
				add(r, missing)
			}
		}
	}
	for n, held := range stale {
		switch r := set.Find(u.typeURL, n); {
		case r != nil && r.Version != held:
			add(r, held)
		case r == nil && held == unknown:
			out.removed = append(out.removed, n)
		case r == nil && held != missing:
			u.hold(n, held)
		}
	}
	if len(stale) > 0 {
		out.resources = resource.Sorted(out.resources)
		slices.Sort(out.removed)
	}
	if len(stale) == 1 {
		clear(stale)
		spareMaps.Put(stale)
	}
	return out, due || len(out.resources)+len(out.removed) > 0
}

// removals takes the names out of stale that the set does not have, unless they are held back by wait.
func (u *subscription) removals(set resource.Layers, wait func(name string) bool) response {
	out := response{typeURL: u.typeURL}
	for _, n := range slices.Sorted(maps.Keys(u.stale)) {
		if set.Find(u.typeURL, n) == nil && !wait(n) {
			out.removed = append(out.removed, n)
			delete(u.stale, n)
		}
	}
	if len(u.stale) == 0 {
		u.stale = nil
	}
	return out
}

// rejected queues the resources of a rejected response to be sent once more in two halves, until each rejected resource is alone: a client may drop a
// whole response for one bad resource in it.
func (u *subscription) rejected(r receipt) {
	if half := len(r.names) / 2; half > 0 {
		u.retry = append(u.retry, r.names[:half], r.names[half:])
	}
}

// retries returns the groups to send again, without the resources that have vanished since, or that are about to be sent anyway.
func (u *subscription) retries(set resource.Layers, sent []*resource.Resource) (out []response) {
	for _, group := range u.retry {
		again := response{typeURL: u.typeURL}
		for _, n := range group {
			_, stale := u.stale[n]
			if r := set.Find(u.typeURL, n); r != nil && u.wants(n) && !stale && !slices.Contains(sent, r) {
				again.resources = append(again.resources, r)
			}
		}
		if len(again.resources) > 0 {
			out = append(out, again)
		}
	}
	u.retry = nil
	return out
}

package monitor

import (
	"maps"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/api/policy/lint"
	"github.com/hanse-mesh/hanse/federation/catalog"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/federation/view"
)

// indexes make a write's warnings independent of the numbers of policies and services.
type indexes struct {
	all policyIndex

	catalogMu sync.Mutex
	catalog   lint.Catalog
	// origins are the feeds that the catalog was made of. It is not made again before rested.
	origins map[model.ClusterName]catalog.Origin
	rested  time.Time
}

// Policies returns the decoded policies of a state. Only those are decoded that have changed since the last call.
func (m *Monitor) Policies(at *state.View) policy.Set { return m.indexes.all.at(at) }

// policyIndex holds the decoded policies of the newest state that was asked for.
type policyIndex struct {
	mu       sync.Mutex
	policies view.Policies
}

func (x *policyIndex) at(at *state.View) policy.Set {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.policies.State == at {
		return x.policies.Set
	}
	next := x.policies.At(at)
	if x.policies.State == nil || at.Index >= x.policies.State.Index {
		x.policies = next
	}
	return next.Set
}

// Federation returns the context for linting documents that are about to be added to a state or, if none are given, any document.
func (m *Monitor) Federation(at *state.View, given ...policy.Document) lint.Federation {
	v := m.At(at)
	published := v.Published()
	indexed := m.catalog(v, published)
	out := lint.Federation{Catalog: indexed, Policies: m.Policies(at).With(given...), Clusters: []lint.Cluster{}}
	for _, c := range at.ClusterList() {
		// The agent may have its session at any node, but all of them know the age of its feed.
		feed, heard := published[c.Name]
		silent := !heard || m.Live.Feed(feed).Age > view.SilentAfter
		out.Clusters = append(out.Clusters, lint.Cluster{Cluster: c, Disconnected: silent})
	}
	return out
}

// catalog indexes the catalog again if a feed has changed. Feeds may change all the time, so this takes at most a share of a processor, like the looks:
// in a federation of 10,000 services, warnings may be based on a catalog that is a second old.
func (m *Monitor) catalog(v *view.View, published map[model.ClusterName]catalog.Origin) lint.Catalog {
	x := &m.indexes
	x.catalogMu.Lock()
	defer x.catalogMu.Unlock()
	same := func(a, b catalog.Origin) bool { return a.Version == b.Version && a.Instance == b.Instance }
	if began := m.Clock.Now(); x.origins == nil || !began.Before(x.rested) && !maps.EqualFunc(x.origins, published, same) {
		x.catalog = v.Index()
		x.origins = published
		x.rested = began.Add(min(lookShare*m.Clock.Now().Sub(began), lookIdle))
	}
	return x.catalog
}

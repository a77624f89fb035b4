package site

import (
	"bytes"
	"maps"
	"reflect"
	"time"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// settleTime is the time that a node has to tell of all clusters, and to catch up with this agent before that is reported.
const settleTime = 30 * time.Second

// sessionState is the progress of the current session with a federation node.
type sessionState struct {
	// since is the start of the session; zero while there is none.
	since time.Time
	// heard are the clusters that the node has told of, or was asked for.
	heard map[model.ClusterName]bool
	// revocations are the last lists that the node has sent.
	revocations map[model.ClusterName]model.Revocations
	// past is the newest state that the node has told while it is older than the one in force, since pastSince; nil if there is none.
	past      *state.View
	pastSince time.Time
	// sameRules is true if past has the export and import rules that are in force.
	sameRules bool
	// ignored are the members whose records the node has sent while they could not be taken from it.
	ignored map[model.ClusterName]bool
}

// lasted reports whether there is a session of at least some age.
func (s *sessionState) lasted(d time.Duration, now time.Time) bool {
	return !s.since.IsZero() && now.Sub(s.since) >= d
}

// toldState is a replicated state as a node at an address tells it.
type toldState struct {
	view  *state.View
	proto *hansev1.State
	from  string
}

// Connected begins or ends what is known of a session. Its end changes nothing of what is known of the federation.
func (c *Core) Connected(_ string, connected bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.session = sessionState{}
	if connected {
		c.session = sessionState{since: c.cfg.Clock.Now(), heard: map[model.ClusterName]bool{}, revocations: map[model.ClusterName]model.Revocations{}}
	}
	c.changed()
}

// State takes the federation's replicated state. An older one than that in force is never followed, however long it lasts: it may lack a removal or a
// Deny policy. A restored federation continues at a higher index, so it needs no exception.
func (c *Core) State(p *hansev1.State) {
	defer c.requestIgnored()
	c.mu.Lock()
	before := state.Decoded{View: c.view, Proto: c.viewProto}
	c.mu.Unlock()
	p, keptOut := withoutRemoved(p, before.View, c.cfg.Member.Cluster)
	next, keptWriters, err := keepingWriters(before, p)
	v := next.View
	told := toldState{v, next.Proto, c.out.Uplink.Address()}
	c.mu.Lock()
	if c.stateFailure = err; err != nil {
		c.mu.Unlock()
		c.cfg.Logger.Error(unreadableState, "error", err)
		return
	}
	if c.view != nil && v.Index < c.view.Index {
		c.waitFor(v)
		c.mu.Unlock()
		return
	}
	if c.view != nil && c.lacksPolicies(p) && !c.lacksPolicies(c.viewProto) {
		// It would remove routes that the next state brings back.
		c.mu.Unlock()
		return
	}
	c.session.past, c.keptOut, c.keptWriters = nil, keptOut, keptWriters
	c.adopt(told)
	c.mu.Unlock()
	c.passOn(told)
}

// adopt puts a state in force; c.mu is held.
func (c *Core) adopt(s toldState) {
	before := c.view
	c.view, c.viewProto, c.viewFrom = s.view, s.proto, s.from
	c.received.Reach(s.view.Index, c.cfg.Clock.Now())
	c.forgetEnded(s.view.EndedCAs)
	c.bindBundles()
	imported := importedBy(c.policies)
	c.readPolicies(before)
	c.changed(CacheFile)
	// Most states differ in other policies only. They keep the lists of rules, by which all records would be judged again.
	rules, takes := s.view.ExportList(), s.view.ImportList()
	if before != nil && reflect.DeepEqual([]any{before.Clusters, c.rules, c.takes, imported}, []any{s.view.Clusters, rules, takes, importedBy(c.policies)}) {
		return
	}
	c.rules, c.takes = rules, takes
	c.termChanges++
	for name, m := range s.view.Clusters {
		if before == nil || string(before.Clusters[name].AgentKey) != string(m.AgentKey) || string(before.Clusters[name].NextAgentKey) != string(m.NextAgentKey) {
			c.imports.Reverify(name)
		}
	}
	c.imports.Recheck()
	c.news()
}

// importedBy returns what FederationState and the virtual addresses depend on of the policies.
func importedBy(p *policy.Enforced) []any {
	if p == nil {
		return nil
	}
	return []any{p.External, routeEnds(p)}
}

// readPolicies decodes the policies that differ from those of the state before; c.mu is held.
func (c *Core) readPolicies(before *state.View) {
	known := c.policies
	if before != nil {
		changed := expiryOptional(before) != expiryOptional(c.view)
		for ref := range c.view.Documents.Changed(before.Documents) {
			changed = changed || !bytes.Equal(before.Documents.At(ref), c.view.Documents.At(ref))
			// A document that was created again may have its old text, but has lost the precedence of its age.
			if was, is := before.Created.At(ref), c.view.Created.At(ref); was != is && was != 0 && is != 0 {
				known, changed = nil, true
			}
		}
		if !changed {
			return
		}
	}
	read := known.Next(maps.Collect(c.view.Documents.All()), maps.Collect(c.view.Created.All())).Succeeds(c.policies)
	read.ExpiryOptional = expiryOptional(c.view)
	c.policies = &read
	c.wantKeys()
	c.provideKeys()
	c.readForeign()
	if c.cfg.Policies != nil {
		c.cfg.Policies(c.policies)
	}
}

// passOn tells others of a state that was put in force.
func (c *Core) passOn(s toldState) {
	// A restored federation lists no CA until its first node has announced its own. Meanwhile the list in force keeps removed nodes out.
	if restored := state.Generation(s.view.Index) > 0; c.out.Authorities != nil && (!restored || len(s.view.Issuing()) > 0) {
		c.out.Authorities(identity.Authorities{
			Roots: [][]byte{s.view.Root}, Issuing: s.view.Issuing(), Retired: s.view.Retired, Since: s.view.AuthoritiesSince, Complete: s.view.AllAnnounced(),
			Index: s.view.Index, Nodes: s.view.Names(model.KindNode),
		})
	}
	if c.out.Member != nil {
		c.out.Member(s.view.Clusters[c.cfg.Member.Cluster])
	}
	for trustDomain, b := range s.view.Bundles {
		c.offerBundle(trustDomain, b, s.from)
	}
}

// settle asks the node for the clusters that it should have told of: what they withdrew while this agent was away, nobody else says.
// It returns when to look again; zero is never.
func (c *Core) settle(now time.Time) time.Time {
	c.mu.Lock()
	s := &c.session
	if s.past != nil {
		c.mu.Unlock()
		return time.Time{}
	}
	var ask []model.ClusterName
	due := s.since.Add(settleTime)
	if s.since.IsZero() {
		due = time.Time{}
	} else if !now.Before(due) {
		due = time.Time{}
		for origin := range c.imports.Each {
			if !s.heard[origin.Origin] {
				s.heard[origin.Origin] = true
				ask = append(ask, origin.Origin)
			}
		}
		c.noteCurrent()
	}
	c.mu.Unlock()
	for _, origin := range ask {
		c.out.Uplink.Resync(origin)
	}
	return due
}

// Import takes another cluster's records.
func (c *Core) Import(b model.Batch) (gap bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if b.Origin == c.cfg.Member.Cluster {
		return false
	}
	if !c.heeds(b.Origin) {
		c.noteIgnored(b.Origin)
		return false
	}
	c.noteHeard(b.Origin)
	offers := c.imports.Offers()
	changed, gap, err := c.imports.Apply(b, c.cfg.Clock.Now())
	if gap {
		delete(c.session.heard, b.Origin)
	}
	c.noteCurrent()
	if err != nil {
		c.cfg.Logger.Warn("imported records refused", "cluster", b.Origin, "error", err)
	}
	if c.imports.Offers() != offers {
		c.news()
	}
	switch {
	case changed:
		c.changed(CacheFile)
	case c.stale[b.Origin]:
		// A sign of life may be all that it needs.
		c.changed()
	}
	return gap
}

// OriginDropped forgets a cluster that this one may not see any more.
func (c *Core) OriginDropped(origin model.ClusterName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.heeds(origin) {
		c.noteIgnored(origin)
		return
	}
	c.noteHeard(origin)
	c.noteCurrent()
	if c.imports.Drop(origin, c.cfg.Clock.Now()) {
		c.news()
		c.changed(CacheFile)
	}
}

// noteCurrent notes when everything has been heard that matters here, or had its time; c.mu is held.
func (c *Core) noteCurrent() {
	if c.current || c.view == nil || c.session.since.IsZero() || !c.allHeard(c.session.heard, c.cfg.Clock.Now()) {
		return
	}
	c.current = true
	c.news()
}

// allHeard reports whether those that were heard are all members that open something to this cluster, or whether the others have had their time
// in the session that stands; c.mu is held, and c.view known.
func (c *Core) allHeard(heard map[model.ClusterName]bool, now time.Time) bool {
	if !c.session.since.IsZero() && !now.Before(c.session.since.Add(settleTime)) {
		return true
	}
	for name, m := range c.view.Clusters {
		if name != c.cfg.Member.Cluster && policy.ExportsAnything(c.rules, m, c.cfg.Member.Cluster) && !heard[name] {
			return false
		}
	}
	return true
}

// noteHeard notes that the node has told of a cluster; c.mu is held.
func (c *Core) noteHeard(origin model.ClusterName) {
	if c.session.heard != nil {
		c.session.heard[origin] = true
	}
}

package site

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/api/codec"
	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/state"
)

// waitFor notes a state that is older than the one in force; c.mu is held.
func (c *Core) waitFor(past *state.View) {
	s := &c.session
	if s.past == nil {
		s.pastSince = c.cfg.Clock.Now()
		c.cfg.Logger.Info("the node lags behind what this agent knows; waiting for it", "index", past.Index, "known", c.view.Index)
	}
	s.past, s.sameRules = past, reflect.DeepEqual(past.ExportList(), c.rules) && reflect.DeepEqual(past.ImportList(), c.takes)
	c.changed()
}

// Heeds reports whether the records of a cluster are taken from the node of this session.
func (c *Core) Heeds(origin model.ClusterName) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.heeds(origin)
}

// heeds is Heeds with the lock held. A node that lags filters records by its older state, so they are taken only if that makes no difference. Mostly it makes
// none, and failover keeps working while the only node that is left lacks some changes.
func (c *Core) heeds(origin model.ClusterName) bool {
	past := c.session.past
	if past == nil {
		return !slices.Contains(c.keptOut, origin)
	}
	then, member := past.Clusters[origin]
	return c.session.sameRules && member && reflect.DeepEqual(then, c.view.Clusters[origin])
}

// noteIgnored notes that a message about a cluster was not taken; c.mu is held, and c.view known.
func (c *Core) noteIgnored(origin model.ClusterName) {
	if _, member := c.view.Clusters[origin]; !member {
		return
	}
	if c.session.ignored == nil {
		c.session.ignored = map[model.ClusterName]bool{}
	}
	c.session.ignored[origin] = true
}

// requestIgnored asks the node for the ignored clusters whose records can now be taken. The node assumes that the agent
// has them, and the versions would show no gap if only the rules that filter them have changed.
func (c *Core) requestIgnored() {
	var due []model.ClusterName
	c.mu.Lock()
	for origin := range c.session.ignored {
		if c.heeds(origin) {
			due = append(due, origin)
			delete(c.session.ignored, origin)
		}
	}
	c.mu.Unlock()
	// The simulation needs a fixed order.
	slices.Sort(due)
	for _, origin := range due {
		c.out.Uplink.Resync(origin)
	}
}

// withoutRemoved returns a state without the memberships that are known to have ended, and their names. An incarnation is the index of a join: a
// member that had joined by the known state's index, and is not in that state, was removed, and only a restore can have brought it back. Whoever is
// admitted again on purpose has a later incarnation. The state in force is the result, so the knowledge lasts without a list of its own.
func withoutRemoved(p *hansev1.State, known *state.View, self model.ClusterName) (*hansev1.State, []model.ClusterName) {
	if known == nil || state.Generation(p.GetIndex()) == 0 {
		return p, nil
	}
	removed := func(m *hansev1.Cluster) bool {
		name := model.ClusterName(m.GetName())
		return name != self && m.GetIncarnation() <= known.Index && known.Clusters[name].Incarnation != m.GetIncarnation()
	}
	var names []model.ClusterName
	domains := map[string]bool{}
	for _, m := range p.GetClusters() {
		if removed(m) {
			names, domains[m.GetTrustDomain()] = append(names, model.ClusterName(m.GetName())), true
		}
	}
	if len(names) == 0 {
		return p, nil
	}
	out := proto.CloneOf(p)
	// Shared policies are not decoded again.
	out.Policies = p.GetPolicies()
	out.Clusters = slices.DeleteFunc(out.Clusters, removed)
	out.Bundles = slices.DeleteFunc(out.Bundles, func(b *hansev1.SignedBundle) bool {
		content, err := codec.UnmarshalBundle(b.GetStatement())
		return err == nil && domains[content.TrustDomain]
	})
	return out, names
}

// laggingProblems reports what the agent does not take from the federation because it knows better; c.mu is held.
func (c *Core) laggingProblems() []model.SiteProblem {
	out := c.writerProblems()
	for _, name := range c.keptOut {
		out = append(out, model.SiteProblem{
			Code: model.ProblemRemovalKept, Subject: model.ClusterSubject(name),
			Text: fmt.Sprintf("cluster %s was removed, and a restore made it a member again; "+
				"this cluster still excludes it", name),
		})
	}
	if s := c.session; s.past != nil && c.cfg.Clock.Now().Sub(s.pastSince) >= settleTime {
		out = append(out, model.SiteProblem{
			Code: model.ProblemStateOlder, Subject: model.ClusterSubject(c.cfg.Member.Cluster),
			Text: fmt.Sprintf("its node has an older state than the agent (index %d): the agent keeps its current members and policies, and ignores updates", c.view.Index),
		})
	}
	if c.cfg.Clock.Now().Sub(c.proxyAhead) < proxyAheadShown {
		out = append(out, model.SiteProblem{
			Code: model.ProblemStateOlder, Subject: model.ClusterSubject(c.cfg.Member.Cluster),
			Text: "proxies have seen a newer state of the federation than their agent has, and keep their configuration",
		})
	}
	return out
}

// proxyAheadShown is the duration of the report about a rejected proxy, which retries every second.
const proxyAheadShown = 3 * time.Second

// markFormat is the form of a mark: the time of the cluster's join, which tells its federations apart, an index, and the number of the newest revocation
// list, which a mark of format 3 or earlier lacks.
const markFormat = "%d/%d/%d"

// Mark names the state in force, for proxies to remember and present to Reaches; it is empty before any.
func (c *Core) Mark() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.view == nil {
		return ""
	}
	return fmt.Sprintf(markFormat, c.own().JoinedAt.UnixMilli(), c.view.Index, c.newestList)
}

// Reaches returns the index from which on a configuration is no step back for a proxy with a mark, or an error if the state in force is older. That is so
// after the agent's directory was restored from a copy, until a node has told the present state.
func (c *Core) Reaches(mark string) (uint64, error) {
	var joined int64
	var index, list uint64
	if n, _ := fmt.Sscanf(mark, markFormat, &joined, &index, &list); n < 2 {
		return 0, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.view != nil && joined != c.own().JoinedAt.UnixMilli():
		return 0, nil
	case c.view == nil || c.view.Index < index:
		c.proxyAhead = c.cfg.Clock.Now()
		return 0, fmt.Errorf("the proxy has seen the federation's state at index %d, and this agent has an older one: the proxy keeps its configuration until the agent reaches a node", index)
	case c.newestList < list && !c.session.lasted(settleTime, c.cfg.Clock.Now()):
		c.proxyAhead = c.cfg.Clock.Now()
		return 0, errors.New("the proxy has seen newer revocations than this agent has: the proxy keeps its configuration until the agent gets them from a node")
	}
	return index, nil
}

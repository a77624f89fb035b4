package site

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// revokedIn returns the active revocations of the bundles' trust domains, which are sorted; c.mu is held.
func (c *Core) revokedIn(bundles []model.Bundle) map[string]snapshot.Revoked {
	var out map[string]snapshot.Revoked
	for name, h := range c.revocations {
		i, trusted := slices.BinarySearchFunc(bundles, h.TrustDomain, func(b model.Bundle, d string) int { return strings.Compare(b.TrustDomain, d) })
		if !trusted || name != c.cfg.Member.Cluster && c.memberOf(name).TrustDomain != h.TrustDomain {
			continue
		}
		if revoked := h.under(c.memberOf(name).Incarnation, bundles[i], c.cfg.Clock.Now()).revoked; len(revoked.Workloads) > 0 {
			if out == nil {
				out = map[string]snapshot.Revoked{}
			}
			out[h.TrustDomain] = revoked
		}
	}
	return out
}

// TakeRevocations verifies the revocation records of a member and those that it relays. The lists of other clusters are put in force. The site's own are only
// returned: its registry decides about them.
func (c *Core) TakeRevocations(b model.Batch) (own []model.Revocations, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l, relayed, err := c.readRevocations(b.Origin, b.Upserts, true)
	if err != nil {
		return nil, err
	}
	if c.session.revocations != nil {
		c.session.revocations[b.Origin] = l.List
	}
	own = c.holdRevocations(b.Origin, l)
	for origin, records := range relayedLists(relayed) {
		// The origin may have left, or changed its key, since it signed them.
		if l, _, err := c.readRevocations(origin, records, false); err == nil {
			own = append(own, c.holdRevocations(origin, l)...)
		}
	}
	return own, nil
}

// readRevocations verifies and joins the parts of a list. Unless they are direct from their origin, those that it has relayed itself are absent. c.mu is held.
func (c *Core) readRevocations(origin model.ClusterName, records []model.SignedRecord, direct bool) (l revocationList, relayed []model.SignedRecord, err error) {
	parts := make([]model.RevocationPart, len(records))
	for i, signed := range records {
		r, err := c.verify(origin, signed)
		if err != nil {
			return l, nil, err
		}
		if r.Revocations == nil {
			return l, nil, fmt.Errorf("record %q of %s is not a list of revocations", signed.Key, origin)
		}
		if parts[i], l.Incarnation = *r.Revocations, r.Version.Incarnation; !direct {
			parts[i].Parts = uint32(len(records))
		}
		if parts[i].Relayed != nil {
			relayed = append(relayed, *parts[i].Relayed)
		} else {
			l.Records = append(l.Records, signed)
		}
	}
	l.List, err = codec.JoinRevocations(parts)
	return l, relayed, err
}

// holdRevocations puts another cluster's list in force, and returns the site's own; c.mu is held.
func (c *Core) holdRevocations(origin model.ClusterName, l revocationList) (own []model.Revocations) {
	m, h := c.memberOf(origin), c.revocations[origin]
	switch {
	case origin == c.cfg.Member.Cluster:
		return []model.Revocations{l.List}
	case l.Incarnation != m.Incarnation || l.List.Number == 0:
		return nil
	case h == nil || h.TrustDomain != m.TrustDomain:
		c.revocations[origin] = &heldRevocations{TrustDomain: m.TrustDomain, revocationList: l, Unverified: true}
	case !h.add(l):
		return nil
	}
	// Replaced lists go at once, so that replayed ones cannot crowd out others.
	if e, held := c.bundles.Get(m.TrustDomain); held {
		c.revocations[origin].under(m.Incarnation, e.Bundle, c.cfg.Clock.Now())
	}
	c.newestList = max(c.newestList, l.List.Number)
	c.changed(CacheFile)
	return nil
}

// revocationProblems reports the revocations that their clusters have lost; c.mu is held.
func (c *Core) revocationProblems() (out []model.SiteProblem) {
	for name, h := range c.revocations {
		if kept := h.derived.kept; len(kept) > 0 && c.trusted(h.TrustDomain) {
			out = append(out, model.SiteProblem{
				Code: model.ProblemRevocationKept, Subject: model.ClusterSubject(name),
				Text: fmt.Sprintf("cluster %s no longer lists the revocation of %s; this cluster still enforces it",
					name, model.Few(kept, 5)),
			})
		}
	}
	return out
}

// RevocationsOf returns the number of the list of a cluster's revocations that the site enforces; 0 if there is none.
func (c *Core) RevocationsOf(cluster model.ClusterName) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	h := c.revocations[cluster]
	if h == nil {
		return 0
	}
	// Without a bundle all of the cluster's certificates are rejected.
	if e, held := c.bundles.Get(h.TrustDomain); held && e.Of(c.memberOf(cluster)) {
		return h.under(c.memberOf(cluster).Incarnation, e.Bundle, c.cfg.Clock.Now()).number
	}
	return h.List.Number
}

// SessionsEndedBy returns an upper bound of the TCP sessions, among some open calls of this site, that a revocation in a cluster closes: those to every service
// that the cluster's workloads may call.
func (c *Core) SessionsEndedBy(cluster model.ClusterName, s *snapshot.Snapshot, open []model.OpenCalls) (sessions uint64) {
	withSessions := map[string]model.ServiceKey{}
	for _, p := range s.Services {
		if k := p.Service.Parent(); p.Port.Protocol.HasSessions() && p.External == nil {
			withSessions[k.Namespace+"/"+k.Name] = k
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.view == nil {
		return 0
	}
	for _, o := range open {
		k, counts := withSessions[o.Service]
		// The Envoy of a caller may not know which cluster serves a session.
		if counts && (cmp.Or(o.ServingCluster, cluster) == cluster || slices.Contains(authz.Callers(c.rules, c.view.Clusters, o.ServingCluster, k), c.memberOf(cluster).TrustDomain)) {
			sessions += uint64(o.Open)
		}
	}
	return sessions
}

// withRevocations inserts the records of the site's revocations among others, which are sorted by key; c.mu is held.
func (c *Core) withRevocations(records []model.Record) []model.Record {
	own := c.withRelayed(c.facts.revocations)
	if len(own) == 0 {
		return records
	}
	parts := make([]model.Record, len(own))
	for i := range parts {
		parts[i] = model.Record{Cluster: c.cfg.Member.Cluster, Revocations: &own[i]}
	}
	at, _ := slices.BinarySearchFunc(records, parts[0].Key(), func(r model.Record, key string) int { return strings.Compare(r.Key(), key) })
	return slices.Insert(records, at, parts...)
}

// othersRevocations returns what the cache keeps: the lists of the other clusters whose bundles are held, which may join again with the same CA. c.mu is held.
func (c *Core) othersRevocations() map[model.ClusterName]heldRevocations {
	out := map[model.ClusterName]heldRevocations{}
	for name, h := range c.revocations {
		if _, held := c.bundles.Get(h.TrustDomain); name != c.cfg.Member.Cluster && (held || c.trusted(h.TrustDomain)) {
			out[name] = *h
		}
	}
	return out
}

package site

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/trust/authz"
	"github.com/hanse-mesh/hanse/trust/bundle"
)

// heldRevocations is the newest list of one cluster. Only a newer list replaces it, never the absence of one: a node that has just started, or an agent that
// was restored from a backup, must not bring a workload back.
type heldRevocations struct {
	TrustDomain string            `json:"trustDomain"`
	Incarnation uint64            `json:"incarnation"`
	List        model.Revocations `json:"list"`

	// revoked is the list as Envoys get it, and signed whether the CA has signed it; both were derived for roots.
	roots   [][]byte
	revoked snapshot.Revoked
	signed  bool
}

// under derives the list's CRLs for a bundle. A list that its CA has not signed is that of a former CA, whose names mean other workloads.
func (h *heldRevocations) under(b model.Bundle) (snapshot.Revoked, bool) {
	if !reflect.DeepEqual(h.roots, b.Roots) {
		crls, err := bundle.CRLs(b, h.List)
		if len(h.List.Serials()) == 0 {
			crls = nil
		}
		h.roots, h.revoked, h.signed = b.Roots, snapshot.Revoked{Workloads: h.List.Active(), CRLs: crls}, err == nil
	}
	return h.revoked, h.signed
}

// revokedIn returns the active revocations of the bundles' trust domains, which are sorted; c.mu is held.
func (c *Core) revokedIn(bundles []model.Bundle) map[string]snapshot.Revoked {
	var out map[string]snapshot.Revoked
	for name, h := range c.revocations {
		i, trusted := slices.BinarySearchFunc(bundles, h.TrustDomain, func(b model.Bundle, d string) int { return strings.Compare(b.TrustDomain, d) })
		if !trusted || name != c.cfg.Member.Cluster && c.memberOf(name).TrustDomain != h.TrustDomain {
			continue
		}
		if revoked, signed := h.under(bundles[i]); signed && len(revoked.Workloads) > 0 {
			if out == nil {
				out = map[string]snapshot.Revoked{}
			}
			out[h.TrustDomain] = revoked
		}
	}
	return out
}

// TakeRevocations verifies the revocation records of a member, and returns their list. That of another cluster is put in force if it is newer than the held one.
// The site's own is only returned: its registry decides about it.
func (c *Core) TakeRevocations(b model.Batch) (model.Revocations, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	parts := make([]model.RevocationPart, len(b.Upserts))
	var incarnation uint64
	for i, signed := range b.Upserts {
		r, err := c.verify(b.Origin, signed)
		if err != nil {
			return model.Revocations{}, err
		}
		if r.Revocations == nil {
			return model.Revocations{}, fmt.Errorf("record %q of %s is not a list of revocations", signed.Key, b.Origin)
		}
		parts[i], incarnation = *r.Revocations, r.Version.Incarnation
	}
	list, err := codec.JoinRevocations(parts)
	if err != nil || b.Origin == c.cfg.Member.Cluster {
		return list, err
	}
	m, held := c.memberOf(b.Origin), c.revocations[b.Origin]
	if incarnation == m.Incarnation && (held == nil || held.Incarnation != incarnation || list.Number > held.List.Number) {
		c.revocations[b.Origin] = &heldRevocations{TrustDomain: m.TrustDomain, Incarnation: incarnation, List: list}
		c.changed(CacheFile)
	}
	return list, nil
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
	if e, held := c.bundles.Get(h.TrustDomain); held {
		if _, signed := h.under(e.Bundle); !signed && e.Of(c.memberOf(cluster)) {
			return 0
		}
	}
	return h.List.Number
}

// SessionsEndedBy returns an upper bound of the TCP sessions, among some open calls of this site, that a revocation in a cluster closes: those to every service
// that the cluster's workloads may call.
func (c *Core) SessionsEndedBy(cluster model.ClusterName, s *snapshot.Snapshot, open []model.OpenCalls) (sessions uint64) {
	withSessions := map[string]model.ServiceKey{}
	for _, p := range s.Services {
		if k := p.Service; p.Port.Protocol.HasSessions() && p.External == nil {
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
	if len(c.facts.revocations) == 0 {
		return records
	}
	parts := make([]model.Record, len(c.facts.revocations))
	for i := range parts {
		parts[i] = model.Record{Cluster: c.cfg.Member.Cluster, Revocations: &c.facts.revocations[i]}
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

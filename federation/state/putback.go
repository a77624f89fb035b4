package state

import (
	"slices"

	"github.com/hanse-mesh/hanse/api/codec"
	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
)

// putBack checks everything before it changes anything. Living members and nodes never change by it: to give a member its former key, remove it first.
func (s *State) putBack(index uint64, c PutBack) (bool, error) {
	if err := s.checkFormer(c.Clusters); err != nil {
		return false, err
	}
	for _, id := range c.Tokens {
		if t, ok := s.view.Tokens[id]; !ok || t.Kind != model.TokenOperator {
			return false, refuse(NotFound, "there is no operator token %.80q", id)
		}
	}
	for _, former := range c.Clusters {
		s.returnCluster(index, former)
	}
	changed := len(c.Clusters) > 0
	for _, id := range c.Tokens {
		if t := s.view.Tokens[id]; t.Revoked {
			s.touch(model.KindToken, id)
			t.Revoked = false
			own(s, tokens, &s.view.Tokens)[id] = t
			changed = true
		}
	}
	return changed, nil
}

// checkFormer refuses clusters whose name or trust domain is taken, also by another of them, and bundles that are not theirs.
func (s *State) checkFormer(clusters []FormerCluster) error {
	names, domains := map[model.ClusterName]bool{}, map[string]bool{}
	for _, f := range clusters {
		join := JoinCluster{Cluster: f.Name, TrustDomain: f.TrustDomain, AgentKey: f.AgentKey, Region: f.Region}
		if err := s.checkJoin(join); err != nil {
			return err
		}
		if _, member := s.view.Clusters[f.Name]; member || names[f.Name] {
			return refuse(Conflict, "cluster %s is a member: remove it before restoring its former membership", f.Name)
		}
		if other, taken := s.view.ClusterByTrustDomain(f.TrustDomain); taken || domains[f.TrustDomain] {
			return refuse(Conflict, "trust domain %s of cluster %s is taken now: remove cluster %s first", f.TrustDomain, f.Name, other.Name)
		}
		names[f.Name], domains[f.TrustDomain] = true, true
		if f.Bundle == nil {
			continue
		}
		content, err := s.rule(nil, *f.Bundle)
		if err != nil {
			return refuse(Denied, "former bundle of cluster %s is rejected: %v", f.Name, err)
		}
		if content.TrustDomain != f.TrustDomain {
			return refuse(Denied, "former bundle of cluster %s is that of %.80q, not of its own trust domain %s", f.Name, content.TrustDomain, f.TrustDomain)
		}
	}
	return nil
}

func (s *State) returnCluster(index uint64, former FormerCluster) {
	c := former.Cluster
	c.Incarnation = index
	// Nodes of an older release would drop the lease. The active agent records it again.
	c.AgentLease = model.AgentLease{}
	s.touch(model.KindCluster, string(c.Name))
	own(s, clusters, &s.view.Clusters)[c.Name] = c
	if former.Bundle != nil {
		s.touch(model.KindTrustDomain, c.TrustDomain)
		own(s, bundles, &s.view.Bundles)[c.TrustDomain] = *former.Bundle
	}
	// Its CA goes on: who is told that it has ended would forget its bundle again and again.
	ended := func(e model.EndedCA) bool { return e.TrustDomain == c.TrustDomain }
	if slices.ContainsFunc(s.view.EndedCAs, ended) {
		s.view.EndedCAs = slices.DeleteFunc(slices.Clone(s.view.EndedCAs), ended)
	}
}

func putBackToProto(c PutBack) *hansev1.PutBack {
	p := &hansev1.PutBack{Tokens: c.Tokens}
	for _, f := range c.Clusters {
		former := &hansev1.FormerCluster{Cluster: codec.ClusterToProto(f.Cluster)}
		if f.Bundle != nil {
			former.Bundle = codec.SignedBundleToProto(*f.Bundle)
		}
		p.Clusters = append(p.Clusters, former)
	}
	return p
}

func putBackFromProto(p *hansev1.PutBack) (Command, error) {
	c := PutBack{Tokens: p.GetTokens()}
	for _, f := range p.GetClusters() {
		cluster, err := codec.ClusterFromProto(f.GetCluster())
		if err != nil {
			return nil, err
		}
		former := FormerCluster{Cluster: cluster}
		if f.GetBundle() != nil {
			b, err := codec.SignedBundleFromProto(f.GetBundle())
			if err != nil {
				return nil, err
			}
			former.Bundle = &b
		}
		c.Clusters = append(c.Clusters, former)
	}
	return c, nil
}

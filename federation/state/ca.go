package state

import (
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/trust/bundle"
)

// ConfirmCA replaces a cluster's bundle on an admin's word, because a signature of its compromised CA would prove nothing.
type ConfirmCA PutBundle

func (ConfirmCA) isCommand() {}

func (s *State) confirmCA(index uint64, e Entry, c ConfirmCA) (bool, error) {
	member, ok := s.view.Clusters[c.Cluster]
	if !ok {
		return false, refuse(NotFound, "there is no cluster %.80q", c.Cluster)
	}
	content, err := s.rule(nil, c.Bundle)
	if err != nil {
		return false, refuse(Denied, "bundle of cluster %s is rejected: %v", c.Cluster, err)
	}
	if content.TrustDomain != member.TrustDomain || len(content.Roots) != 1 {
		return false, refuse(Denied, "the bundle must have a single root, for trust domain %s", member.TrustDomain)
	}
	fingerprint := bundle.Fingerprint(content.Roots[0])
	if member.ConfirmedCA == fingerprint {
		return false, nil
	}
	member.ConfirmedCA = fingerprint
	s.putMember(member)
	s.touch(model.KindTrustDomain, member.TrustDomain)
	own(s, bundles, &s.view.Bundles)[member.TrustDomain] = c.Bundle
	if e.Actor != (model.Actor{}) {
		on := model.Ref{Kind: model.KindClusterCA, Name: string(c.Cluster)}
		s.audit(model.AuditEntry{Index: index, At: e.At, Actor: e.Actor, Ref: on, After: encode(map[string]string{"action": "confirm", "fingerprint": fingerprint})})
	}
	return true, nil
}

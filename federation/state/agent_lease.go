package state

import "github.com/hanse-mesh/hanse/api/model"

const (
	// maxAgentID bounds the name of an agent in a lease: a SHA-256 in hexadecimal.
	maxAgentID = 64
)

// PutAgentLease replaces a cluster's lease, unless that has the same or a higher revision. An agent proposes the revision after the one that it knows, so
// this is a compare-and-swap, which also repairs a federation that was restored to an earlier revision.
type PutAgentLease struct {
	Cluster model.ClusterName
	Lease   model.AgentLease
}

func (PutAgentLease) isCommand() {}

func (s *State) putAgentLease(c PutAgentLease) (model.Cluster, bool, error) {
	held, ok := s.view.Clusters[c.Cluster]
	switch l := c.Lease; {
	case !ok:
		return model.Cluster{}, false, refuse(NotFound, "there is no cluster %.80q", string(c.Cluster))
	case l.Active == "" || l.Active == l.Standby || max(len(l.Active), len(l.Standby)) > maxAgentID:
		return model.Cluster{}, false, refuse(Invalid, "a lease must name an active agent and at most one other, in up to %d characters each", maxAgentID)
	case l.Revision <= held.AgentLease.Revision:
		return held, false, nil
	}
	held.AgentLease = c.Lease
	s.putMember(held)
	return held, true, nil
}

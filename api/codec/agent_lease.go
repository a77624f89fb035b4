package codec

import (
	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
)

// AgentLeaseToProto encodes a lease; the zero value as nil.
func AgentLeaseToProto(l model.AgentLease) *hansev1.AgentLease {
	if l == (model.AgentLease{}) {
		return nil
	}
	return &hansev1.AgentLease{Revision: l.Revision, Active: l.Active, Standby: l.Standby, Current: l.Current, Forced: l.Forced}
}

// AgentLeaseFromProto decodes a lease.
func AgentLeaseFromProto(p *hansev1.AgentLease) model.AgentLease {
	return model.AgentLease{Revision: p.GetRevision(), Active: p.GetActive(), Standby: p.GetStandby(), Current: p.GetCurrent(), Forced: p.GetForced()}
}

package rest

import (
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/state"
)

// NodeRole is the role that a node shall have.
type NodeRole struct {
	Role string `json:"role" enum:"voter,replica" doc:"A voter counts toward the quorum required for writes. A replica does everything except vote"`
}

func (s *service) registerNodeRoles(api huma.API) {
	set := operation("Members", "set-node-role", http.MethodPut, nodesPath+"/{name}/role", "Promote a replica to voter, or demote a voter to replica")
	huma.Register(api, described(set, "A replica must have caught up with the leader, and the remaining voters must have a quorum. The change takes effect before "+
		"the response unless a warning reports otherwise."), s.setNodeRole)
}

func (s *service) setNodeRole(ctx context.Context, in *struct {
	NameInPath
	WriteOptions
	Body NodeRole
}) (*writtenAnswer, error) {
	if err := callerOf(ctx).May(access.Administer, nil); err != nil {
		return nil, huma.Error403Forbidden(err.Error())
	}
	replica := in.Body.Role == model.Node{Replica: true}.Role()
	if s.MayTakeRole != nil {
		if err := s.MayTakeRole(ctx, in.Name, replica); err != nil {
			return nil, huma.Error409Conflict(err.Error())
		}
	}
	out, err := s.write(ctx, write{
		command: state.SetNodeRole{Name: in.Name, Replica: replica}, verb: access.Administer, on: model.Ref{Kind: model.KindNode, Name: in.Name}, options: in.WriteOptions,
	})
	if err == nil && !in.DryRun && s.RoleTaken != nil && !s.RoleTaken(ctx, in.Name, replica) {
		out.Body.Warnings = append(out.Body.Warnings, "the node's Raft role has not changed yet: it will as soon as the node and the leader can reach each other")
	}
	return out, err
}

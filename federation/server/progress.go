package server

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
)

// progressWait bounds the time that another node has to tell its progress.
const progressWait = 3 * time.Second

// recoveries is the command version from which on nodes know that a recovery makes another Raft group.
const recoveries = 5

// Progress is how far a node has come in its Raft group.
type Progress struct {
	Term, LastIndex, AppliedIndex uint64
	// Successors is how often the key of the node's issuing CA can be replaced before the root must certify it anew.
	Successors int
}

// GetProgress tells every node of the federation how far this one has come, also those that were removed: that is how they learn it. One whose certificate counts
// no more asks without it. Agents are told the leader and the index, by which they choose a node.
func (s *Server) GetProgress(ctx context.Context, r *hansev1.GetProgressRequest) (*hansev1.GetProgressResponse, error) {
	if anonymous(ctx) {
		out := s.standing(r.GetNode())
		if r.GetNode() == "" {
			out.CommandVersion = s.committedVersion(ctx, out.GetLeader())
		}
		return out, nil
	}
	id, _, err := s.cfg.Peers.VerifyPeer(ctx, 0)
	if err != nil {
		return nil, status.Errorf(codes.Unauthenticated, "node's certificate: %v", err)
	}
	caller, ok := model.NodeOfID(id.TrustDomain().Name(), id.String())
	if _, agent := model.ClusterOfID(id.TrustDomain().Name(), id.String()); agent {
		return s.standing(""), nil
	}
	if !ok {
		return nil, status.Errorf(codes.PermissionDenied, "%s is not a node: only nodes may use this method", id)
	}
	out, p := s.standing(caller), s.cfg.Progress()
	out.Term, out.LastIndex, out.Successors = p.Term, p.LastIndex, uint32(p.Successors)
	out.CommandMax, out.Build = s.cfg.Node.CommandMax, s.cfg.Version
	return out, nil
}

// standing tells which Raft group this node belongs to, and whether another node is a member at which index.
func (s *Server) standing(node string) *hansev1.GetProgressResponse {
	// The index is read first, so that the state is at least that new.
	index := s.cfg.Progress().AppliedIndex
	_, member := s.view().Nodes[node]
	leader, _, _ := s.cfg.Consensus.Leader()
	var age time.Duration
	if since := s.cfg.RaftGroup.Since(); !since.IsZero() {
		age = s.cfg.Clock.Now().Sub(since)
	}
	return &hansev1.GetProgressResponse{
		Node: s.cfg.Node.Name, Group: string(s.cfg.RaftGroup), GroupAgeSeconds: int64(age / time.Second), Leader: leader, Member: member, AppliedIndex: index,
		CommandVersion: s.view().CommandVersion(),
	}
}

// committedVersion returns the command version for a joining node, which chooses its ports by it for good. A follower may not have applied an acknowledged
// commit yet, so it asks the leader. CatchUp would let anonymous callers write to the log.
func (s *Server) committedVersion(ctx context.Context, leader string) uint32 {
	view := s.view()
	if n, known := view.Nodes[leader]; known && leader != s.cfg.Node.Name && view.CommandVersion() < model.CommandVersion {
		if p, err := s.sharedProgressOf(ctx, n); err == nil {
			return max(view.CommandVersion(), p.GetCommandVersion())
		}
	}
	return view.CommandVersion()
}

// sharedProgressOf is progressOf with one request for all concurrent callers, so that anonymous ones cannot multiply
// the connections to a node. It asks twice, because the first response may be older than this call.
func (s *Server) sharedProgressOf(ctx context.Context, n model.Node) (*hansev1.GetProgressResponse, error) {
	ask := func() (any, error) { return s.progressOf(context.WithoutCancel(ctx), n) }
	if _, err, _ := s.progressRequests.Do(n.Name, ask); err != nil {
		return nil, err
	}
	response, err, _ := s.progressRequests.Do(n.Name, ask)
	return response.(*hansev1.GetProgressResponse), err
}

// progressOf asks another node for its progress.
func (s *Server) progressOf(ctx context.Context, n model.Node) (*hansev1.GetProgressResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, progressWait)
	defer cancel()
	conn, err := s.cfg.DialNode(ctx, n.Name, n.GRPCAddress)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	return hansev1.NewNodeServiceClient(conn).GetProgress(ctx, &hansev1.GetProgressRequest{})
}

package uplink

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"google.golang.org/grpc"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/internal/clock"
)

const (
	// fresherEvery is the interval at which an agent asks its node whether it has a leader.
	fresherEvery = 10 * time.Second
	// fresherAsked bounds the other nodes that are asked at a time: without a quorum, all agents ask.
	fresherAsked = 3
	// progressTimeout bounds one question.
	progressTimeout = 3 * time.Second
)

// fresherError ends a session in favour of the node at an address.
type fresherError struct{ address string }

// Error names the other node.
func (e fresherError) Error() string {
	return fmt.Sprintf("this node is cut off from the leader or is lagging; switching to %s", e.address)
}

// seekFresher ends the session when its node has no leader, or an older state than the agent, and another node is better off. A node that is cut off from
// the others cannot know what it misses, and its agents would never learn of a removal.
func (s *session) seekFresher(ctx context.Context, conn *grpc.ClientConn, address string) error {
	cfg := s.up.cfg
	for {
		if err := clock.Sleep(ctx, cfg.Clock, fresherEvery); err != nil {
			return err
		}
		others := slices.DeleteFunc(slices.Clone(cfg.Servers()), func(a string) bool { return a == address })
		if len(others) == 0 {
			continue
		}
		own, err := progressAt(ctx, conn)
		if err != nil || own.GetLeader() != "" && own.GetAppliedIndex() >= cfg.Known() {
			continue
		}
		rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
		for _, other := range others[:min(len(others), fresherAsked)] {
			if p, err := s.up.progressOf(ctx, other); err == nil && fresher(p, own) {
				return fresherError{other}
			}
		}
	}
}

// fresher reports whether a node has a newer state than another, or the same one and alone a leader.
func fresher(a, b *hansev1.GetProgressResponse) bool {
	if a.GetAppliedIndex() != b.GetAppliedIndex() {
		return a.GetAppliedIndex() > b.GetAppliedIndex()
	}
	return a.GetLeader() != "" && b.GetLeader() == ""
}

func (u *Uplink) progressOf(ctx context.Context, address string) (*hansev1.GetProgressResponse, error) {
	conn, err := u.cfg.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	return progressAt(ctx, conn)
}

func progressAt(ctx context.Context, conn *grpc.ClientConn) (*hansev1.GetProgressResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, progressTimeout)
	defer cancel()
	return hansev1.NewNodeServiceClient(conn).GetProgress(ctx, &hansev1.GetProgressRequest{})
}

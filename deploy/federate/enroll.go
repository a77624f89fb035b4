package federate

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/deploy/install"
	"github.com/hanse-mesh/hanse/deploy/topology"
)

// unreadyNode is a node whose pod runs without a leader.
type unreadyNode struct {
	install.NodePod
	// empty is set if its volume is known to have no node.
	empty bool
}

// enroll makes a cluster's volumes agree with the federation's list of nodes, and can be repeated at any time. A
// listed node with an empty volume is removed, an unlisted node gets a token, and its old data is set aside.
func (r *run) enroll(ctx context.Context, s *site) error {
	// The volumes are read before the state. A node is listed before it has data, so one that is joining right now
	// is not mistaken for a removed one.
	unready, err := s.unreadyNodes(ctx)
	if err != nil {
		return err
	}
	state, err := r.federation.State(ctx)
	if err != nil {
		return err
	}
	if len(state.Moved(r.records())) == len(state.Nodes) {
		return nil // A token would have only addresses that do not work.
	}
	for n := range s.record.Nodes {
		err = errors.Join(err, r.enrollNode(ctx, s, n, state, unready[n]))
	}
	return err
}

// enrollNode is enroll for one node. pod is the zero value unless it runs without a leader.
func (r *run) enrollNode(ctx context.Context, s *site, n int, state topology.State, pod unreadyNode) error {
	name := s.record.NodeName(n)
	member, listed := state.Node(name)
	if listed {
		// The second look at the volume rules out a node that has joined since the first.
		if member.Alive || !pod.empty || s.tokens[n].Token != "" || !s.volumeIsEmpty(ctx, n) {
			return nil
		}
		if err := r.federation.RemoveNode(ctx, name); err != nil {
			return err
		}
		s.lostVolume = true
		s.Say("node %s has lost its volume, and joins as a new node", name)
	}
	join := s.tokens[n]
	if join.Token == "" {
		token, err := r.federation.NodeToken(ctx)
		if err != nil {
			return err
		}
		join.Token = token
	}
	reset := pod.Started && !pod.empty && join.Reset == ""
	if reset {
		join.Reset = rand.Text()
	}
	if err := s.setToken(ctx, n, join); err != nil {
		return err
	}
	switch {
	case reset:
		s.Say("node %s is not a member: it sets its data aside, and joins as a new node", name)
		return s.RestartNode(ctx, pod.NodePod)
	case pod.empty:
		return s.RefreshNode(ctx, pod.NodePod, r.Clock.Now())
	default:
		return nil
	}
}

func (s *site) unreadyNodes(ctx context.Context) (map[int]unreadyNode, error) {
	all, err := s.NodePods(ctx)
	out := map[int]unreadyNode{}
	for _, pod := range slices.DeleteFunc(all, func(p install.NodePod) bool { return p.Ready || !p.Started }) {
		volume, err := s.inspect(ctx, pod.Ordinal)
		// Without a response, only a crash suggests data: a removed node exits, and an empty one waits.
		if err == nil || pod.Trouble != "" {
			out[pod.Ordinal] = unreadyNode{NodePod: pod, empty: volume.Empty}
		}
	}
	return out, err
}

func (s *site) volumeIsEmpty(ctx context.Context, n int) bool {
	volume, err := s.inspect(ctx, n)
	return err == nil && volume.Empty
}

// setToken changes the token of one node.
func (s *site) setToken(ctx context.Context, n int, join install.NodeJoin) error {
	if s.tokens[n] == join {
		return nil
	}
	tokens := map[int]install.NodeJoin{}
	maps.Copy(tokens, s.tokens)
	tokens[n] = join
	return s.setTokens(ctx, tokens)
}

// setTokens replaces the tokens of a cluster's nodes, and remembers them for applyNodes.
func (s *site) setTokens(ctx context.Context, tokens map[int]install.NodeJoin) error {
	if err := s.SetNodeTokens(ctx, tokens); err != nil {
		return err
	}
	s.tokens = tokens
	return nil
}

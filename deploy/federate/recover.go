package federate

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/deploy/contexts"
	"github.com/hanse-mesh/hanse/deploy/install"
	"github.com/hanse-mesh/hanse/deploy/topology"
	"github.com/hanse-mesh/hanse/federation/backup"
	"github.com/hanse-mesh/hanse/federation/node"
)

// Recovery holds the settings of 'hanse recover'.
type Recovery struct {
	// Snapshot may be nil. It is used only if no volume has a newer state.
	Snapshot *Snapshot
	node.Access
}

const recoveryWarning = "The federation has no quorum. Unless its nodes regain one, they are stopped, and the " +
	"federation continues from the newest state on their volumes or in the snapshot. Later changes, including " +
	"revocations, are lost, so all tokens that are not in --keep-tokens are revoked. If a majority of the voters is " +
	"in fact running elsewhere, the federation splits in two."

// source is a node's volume, with the state from which the federation could continue there.
type source struct {
	node.Volume
	site    *site
	ordinal int
}

func (s source) name() string { return s.site.record.NodeName(s.ordinal) }

// recoverQuorum makes one node the only voter, and has all others start empty.
//
// Only one step changes the federation, and it is atomic. A run after an interruption starts the nodes again, and
// then either has a quorum or comes here again.
func (r *run) recoverQuorum(ctx context.Context) (topology.State, error) {
	r.Say("  stopping the nodes to read their volumes")
	err := r.setPaused(ctx, true)
	if err == nil {
		err = r.chooseFirstNode(ctx)
	}
	if err := errors.Join(err, r.setPaused(ctx, false)); err != nil {
		return topology.State{}, err
	}
	r.recovered = true
	return r.awaitState(ctx, "the recovered node")
}

// setPaused restarts the nodes' pods so that they leave their volumes alone, or use them again.
func (r *run) setPaused(ctx context.Context, paused bool) error {
	return contexts.Each(hostsAmong(r.sites), func(s *site) error {
		s.paused = paused
		if err := s.writeNodes(ctx); err != nil {
			return err
		}
		return r.await(ctx, "the nodes of "+s.record.Cluster+" to restart", s.restartUntilCurrent)
	})
}

// chooseFirstNode recovers the newest state on one volume, and orders the other nodes to set theirs aside.
func (r *run) chooseFirstNode(ctx context.Context) error {
	// An earlier run may have left an order for the node that is chosen now.
	if err := contexts.Each(r.sites, func(s *site) error { return s.setTokens(ctx, nil) }); err != nil {
		return err
	}
	first, err := r.newestVolume(ctx)
	if err != nil {
		return err
	}
	// Ctrl-C waits for the rest. Without their orders, the other nodes could start again as a second majority.
	if ctx.Err() != nil {
		return ctx.Err()
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.Wait)
	defer cancel()
	switch snapshot := r.Recovery.Snapshot; {
	case snapshot != nil && snapshot.backup.Index > first.Index:
		first, err = r.restore(ctx, snapshot)
	case first.site != nil:
		err = r.recoverFrom(ctx, first)
	default:
		err = fmt.Errorf("%w: no volume has the federation's state: pass --snapshot and --root-key-file",
			topology.ErrInput)
	}
	if err != nil {
		return err
	}
	return contexts.Each(r.sites, func(s *site) error {
		orders := map[int]install.NodeJoin{}
		for n, name := range s.record.NodeNames() {
			if name != first.name() {
				orders[n] = install.NodeJoin{Reset: rand.Text()}
			}
		}
		return s.setTokens(ctx, orders)
	})
}

// newestVolume returns the volume that Raft would elect; the zero value if none is usable. It fails unless it can
// look at all of them, and asks before it passes over one whose age is unknown.
func (r *run) newestVolume(ctx context.Context) (newest source, _ error) {
	ctx, cancel := context.WithTimeout(ctx, r.Wait)
	defer cancel()
	var unusable []string
	for _, s := range r.sites {
		for n, name := range s.record.NodeNames() {
			v, err := s.inspect(ctx, n)
			switch {
			case err != nil:
				return newest, contexts.Blame(s, err)
			case v.InUse:
				return newest, fmt.Errorf("node %s is still running", name)
			case v.Empty:
				s.Say("the volume of node %s is empty", name)
			case v.Problem != "":
				s.Say("the volume of node %s is unusable: %s", name, v.Problem)
				unusable = append(unusable, name)
			default:
				s.Say("the volume of node %s has term %d, index %d", name, v.Term, v.Index)
				if isNewer(v, newest.Volume) {
					newest = source{Volume: v, site: s, ordinal: n}
				}
			}
		}
	}
	if len(unusable) == 0 {
		return newest, nil
	}
	warning := "The volumes of " + strings.Join(unusable, ", ") + " may have newer changes, but are set aside."
	return newest, r.Confirm(warning, r.request.Federation)
}

func isNewer(a, b node.Volume) bool {
	return cmp.Or(
		cmp.Compare(a.Generation, b.Generation), cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index),
	) > 0
}

func (r *run) recoverFrom(ctx context.Context, first source) error {
	if err := r.checkAccounted(first.Peers); err != nil {
		return err
	}
	r.Say("  recovering the federation from node %s", first.name())
	args := []string{"server", "recover", "--yes", "--others-are-gone", "--output=json"}
	for _, grant := range r.Recovery.Revoke {
		args = append(args, "--revoke="+grant)
	}
	for _, id := range r.Recovery.KeepTokens {
		args = append(args, "--keep-tokens="+id)
	}
	return r.makeFirstNode(ctx, first, nil, args)
}

// makeFirstNode runs the command that recovers or restores a node, and lists who has access afterwards.
func (r *run) makeFirstNode(ctx context.Context, first source, input []byte, args []string) error {
	var result struct {
		Access []backup.Grant `json:"access"`
	}
	if err := first.site.inNode(ctx, first.ordinal, input, &result, args...); err != nil {
		return err
	}
	r.Say("  these have access, even if it was revoked in a change that is lost:")
	for _, grant := range result.Access {
		if !grant.Revoked {
			r.Say("    %s: %s", grant.String(), grant.Detail)
		} else if grant.Kind == model.KindToken {
			r.Say("    not %s, which is revoked: %s", grant.String(), grant.Detail)
		}
	}
	return nil
}

// checkAccounted rejects a recovery without nodes that the operator may have forgotten. They could have a quorum, and
// even a replica could have a newer state.
func (r *run) checkAccounted(nodes []string) error {
	known := append(topology.Names(r.records()), r.request.Lost...)
	missing := slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return topology.Covers(known, name) })
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("%w: nothing was recovered, because the nodes %s are in none of these clusters: add their "+
		"clusters to --contexts or, if they are gone for good, to --lost",
		topology.ErrConflict, strings.Join(missing, ", "))
}

// knownNodes returns the federation's nodes according to the first one that responds without a leader, or to the
// snapshot. It lets checkAccounted run before anything is changed.
func (r *run) knownNodes(ctx context.Context) (names []string) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for _, s := range r.sites {
		for n := range s.record.Nodes {
			var list struct{ Items []topology.Node }
			if s.inNode(ctx, n, nil, &list, "node", "list", "--output=json") != nil {
				continue
			}
			for _, item := range list.Items {
				names = append(names, item.Name)
			}
			return names
		}
	}
	if snapshot := r.Recovery.Snapshot; snapshot != nil {
		return snapshot.nodes()
	}
	return nil
}

// checkRevoked fails a run that was told to revoke grants, but has recovered nothing.
func (r *run) checkRevoked() error {
	if len(r.Recovery.Revoke) == 0 || r.recovered {
		return nil
	}
	return fmt.Errorf("%w: the federation is repaired, but this run has not applied --revoke, because the nodes had a "+
		"quorum: unless an earlier run has, use 'hanse leave', 'hanse token revoke' or 'hanse delete'",
		topology.ErrConflict)
}

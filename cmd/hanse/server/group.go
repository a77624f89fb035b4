package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/consensus"
	"github.com/hanse-mesh/hanse/federation/node"
	"github.com/hanse-mesh/hanse/federation/server"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/rpc"
	"github.com/hanse-mesh/hanse/trust/token"
)

// findGroup finds out to which Raft group this node belongs: a recovery may have put it into another one.
func (p *serverParts) findGroup() error {
	covered, err := consensus.Covered(filepath.Join(p.opts.dataDir, node.RaftFolder), p.logger)
	p.group = p.own.GroupAt(covered)
	return err
}

// inGroup makes the TLS configuration of a Raft connection one for a Raft group. The protocol's name tells the group, so that members of different groups
// get no connection. That of the first group is what builds use that know of no others.
func inGroup(c *tls.Config, g node.Group) *tls.Config {
	if g != "" {
		c.NextProtos = []string{"hanse-raft/" + string(g)}
	}
	return c
}

// judgeDial explains why there is no connection to a node of another group, and has successor look what became of the federation.
func (p *serverParts) judgeDial(address string, err error) error {
	// crypto/tls does not export its alerts.
	if err == nil || !strings.Contains(err.Error(), "no application protocol") {
		return err
	}
	select {
	case p.strange <- struct{}{}:
	default:
	}
	return fmt.Errorf("the node at %s belongs to another Raft group of this federation: one of the two was recovered without the other (%w)", address, err)
}

const (
	// successorEvery is the interval at which a node without a leader asks whether the federation goes on elsewhere, leaderLook that at which it looks whether
	// it has a leader.
	successorEvery = 10 * time.Second
	leaderLook     = time.Second
	// electionTime is enough for an election among nodes that reach each other.
	electionTime = 3 * time.Second
)

// yield ends this node if the federation was recovered without it. What it holds does not count any more, and with others like it, it could seem to be the
// federation. A majority that lived on while another node was recovered does not yield: whoever recovered that node was wrong.
func (p *serverParts) yield(ctx context.Context) error {
	started := p.clock.Now()
	asked, alone, removed := started, absences{}, 0
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-p.strange:
			// Whoever reaches a majority has a leader then.
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-p.clock.After(electionTime):
			}
		case <-p.clock.After(leaderLook):
			_, _, led := p.consensus.Leader()
			now := p.clock.Now()
			if alone.note(now, led); led || now.Sub(asked) < successorEvery {
				continue
			}
		}
		asked = p.clock.Now()
		f := p.askFate(ctx)
		if removed++; !f.removed {
			removed = 0
		}
		switch {
		case f.successor == "" && removed < 2:
			// One answer may be older than this node's join.
		case f.successor == "":
			return fmt.Errorf("this node was removed from the federation and is stopping. %s", p.asNewOne())
		case p.livedOn(started, f.since, alone):
			p.logger.Error("the federation has split: another node was recovered while this majority lives; stop that node, and have it join again as a new one with an empty "+
				"--data-dir; what was changed there is lost", "node", f.successor)
			// An entry of the log tells the next start that this majority has lived on.
			_ = p.consensus.Barrier(ctx)
		default:
			return fmt.Errorf("the federation was recovered without this node and continues on node %s: this node's state is obsolete, so it is stopping. %s",
				f.successor, p.asNewOne())
		}
	}
}

func (p *serverParts) asNewOne() string {
	return "To rejoin as a new node, run 'hanse token create node', then start it with an empty --data-dir (currently " + p.opts.dataDir + ") and --join TOKEN"
}

// livedOn reports whether this node had a leader while another one was recovered: in this process, if it is older than that, or before. Lost nodes that come
// back may elect a leader afterwards, which proves nothing.
func (p *serverParts) livedOn(started, recovered time.Time, alone absences) bool {
	contact, known := p.consensus.LeaderContact()
	return known && started.Before(recovered) && contact.After(recovered) && !alone.at(recovered) || p.consensus.LeftAt().After(recovered)
}

// absences are the last periods in which a node had no leader, the newest last.
type absences []absence

// absence is one of them; to is its last moment that is known.
type absence struct{ from, to time.Time }

// keptAbsences is far more than a node has between a recovery and the moment at which it hears of that.
const keptAbsences = 64

// note records whether there is a leader now. It is called every leaderLook.
func (a *absences) note(now time.Time, led bool) {
	switch last := len(*a) - 1; {
	case led:
	case last >= 0 && now.Sub((*a)[last].to) < 2*leaderLook:
		(*a)[last].to = now
	default:
		*a = append(*a, absence{now, now})
		*a = (*a)[max(0, len(*a)-keptAbsences):]
	}
}

// at reports whether there was no leader at a time.
func (a absences) at(t time.Time) bool {
	return slices.ContainsFunc(a, func(x absence) bool { return !t.Before(x.from) && !t.After(x.to) })
}

// fate is what the other nodes say about this one.
type fate struct {
	// successor is a node whose Raft group was made by a later recovery than this node's, since the time of that by this machine's clock; empty when none answers.
	successor string
	since     time.Time
	// removed is true if a node that has a leader does not know this one, and none does.
	removed bool
}

// askFate asks the other nodes what became of this one. Its log says who they are: a node that has started again applies none of it until a leader tells it to.
func (p *serverParts) askFate(ctx context.Context) fate {
	view, _, err := p.consensus.Newest()
	if err != nil {
		view = p.consensus.View()
	}
	others := slices.DeleteFunc(view.NodeList(), func(n model.Node) bool { return n.Name == p.node.Name })
	return fateOf(askProgress(ctx, asking{self: p.node.Name, root: view.Root, dial: p.dialNode}, others), p.group, p.clock.Now())
}

func fateOf(answers []progressAnswer, own node.Group, now time.Time) fate {
	known, unknown := false, false
	for _, a := range answers {
		switch {
		case a.err != nil:
		case node.Group(a.progress.GetGroup()).Generation() > own.Generation():
			return fate{successor: a.node.Name, since: now.Add(-time.Duration(a.progress.GetGroupAgeSeconds()) * time.Second)}
		case a.progress.GetMember():
			known = true
		case a.progress.GetLeader() != "":
			unknown = true
		}
	}
	return fate{removed: unknown && !known}
}

// progress is what this node tells others about itself.
func (p *serverParts) progress() server.Progress {
	s := p.consensus.Status()
	return server.Progress{Term: s.Term, LastIndex: s.LastIndex, AppliedIndex: p.consensus.View().Index, Successors: p.issuing.Authority().Successors()}
}

// progressAnswer is what a node says of its progress, or why it says nothing.
type progressAnswer struct {
	node     model.Node
	progress *hansev1.GetProgressResponse
	err      error
}

// askWait bounds the time that nodes have to tell their progress.
const askWait = 5 * time.Second

// asking is who asks other nodes for their progress.
type asking struct {
	self string
	// root is the newest root, DER, that the asking node knows.
	root []byte
	dial dialNode
}

// askProgress asks nodes for their progress, all at once. After any failure a node is asked again without a certificate: the CA that has signed it may count no
// more, and the node still tells what became of the federation. Which error a refused certificate causes depends on who notices first that the connection ends.
func askProgress(ctx context.Context, by asking, nodes []model.Node) []progressAnswer {
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	pinned := identity.PinnedClientTLS(token.PinOf(by.root))
	anonymous := func(_ context.Context, address string) (*grpc.ClientConn, error) { return rpc.Dial(address, pinned) }
	out := make([]progressAnswer, len(nodes))
	var each sync.WaitGroup
	for i, n := range nodes {
		each.Go(func() {
			if out[i] = by.ask(ctx, n, by.dial); out[i].err == nil {
				return
			}
			if again := by.ask(ctx, n, anonymous); again.err == nil || answerOf(out[i]) == answerSilent {
				out[i] = again
			}
		})
	}
	each.Wait()
	return out
}

func (by asking) ask(ctx context.Context, n model.Node, dial dialNode) progressAnswer {
	conn, err := dial(ctx, n.GRPCAddress)
	if err != nil {
		return progressAnswer{node: n, err: err}
	}
	progress, err := hansev1.NewNodeServiceClient(conn).GetProgress(ctx, &hansev1.GetProgressRequest{Node: by.self})
	return progressAnswer{n, progress, errors.Join(err, conn.Close())}
}

// followRole writes the role that an operator has given this node into its folder, for the next start.
func (p *serverParts) followRole(ctx context.Context) error {
	for {
		view, changed := p.consensus.WatchPaced()
		if held, member := view.Nodes[p.own.Name]; member {
			given, err := p.kept.Change(func(own *node.Identity) bool {
				if own.Replica == held.Replica {
					return false
				}
				own.Replica, own.RoleSet = held.Replica, true
				return true
			})
			if err != nil {
				return fmt.Errorf("write the node's new role: %w", err)
			}
			if given {
				p.logger.Info("this node has another role now", "role", held.Role())
			}
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		}
	}
}

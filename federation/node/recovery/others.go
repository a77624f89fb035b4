package recovery

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/node"
	"github.com/hanse-mesh/hanse/internal/clock"
)

// Presence is the result of probing a node's address.
type Presence string

const (
	// Silent means no response: the host is gone, or unreachable from here.
	Silent Presence = "silent"
	// Stopped means that the host refuses connections.
	Stopped Presence = "stopped"
	// Alive means that a node responds.
	Alive Presence = "alive"
)

// leaderForgotten is the time after which no node names a leader any more that has died.
const leaderForgotten = 3 * time.Second

// LostNode is a node without which the federation is to go on.
type LostNode struct {
	Name     string   `json:"name"`
	Region   string   `json:"region"`
	Role     string   `json:"role"`
	Presence Presence `json:"answer"`
	// pending is true if the Raft group has not given the node a vote.
	pending bool
}

// Others are the nodes without which one node is to go on, because they seem to be lost. While a majority of them lives, or could, that would make a second
// federation.
type Others struct {
	// nodes are in the order of Lost.
	nodes []model.Node
	Lost  []LostNode
	// group is the last Raft group that is known here.
	group node.Group
	advice
	// self is the name of the node that goes on if it has a vote that counts with theirs; else empty.
	self string
}

// advice holds the remedies in the errors that deny a recovery.
type advice struct {
	// elsewhere is for a federation that was recovered with another node, whole for one whose majority lives, unled for one that only lacks a leader.
	elsewhere, whole, unled string
}

func newOthers(nodes []model.Node, group node.Group, instead advice) Others {
	o := Others{nodes: nodes, group: group, advice: instead, Lost: []LostNode{}}
	for _, n := range nodes {
		o.Lost = append(o.Lost, LostNode{Name: n.Name, Region: n.Region, Role: n.Role()})
	}
	return o
}

// ask asks the nodes, and refuses if the federation lives, or would if this node were started.
func (o *Others) ask(ctx context.Context, say io.Writer, by asking) error {
	fmt.Fprintf(say, "Checking whether the other nodes have a leader (up to %s) …\n", 2*askWait+leaderForgotten)
	responses := askProgress(ctx, by, o.nodes)
	if onlyHearsay(responses) {
		if err := clock.Sleep(ctx, clock.Real{}, leaderForgotten); err != nil {
			return err
		}
		responses = askProgress(ctx, by, o.nodes)
	}
	if ctx.Err() != nil {
		// Questions that were cut short say nothing of the nodes.
		return ctx.Err()
	}
	for i, a := range responses {
		o.Lost[i].Presence = presenceOf(a)
		if err := o.refusalOf(a); err != nil {
			return err
		}
	}
	return o.judgeMajority()
}

// onlyHearsay reports whether nodes name a leader, but none says so of itself: it may have died a moment ago.
func onlyHearsay(responses []progressResponse) bool {
	named := false
	for _, a := range responses {
		if leader := a.progress.GetLeader(); leader != "" {
			if leader == a.from() {
				return false
			}
			named = true
		}
	}
	return named
}

// hungUp are parts of gRPC's texts when a node has ended a connection that it does not accept. Its reason may not arrive.
var hungUp = []string{"authentication handshake failed", "remote error: tls", "server preface", "connection reset by peer", "broken pipe", "EOF"}

// noHandshake matches gRPC's texts when a connection has ended or stalled before any TLS response. A load balancer does that for a node that is gone.
var noHandshake = regexp.MustCompile(`authentication handshake failed: .*(EOF|connection reset by peer|broken pipe|deadline exceeded|i/o timeout)`)

// presenceOf tells from an answer, or from its error, what is at the node's address.
func presenceOf(a progressResponse) Presence {
	if a.from() != a.node.Name {
		return Silent
	}
	if a.err == nil {
		return Alive
	}
	text := status.Convert(a.err).Message()
	switch code := status.Code(a.err); {
	case strings.Contains(text, "connection refused"):
		return Stopped
	case noHandshake.MatchString(text):
		return Silent
	case code != codes.Unavailable && code != codes.DeadlineExceeded, slices.ContainsFunc(hungUp, func(sign string) bool { return strings.Contains(text, sign) }):
		// One that does not accept this node's certificate.
		return Alive
	}
	return Silent
}

// refusalOf returns an error if a node's response rules out a recovery without it.
func (o *Others) refusalOf(a progressResponse) error {
	if a.err != nil {
		return nil
	}
	p := a.progress
	if node.Group(p.GetGroup()).Generation() > o.group.Generation() {
		return fmt.Errorf("the federation was already recovered on node %s and continues there: %s", a.from(), o.elsewhere)
	}
	if p.GetLeader() != "" {
		return fmt.Errorf("the federation still has a quorum: node %s is responding, with node %s as its leader. Nothing is lost: %s", a.from(), p.GetLeader(), o.whole)
	}
	return nil
}

// judgeMajority refuses if the voters that answer are a majority, with this node if it votes.
func (o *Others) judgeMajority() error {
	voters, there := 0, []string{}
	if o.self != "" {
		voters, there = 1, append(there, o.self+" (this one)")
	}
	for _, n := range o.Lost {
		if n.Role != voterRole || n.pending {
			continue
		}
		voters++
		if n.Presence == Alive {
			there = append(there, n.Name)
		}
	}
	if needed := voters/2 + 1; len(there) >= needed {
		return fmt.Errorf("a quorum is still available: of %d voters, %d are needed, and these are present: %s. Nothing is lost: %s", voters, needed, strings.Join(there, ", "), o.unled)
	}
	return nil
}

var voterRole = model.Node{}.Role()

// Absent returns the voters on whose machines no node responds.
func (o *Others) Absent() []string {
	out := []string{}
	for _, n := range o.Lost {
		if n.Role == voterRole && n.Presence != Alive {
			out = append(out, n.Name)
		}
	}
	return out
}

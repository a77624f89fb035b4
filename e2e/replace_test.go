//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/e2e/suite"
	nodefolder "github.com/hanse-mesh/hanse/federation/node"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/token"
)

// TestNodesAreAdmittedByTheirPredecessors has each node admit the next one and stop, more often than a chain of certificates may be long.
func TestNodesAreAdmittedByTheirPredecessors(t *testing.T) {
	t.Parallel()
	ctx := suite.Context(t)
	f := newFederation(t, ctx, 1, nil)
	first := f.nodes[0]
	last := f.addWith(ctx, first, "r0", "--replica")
	for i := 1; i <= 12; i++ {
		join, err := token.Parse(f.newToken(ctx, first, rest.NewToken{Kind: model.TokenNode}))
		if err != nil {
			t.Fatal(err)
		}
		join.Addresses = []string{last.grpc}
		next := f.newNode(fmt.Sprintf("r%d", i), "r1")
		f.nodes = append(f.nodes, next)
		f.start(next, "--replica", "--join", join.String())
		f.waitReady(ctx, next)
		last.proc.stop(t)
		last = next
	}
	operator, err := newAPI(last.rest, f.operator)
	if err != nil {
		t.Fatal(err)
	}
	last.api = operator
	suite.Eventually(t, "the first operator writes through the newest node", func() error { return last.write(ctx, "late") })
}

// TestTheDiskOfARemovedNodeHasNoPower signs certificates of a present node with the issuing CA of another one, before and after that one's removal.
func TestTheDiskOfARemovedNodeHasNoPower(t *testing.T) {
	t.Parallel()
	ctx := suite.Context(t)
	f := newFederation(t, ctx, 1, nil)
	present := f.nodes[0]
	gone := f.addWith(ctx, present, "r1", "--replica")
	gone.proc.stop(t)
	ask := askerAs(t, present, gone.dir)
	if err := ask(ctx); err != nil {
		t.Fatalf("while it is a member: %v", err)
	}
	suite.Eventually(t, "the node can be removed", func() error { return removed(ctx, present, gone.name) })
	suite.Eventually(t, "what it has signed is refused", func() error {
		if ask(ctx) == nil {
			return errors.New("it counts")
		}
		return nil
	})
}

// askerAs returns a function that asks a node what only nodes and members may know, by a certificate in that node's name from the issuing CA in a folder.
func askerAs(t *testing.T, n *node, dir string) func(context.Context) error {
	t.Helper()
	issuing, err := nodefolder.OpenIssuing(dir)
	suite.Must(t, err)
	own := sitetest.CredentialsOf(t, issuing.Authority(), model.NodeID(federationName, n.name))
	return func(ctx context.Context) error {
		conn, err := dialNode(n.grpc, own.ClientTLS(identity.AnyNode(federationName)))
		if err != nil {
			return err
		}
		_, err = hansev1.NewFederationServiceClient(conn).GetBundle(ctx, &hansev1.GetBundleRequest{TrustDomain: "none." + federationName})
		if status.Code(err) == codes.NotFound {
			err = nil
		}
		return errors.Join(err, conn.Close())
	}
}

// TestANodeThatComesBackAtOnceHasNotItsOldVote removes a voter, and has a replica join under its name and address in the same moment.
func TestANodeThatComesBackAtOnceHasNotItsOldVote(t *testing.T) {
	t.Parallel()
	ctx := suite.Context(t)
	f := newFederation(t, ctx, 3, nil)
	first, second, back := f.nodes[0], f.nodes[1], f.nodes[2]
	join := f.newToken(ctx, first, rest.NewToken{Kind: model.TokenNode})
	back.proc.stop(t)
	if err := os.RemoveAll(back.dir); err != nil {
		t.Fatal(err)
	}
	suite.Eventually(t, "the node can be removed", func() error { return removed(ctx, first, back.name) })
	f.start(back, "--replica", "--join", join)
	f.waitReady(ctx, back)
	second.proc.kill()
	if err := first.write(ctx, "by-a-replica"); err == nil {
		t.Error("one of two voters and a replica have taken a write")
	}
}

// TestNewNodesAreElectedByOneThatMissedTheirJoin leaves three of five voters: two new ones, and one that was down while
// they joined.
func TestNewNodesAreElectedByOneThatMissedTheirJoin(t *testing.T) {
	t.Parallel()
	ctx := suite.Context(t)
	f := newFederation(t, ctx, 3, nil)
	n1, n2, absent := f.nodes[0], f.nodes[1], f.nodes[2]
	absent.proc.kill()
	f.nodes = []*node{n1, n2}
	n4 := f.addWith(ctx, n1, "n4")
	n5 := f.addWith(ctx, n1, "n5")
	suite.Eventually(t, "the new nodes vote", func() error { return votes(f.waitLeader(ctx), "n4", "n5") })
	suite.Eventually(t, "a write is acknowledged", func() error { return n4.write(ctx, "before") })

	n1.proc.kill()
	n2.proc.kill()
	f.start(absent)
	suite.Eventually(t, "three of five nodes take writes", func() error { return n5.write(ctx, "after") })
	suite.Eventually(t, "the absent node has caught up", func() error {
		_, err := absent.api.get(ctx, "/v1/export-rules/before", &rest.ExportRule{})
		return err
	})
}

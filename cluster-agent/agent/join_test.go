package agent

import (
	"context"
	"crypto/tls"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/rpc"
	"github.com/hanse-mesh/hanse/trust/token"
)

// gate is a fake federation that lets every cluster join.
type gate struct {
	hansev1.UnimplementedFederationServiceServer
	name    string
	root    *ca.Authority
	address string
	joins   atomic.Int64
}

func (g *gate) JoinCluster(_ context.Context, r *hansev1.JoinClusterRequest) (*hansev1.JoinClusterResponse, error) {
	g.joins.Add(1)
	chain, err := g.root.Issue(ca.LeafRequest{CSR: r.GetCsr(), SPIFFEID: "spiffe://" + g.name + "/agent/eu", TTL: time.Hour, Now: time.Now()})
	return &hansev1.JoinClusterResponse{
		Federation: g.name, Certificates: chain, Cluster: &hansev1.Cluster{Name: "eu", TrustDomain: "eu." + g.name, Region: "eu", Incarnation: 1, AgentKey: []byte{1}},
	}, err
}

func newGate(t *testing.T, name string) *gate {
	t.Helper()
	root, err := ca.NewRoot(ca.RootOptions{TrustDomain: name, Now: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	g := &gate{name: name, root: root}
	l := fixture.Listen(t)
	g.address = l.Addr().String()
	server := rpc.NewServer(sitetest.CredentialsOf(t, root, "spiffe://"+name+"/server/n1").ServerTLS(identity.ServerOptions{}), rpc.Members,
		func(r grpc.ServiceRegistrar) { hansev1.RegisterFederationServiceServer(r, g) })
	fixture.Start(context.Background(), t, func(ctx context.Context) error { return server.Serve(ctx, l) })
	return g
}

func (g *gate) token(t *testing.T) string {
	t.Helper()
	made, err := token.New(model.TokenCluster, strings.NewReader(strings.Repeat("x", 39)), g.name, token.PinOf(g.root.Root()), []string{g.address})
	if err != nil {
		t.Fatal(err)
	}
	return made.String()
}

// startedAgent returns an agent that has loaded its membership from its folder, or joined with the token.
func startedAgent(t *testing.T, ctx context.Context, dir, text string) *membership {
	t.Helper()
	a := testParts(Config{DataDir: dir, Cluster: "eu", Region: "eu", Token: text})
	if err := a.becomeMember(ctx); err != nil {
		t.Fatal(err)
	}
	return a.membership
}

// A join token wins over the membership in a federation that no longer exists. If it is not used, the agent says so.
func TestATokenOfAnotherFederation(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	old, anew, other, dir := newGate(t, "acme"), newGate(t, "acme"), newGate(t, "globex"), t.TempDir()
	startedAgent(t, ctx, dir, old.token(t))
	if a := startedAgent(t, ctx, dir, old.token(t)); a.foreignIssuer() != "" || old.joins.Load() != 1 {
		t.Errorf("the agent's own token is taken for one of %q; it joined %d times", a.foreignIssuer(), old.joins.Load())
	}
	if a := startedAgent(t, ctx, dir, other.token(t)); len(a.ignoredOptions()) != 1 || !strings.Contains(a.ignoredOptions()[0], "globex is not used") {
		t.Errorf("of the token of another federation it says %q", a.ignoredOptions())
	}
	moved := startedAgent(t, ctx, dir, "")
	if moved.opts.Region = "us"; len(moved.ignoredOptions()) != 1 || !strings.Contains(moved.ignoredOptions()[0], "--region us") {
		t.Errorf("of another region it says %q", moved.ignoredOptions())
	}
	if err := startedAgent(t, ctx, dir, anew.token(t)).rejoin(ctx); !errors.Is(err, errJoinedAnew) {
		t.Fatalf("it did not join the federation that was founded anew: %v", err)
	}
	chain, err := identity.LoadChain(filepath.Join(dir, store.AgentChainFile))
	if err != nil || string(chain[len(chain)-1]) != string(anew.root.Root()) || other.joins.Load() != 0 {
		t.Errorf("its certificate is not of the new federation: %v", err)
	}
}

// After a join, the agent trusts the root that the token has pinned. It keeps the stored CAs only if that is the same federation's.
func TestAJoinReplacesTheCAsOfAnotherFederation(t *testing.T) {
	old, anew := newGate(t, "acme"), newGate(t, "acme")
	for name, c := range map[string]struct {
		joined        *gate
		removedMember bool
		index         uint64
	}{
		"the same federation":                 {old, false, 99},
		"another federation":                  {anew, false, 0},
		"another one, without the membership": {anew, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			dir := t.TempDir()
			startedAgent(t, ctx, dir, old.token(t)).followAuthorities(identity.Authorities{Roots: [][]byte{old.root.Root()}, Index: 99})
			if c.removedMember {
				if err := os.Remove(filepath.Join(dir, store.MemberFile)); err != nil {
					t.Fatal(err)
				}
			}
			if a := startedAgent(t, ctx, dir, c.joined.token(t)); !c.removedMember {
				a.refused <- struct{}{}
				if err := a.rejoin(ctx); !errors.Is(err, errJoinedAnew) {
					t.Fatal(err)
				}
			}
			a := startedAgent(t, ctx, dir, "")
			if index, left := a.identity.FollowedIndex(), a.member.HasLeft(old.root.Root()); index != c.index || left != (c.joined != old) {
				t.Errorf("it follows the CAs of index %d, want %d; has left the first federation: %v", index, c.index, left)
			}
			for _, g := range []*gate{old, anew} {
				conn, err := tls.Dial("tcp", g.address, a.identity.ClientTLS(identity.AnyNode("acme")))
				if err == nil {
					_ = conn.Close()
				}
				if (err == nil) != (g == c.joined) {
					t.Errorf("handshake with a node (of the joined federation: %v): %v", g == c.joined, err)
				}
			}
		})
	}
}

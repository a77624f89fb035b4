package rpc

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// echo answers every enrolment with the identity of its caller.
type echo struct {
	hansev1.UnimplementedSiteServiceServer
}

func (echo) Enroll(ctx context.Context, _ *hansev1.EnrollRequest) (*hansev1.EnrollResponse, error) {
	id, _, err := identity.PeerID(ctx)
	if err != nil {
		return &hansev1.EnrollResponse{SpiffeId: "a stranger"}, nil
	}
	return &hansev1.EnrollResponse{SpiffeId: id.String()}, nil
}

// serveEcho serves until the test ends, and returns the address.
func serveEcho(t *testing.T, authority *ca.Authority, limits Limits) string {
	l, own := fixture.Listen(t), sitetest.CredentialsOf(t, authority, "spiffe://acme/server/n1")
	calls := NewServer(own.ServerTLS(identity.ServerOptions{}), limits, func(r grpc.ServiceRegistrar) { hansev1.RegisterSiteServiceServer(r, echo{}) })
	done := make(chan error, 1)
	go func() { done <- calls.Serve(t.Context(), l) }()
	t.Cleanup(func() { <-done })
	return l.Addr().String()
}

func TestReplicasHaveConnectionLimitsOfTheirOwn(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for _, naming := range []ca.Naming{ca.InSubject, ca.InExtension} {
		authority := fixture.Must(ca.NewRoot(ca.RootOptions{TrustDomain: "acme", Now: time.Now()}))
		address := serveEcho(t, authority, Workloads)
		connect := func(workload string) error {
			key, replica := fixture.Key(), identity.NewSource(clock.Real{})
			chain := fixture.Must(authority.Issue(ca.LeafRequest{
				PublicKey: key.Public(), SPIFFEID: "spiffe://acme/ns/shop/sa/cart", CommonName: workload, Naming: naming, TTL: time.Hour, Now: time.Now(),
			}))
			if err := SetCredentials(replica, key, chain); err != nil {
				t.Fatal(err)
			}
			conn := fixture.Must(Dial(address, replica.ClientTLS(nil)))
			t.Cleanup(func() { _ = conn.Close() })
			_, err := hansev1.NewSiteServiceClient(conn).Enroll(ctx, &hansev1.EnrollRequest{})
			return err
		}
		for i := range Workloads.connections + 1 {
			if err := connect("cart-1"); (err == nil) != (i < Workloads.connections) {
				t.Errorf("naming %d, connection %d of one replica: %v", naming, i+1, err)
			}
		}
		if err := connect("cart-2"); err != nil {
			t.Errorf("naming %d, another replica: %v", naming, err)
		}
	}
}

func TestStrangersMaySendLittle(t *testing.T) {
	authority, err := ca.NewRoot(ca.RootOptions{TrustDomain: "acme", Now: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	address, member := serveEcho(t, authority, Members), sitetest.CredentialsOf(t, authority, "spiffe://acme/ns/shop/sa/cart")
	stranger := identity.NewSource(clock.Real{})
	if err := stranger.Set(identity.Credentials{Roots: [][]byte{authority.Root()}}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	enrol := func(config *tls.Config, bytes int) (string, error) {
		conn, err := Dial(address, config)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		answer, err := hansev1.NewSiteServiceClient(conn).Enroll(ctx, &hansev1.EnrollRequest{Csr: make([]byte, bytes)})
		return answer.GetSpiffeId(), err
	}
	if who, err := enrol(stranger.ClientTLS(nil), 20<<10); err != nil || who != "a stranger" {
		t.Errorf("a stranger's enrolment: %q, %v", who, err)
	}
	if _, err := enrol(stranger.ClientTLS(nil), 1<<20); status.Code(err) != codes.ResourceExhausted {
		t.Errorf("a stranger's large message: %v", err)
	}
	if who, err := enrol(member.ClientTLS(nil), 1<<20); err != nil || !strings.HasSuffix(who, "/sa/cart") {
		t.Errorf("a member's large message: %q, %v", who, err)
	}
}

func TestStrangersAreFew(t *testing.T) {
	h := newHandOver(nil, 2, 0)
	defer func() { _ = h.Close() }()
	var peers []net.Conn
	offer := func() net.Conn {
		ours, theirs := net.Pipe()
		peers = append(peers, theirs)
		// A pipe whose other end was closed takes no deadline any more.
		if err := theirs.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
			t.Fatal(err)
		}
		go h.put(ours, "")
		return theirs
	}
	defer func() {
		for _, p := range peers {
			_ = p.Close()
		}
	}()
	var held []net.Conn
	for range 2 {
		offer()
		conn, err := h.Accept()
		if err != nil {
			t.Fatal(err)
		}
		held = append(held, conn)
	}
	third := offer()
	if _, err := third.Read(make([]byte, 1)); err == nil || strings.Contains(err.Error(), "timeout") {
		t.Fatalf("the third of two is kept: %v", err)
	}
	for range 2 {
		// Closed twice, it gives back one place.
		_ = held[0].Close()
	}
	offer()
	if _, err := h.Accept(); err != nil {
		t.Fatal(err)
	}
	if h.open != 2 {
		t.Fatalf("%d places are taken, want 2", h.open)
	}
}

func TestNobodyTakesThePlacesOfOthers(t *testing.T) {
	h := newHandOver(nil, 5, 2)
	for i, want := range []bool{true, true, false} {
		if got := h.enter("one"); got != want {
			t.Errorf("connection %d from one address: %v", i+1, got)
		}
	}
	if !h.enter("another") {
		t.Error("another address is refused because one has many connections")
	}
	h.leave("one")
	if !h.enter("one") || len(h.from) != 2 {
		t.Errorf("a place that was given back is taken: %v", h.from)
	}
	for address, want := range map[string]string{
		"192.0.2.7:1": "192.0.2.7", "[::ffff:192.0.2.7]:1": "192.0.2.7", "[2001:db8::7]:1": "2001:db8::/64", "[fe80::1%eth0]:1": "fe80::/64",
	} {
		if got := sourceOf(net.TCPAddrFromAddrPort(netip.MustParseAddrPort(address))); got != want {
			t.Errorf("%s comes from %s, want %s", address, got, want)
		}
	}
}

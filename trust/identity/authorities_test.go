package identity

import (
	"errors"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/ca"
)

// nodeCA returns a node's issuing CA with a certificate of its own, certified by parent.
func nodeCA(t *testing.T, parent *ca.Authority, at time.Time) *ca.Authority {
	t.Helper()
	return fixture.Must(intermediate(t, parent, 3650*day, at).SelfSigned(1825 * day))
}

// belowRecertified returns a CA that a parent admitted at the start, with a path through a certificate that the root signs for the parent now.
func belowRecertified(t *testing.T, root, parent *ca.Authority, now time.Time) *ca.Authority {
	t.Helper()
	old := nodeCA(t, parent, start)
	link, err := root.Certify(parent.Chain()[0], now)
	if err == nil {
		old, err = old.Under([][]byte{old.Chain()[1], link, root.Root()})
	}
	if err != nil {
		t.Fatal(err)
	}
	return old
}

// Only the issuing CAs of present nodes count, and those that the root has certified since the list was made.
func TestFollowedAuthorities(t *testing.T) {
	root, err := ca.NewRoot(ca.RootOptions{TrustDomain: "acme", Now: start})
	if err != nil {
		t.Fatal(err)
	}
	present, removed := nodeCA(t, root, start), nodeCA(t, root, start)
	listed := start.Add(10 * day)
	c := clock.NewFake(listed.Add(day))
	admitted, byRemoved := nodeCA(t, present, c.Now()), nodeCA(t, removed, c.Now())
	restored := nodeCA(t, root, c.Now())
	follows := func(s *Source, keyOf func(spiffeid.ID) []byte) *Source {
		if err := s.Follow(Authorities{Roots: [][]byte{root.Root()}, Issuing: [][]byte{present.Chain()[0]}, Since: listed, KeyOf: keyOf}); err != nil {
			t.Fatal(err)
		}
		return s
	}
	known := newSource(t, c, removed, "spiffe://acme/agent/alpha", c.Now())
	cert := known.current().certificate.Leaf
	keyOf := func(id spiffeid.ID) []byte {
		if id.String() == "spiffe://acme/agent/alpha" {
			return cert.RawSubjectPublicKeyInfo
		}
		return nil
	}
	for name, x := range map[string]struct {
		peer *Source
		ok   bool
	}{
		"of a present node":                             {newSource(t, c, present, "spiffe://acme/server/n1", c.Now()), true},
		"of a node that a present one admits":           {newSource(t, c, admitted, "spiffe://acme/server/n2", c.Now()), true},
		"of a node that was restored with the root":     {newSource(t, c, restored, "spiffe://acme/server/n3", c.Now()), true},
		"of a node that a restored one admits":          {newSource(t, c, nodeCA(t, restored, c.Now()), "spiffe://acme/server/n4", c.Now()), true},
		"of an old CA below one that is new":            {newSource(t, c, belowRecertified(t, root, removed, c.Now()), "spiffe://acme/server/n4", c.Now()), false},
		"of a removed node":                             {newSource(t, c, removed, "spiffe://acme/server/n1", c.Now()), false},
		"of a removed node, for an operator":            {newSource(t, c, removed, "spiffe://acme/operator/ann", c.Now()), false},
		"of one that a removed node admits":             {newSource(t, c, byRemoved, "spiffe://acme/server/n1", c.Now()), false},
		"of a removed node, for the recorded key":       {known, true},
		"of a removed node, for another key":            {newSource(t, c, removed, "spiffe://acme/agent/alpha", c.Now()), false},
		"of a removed node, for another's name and key": {newSource(t, c, removed, "spiffe://acme/agent/beta", c.Now()), false},
	} {
		t.Run(name, func(t *testing.T) {
			server := follows(newSource(t, c, present, "spiffe://acme/server/n9", c.Now()), keyOf)
			_, clientErr, serverErr := handshake(t, x.peer.ClientTLS(nil), server.ServerTLS(ServerOptions{RequireClient: true}))
			if err := errors.Join(clientErr, serverErr); (err == nil) != x.ok {
				t.Errorf("it says %v", err)
			} else if err != nil && !strings.Contains(err.Error(), "it is not signed by a currently trusted issuing CA") {
				t.Errorf("it does not say why: %v", err)
			}
		})
	}
}

// What is followed outlives new credentials, and counts also when it was known first.
func TestFollowedAuthoritiesOutliveCredentials(t *testing.T) {
	root, err := ca.NewRoot(ca.RootOptions{TrustDomain: "acme", Now: start})
	if err != nil {
		t.Fatal(err)
	}
	present, removed := nodeCA(t, root, start), nodeCA(t, root, start)
	c := clock.NewFake(start.Add(day))
	list := Authorities{Roots: [][]byte{root.Root()}, Issuing: [][]byte{present.Chain()[0]}, Since: c.Now()}
	s := NewSource(c)
	if err := s.Follow(list); err != nil {
		t.Fatal(err)
	}
	credentials, _ := newSource(t, c, present, "spiffe://acme/server/n1", c.Now()).Get()
	if err := s.Set(credentials); err != nil {
		t.Fatal(err)
	}
	peer := newSource(t, c, removed, "spiffe://acme/server/n2", c.Now())
	if _, clientErr, serverErr := handshake(t, peer.ClientTLS(nil), s.ServerTLS(ServerOptions{RequireClient: true})); errors.Join(clientErr, serverErr) == nil {
		t.Error("new credentials have brought back a removed node")
	}
}

func TestSavedAuthorities(t *testing.T) {
	path := filepath.Join(t.TempDir(), "authorities.json")
	if _, ok, err := LoadAuthorities(path); ok || err != nil {
		t.Errorf("no file: %t, %v", ok, err)
	}
	want := Authorities{Roots: [][]byte{[]byte("root")}, Issuing: [][]byte{[]byte("a"), []byte("b")}, Since: start}
	if err := SaveAuthorities(path, want); err != nil {
		t.Fatal(err)
	}
	if got, ok, err := LoadAuthorities(path); !ok || err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %t, %v", got, ok, err)
	}
}

// What is kept counts after the next start. A list that nobody could follow then is not written.
func TestKeptAuthoritiesAreRecalled(t *testing.T) {
	issuer, path := newIssuer(t, "acme"), filepath.Join(t.TempDir(), "authorities.json")
	c := clock.NewFake(start)
	good := Authorities{Roots: [][]byte{issuer.Root()}, Since: start}
	s := NewSource(c)
	if err := s.Keep(path, good); err != nil {
		t.Fatal(err)
	}
	if err := s.Keep(path, Authorities{Roots: [][]byte{[]byte("no certificate")}}); err == nil {
		t.Error("a list without a certificate was taken")
	}
	next := NewSource(c)
	if err := next.Recall(path); err != nil || !next.Follows(good) {
		t.Errorf("after the next start the list counts: %t, %v", next.Follows(good), err)
	}
	withKeys := good
	withKeys.KeyOf = func(spiffeid.ID) []byte { return nil }
	if next.Follows(withKeys) {
		t.Error("recorded keys would never be asked for")
	}
}

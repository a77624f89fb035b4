package agent

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"maps"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/peer"

	"github.com/hanse-mesh/hanse/api/codec"
	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/rotation"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/bundle"
	"github.com/hanse-mesh/hanse/trust/ca"
)

// trustWorld is the agent of a VM site with its real registry, CA, core and disk, and the core of another site. The node, the proxies and Envoy's check of a
// certificate are fakes. It runs in a synctest bubble.
type trustWorld struct {
	t      *testing.T
	clock  *clock.Fake
	eu, us sitetest.Peer
	// view and catalog are the node's.
	view    *state.View
	catalog map[string]model.Record
	// agent is nil while it is down.
	agent        *agentParts
	running      context.Context
	kill         context.CancelFunc
	dir, address string
	// careless makes the agent publish its revocations even if it is outdated, as older releases do.
	careless      bool
	other         *site.Core
	otherDir      string
	out, otherOut *sitetest.Outside
}

func (w *trustWorld) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *trustWorld) copyOf(dir string) string {
	to := w.t.TempDir()
	w.must(os.CopyFS(to, os.DirFS(dir)))
	return to
}

func (w *trustWorld) loadCore(p sitetest.Peer, dir string) (*site.Core, *sitetest.Outside) {
	out := sitetest.NewOutside()
	out.Quiet = true
	c := site.New(site.Config{
		Member: sitetest.MemberOf(p), Sources: []site.Source{site.FromProxies},
		Disk: fixture.Must(store.Open(dir)), Clock: w.clock, Logger: slog.New(slog.DiscardHandler),
	})
	w.must(c.Load())
	c.Connect(site.Outside{Uplink: out, Prober: out, Publisher: out, Witness: out, Status: out.Status})
	c.Connected("n1", true)
	return c, out
}

func (w *trustWorld) startOther() {
	w.other, w.otherOut = w.loadCore(w.us, w.otherDir)
	w.other.Take(site.FromProxies, sitetest.All())
}

// followedSite is a site whose peers have every state at once.
type followedSite struct{ *rotatedSite }

func (followedSite) Followed(context.Context, uint64) ([]model.ClusterFollows, error) {
	return nil, nil
}

func (w *trustWorld) startAgent() {
	a := testParts(Config{DataDir: w.dir, SVIDTTL: day, Address: w.address, Clock: w.clock})
	a.member = sitetest.MemberOf(w.eu)
	a.membership = newMembership(a.environment, a.replication())
	ctx, cancel := context.WithCancel(w.t.Context())
	w.agent, w.running, w.kill = a, ctx, cancel
	w.must(a.openSite(ctx))
	a.core, w.out = w.loadCore(w.eu, w.dir)
	a.assembleServing()
	a.assembleUplink(fixture.Must(a.files.OpenEpochs()))
	rotated := &rotatedSite{authority: a.authority, policyFederation: a.federation(), site: a.site}
	a.authority.rotator = rotation.New(rotation.Config{
		Member: a.member, Site: followedSite{rotatedSite: rotated}, Signer: a.authority.siteCA,
		TTL: day, Clock: a.clock, Logger: a.logger,
	})
	w.must(a.authority.rotator.Step(ctx))
	go func() { _ = a.feed(ctx, site.FromProxies, a.site) }()
	a.core.State(w.view.Proto(false))
	// The agent's first batch overtakes the list that the node has kept for it.
	kept := w.catalog
	w.publish()
	w.deliver(w.eu, kept, a.revocations.takeRevocations)
	w.exchange()
}

// crashAgent loses whatever is not on disk.
func (w *trustWorld) crashAgent() {
	if synctest.Wait(); w.agent != nil {
		w.dir, w.agent = w.copyOf(w.dir), nil
		w.kill()
		synctest.Wait()
	}
}

func (w *trustWorld) deliver(from sitetest.Peer, records map[string]model.Record, to func(model.Batch)) {
	var parts []model.Record
	for _, key := range slices.Sorted(maps.Keys(records)) {
		if model.IsRevocationKey(key) {
			parts = append(parts, records[key])
		}
	}
	if parts != nil {
		to(from.Says(w.t, 1, parts...))
	}
}

func (w *trustWorld) step(c *site.Core, out *sitetest.Outside) {
	synctest.Wait()
	c.Step(true, w.clock.Now())
	for _, key := range out.Removed {
		delete(out.Published, key)
	}
	out.Removed = nil
	c.Save()
}

// publish brings the agent's records and bundle to the other site.
func (w *trustWorld) publish() {
	w.step(w.agent.core, w.out)
	outdated := w.agent.authority.outdated() != nil
	if !outdated || w.careless {
		w.deliver(w.eu, w.out.Published, func(b model.Batch) {
			_, err := w.other.TakeRevocations(b)
			w.must(err)
		})
	}
	if outdated {
		return
	}
	w.catalog = maps.Clone(w.out.Published)
	own, _ := w.agent.core.OwnBundle()
	if held := w.view.Bundles[w.eu.TrustDomain]; !slices.Equal(held.Statement, own.Statement) {
		if _, err := bundle.Accept(&held, own); err == nil {
			w.view.Bundles[w.eu.TrustDomain] = own
			w.view.Index++
			w.other.State(w.view.Proto(false))
			w.agent.core.State(w.view.Proto(false))
		}
	}
}

// exchange lets both sites act once.
func (w *trustWorld) exchange() {
	if w.step(w.other, w.otherOut); w.agent != nil {
		w.deliver(w.us, w.otherOut.Published, w.agent.revocations.takeRevocations)
		w.agent.authority.rotator.Poll(w.running)
		w.must(w.agent.authority.rotator.Step(w.running))
		w.publish()
	}
}

func (w *trustWorld) pass(d time.Duration) {
	synctest.Wait()
	w.clock.Advance(d)
	synctest.Wait()
}

// vm is a machine whose proxy serves the service of its name.
type vm struct {
	name, tokenID, secret string
	// agent is the address that it dials.
	agent string
	csr   []byte
	chain []*x509.Certificate
	// revoked is set once the other site has learnt of that; byName while the agent has not seen its certificate.
	revoked, byName bool
}

func (w *trustWorld) expired(m *vm) bool {
	return m.chain == nil || !m.chain[0].NotAfter.After(w.clock.Now())
}

func (w *trustWorld) dial(m *vm) (context.Context, error) {
	conn := tls.ConnectionState{PeerCertificates: m.chain}
	_, err := w.agent.authority.siteIdentity.VerifyState(conn)
	return peer.NewContext(w.running, &peer.Peer{AuthInfo: credentials.TLSInfo{State: conn}}), err
}

// certify renews a machine's certificate, or enrols it if that has expired.
func (w *trustWorld) certify(m *vm) (err error) {
	var response interface{ GetCertificates() [][]byte }
	var ctx context.Context
	csr := m.csr
	if w.expired(m) {
		req := &hansev1.EnrollRequest{TokenId: m.tokenID, Secret: m.secret, Workload: m.name, Csr: csr}
		if m.chain != nil {
			req.LastCertificate = m.chain[0].Raw
		}
		response, err = w.agent.site.Enroll(w.running, req)
	} else if ctx, err = w.dial(m); err == nil {
		csr = fixture.CSR(fixture.Key())
		response, err = w.agent.site.Renew(ctx, &hansev1.RenewRequest{Csr: csr})
	}
	if err == nil {
		m.csr = csr
		m.chain, err = x509.ParseCertificates(slices.Concat(response.GetCertificates()...))
	}
	return err
}

// registering is a stream that sends a registration and stays open.
type registering struct {
	grpc.ServerStream
	ctx   context.Context
	first *hansev1.Registration
}

func (s *registering) Context() context.Context         { return s.ctx }
func (*registering) Send(*hansev1.AttachResponse) error { return nil }

func (s *registering) Recv() (*hansev1.AttachRequest, error) {
	if r := s.first; r != nil {
		s.first = nil
		return &hansev1.AttachRequest{Message: &hansev1.AttachRequest_Registration{Registration: r}}, nil
	}
	<-s.ctx.Done()
	return nil, s.ctx.Err()
}

func (w *trustWorld) attach(m *vm) {
	if registry := w.agent.site; !registry.Attached(m.name) {
		if ctx, err := w.dial(m); err == nil {
			r := codec.RegistrationToProto(sitetest.Workload(m.name, m.name))
			r.ProtocolMin, r.ProtocolMax = model.PreviousVersion, model.CurrentVersion
			go func() { _ = registry.Attach(&registering{ctx: ctx, first: r}) }()
			synctest.Wait()
		}
	}
}

// accepts reports whether an Envoy of the other site completes a handshake with a machine, and whether it then serves its HTTP requests.
func (w *trustWorld) accepts(m *vm) (handshake, requests bool) {
	in, _ := w.other.Inputs()
	leaf, revoked := m.chain[0], in.Revoked[w.eu.TrustDomain]
	trusted := slices.ContainsFunc(in.Bundles[0].Roots, func(root []byte) bool {
		return slices.Equal(ca.Key{Root: root}.Certificate().SubjectKeyId, leaf.AuthorityKeyId)
	})
	cleared := len(revoked.CRLs) == 0 || slices.ContainsFunc(revoked.CRLs, func(der []byte) bool {
		crl, err := x509.ParseRevocationList(der)
		w.must(err)
		return slices.Equal(crl.RawIssuer, leaf.RawIssuer) &&
			!slices.ContainsFunc(crl.RevokedCertificateEntries, func(e x509.RevocationListEntry) bool { return e.SerialNumber.Cmp(leaf.SerialNumber) == 0 })
	})
	handshake = trusted && cleared && !w.expired(m)
	return handshake, handshake && !slices.ContainsFunc(revoked.Workloads, func(r model.RevokedWorkload) bool { return r.Workload == m.name })
}

package agent

import (
	"bufio"
	"context"
	"crypto"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site/coretest"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/rpc"
)

// sincePeer returns a peer whose certificates are valid by the machine's clock, which TLS uses.
func sincePeer(t *testing.T, name string, incarnation uint64) sitetest.Peer {
	t.Helper()
	p := sitetest.NewPeer(t, name, incarnation)
	var err error
	if p.Authority, err = ca.NewRoot(ca.RootOptions{TrustDomain: p.TrustDomain, CommonName: name, Now: time.Now()}); err != nil {
		t.Fatal(err)
	}
	return p
}

// certificateOf returns a certificate of the peer's own CA, for a service account of Hanse itself.
func certificateOf(t *testing.T, p sitetest.Peer, account string) tls.Certificate {
	t.Helper()
	held, _ := sitetest.CredentialsOf(t, p.Authority, model.WorkloadID(p.TrustDomain, model.SystemNamespace, account)).Get()
	return tls.Certificate{Certificate: held.Chain, PrivateKey: held.Key}
}

func TestAProbeWantsTheGatewaysOwnAnswer(t *testing.T) {
	own, us, stranger := sincePeer(t, "eu", 1), sincePeer(t, "us", 2), sincePeer(t, "us", 2)
	s := coretest.New(t, t.TempDir(), own)
	s.State(sitetest.View(t, own, us).Proto(false))
	if err := s.Introduce(us.Bundle(t), true, false); err != nil {
		t.Fatal(err)
	}
	a := &authority{
		environment:  &environment{clock: clock.Real{}},
		siteCA:       &ca.WorkloadSigner{Authority: own.Authority},
		siteIdentity: identity.NewSource(clock.Real{}),
	}
	g := &greeter{authority: a, core: s.Core}
	mine := certificateOf(t, own, model.AgentServiceAccount)
	if err := rpc.SetCredentials(a.siteIdentity, mine.PrivateKey.(crypto.Signer), mine.Certificate); err != nil {
		t.Fatal(err)
	}
	const good = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"
	for name, c := range map[string]struct {
		certificate tls.Certificate
		cluster     model.ClusterName
		// answer is what the gateway says after the request; empty when it hangs.
		answer string
		want   string
	}{
		"answers":          {certificateOf(t, us, model.GatewayServiceAccount), "us", good, ""},
		"refuses":          {certificateOf(t, us, model.GatewayServiceAccount), "us", "HTTP/1.1 503 Unavailable\r\n\r\n", "the gateway responded with status 503"},
		"hangs":            {certificateOf(t, us, model.GatewayServiceAccount), "us", "", "timeout"},
		"another workload": {certificateOf(t, us, model.AgentServiceAccount), "us", good, "the gateway is spiffe://us.example.org/"},
		"another CA":       {certificateOf(t, stranger, model.GatewayServiceAccount), "us", good, "could not verify"},
		"unknown cluster":  {certificateOf(t, us, model.GatewayServiceAccount), "ap", good, "no bundle of cluster ap is trusted yet"},
	} {
		t.Run(name, func(t *testing.T) {
			gateway := serveGateway(t, c.certificate, c.answer)
			conn, err := dialGateway(sitetest.Patience(t), gateway)
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = conn.Close() }()
			ctx := sitetest.Patience(t)
			if c.answer == "" {
				var cancel context.CancelFunc
				ctx, cancel = context.WithTimeout(ctx, 3*time.Second) // The handshake must end before this.
				defer cancel()
			}
			_, err = g.greetGateway(ctx, conn, "gateway.us.example.org", c.cluster)
			if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
				t.Errorf("%v, want %q", err, c.want)
			}
		})
	}
}

// serveGateway imitates a gateway's Envoy for one connection.
func serveGateway(t *testing.T, certificate tls.Certificate, answer string) netip.AddrPort {
	t.Helper()
	l := fixture.Listen(t)
	fixture.Serve(l, func(raw net.Conn) {
		conn := tls.Server(raw, &tls.Config{Certificates: []tls.Certificate{certificate}, ClientAuth: tls.RequireAnyClientCert, MinVersion: tls.VersionTLS13})
		if _, err := http.ReadRequest(bufio.NewReader(conn)); err != nil {
			return
		}
		if answer != "" {
			_, _ = io.WriteString(conn, answer)
			return
		}
		// A gateway that hangs does so until the prober has given up.
		_, _ = io.Copy(io.Discard, conn)
	})
	return l.Addr().(*net.TCPAddr).AddrPort()
}

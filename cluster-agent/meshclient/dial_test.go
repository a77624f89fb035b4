package meshclient

import (
	"bufio"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

const (
	dexID     = "spiffe://us.test/ns/auth/sa/dex"
	gatewayID = "spiffe://us.test/ns/hanse-system/sa/gateway"
	exported  = "dex.auth.svc.clusterset.local:80"
)

var dex = model.ServiceKey{Namespace: "auth", Name: "dex"}

// issuer is the seed of a CA's key, which its leaves share.
type issuer byte

func (i issuer) sign(c *x509.Certificate) tls.Certificate {
	key := ed25519.NewKeyFromSeed(append(make([]byte, 31), byte(i)))
	root := &x509.Certificate{Subject: pkix.Name{CommonName: "root"}, IsCA: true, BasicConstraintsValid: true}
	if c == nil {
		c = root
	}
	c.NotAfter = time.Unix(1<<33, 0)
	return tls.Certificate{Certificate: [][]byte{fixture.Must(x509.CreateCertificate(rand.Reader, c, root, key.Public(), key))}, PrivateKey: key}
}

// serve starts a server that sends the names by which it was reached, and returns its endpoint.
func (i issuer) serve(t *testing.T, id string, e route.Endpoint) route.Endpoint {
	cert := i.sign(&x509.Certificate{SerialNumber: big.NewInt(7), Subject: pkix.Name{SerialNumber: model.SubjectSerial("dex-1", 0)}, URIs: []*url.URL{fixture.Must(url.Parse(id))}})
	l := fixture.Must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		raw, err := l.Accept()
		if err != nil {
			return
		}
		defer func() { _ = raw.Close() }()
		relayed := ""
		if e.Relayed {
			relayed = " through " + fixture.Must(http.ReadRequest(bufio.NewReader(raw))).URL.Hostname()
			_, _ = io.WriteString(raw, "HTTP/1.1 200 OK\r\n\r\n")
		}
		if conn := tls.Server(raw, &tls.Config{Certificates: []tls.Certificate{cert}, ClientAuth: tls.RequireAnyClientCert}); conn.Handshake() == nil {
			_, _ = io.WriteString(conn, conn.ConnectionState().ServerName+relayed)
		}
	}()
	e.Address, e.Port = "127.0.0.1", uint16(l.Addr().(*net.TCPAddr).Port)
	return e
}

// site returns a snapshot in which dex has a priority for each endpoint.
func site(endpoints ...route.Endpoint) *snapshot.Snapshot {
	var a route.Assignment
	for _, e := range endpoints {
		a.Priorities = append(a.Priorities, route.Priority{Groups: []route.Group{{Cluster: "us", Endpoints: []route.Endpoint{e}}}})
	}
	return &snapshot.Snapshot{
		Trust: &snapshot.Trust{Bundles: []model.Bundle{{TrustDomain: "us.test", Roots: issuer(1).sign(nil).Certificate}}},
		Services: []*snapshot.ServicePort{{
			Service: dex, Port: model.Port{Number: 80}, SNI: model.PassthroughSNI(dex, 80), Identities: []string{dexID}, Terminators: []string{gatewayID},
			Assignments: []snapshot.LocalAssignment{{Assignment: a}},
		}},
	}
}

func TestDial(t *testing.T) {
	healthy := route.Endpoint{Healthy: true}
	good := func(e route.Endpoint) route.Endpoint { return issuer(1).serve(t, dexID, e) }
	revoked := func(w model.RevokedWorkload) *snapshot.Snapshot {
		s := site(good(healthy))
		s.Trust.Revoked = map[string]snapshot.Revoked{"us.test": {Workloads: []model.RevokedWorkload{w}}}
		return s
	}
	private := site(good(healthy))
	private.Services[0].Local = true
	for _, c := range []struct {
		name          string
		site          *snapshot.Snapshot
		address, want string
	}{
		{"a sidecar", site(good(healthy)), exported, "p.80.dex.auth.svc.clusterset.local"},
		{"an ordinary name without a Service", site(good(healthy)), "dex.auth.svc.cluster.local:80", "p.80.dex"},
		{"a terminating gateway", site(issuer(1).serve(t, gatewayID, route.Endpoint{Healthy: true, Via: route.ViaTerminated})), exported, "t.80.dex"},
		{"a relay", site(good(route.Endpoint{Healthy: true, Relayed: true})), exported, "through gateway.us"},
		{"the next cluster", site(issuer(2).serve(t, dexID, healthy), good(healthy)), exported, "p.80.dex"},
		{"no healthy endpoint", site(good(route.Endpoint{})), exported, "no ready workload"},
		{"another port", site(good(healthy)), "dex.auth.svc.clusterset.local:81", "knows no such service port"},
		{"an unexported Service", private, exported, "export the service"},
		{"another identity", site(issuer(1).serve(t, gatewayID, healthy)), exported, "does not offer the service"},
		{"another CA", site(issuer(2).serve(t, dexID, healthy)), exported, "unknown authority"},
		{"another trust domain", site(issuer(1).serve(t, "spiffe://eu.test/ns/auth/sa/dex", healthy)), exported, "eu.test is not trusted"},
		{"a revoked workload", revoked(model.RevokedWorkload{Workload: "dex-1"}), exported, "revoked workload dex-1"},
		{"a revoked certificate", revoked(model.RevokedWorkload{Workload: "old", Serials: [][]byte{{7}}}), exported, "revoked workload old"},
	} {
		conn, err := Dial(t.Context(), c.site, issuer(1).sign(nil), c.address)
		got := fmt.Sprint(err)
		if err == nil {
			text, _ := io.ReadAll(conn)
			got, _ = string(text), conn.Close()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

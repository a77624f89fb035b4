// Package meshclient lets the agent connect to a service of the mesh as a sidecar does: to the nearest healthy endpoint, with mTLS, and through gateways
// and relays. Routes and traffic policies do not apply.
package meshclient

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"github.com/spiffe/go-spiffe/v2/bundle/x509bundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/connect"
	"github.com/hanse-mesh/hanse/internal/ttl"
)

// attemptTimeout covers a connection and its handshake to a distant region, and leaves a caller time for the next cluster.
const attemptTimeout = 2 * time.Second

// ErrUnknown is the error for a service port that the site does not know.
var ErrUnknown = errors.New("this cluster knows no such service port: export the service to this cluster, or fix the URL")

// Dial connects to an address of the form SERVICE.NAMESPACE.svc.cluster[set].local:PORT. own is the client's certificate.
func Dial(ctx context.Context, s *snapshot.Snapshot, own tls.Certificate, address string) (net.Conn, error) {
	sp, err := portAt(s, address)
	if err != nil {
		return nil, err
	}
	var first error
	for _, t := range targets(sp) {
		if ip, err := netip.ParseAddr(t.Address); err == nil {
			t.host = s.Proxied[netip.AddrPortFrom(ip, t.Port)]
		}
		conn, err := t.dial(ctx, s.Trust, own)
		if err == nil {
			return conn, nil
		} else if first == nil {
			first = err
		}
	}
	if first == nil {
		first = errors.New("the service has no ready workload")
	}
	return nil, first
}

// portAt returns the service port at an address. An ordinary name falls back to the exported service, because other clusters need not have the Service.
func portAt(s *snapshot.Snapshot, address string) (*snapshot.ServicePort, error) {
	host, port, _ := net.SplitHostPort(address)
	key, local, _ := model.ServiceOfHost(host)
	found := snapshot.PortsOfName(slices.DeleteFunc(slices.Clone(s.Services), func(sp *snapshot.ServicePort) bool {
		return sp.Service != key || strconv.Itoa(int(sp.Port.Number)) != port || sp.Port.Protocol == model.ProtocolUDP || sp.Local && !local
	}), local)
	if len(found) == 0 || found[0].External != nil {
		return nil, ErrUnknown
	}
	return found[0], nil
}

// target is an endpoint of a service port.
type target struct {
	route.Endpoint
	cluster model.ClusterName
	port    *snapshot.ServicePort
	// host is the name of a gateway that is reached through an HTTP proxy.
	host string
}

// targets returns one healthy endpoint of each group, nearest first. It is chosen at random, so that a dead one does not fail every attempt.
func targets(sp *snapshot.ServicePort) (out []target) {
	if len(sp.Assignments) == 0 {
		return nil
	}
	for _, p := range sp.Assignments[0].Assignment.Priorities {
		for _, g := range p.Groups {
			if healthy := slices.DeleteFunc(slices.Clone(g.Endpoints), func(e route.Endpoint) bool { return !e.Healthy }); len(healthy) > 0 {
				out = append(out, target{Endpoint: healthy[rand.N(len(healthy))], cluster: g.Cluster, port: sp})
			}
		}
	}
	return out
}

func (t target) dial(ctx context.Context, trust *snapshot.Trust, own tls.Certificate) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout+t.Slack)
	defer cancel()
	raw, err := t.open(ctx)
	if err != nil || t.Via == route.ViaPlain {
		return raw, err
	}
	name, identities := t.port.ServerName(), t.port.Identities
	if t.Via == route.ViaTerminated {
		name, identities = model.TerminatedSNI(t.port.Service, t.port.Port), t.port.Terminators
	}
	conn := tls.Client(raw, &tls.Config{
		ServerName: name, MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{own},
		InsecureSkipVerify:    true, // verify checks the SPIFFE ID.
		VerifyPeerCertificate: func(chain [][]byte, _ [][]*x509.Certificate) error { return verify(chain, trust, identities) },
	})
	if err := conn.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		return nil, err
	}
	return conn, nil
}

// open returns a TCP connection that leads to the endpoint.
func (t target) open(ctx context.Context) (net.Conn, error) {
	port, dialer := strconv.Itoa(int(t.Port)), &net.Dialer{}
	address := net.JoinHostPort(t.Address, port)
	var proxies connect.Proxies
	if t.Gateway {
		proxies = connect.FromEnvironment
	} else if t.port.Marked && t.Via == route.ViaEnvoy {
		dialer = ttl.Dialer(capture.MarkTTL)
	}
	direct := func(ctx context.Context) (net.Conn, error) { return dialer.DialContext(ctx, "tcp", address) }
	conn, _, err := proxies.DirectFirst(ctx, address, t.host, direct)
	if err == nil && t.Relayed {
		err = connect.Ask(ctx, conn, net.JoinHostPort("gateway."+string(t.cluster), port), nil)
	}
	return conn, err
}

// verify accepts a chain that is valid in its own trust domain, has one of the identities, and is not revoked.
func verify(chain [][]byte, trust *snapshot.Trust, identities []string) error {
	id, chains, err := x509svid.ParseAndVerify(chain, bundles(trust.Bundles))
	if err != nil {
		return err
	} else if !slices.Contains(identities, id.String()) {
		return fmt.Errorf("the server is %s, which does not offer the service", id)
	}
	leaf := chains[0][0]
	for _, w := range trust.Revoked[id.TrustDomain().Name()].Workloads {
		listed := slices.ContainsFunc(w.Serials, func(serial []byte) bool { return bytes.Equal(serial, leaf.SerialNumber.Bytes()) })
		if listed || leaf.Subject.SerialNumber == model.SubjectSerial(w.Workload, w.Generation) {
			return fmt.Errorf("the server is the revoked workload %s", w.Workload)
		}
	}
	return nil
}

// bundles is an x509bundle.Source.
type bundles []model.Bundle

func (all bundles) GetX509BundleForTrustDomain(domain spiffeid.TrustDomain) (*x509bundle.Bundle, error) {
	i := slices.IndexFunc(all, func(b model.Bundle) bool { return b.TrustDomain == domain.Name() })
	if i < 0 {
		return nil, fmt.Errorf("trust domain %s is not trusted", domain)
	}
	return x509bundle.ParseRaw(domain, slices.Concat(all[i].Roots...))
}

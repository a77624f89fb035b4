package agent

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	"github.com/hanse-mesh/hanse/api/model"
)

// dialGateway opens a probe's connection.
func dialGateway(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", to.String())
}

// dialSmall is dialGateway with the segment size that every path must carry.
func dialSmall(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	const size = 536
	d := net.Dialer{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, size) })
	}}
	return d.DialContext(ctx, "tcp", to.String())
}

// greetGateway probes a gateway over an open connection: a mutual TLS handshake, as calls make it, and an HTTP request, whose answer proves that the
// gateway has accepted this side's certificate, too.
func (a *agentParts) greetGateway(ctx context.Context, raw net.Conn, sni string, cluster model.ClusterName) error {
	config, err := a.probeTLS(sni, cluster)
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, func() { _ = raw.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	conn := tls.Client(raw, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		return err
	}
	if _, err := fmt.Fprintf(conn, "GET / HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n", sni); err != nil {
		return err
	}
	var head [12]byte
	if _, err := io.ReadFull(conn, head[:]); err != nil {
		return err
	}
	if string(head[:]) != "HTTP/1.1 200" {
		return fmt.Errorf("the gateway responded with %q", head)
	}
	return nil
}

// probeTLS returns a TLS configuration that accepts only the identity of the cluster's gateways, verified by the bundle that this site accepts.
func (a *agentParts) probeTLS(sni string, cluster model.ClusterName) (*tls.Config, error) {
	bundle, want, err := a.core.GatewayIdentity(cluster)
	if err != nil {
		return nil, err
	}
	own, ok := a.siteIdentity.Get()
	if !ok {
		return nil, errors.New("the agent has no site certificate")
	}
	return &tls.Config{
		ServerName: sni, MinVersion: tls.VersionTLS13, NextProtos: []string{"http/1.1"},
		Certificates:       []tls.Certificate{{Certificate: slices.Concat(own.Chain[:1], a.siteCA.Keyring().Intermediates(a.clock.Now())), PrivateKey: own.Key}},
		InsecureSkipVerify: true, // VerifyPeerCertificate does it by SPIFFE ID.
		VerifyPeerCertificate: func(raw [][]byte, _ [][]*x509.Certificate) error {
			id, _, err := x509svid.ParseAndVerify(raw, bundle)
			if err != nil {
				return err
			}
			if id != want {
				return fmt.Errorf("the gateway is %s, not %s", id, want)
			}
			return nil
		},
	}, nil
}

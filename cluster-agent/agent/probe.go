package agent

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"syscall"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/probe"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
)

// maxProbeResponses bounds the bytes that are read from one connection.
const maxProbeResponses = 64 << 10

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

// greeter makes the handshakes and requests of gateway probes.
type greeter struct {
	authority *authority
	core      *site.Core
}

// greetGateway probes a gateway over an open connection: a mutual TLS handshake, as calls make it, and an HTTP request,
// whose answer proves that the gateway has accepted this side's certificate, too.
func (g *greeter) greetGateway(
	ctx context.Context, raw net.Conn, sni string, cluster model.ClusterName,
) (probe.Repeat, error) {
	config, err := g.probeTLS(sni, cluster)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(raw, config)
	responses := bufio.NewReader(io.LimitReader(conn, maxProbeResponses))
	request := func(ctx context.Context) error {
		defer context.AfterFunc(ctx, func() { _ = raw.SetDeadline(time.Unix(1, 0)) })()
		// The shortest request, since every byte is paid for each second.
		if _, err := io.WriteString(conn, "HEAD / HTTP/1.1\r\nHost:p\r\n\r\n"); err != nil {
			return err
		}
		response, err := http.ReadResponse(responses, &http.Request{Method: http.MethodHead})
		if err != nil {
			return err
		}
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("the gateway responded with status %d", response.StatusCode)
		}
		return response.Body.Close()
	}
	return request, request(ctx)
}

// probeTLS returns a TLS configuration that accepts only the identity of the cluster's gateways, verified by the bundle
// that this site accepts.
func (g *greeter) probeTLS(sni string, cluster model.ClusterName) (*tls.Config, error) {
	bundle, want, err := g.core.GatewayIdentity(cluster)
	if err != nil {
		return nil, err
	}
	own, err := g.authority.siteCertificate()
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		ServerName: sni, MinVersion: tls.VersionTLS13, NextProtos: []string{"http/1.1"},
		Certificates:       []tls.Certificate{own},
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

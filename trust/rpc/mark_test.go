package rpc

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/ttl"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// markEcho responds to an enrollment with the result of MarkOf.
type markEcho struct {
	hansev1.UnimplementedSiteServiceServer
}

func (markEcho) Enroll(ctx context.Context, _ *hansev1.EnrollRequest) (*hansev1.EnrollResponse, error) {
	return &hansev1.EnrollResponse{SpiffeId: fmt.Sprint(MarkOf(ctx))}, nil
}

func TestServerSeesTheMark(t *testing.T) {
	defer func(d proxyDialer) { environmentDialer = d }(environmentDialer)
	environmentDialer.proxies = func(string) *url.URL { return nil }
	authority, err := ca.NewRoot(ca.RootOptions{TrustDomain: "acme", Now: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	own := sitetest.CredentialsOf(t, authority, "spiffe://acme/server/n1")
	config := ttl.ListenConfig()
	l, err := config.Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := NewServer(own.ServerTLS(identity.ServerOptions{}), Workloads, func(r grpc.ServiceRegistrar) { hansev1.RegisterSiteServiceServer(r, markEcho{}) })
	defer fixture.Start(t.Context(), t, func(ctx context.Context) error { return server.Serve(ctx, ttl.Recording(l)) })()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	for want, c := range map[string]struct {
		mark Mark
		host string
	}{
		"{190 true false} 190": {Mark{TTL: 190, Required: true}, "127.0.0.1"},
		"{77 false false} 77":  {Mark{TTL: 77}, "127.0.0.1"},
		"{0 false false} ":     {Mark{}, "127.0.0.1"},
		// Linux replaces this address in connect().
		"{77 false true} 77": {Mark{TTL: 77}, "0.0.0.0"},
	} {
		conn, err := c.mark.DialAgent(net.JoinHostPort(c.host, port), own.ClientTLS(nil))
		if err != nil {
			t.Fatal(err)
		}
		got, err := hansev1.NewSiteServiceClient(conn).Enroll(t.Context(), &hansev1.EnrollRequest{})
		if _ = conn.Close(); err != nil || !strings.HasPrefix(got.GetSpiffeId(), want) {
			t.Errorf("got %q, %v, want %q", got.GetSpiffeId(), err, want)
		}
	}
}

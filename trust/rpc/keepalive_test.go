package rpc

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// agentServer is a server with the limits of an agent, whose streams stay open.
type agentServer struct {
	*Server
	address string
	// proxy is the identity of a client, and ended gets a value when a stream has ended.
	proxy     *identity.Source
	authority *ca.Authority
	ended     chan struct{}
}

func startAgentServer(t *testing.T) agentServer {
	t.Helper()
	authority, err := ca.NewRoot(ca.RootOptions{TrustDomain: "acme", Now: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	l := fixture.Listen(t)
	a := agentServer{
		address: l.Addr().String(), authority: authority, ended: make(chan struct{}, 4),
		proxy: sitetest.CredentialsOf(t, authority, "spiffe://acme/ns/shop/sa/cart"),
	}
	own := sitetest.CredentialsOf(t, authority, "spiffe://acme/server/n1")
	a.Server = NewServer(own.ServerTLS(identity.ServerOptions{}), Workloads,
		func(r grpc.ServiceRegistrar) { hansev1.RegisterSiteServiceServer(r, patient{ended: a.ended}) })
	fixture.Start(context.Background(), t, func(ctx context.Context) error { return a.Serve(ctx, l) })
	return a
}

// attach opens a stream, and waits for its first response.
func attach(t *testing.T, conn *grpc.ClientConn) hansev1.SiteService_AttachClient {
	t.Helper()
	stream, err := hansev1.NewSiteServiceClient(conn).Attach(t.Context())
	if err == nil {
		_, err = stream.Recv()
	}
	if err != nil {
		t.Fatal(err)
	}
	return stream
}

func TestAgentNoticesAFrozenProxy(t *testing.T) {
	t.Parallel()
	a := startAgentServer(t)
	line := newFrozenLine(t, a.address)
	conn := fixture.Must(DialAgent(line.Addr().String(), a.proxy.ClientTLS(nil)))
	defer func() { _ = conn.Close() }()
	attach(t, conn)
	line.frozen.Store(true)
	select {
	case <-a.ended:
	case <-time.After(time.Minute):
		t.Error("the stream is still open")
	}
}

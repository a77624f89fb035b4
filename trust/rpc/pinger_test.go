package rpc

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"pgregory.net/rapid"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// pingsOf returns what a client receives during its first 25 s, with the times in seconds.
func pingsOf(t *testing.T, sidecar, responds bool) (events []string) {
	p := &pinger{conns: map[*pingedConn]struct{}{}}
	near, far := net.Pipe()
	server, client, began := p.add(near), http2.NewFramer(far, far), time.Now()
	server.sidecar.Store(sidecar)
	go func() { _ = p.run(t.Context()) }()
	go func() {
		_ = http2.NewFramer(server, nil).WriteSettings()
		_, _ = io.Copy(io.Discard, server)
	}()
	defer func() { _ = far.Close() }()
	_ = far.SetReadDeadline(began.Add(25 * time.Second))
	for {
		frame, err := client.ReadFrame()
		at := time.Since(began).Seconds()
		switch received, _ := frame.(*http2.PingFrame); {
		case err != nil:
			return append(events, fmt.Sprint("end ", at))
		case received == nil:
		case received.IsAck():
			events = append(events, fmt.Sprint("heartbeat ", at))
		default:
			if events = append(events, fmt.Sprint("ping ", at)); responds {
				_ = client.WritePing(true, received.Data)
			}
		}
	}
}

func TestPingsDependOnTheClient(t *testing.T) {
	const beats = "heartbeat 4, heartbeat 8, heartbeat 12, heartbeat 16, "
	for _, c := range []struct {
		sidecar, responds bool
		want              string
	}{
		{false, true, "ping 2, ping 4, ping 6, ping 8, ping 10, ping 12, ping 14, ping 16, ping 18, ping 20, ping 22, ping 24, end 25"},
		{false, false, "ping 2, end 5"},
		{true, true, beats + "ping 20, heartbeat 24, end 25"},
		{true, false, beats + "ping 20, end 23"},
	} {
		synctest.Test(t, func(t *testing.T) {
			if got := strings.Join(pingsOf(t, c.sidecar, c.responds), ", "); got != c.want {
				t.Errorf("%+v: got %s", c, got)
			}
		})
	}
}

func TestFramesAreInsertedOnlyBetweenFrames(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var stream bytes.Buffer
		var gaps []int
		framer := http2.NewFramer(&stream, nil)
		for _, size := range rapid.SliceOf(rapid.SampledFrom([]int{-1, 0, 1, 9, 300, 70_000})).Draw(t, "frames") {
			if size < 0 {
				_ = framer.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte{1}})
				_ = framer.WriteContinuation(1, false, nil)
				_ = framer.WriteContinuation(1, true, []byte{2})
			} else {
				_ = framer.WriteData(1, false, make([]byte, size))
			}
			gaps = append(gaps, stream.Len())
		}
		var position framePosition
		for at := 0; ; {
			if position.between() != slices.Contains(gaps, at) {
				t.Fatalf("between frames at %d: %v; the gaps are %v", at, position.between(), gaps)
			}
			written := stream.Next(rapid.SampledFrom([]int{1, 1, 8, 9, 10, 300, 32 << 10}).Draw(t, "write"))
			if at += len(written); len(written) == 0 {
				return
			}
			position.advance(written)
		}
	})
}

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
	a := agentServer{address: l.Addr().String(), proxy: sitetest.CredentialsOf(t, authority, "spiffe://acme/ns/shop/sa/cart"), authority: authority, ended: make(chan struct{}, 4)}
	a.Server = NewServer(sitetest.CredentialsOf(t, authority, "spiffe://acme/server/n1").ServerTLS(identity.ServerOptions{}), Workloads,
		func(r grpc.ServiceRegistrar) { hansev1.RegisterSiteServiceServer(r, bulky{patient{ended: a.ended}}) })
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

// attachWith opens a connection and a stream, and returns the server's side of the connection.
func (a agentServer) attachWith(t *testing.T, address string, dial func(string, *tls.Config) (*grpc.ClientConn, error)) (*pingedConn, *grpc.ClientConn) {
	t.Helper()
	conn, err := dial(address, a.proxy.ClientTLS(nil))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	attach(t, conn)
	a.pinger.mu.Lock()
	defer a.pinger.mu.Unlock()
	for c := range a.pinger.conns {
		return c, conn
	}
	t.Fatal("the connection is not pinged")
	return nil, nil
}

func TestOnlySidecarsArePingedRarely(t *testing.T) {
	for _, mark := range []Mark{{}, {TTL: 200}, {TTL: 200, Required: true}} {
		a := startAgentServer(t)
		if c, _ := a.attachWith(t, a.address, mark.DialAgent); c.sidecar.Load() != mark.Required {
			t.Errorf("%+v: taken for a sidecar: %v", mark, c.sidecar.Load())
		}
	}
}

// bulky responds to an enrollment with more than gRPC writes at once.
type bulky struct{ patient }

var bulk = strings.Repeat("0123456789", 300_000)

func (bulky) Enroll(context.Context, *hansev1.EnrollRequest) (*hansev1.EnrollResponse, error) {
	return &hansev1.EnrollResponse{SpiffeId: bulk}, nil
}

func TestInsertedFramesLeaveResponsesIntact(t *testing.T) {
	a := startAgentServer(t)
	c, conn := a.attachWith(t, a.address, DialAgent)
	fixture.Start(t.Context(), t, func(ctx context.Context) error {
		for ctx.Err() == nil {
			c.insert(heartbeat[:])
			c.insert(ping[:])
			runtime.Gosched()
		}
		return nil
	})
	for range 5 {
		if response, err := hansev1.NewSiteServiceClient(conn).Enroll(t.Context(), &hansev1.EnrollRequest{}); err != nil || response.GetSpiffeId() != bulk {
			t.Fatalf("%d bytes: %v", len(response.GetSpiffeId()), err)
		}
	}
}

func TestAgentNoticesAFrozenProxy(t *testing.T) {
	t.Parallel()
	a := startAgentServer(t)
	line := newFrozenLine(t, a.address)
	a.attachWith(t, line.Addr().String(), DialAgent)
	line.frozen.Store(true)
	select {
	case <-a.ended:
	case <-time.After(time.Minute):
		t.Error("the stream is still open")
	}
}

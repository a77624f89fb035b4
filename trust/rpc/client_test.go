package rpc

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/freeport"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// patient holds an attach stream for as long as its client does.
type patient struct {
	hansev1.UnimplementedSiteServiceServer
	// ended gets a value when a stream has ended.
	ended chan struct{}
}

func (p patient) Attach(stream hansev1.SiteService_AttachServer) error {
	if err := stream.Send(&hansev1.AttachResponse{}); err != nil {
		return err
	}
	<-stream.Context().Done()
	p.ended <- struct{}{}
	return nil
}

// frozenLine passes connections on to an address until it is frozen; then it keeps them open and carries nothing.
type frozenLine struct {
	net.Listener
	// ended gets a value when the server has lost a stream.
	ended  chan struct{}
	frozen atomic.Bool
}

func newFrozenLine(t *testing.T, to string) *frozenLine {
	t.Helper()
	l := fixture.Listen(t)
	line := &frozenLine{Listener: l}
	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			far, err := net.Dial("tcp", to)
			if err != nil {
				_ = near.Close()
				continue
			}
			t.Cleanup(func() { _ = near.Close(); _ = far.Close() })
			go line.carry(near, far)
			go line.carry(far, near)
		}
	}()
	return line
}

func (l *frozenLine) carry(to io.Writer, from io.Reader) {
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		if !l.frozen.Load() {
			_, _ = to.Write(buffer[:n])
		}
	}
}

// attachedThrough opens a stream to a server of ours over a line that can freeze.
func attachedThrough(t *testing.T, ctx context.Context, dial func(address string, authority *ca.Authority) (*grpc.ClientConn, error)) (*frozenLine, hansev1.SiteService_AttachClient) {
	t.Helper()
	authority, err := ca.NewRoot(ca.RootOptions{TrustDomain: "acme", Now: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	l := fixture.Listen(t)
	ended := make(chan struct{}, 1)
	calls := NewServer(sitetest.CredentialsOf(t, authority, "spiffe://acme/server/n1").ServerTLS(identity.ServerOptions{}), Members,
		func(r grpc.ServiceRegistrar) { hansev1.RegisterSiteServiceServer(r, patient{ended: ended}) })
	fixture.Start(context.Background(), t, func(serving context.Context) error { return calls.Serve(serving, l) })
	line := newFrozenLine(t, l.Addr().String())
	line.ended = ended
	conn, err := dial(line.Addr().String(), authority)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	stream, err := hansev1.NewSiteServiceClient(conn).Attach(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Recv(); err != nil {
		t.Fatal(err)
	}
	return line, stream
}

// When one side is frozen, or cut off, the other one notices by itself: a client goes to another server, and a server tells others. That it is our own
// guard which notices, and not gRPC's keepalive after more than twice its time, the error's text shows.
func TestAFrozenPeerIsNoticed(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	line, stream := attachedThrough(t, ctx, func(address string, authority *ca.Authority) (*grpc.ClientConn, error) {
		return Dial(address, sitetest.CredentialsOf(t, authority, "spiffe://acme/ns/shop/sa/cart").ClientTLS(nil))
	})
	line.frozen.Store(true)
	if _, err := stream.Recv(); err == nil || !strings.Contains(err.Error(), errSilent.Error()) {
		t.Errorf("the client says %v", err)
	}
	select {
	case <-line.ended:
	case <-ctx.Done():
		t.Error("the server has not noticed")
	}
}

// A server that has nothing to say is asked, and answers: the stream stays.
func TestAQuietServerIsNotTakenForFrozen(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, stream := attachedThrough(t, ctx, func(address string, authority *ca.Authority) (*grpc.ClientConn, error) {
		config := sitetest.CredentialsOf(t, authority, "spiffe://acme/ns/shop/sa/cart").ClientTLS(nil)
		return dialWatched(address, config, environmentDialer, &peerGuard{ask: 100 * time.Millisecond, patience: time.Second})
	})
	time.AfterFunc(2*time.Second, cancel) // A deadline would be sent to the server, which might reach it first.
	if _, err := stream.Recv(); status.Code(err) != codes.Canceled {
		t.Errorf("the stream ended before its time: %v", err)
	}
}

// companyProxy is an HTTP proxy that lets everybody through, nobody, or leaves them waiting.
func companyProxy(t *testing.T, status int) (*url.URL, *atomic.Int64) {
	t.Helper()
	var asked atomic.Int64
	l := fixture.Listen(t)
	end := make(chan struct{})
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		if status == 0 {
			<-end
		}
		if status != http.StatusOK || r.Method != http.MethodConnect || r.Header.Get("Proxy-Authorization") != "Basic YW5uOnNlY3JldA==" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		far, err := net.Dial("tcp", r.Host)
		if err != nil {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		near, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		_, _ = io.WriteString(near, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { _, _ = io.Copy(far, near); _ = far.Close() }()
		_, _ = io.Copy(near, far)
		_ = near.Close()
	})}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { close(end); _ = server.Close() })
	return &url.URL{Scheme: "http", Host: l.Addr().String(), User: url.UserPassword("ann", "secret")}, &asked
}

func TestTheEnvironmentsProxyIsNoDeadEnd(t *testing.T) {
	l := fixture.Listen(t)
	fixture.Serve(l, func(conn net.Conn) {
		// As in TLS, the client speaks first.
		_, _ = io.ReadFull(conn, make([]byte, 1))
		_, _ = io.WriteString(conn, "hello")
	})
	defer func() { _ = l.Close() }()
	for name, status := range map[string]int{"lets through": http.StatusOK, "refuses": http.StatusForbidden, "says nothing": 0} {
		t.Run(name, func(t *testing.T) {
			proxy, asked := companyProxy(t, status)
			way := proxyDialer{func(string) *url.URL { return proxy }, time.Minute}
			if status == 0 {
				way.headStart = 3 * time.Second
			}
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			conn, err := way.dial(ctx, l.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = conn.Close() }()
			if _, err := conn.Write([]byte("x")); err != nil {
				t.Fatal(err)
			}
			if text, err := io.ReadAll(conn); string(text) != "hello" || asked.Load() != 1 {
				t.Errorf("%q, %v; the proxy was asked %d times", text, err, asked.Load())
			}
		})
	}
	proxy, _ := companyProxy(t, http.StatusForbidden)
	way := proxyDialer{func(string) *url.URL { return proxy }, time.Minute}
	_, err := way.dial(t.Context(), freeport.Address())
	for _, part := range []string{"refused", "HTTPS_PROXY", "403", "NO_PROXY", proxy.Host} {
		if err == nil || !strings.Contains(err.Error(), part) || strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "ann:") {
			t.Fatalf("%v does not name %q, or names the password", err, part)
		}
	}
}

func TestRetryUnavailable(t *testing.T) {
	refused := process.UsageError("no")
	attempts := 0
	err := RetryUnavailable(t.Context(), func(error) { t.Error("a refusal is no reason to wait") }, func() error { attempts++; return refused })
	if !errors.Is(err, refused) || attempts != 1 {
		t.Errorf("a refusal is final: %v after %d attempts", err, attempts)
	}
	ctx, cancel := context.WithCancel(t.Context())
	err = RetryUnavailable(ctx, func(error) { cancel() }, func() error { return process.WithCode(process.ExitUnavailable, errors.New("away")) })
	if !errors.Is(err, context.Canceled) {
		t.Errorf("waiting ends with %v", err)
	}
}

// Package telemetry owns the way of what an Envoy tells of single calls: the proxy takes it over OTLP, holds it within bounds, and writes it to a file or
// sends it to a collector. No call ever waits for that.
package telemetry

import (
	"context"
	"crypto/tls"
	"fmt"
	"math"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	logsv1 "go.opentelemetry.io/proto/otlp/logs/v1"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/hanse-mesh/hanse/internal/connect"
)

// The services of OTLP (opentelemetry-proto, collector). Their requests have the same fields as LogsData and TracesData, and their answers may be empty.
// The generated services would bring an HTTP gateway along.
const (
	logsService = "opentelemetry.proto.collector.logs.v1.LogsService"
	export      = "Export"
)

// ServeLogs offers the service that takes logs.
func ServeLogs(s grpc.ServiceRegistrar, take func(*logsv1.LogsData)) {
	s.RegisterService(exporting(logsService, func() *logsv1.LogsData { return &logsv1.LogsData{} }, take), nil)
}

func exporting[M proto.Message](service string, empty func() M, take func(M)) *grpc.ServiceDesc {
	return &grpc.ServiceDesc{ServiceName: service, HandlerType: (*any)(nil), Methods: []grpc.MethodDesc{{
		MethodName: export,
		Handler: func(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
			// All fields are unknown to an empty message, which keeps them as they came.
			var raw emptypb.Empty
			if err := decode(&raw); err != nil {
				return nil, err
			}
			m := empty()
			if err := read(raw.ProtoReflect().GetUnknown(), m); err != nil {
				return nil, status.Errorf(codes.InvalidArgument, "invalid OTLP message: %v", err)
			}
			take(m)
			return &emptypb.Empty{}, nil
		},
	}}}
}

// silence bounds how long a connection stays whose other end has died without a word, as a machine does that loses power: after the timeout, where the
// kernel would try for a quarter of an hour. Collectors hang up on those who ping more often than every five minutes.
var silence = keepalive.ClientParameters{Time: 10 * time.Minute, Timeout: 20 * time.Second}

// Collector is a connection to an OpenTelemetry collector. It dials when something is sent.
type Collector struct {
	address string
	conn    *grpc.ClientConn
	// headers are those of each service.
	headers map[string]metadata.MD
}

// again bounds the time between two attempts to connect: gRPC's own two minutes would be longer than most collectors need for a restart.
var again = grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: time.Second, Multiplier: 1.6, Jitter: 0.2, MaxDelay: 5 * time.Second}, MinConnectTimeout: patience}

// NewCollector returns the collector at http://HOST:PORT, or https:// for TLS, where it takes OTLP over gRPC.
func NewCollector(address string) (*Collector, error) {
	return newCollector(address, connect.FromEnvironment)
}

func newCollector(address string, proxies connect.Proxies) (*Collector, error) {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || !isPort(u.Port()) || u.Path != "" && u.Path != "/" || u.User != nil || u.RawQuery != "" || u.Fragment != "" {
		return nil, fmt.Errorf("%q is not the address of a collector: write http://HOST:PORT, or https://HOST:PORT for TLS (OTLP over gRPC; the usual port is 4317)", address)
	}
	headers, err := headersFrom(os.Getenv)
	if err != nil {
		return nil, err
	}
	credential := insecure.NewCredentials()
	if u.Scheme == "https" {
		credential = credentials.NewTLS(&tls.Config{MinVersion: tls.VersionTLS12})
	}
	scheme, options := "dns:///", []grpc.DialOption{grpc.WithTransportCredentials(credential), grpc.WithKeepaliveParams(silence), grpc.WithConnectParams(again), grpc.WithNoProxy()}
	if proxies(u.Host) != nil {
		// Only the proxy may be able to resolve the name.
		scheme, options = "passthrough:///", append(options, grpc.WithContextDialer(func(ctx context.Context, to string) (net.Conn, error) {
			return proxies.ProxyFirst(ctx, to, connect.ProxyHeadStart, func(ctx context.Context) (net.Conn, error) {
				return connect.TCP(ctx, to)
			})
		}))
	}
	// With its scheme, no name of a host is taken for one, and the zone of an IPv6 address may stand in it.
	conn, err := grpc.NewClient(scheme+url.PathEscape(u.Host), options...)
	if err != nil {
		return nil, err
	}
	return &Collector{address, conn, headers}, nil
}

func isPort(text string) bool {
	n, err := strconv.ParseUint(text, 10, 16)
	return err == nil && n > 0
}

// Close ends the connection.
func (c *Collector) Close() error { return c.conn.Close() }

// send sends a message. By OTLP, nobody may send it again after some errors; those that a better configuration of the collector ends are no such ones here.
func (c *Collector) send(ctx context.Context, service string, m proto.Message) error {
	var answer emptypb.Empty
	said := status.Convert(c.conn.Invoke(metadata.NewOutgoingContext(ctx, c.headers[service]), "/"+service+"/"+export, m, &answer))
	switch said.Code() {
	case codes.OK:
		if n, why := refusedPart(answer.ProtoReflect().GetUnknown()); n > 0 {
			return refusedError{fmt.Errorf("%d rejected by the collector: %s", n, why), n}
		}
		return nil
	case codes.InvalidArgument, codes.Internal:
		return refusedError{c.troubleOf(said), math.MaxUint64}
	case codes.ResourceExhausted:
		for _, detail := range said.Details() {
			if _, later := detail.(*errdetails.RetryInfo); later {
				return c.troubleOf(said)
			}
		}
		return refusedError{c.troubleOf(said), math.MaxUint64}
	}
	return c.troubleOf(said)
}

// mistakes are what users get wrong about a collector's address, by words in which gRPC complains of that.
var mistakes = []struct{ complaint, text string }{
	{"looked like an HTTP/1.1 header", "the collector uses HTTP/1.1 on that port: use its OTLP/gRPC port, usually 4317"},
	{"does not look like a TLS handshake", "the collector does not use TLS on that port: use http:// instead of https://"},
	{"error reading server preface", "the server on that port does not use gRPC: use the collector's OTLP/gRPC port, usually 4317"},
	{"connection refused", "connection refused"},
	{"no such host", "unknown host name"},
}

// troubleOf says in plain words what is wrong with a collector.
func (c *Collector) troubleOf(said *status.Status) error {
	return fmt.Errorf("%s: %s", c.address, troubleText(said))
}

func troubleText(said *status.Status) string {
	for _, m := range mistakes {
		// If an HTTP proxy was tried too, the whole message says which attempt failed how.
		if strings.Contains(said.Message(), m.complaint) && !strings.Contains(said.Message(), "HTTPS_PROXY") {
			return m.text
		}
	}
	if said.Code() == codes.DeadlineExceeded {
		return fmt.Sprintf("the collector did not respond within %v", patience)
	}
	return fmt.Sprintf("%v: %s", said.Code(), said.Message())
}

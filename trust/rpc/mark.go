package rpc

import (
	"context"
	"crypto/tls"
	"net"
	"strconv"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"

	"github.com/hanse-mesh/hanse/internal/tcpinfo"
	"github.com/hanse-mesh/hanse/internal/ttl"
)

// The headers in which a client declares its Mark.
const ttlHeader, requiredHeader, socketLBHeader = "hanse-ttl", "hanse-ttl-required", "hanse-socket-lb"

// Mark is the IP TTL with which a proxy connects to its agent, so that the agent sees whether the network preserves it. The zero value marks nothing.
type Mark struct {
	TTL int
	// Required asks the agent to refuse the client if the network is unfit for a sidecar.
	Required bool
	// SocketLB is set by MarkOf if the client's kernel has replaced the agent's address in connect(). With Required, it is also set if the client
	// cannot tell.
	SocketLB bool
}

// DialAgent connects to the agent of the same site, with the mark.
func (m Mark) DialAgent(address string, config *tls.Config) (*grpc.ClientConn, error) {
	// An HTTP proxy makes a connection of its own, which says nothing about the network.
	if environmentDialer.proxies(address) != nil || m.TTL == 0 {
		return DialAgent(address, config)
	}
	d := &markedDialer{mark: m}
	return dialAgent(address, config, d, grpc.WithPerRPCCredentials(d))
}

// markedDialer makes connections with a Mark, and declares it in each request.
type markedDialer struct {
	mark     Mark
	socketLB atomic.Bool
}

func (d *markedDialer) dial(ctx context.Context, address string) (net.Conn, error) {
	var attempts tcpinfo.Attempts
	conn, err := redial(ctx, func(ctx context.Context) (net.Conn, error) {
		return attempts.Dial(ctx, *ttl.Dialer(d.mark.TTL), address)
	})
	if err == nil {
		replaced, known := attempts.Replaced(conn)
		d.socketLB.Store(replaced || !known && d.mark.Required)
	}
	return conn, err
}

// GetRequestMetadata returns the headers of each request. gRPC calls it once it has a connection.
func (d *markedDialer) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{
		ttlHeader: strconv.Itoa(d.mark.TTL), requiredHeader: strconv.FormatBool(d.mark.Required), socketLBHeader: strconv.FormatBool(d.socketLB.Load()),
	}, nil
}

// RequireTransportSecurity is false, because a mark is no secret.
func (*markedDialer) RequireTransportSecurity() bool { return false }

// MarkOf returns the mark that a request's client declares, and the TTL with which its connection arrived at a ttl.Recording listener; 0 if that is unknown.
func MarkOf(ctx context.Context) (sent Mark, arrived int) {
	header := func(name string) string { return strings.Join(metadata.ValueFromIncomingContext(ctx, name), "") }
	sent.TTL, _ = strconv.Atoi(header(ttlHeader))
	sent.Required, _ = strconv.ParseBool(header(requiredHeader))
	sent.SocketLB, _ = strconv.ParseBool(header(socketLBHeader))
	if p, ok := peer.FromContext(ctx); ok {
		address, _ := p.Addr.(ttl.Addr)
		arrived = address.TTL
	}
	return sent, arrived
}

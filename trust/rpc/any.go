package rpc

import (
	"crypto/tls"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/resolver/manual"
)

// anyConnectTimeout replaces gRPC's 20 s. An address that has refused a connection is not tried again while another one hangs.
const anyConnectTimeout = 5 * time.Second

// DialAny is DialAgent for several addresses, the preferred one first. gRPC tries the next one after 250 ms, and uses the first that completes its handshake.
func DialAny(addresses []string, config *tls.Config) (*grpc.ClientConn, error) {
	var state resolver.State
	for _, a := range addresses {
		state.Addresses = append(state.Addresses, resolver.Address{Addr: a})
	}
	// This takes the place of the scheme's own resolver, for this connection only.
	fixed := manual.NewBuilderWithScheme("passthrough")
	fixed.InitialState(state)
	return dialAgent(addresses[0], config, environmentDialer, grpc.WithResolvers(fixed),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.DefaultConfig, MinConnectTimeout: anyConnectTimeout}))
}

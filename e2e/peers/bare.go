package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/xdsclient"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/rpc"
)

// bareSystem is the floor of an endpoint change: a gRPC server that derives nothing, and sends the same finished response on each stream.
const bareSystem = "bare gRPC"

// measureBare makes each change in the API server, and then hands the bare server its response.
func (b *bench) measureBare(ctx context.Context, s *source) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	web, address := b.Ports.Address(), b.Ports.Address()
	if err := b.Start("bare", program, "bare", web, address); err != nil {
		return err
	}
	defer b.Processes.Kill("bare")
	if err := awaitOK(ctx, "http://"+web); err != nil {
		return err
	}
	m := s.mesh(bareSystem, b.Processes.Pid("bare"), hanseCluster)
	for range b.clients {
		m.clients = append(m.clients, xdsclient.Client{Connect: unverified(address)})
	}
	change := func() (*xdsclient.Expectation, func(context.Context) error) {
		i, ready := s.next()
		body, err := endpointsResponse(hanseCluster(s.load.Key(i)), ready)
		return xdsclient.ReadyEndpoints(hanseCluster(s.load.Key(i)), ready), func(ctx context.Context) error {
			req, reqErr := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+web, bytes.NewReader(body))
			if err := errors.Join(err, reqErr, s.Set(ctx, s.load, i, ready)); err != nil {
				return err
			}
			_, err := send(http.DefaultClient, req)
			return err
		}
	}
	return xdsclient.Connected(ctx, m.clients, 1, func(ctx context.Context, a *xdsclient.Audience) error {
		if _, err := a.Await(ctx, time.Now()); err != nil {
			return err
		}
		return b.measureQuiet(ctx, m, a, change)
	})
}

// unverified connects to a server on loopback that has made its own certificate.
func unverified(address string) func(context.Context) (*grpc.ClientConn, func(), error) {
	return suite.Unshared(func(context.Context) (*grpc.ClientConn, error) {
		return grpc.NewClient(address, append(rpc.WithinSite(), grpc.WithTransportCredentials(credentials.NewTLS(&tls.Config{InsecureSkipVerify: true})))...)
	})
}

// endpointsResponse encodes a response with the ready endpoints of a cluster.
func endpointsResponse(cluster string, ready int) ([]byte, error) {
	locality := &endpointv3.LocalityLbEndpoints{}
	for i := range ready {
		at := &corev3.SocketAddress{Address: fmt.Sprint("10.200.0.", i+1), PortSpecifier: &corev3.SocketAddress_PortValue{PortValue: 8080}}
		one := &endpointv3.Endpoint{Address: &corev3.Address{Address: &corev3.Address_SocketAddress{SocketAddress: at}}}
		locality.LbEndpoints = append(locality.LbEndpoints, &endpointv3.LbEndpoint{HostIdentifier: &endpointv3.LbEndpoint_Endpoint{Endpoint: one}})
	}
	body, err := anypb.New(&endpointv3.ClusterLoadAssignment{ClusterName: cluster, Endpoints: []*endpointv3.LocalityLbEndpoints{locality}})
	if err != nil {
		return nil, err
	}
	return proto.Marshal(&discovery.DeltaDiscoveryResponse{
		TypeUrl: resource.EndpointType, Nonce: "1", Resources: []*discovery.Resource{{Name: cluster, Resource: body}},
	})
}

// bareServer sends the body of each POST to all its streams, and discards their acknowledgements.
type bareServer struct {
	discovery.UnimplementedAggregatedDiscoveryServiceServer
	mu      sync.Mutex
	streams []discovery.AggregatedDiscoveryService_DeltaAggregatedResourcesServer
}

// serveBare is the bare server's process.
func serveBare(web, address string) error {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	const window = 1 << 20
	own, s := fixture.SelfSigned(&x509.Certificate{}), &bareServer{}
	server := grpc.NewServer(grpc.Creds(credentials.NewServerTLSFromCert(&tls.Certificate{Certificate: [][]byte{own.Cert.Raw}, PrivateKey: own.Key})),
		grpc.StaticStreamWindowSize(window), grpc.StaticConnWindowSize(window))
	discovery.RegisterAggregatedDiscoveryServiceServer(server, s)
	go func() { _ = server.Serve(listener) }()
	return (&http.Server{Addr: web, Handler: s, ReadHeaderTimeout: patience}).ListenAndServe()
}

func (s *bareServer) DeltaAggregatedResources(stream discovery.AggregatedDiscoveryService_DeltaAggregatedResourcesServer) error {
	s.mu.Lock()
	s.streams = append(s.streams, stream)
	s.mu.Unlock()
	for {
		req, err := stream.Recv()
		if err == nil && len(req.GetResourceNamesSubscribe()) > 0 {
			s.mu.Lock()
			err = stream.Send(&discovery.DeltaDiscoveryResponse{TypeUrl: req.GetTypeUrl(), Resources: []*discovery.Resource{{}}})
			s.mu.Unlock()
		}
		if err != nil {
			return err
		}
	}
}

func (s *bareServer) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	// Unknown fields are sent as they are.
	var response discovery.DeltaDiscoveryResponse
	response.ProtoReflect().SetUnknown(body)
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, stream := range s.streams {
		_ = stream.Send(&response) // Its client sees the failure.
	}
}

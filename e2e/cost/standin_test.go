//go:build e2e

package cost

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/api/codec"
	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/rpc"
	"github.com/hanse-mesh/hanse/trust/token"
)

// serveProbes stands in for a gateway, with the response of an Envoy.
func (t trial) serveProbes(address string, own *identity.Source) {
	config := &tls.Config{
		MinVersion: tls.VersionTLS13, ClientAuth: tls.RequestClientCert, NextProtos: []string{"http/1.1"}, CurvePreferences: []tls.CurveID{tls.X25519},
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			held, _ := own.Get()
			return &tls.Certificate{Certificate: held.Chain, PrivateKey: held.Key}, nil
		},
	}
	server := &http.Server{ReadHeaderTimeout: time.Minute, ErrorLog: log.New(io.Discard, "", 0), Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain")
		_, _ = io.WriteString(w, "ok\n")
	})}
	listener := fixture.ListenAt(t.T, "tcp", net.JoinHostPort(address, fmt.Sprint(gatewayPort)))
	t.Cleanup(func() { _ = server.Close() })
	go func() { _ = server.Serve(tls.NewListener(listener, config)) }()
}

// standIn is an agent as nodes and other agents see it. It publishes what a real one does, and discards what it receives, so that a thousand fit into
// one process.
type standIn struct {
	sitetest.Peer
	own    *identity.Source
	bundle model.SignedBundle
}

// joinStandIn makes a member whose gateway responds at an address.
func (t trial) joinStandIn(ctx context.Context, operator *http.Client, node *local.Node, name, address string) *standIn {
	joinToken := t.joinToken(operator, node, name)
	conn := fixture.Must(rpc.Dial(node.GRPC, identity.PinnedClientTLS(joinToken.Pin)))
	defer func() { _ = conn.Close() }()
	s := &standIn{Peer: sitetest.Peer{Agent: fixture.Key()}, own: identity.NewSource(clock.Real{})}
	joined, err := hansev1.NewFederationServiceClient(conn).JoinCluster(ctx, &hansev1.JoinClusterRequest{
		TokenId: joinToken.ID, Secret: joinToken.Secret, Cluster: name, Region: name, Csr: fixture.CSR(s.Agent), UnixMillis: time.Now().UnixMilli(),
	})
	t.must(err)
	chain := joined.GetCertificates()
	t.must(s.own.Set(identity.Credentials{Chain: chain, Key: s.Agent, Roots: chain[len(chain)-1:]}))
	s.Cluster = fixture.Must(codec.ClusterFromProto(joined.GetCluster()))
	s.Authority = fixture.Must(ca.NewRoot(ca.RootOptions{TrustDomain: s.TrustDomain, CommonName: name, Now: time.Now()}))
	t.serveProbes(address, sitetest.CredentialsOf(t.T, s.Authority, model.WorkloadID(s.TrustDomain, model.SystemNamespace, model.GatewayServiceAccount)))
	// The bundle is published now, while no other stand-in has a session to be told of it.
	s.bundle = s.Bundle(t.T)
	publishing, published := context.WithCancelCause(ctx)
	defer published(nil)
	if err := s.run(publishing, t, node, model.Batch{Instance: "i"}, s.bundle.Statement, func() { published(io.EOF) }); !errors.Is(context.Cause(publishing), io.EOF) {
		t.must(err)
	}
	return s
}

// joinToken uses the REST API, because a thousand commands would take minutes.
func (t trial) joinToken(client *http.Client, node *local.Node, name string) token.Token {
	body := fixture.Must(json.Marshal(rest.NewToken{Kind: model.TokenCluster, Cluster: name, ExportNamespaces: []string{"shop"}}))
	request := fixture.Must(http.NewRequestWithContext(t.Context(), http.MethodPost, "https://"+node.REST+"/v1/tokens", bytes.NewReader(body)))
	request.Header.Set("Content-Type", "application/json")
	response, err := client.Do(request)
	t.must(err)
	defer func() { _ = response.Body.Close() }()
	var made rest.CreatedToken
	t.must(suite.Expect(response.StatusCode == http.StatusCreated, "a token: %s", response.Status), json.NewDecoder(response.Body).Decode(&made))
	return fixture.Must(token.Parse(made.Text))
}

// records returns the full state of a cluster that exports one service, and watches the gateways of others.
func (s *standIn) records(t trial, address string, watched map[string]string) model.Batch {
	here := model.Locality{Region: s.Region}
	all := []model.Record{
		{Gateways: []model.Gateway{{Name: "gateway", Address: address, Port: gatewayPort, Locality: here}}},
		{Service: &model.ServiceRecord{
			Service: serviceOf(string(s.Name)), Ports: []model.Port{servicePort}, Capacity: []model.Capacity{{Locality: here, Ready: 1, Total: 1}},
			Identities: []string{model.WorkloadID(s.TrustDomain, "shop", model.DefaultServiceAccount)},
		}},
		{Status: &model.SiteStatus{AgentVersion: "stand-in", EarliestExpiry: time.Now().Add(24 * time.Hour)}},
	}
	for cluster, at := range watched {
		verdicts := []model.Verdict{{Gateway: "gateway", Address: at, Port: gatewayPort, Since: time.Now()}}
		all = append(all, model.Record{Verdicts: &model.VerdictSet{Cluster: model.ClusterName(cluster), Verdicts: verdicts, Unshared: true}})
	}
	return s.Says(t.T, 1, all...)
}

// undecoded is a gRPC codec that leaves received messages as they are.
type undecoded struct{}

func (undecoded) Name() string                  { return "proto" }
func (undecoded) Marshal(v any) ([]byte, error) { return proto.Marshal(v.(proto.Message)) }
func (undecoded) Unmarshal(data []byte, v any) error {
	*v.(*[]byte) = data
	return nil
}

// run keeps a session with a node until ctx ends, and calls arrived when a message has some bytes. It publishes a full batch, or else the bundle.
func (s *standIn) run(ctx context.Context, t trial, node *local.Node, full model.Batch, awaited []byte, arrived func()) error {
	conn := fixture.Must(rpc.Dial(node.GRPC, s.own.ClientTLS(identity.AnyNode(t.Config.Name))))
	defer func() { _ = conn.Close() }()
	stream, err := hansev1.NewFederationServiceClient(conn).Session(ctx, grpc.ForceCodec(undecoded{}), grpc.MaxCallRecvMsgSize(64<<20))
	if err != nil {
		return err
	}
	// An error of Send is also one of RecvMsg.
	var sending sync.Mutex
	send := func(m *hansev1.SessionRequest) {
		sending.Lock()
		defer sending.Unlock()
		_ = stream.Send(m)
	}
	hello := &hansev1.SessionHello{
		ProtocolMin: model.PreviousVersion, ProtocolMax: model.CurrentVersion, Cluster: string(s.Name),
		Instance: full.Instance,
	}
	send(&hansev1.SessionRequest{Message: &hansev1.SessionRequest_Hello{Hello: hello}})
	if !full.Full {
		send(&hansev1.SessionRequest{Message: &hansev1.SessionRequest_Bundle{Bundle: codec.SignedBundleToProto(s.bundle)}})
	}
	go func() {
		for b := full; full.Full && stream.Context().Err() == nil; b = (model.Batch{Origin: b.Origin, From: b.To, To: b.To, Instance: b.Instance}) {
			b.ProducedAt = time.Now()
			send(&hansev1.SessionRequest{Message: &hansev1.SessionRequest_Batch{Batch: codec.BatchToProto(b)}})
			suite.Sleep(ctx, 2*time.Second)
		}
	}()
	for {
		var raw []byte
		if err := stream.RecvMsg(&raw); err != nil {
			return err
		}
		const queryField = 8
		var m hansev1.SessionResponse
		if field, _, _ := protowire.ConsumeTag(raw); field == queryField && proto.Unmarshal(raw, &m) == nil {
			send(&hansev1.SessionRequest{Message: &hansev1.SessionRequest_Answer{Answer: &hansev1.QueryAnswer{Id: m.GetQuery().GetId(), Status: "ok", Json: []byte("null")}}})
		} else if bytes.Contains(raw, awaited) {
			arrived()
		}
	}
}

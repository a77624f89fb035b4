package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/internal/fleet"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/token"
)

// store is a Raft group of Hanse's nodes or of etcd, with default settings.
type store struct {
	*local.Federation
	system, leaderMetric string
	replicas             []*replica
	// rest is the address of the first node's REST API.
	rest string
	// others are further processes and connections that end with the store.
	others  []string
	closers []func()
}

// replica is one process of a store.
type replica struct {
	name, metrics string
	// dataDir is set if it has an admin socket.
	dataDir string
	start   func() error
	// put returns when a document is durable on a quorum.
	put func(ctx context.Context, name, document string) error
}

func (s *store) close() {
	for _, closer := range s.closers {
		closer()
	}
	s.Processes.Kill(s.others...)
	for _, r := range s.replicas {
		s.Processes.Kill(r.name)
	}
}

// leader waits until every replica accepts writes, and returns the leader's index.
func (s *store) leader(ctx context.Context) (leader int, err error) {
	err = fleet.Eventually(ctx, patience, func() error {
		leader = -1
		for i, r := range s.replicas {
			page, err := get(ctx, http.DefaultClient, r.metrics)
			if err = errors.Join(err, r.put(ctx, "probe", trafficPolicy("shop", "probe", 1))); err != nil {
				return err
			}
			if bytes.Contains(page, []byte("\n"+s.leaderMetric+" 1\n")) {
				leader = i
			}
		}
		if leader < 0 {
			return errors.New("no leader")
		}
		return nil
	})
	return leader, err
}

// trafficPolicy is the document that the benchmarks write: a limit on the concurrent requests to a service.
func trafficPolicy(namespace, service string, requests uint32) string {
	return fmt.Sprintf(`{"spec":{"target":{"namespaces":[%q],"services":[%q]},"circuit":{"maxRequests":%d}}}`, namespace, service, requests)
}

// startNodes starts a federation in which every cluster may call every service. Writes go to the REST API, with TLS and an operator token.
func (b *bench) startNodes(ctx context.Context, n int) (*store, error) {
	f, err := b.fresh()
	if err != nil {
		return nil, err
	}
	s := &store{Federation: f, system: hanse, leaderMetric: "hanse_raft_is_leader"}
	first := f.NewNode("node-0", "near")
	s.rest = first.REST
	joins, err := f.Found(ctx, first)
	if err != nil {
		return nil, err
	}
	for i, join := range append([]string{""}, joins...)[:n] {
		node := first
		if i > 0 {
			node = f.NewNode(fmt.Sprint("node-", i), "near")
		}
		r := &replica{name: node.Name, metrics: "http://" + node.Health + "/metrics", dataDir: f.Data(node.Name)}
		r.start = func() error { return f.StartNode(node, join, "--api-rate=100000", "--api-burst=100000") }
		s.replicas = append(s.replicas, r)
		if err := errors.Join(s.connectREST(r, node.REST), r.start()); err != nil {
			return nil, err
		}
		if err := local.WaitReady(ctx, patience, node.Health); err != nil {
			return nil, err
		}
	}
	return s, f.Apply(ctx, `{kind: ExportRule, name: all, spec: {from: ["*"], namespaces: ["*"], to: ["*"]}}`)
}

func (s *store) connectREST(r *replica, address string) error {
	text, err := os.ReadFile(s.OperatorTokenFile())
	if err != nil {
		return err
	}
	t, err := token.Parse(strings.TrimSpace(string(text)))
	if err != nil {
		return err
	}
	config := identity.PinnedClientTLS(t.Pin)
	config.NextProtos = []string{"http/1.1"}
	request := "PUT /v1/traffic-policies/%s HTTP/1.1\r\nHost: hanse\r\nAuthorization: Bearer " + t.String() + "\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s"
	// The writers share the processors with the nodes, and with http.Transport they would cost over twice as much as etcd's.
	idle := make(chan *bufio.ReadWriter, documents)
	r.put = func(ctx context.Context, name, document string) error {
		c, reused := (*bufio.ReadWriter)(nil), false
		select {
		case c, reused = <-idle:
		default:
			conn, err := (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", address)
			if err != nil {
				return err
			}
			c = bufio.NewReadWriter(bufio.NewReader(conn), bufio.NewWriter(conn))
		}
		// A failed write fails the read too. An idle connection may be left from a node that was killed.
		_, _ = fmt.Fprintf(c, request, name, len(document), document)
		_ = c.Flush()
		resp, err := http.ReadResponse(c.Reader, nil)
		if err != nil && reused {
			return r.put(ctx, name, document)
		} else if err != nil {
			return err
		}
		body, err := io.ReadAll(resp.Body)
		if err = errors.Join(err, resp.Body.Close()); resp.StatusCode != http.StatusOK {
			err = fmt.Errorf("PUT %s at %s: %s: %s", name, address, resp.Status, body)
		}
		idle <- c
		return err
	}
	return nil
}

// join starts the agent of a new site.
func (s *store) join(ctx context.Context, name string, flags ...string) (*local.Site, error) {
	site := s.NewSite(name)
	joining, err := s.JoinToken(ctx, name, "*")
	if err != nil {
		return nil, err
	}
	s.others = append(s.others, site.AgentName())
	if err := s.StartAgent(site, joining, flags...); err != nil {
		return nil, err
	}
	return site, local.WaitReady(ctx, patience, site.Health)
}

// startEtcd starts three members. Writes go to the gRPC API, without TLS or authentication, which is etcd's fastest setting.
func (b *bench) startEtcd() (*store, error) {
	f, err := b.fresh()
	if err != nil {
		return nil, err
	}
	s := &store{Federation: f, system: "etcd", leaderMetric: "etcd_server_is_leader"}
	peers := f.Ports.Addresses(3)
	members := fmt.Sprintf("etcd-0=http://%s,etcd-1=http://%s,etcd-2=http://%s", peers[0], peers[1], peers[2])
	for i, address := range f.Ports.Addresses(3) {
		name, peer, client := fmt.Sprint("etcd-", i), "http://"+peers[i], "http://"+address
		conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			return nil, err
		}
		r := &replica{name: name, metrics: client + "/metrics"}
		r.start = func() error {
			return f.Start(name, "etcd", "--name", name, "--data-dir", f.Data(name), "--initial-cluster", members, "--listen-peer-urls", peer,
				"--initial-advertise-peer-urls", peer, "--listen-client-urls", client, "--advertise-client-urls", client)
		}
		r.put = func(ctx context.Context, name, document string) error {
			// The key and the value are the fields 1 and 2 of a PutRequest. Encoding them here avoids a dependency on etcd's client.
			fields := protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), name)
			var request emptypb.Empty
			request.ProtoReflect().SetUnknown(protowire.AppendString(protowire.AppendTag(fields, 2, protowire.BytesType), document))
			return conn.Invoke(ctx, "/etcdserverpb.KV/Put", &request, &emptypb.Empty{})
		}
		s.replicas, s.closers = append(s.replicas, r), append(s.closers, func() { _ = conn.Close() })
		if err := r.start(); err != nil {
			return nil, err
		}
	}
	return s, nil
}

package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/enroll"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/rpc"
	"github.com/hanse-mesh/hanse/trust/token"
)

// member is a workload's proxy as its agent sees it.
type member struct {
	workload model.Workload
	agent    string
	identity *identity.Source
	client   *enroll.Client
	welcomed chan struct{}
	refused  chan error
}

func newMember(t token.Token, w model.Workload) (*member, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	m := &member{workload: w, agent: t.Addresses[0], identity: identity.NewSource(clock.Real{}), welcomed: make(chan struct{}), refused: make(chan error, 1)}
	welcome := sync.OnceFunc(func() { close(m.welcomed) })
	m.client, err = enroll.New(enroll.Config{
		ConnectPinned: func(context.Context) (*grpc.ClientConn, error) {
			return rpc.Dial(m.agent, identity.PinnedClientTLS(t.Pin))
		},
		Connect: m.connect,
		TokenID: t.ID, TokenSecret: t.Secret, Workload: w.ID, Service: w.Service.Name, Gateway: w.Gateway != nil, Key: key, Store: &memory{}, Version: "bench",
		OnCertificate: func(chain, roots [][]byte) {
			_ = m.identity.Set(identity.Credentials{Chain: chain, Key: key, Roots: roots})
		},
		OnWelcome: func(model.ClusterName, string) { welcome() },
		OnRejected: func(err error) {
			select {
			case m.refused <- err:
			default:
			}
		},
	})
	return m, err
}

// register enrolls the workload, and keeps it registered until ctx ends.
func (m *member) register(ctx context.Context) error {
	if err := m.client.Ensure(ctx); err != nil {
		return err
	}
	go func() { _ = m.client.RunAttach(ctx, m.workload) }()
	select {
	case <-m.welcomed:
		return nil
	case err := <-m.refused:
		return err
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(patience):
		return fmt.Errorf("workload %s is not registered", m.workload.ID)
	}
}

func (m *member) connect(context.Context) (*grpc.ClientConn, error) {
	return rpc.Dial(m.agent, m.identity.ClientTLS(nil), rpc.WithinSite()...)
}

// memory keeps a certificate for as long as this process lives.
type memory struct{ chain, roots [][]byte }

func (s *memory) Load() (chain, roots [][]byte, err error) { return s.chain, s.roots, nil }
func (s *memory) Save(chain, roots [][]byte) error         { s.chain, s.roots = chain, roots; return nil }

package agent

import (
	"context"
	"crypto"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/hanse-mesh/hanse/api/codec"
	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/cluster-agent/uplink"
	"github.com/hanse-mesh/hanse/internal/reconcile"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/trust/bundle/confirm"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/records"
	"github.com/hanse-mesh/hanse/trust/rpc"
)

// membership is the agent as a member of the federation. It joins, and owns the agent's key, its certificate and the
// CAs of the nodes.
type membership struct {
	*environment
	copies replication
	// member is set by open.
	member   model.Membership
	identity *identity.Source
	// core and uplink need a member, so they are set after open, and before any loop runs.
	core   *site.Core
	uplink *uplink.Uplink

	// redirects are the addresses from 'hanse agent redirect'.
	redirects atomic.Pointer[[]string]
	// refused gets a signal when the federation responds that this cluster is no member.
	refused chan struct{}
	// held is this cluster as the federation holds it. keyOrdered gets a signal when that asks for another key.
	held       atomic.Pointer[model.Cluster]
	keyOrdered chan struct{}
	// keyChanged is the time at which this process began to use the next key. It belongs to replaceKey.
	keyChanged time.Time
	// certifying is held while the agent's certificate or its key is replaced.
	certifying sync.Mutex
}

func newMembership(env *environment, copies replication) *membership {
	return &membership{
		environment: env, copies: copies, identity: identity.NewSource(env.clock),
		refused: make(chan struct{}, 1), keyOrdered: make(chan struct{}, 1),
	}
}

// open loads the membership and the certificate, or joins with the token.
func (m *membership) open(ctx context.Context) error {
	member, err := loadMember(m.files, m.opts)
	if errors.Is(err, fs.ErrNotExist) {
		member, err = m.join(ctx)
	}
	if err != nil {
		return err
	}
	m.member = member
	if err := m.recallAuthorities(); err != nil {
		return err
	}
	if err := takeNextKey(m.files); err != nil {
		return err
	}
	return m.loadCredentials()
}

func loadMember(files *store.Store, cfg Config) (model.Membership, error) {
	var m model.Membership
	if err := files.ReadJSON(store.MemberFile, &m); err != nil {
		return model.Membership{}, fmt.Errorf("--data-dir: %w", err)
	}
	if string(m.Cluster) != cfg.Cluster {
		return model.Membership{}, fmt.Errorf("--data-dir %s belongs to cluster %q, but --cluster is %q: "+
			"use a separate directory for each agent", cfg.DataDir, m.Cluster, cfg.Cluster)
	}
	return m, nil
}

// renewMember renews the agent's certificate from a third of its life on, from whichever node answers.
func (m *membership) renewMember(ctx context.Context) error {
	to := m.source("certificate", model.ProblemControllerDegraded, "the agent's certificate is not renewed")
	return reconcile.Run(ctx, to, func(ctx context.Context) error {
		if early := m.identity.Expiry().Sub(m.clock.Now()) - model.AgentTTL*2/3; early >= 0 {
			return reconcile.After(min(time.Hour, early+time.Second))
		}
		err := m.renewOnce(ctx)
		if err != nil && m.tooLongAway() {
			run.Signal(m.refused)
			return errors.New(m.tooLongAwayText())
		}
		return err
	}, reconcile.Options{Resync: time.Minute, MinRetry: 5 * time.Second, MaxRetry: time.Minute, Timeout: 5 * time.Minute})
}

// tooLongAway reports whether the agent's certificate has been expired for longer than nodes renew it. A join token
// then gets a new one for the same key, and the membership stays.
func (m *membership) tooLongAway() bool {
	return m.clock.Now().Sub(m.identity.Expiry()) > model.AgentGrace
}

func (m *membership) tooLongAwayText() string {
	return fmt.Sprintf("the agent's certificate expired on %s, too long ago to be renewed: "+
		"start it with a token from 'hanse token create cluster %s'; "+
		"the cluster keeps its membership, its CA and its workloads",
		m.identity.Expiry().UTC().Format(time.DateOnly), m.member.Cluster)
}

func (m *membership) renewOnce(ctx context.Context) error {
	m.certifying.Lock()
	defer m.certifying.Unlock()
	if err := m.certify(ctx, store.AgentKeyFile, store.AgentChainFile); err != nil {
		return err
	}
	return m.loadCredentials()
}

// certify has the first node that answers certify a key of the data folder.
func (m *membership) certify(ctx context.Context, keyFile, chainFile string) error {
	key, err := m.files.ReadKey(keyFile)
	if err != nil {
		return err
	}
	csr, err := ca.CSR(key, m.opts.Cluster)
	if err != nil {
		return err
	}
	signature, err := records.SignRenewal(m.signer(), csr)
	if err != nil {
		return err
	}
	for _, address := range m.servers() {
		var resp *hansev1.RenewAgentResponse
		if resp, err = m.renewAt(ctx, address, &hansev1.RenewAgentRequest{Csr: csr, Signature: signature}); err == nil {
			return m.files.WriteChain(chainFile, resp.GetCertificates())
		}
	}
	return err
}

// loadCredentials has the agent use its stored key and certificate.
func (m *membership) loadCredentials() error {
	return readCredentials(m.identity, m.files, store.AgentKeyFile, store.AgentChainFile)
}

func readCredentials(into *identity.Source, files *store.Store, keyFile, chainFile string) error {
	key, err := files.ReadKey(keyFile)
	if err != nil {
		return err
	}
	chain, err := files.ReadChain(chainFile)
	if err != nil {
		return err
	}
	return rpc.SetCredentials(into, key, chain)
}

// signer is the agent's present key.
func (m *membership) signer() crypto.Signer {
	own, _ := m.identity.Get()
	return own.Key
}

func (m *membership) renewAt(
	ctx context.Context, address string, r *hansev1.RenewAgentRequest,
) (*hansev1.RenewAgentResponse, error) {
	conn, err := m.dialNode(ctx, address)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	ctx, cancel := context.WithTimeout(ctx, rpc.CallTimeout)
	defer cancel()
	resp, err := hansev1.NewFederationServiceClient(conn).RenewAgent(ctx, r)
	if err != nil {
		return nil, rpc.PlainStatus(err)
	}
	return resp, nil
}

// witnesses returns the nodes that can confirm a new trust domain's bundle. They include those named at the join: a
// compromised node could otherwise claim to be the only one.
func (m *membership) witnesses() []string {
	if len(m.opts.Servers) > 0 {
		return m.opts.Servers
	}
	all := slices.Concat(m.servers(), m.member.Servers)
	slices.Sort(all)
	return slices.Compact(all)
}

// witnessLinks are the connections to nodes in one round of the witness.
type witnessLinks struct {
	dial func(context.Context, string) (*grpc.ClientConn, error)
	mu   sync.Mutex
	open map[string]*grpc.ClientConn
}

func (l *witnessLinks) to(ctx context.Context, address string) (conn *grpc.ClientConn, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if conn = l.open[address]; conn == nil {
		if conn, err = l.dial(ctx, address); err == nil {
			l.open[address] = conn
		}
	}
	return conn, err
}

func (l *witnessLinks) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, conn := range l.open {
		_ = conn.Close()
	}
	clear(l.open)
}

// shownBy asks one node for a trust domain's bundle.
func (l *witnessLinks) shownBy(ctx context.Context, address, trustDomain string) (model.SignedBundle, error) {
	conn, err := l.to(ctx, address)
	if err != nil {
		return model.SignedBundle{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, confirm.Timeout)
	defer cancel()
	resp, err := hansev1.NewFederationServiceClient(conn).GetBundle(ctx, &hansev1.GetBundleRequest{TrustDomain: trustDomain})
	if err != nil {
		return model.SignedBundle{}, fmt.Errorf("%s: %w", address, rpc.PlainStatus(err))
	}
	if resp.GetBundle() == nil {
		return model.SignedBundle{}, fmt.Errorf("%s does not have it yet", address)
	}
	return codec.SignedBundleFromProto(resp.GetBundle())
}

// dialNode connects to a federation node as this agent.
func (m *membership) dialNode(_ context.Context, address string) (*grpc.ClientConn, error) {
	return rpc.Dial(address, m.identity.ClientTLS(identity.AnyNode(m.member.Federation)))
}

func (m *membership) servers() []string { return m.core.Servers(m.opts.Servers) }

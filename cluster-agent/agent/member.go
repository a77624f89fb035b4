package agent

import (
	"context"
	"crypto"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/hanse-mesh/hanse/api/codec"
	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/internal/atomicfile"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/reconcile"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/records"
	"github.com/hanse-mesh/hanse/trust/rpc"
	"github.com/hanse-mesh/hanse/trust/token"
	"github.com/hanse-mesh/hanse/trust/witness"
)

var errCorruptMember = errors.New(site.MemberFile + " in --data-dir is corrupt")

func loadMember(dir, cluster string) (model.Membership, error) {
	data, err := os.ReadFile(filepath.Join(dir, site.MemberFile))
	if err != nil {
		return model.Membership{}, err
	}
	var m model.Membership
	if err := json.Unmarshal(data, &m); err != nil {
		return model.Membership{}, fmt.Errorf("%w: %w", errCorruptMember, err)
	}
	if string(m.Cluster) != cluster {
		return model.Membership{}, fmt.Errorf("--data-dir %s belongs to cluster %q, but --cluster is %q: use a separate directory for each agent", dir, m.Cluster, cluster)
	}
	return m, nil
}

func saveMember(dir string, m model.Membership) error {
	data, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return atomicfile.Write(filepath.Join(dir, site.MemberFile), data, 0o600)
}

// joinCluster redeems a join token. The key is on disk, and stored by keep, before the token is used: with the same key the join can be repeated if
// its answer is lost.
func joinCluster(ctx context.Context, o Config, t token.Token, now time.Time, keep func(context.Context) error) (model.Membership, error) {
	if err := t.Require(model.TokenCluster); err != nil {
		return model.Membership{}, process.UsageError("--token: %w", err)
	}
	if len(o.Servers) > 0 {
		t.Addresses = o.Servers
	}
	csr, err := rpc.CSRFor(filepath.Join(o.DataDir, site.AgentKeyFile), o.Cluster)
	if err != nil {
		return model.Membership{}, err
	}
	if err := keep(ctx); err != nil {
		return model.Membership{}, err
	}
	resp, err := rpc.CallPinned(ctx, t, func(ctx context.Context, c grpc.ClientConnInterface) (*hansev1.JoinClusterResponse, error) {
		return hansev1.NewFederationServiceClient(c).JoinCluster(ctx, &hansev1.JoinClusterRequest{
			TokenId: t.ID, Secret: t.Secret, Cluster: o.Cluster, Region: o.Region, Csr: csr, UnixMillis: now.UnixMilli(),
		})
	})
	if err != nil {
		return model.Membership{}, fmt.Errorf("join the federation as cluster %s: %w", o.Cluster, err)
	}
	joined, err := codec.ClusterFromProto(resp.GetCluster())
	if err != nil {
		return model.Membership{}, fmt.Errorf("join the federation: response: %w", err)
	}
	m := model.Membership{
		Federation: resp.GetFederation(), Cluster: joined.Name, TrustDomain: joined.TrustDomain,
		Incarnation: joined.Incarnation, Region: joined.Region, Servers: resp.GetServers(),
	}
	before, err := loadMember(o.DataDir, o.Cluster)
	m.LocalPolicies = before.LocalPolicies || errors.Is(err, os.ErrNotExist)
	if m.Left, err = leftRoots(o.DataDir, resp.GetCertificates()); err == nil && m.Left != nil {
		// With the new certificate on disk, a repeated join could no longer tell that the federation has changed.
		err = saveMember(o.DataDir, m)
	}
	if err == nil {
		err = identity.SaveChain(filepath.Join(o.DataDir, site.AgentChainFile), resp.GetCertificates())
	}
	if err != nil {
		return model.Membership{}, err
	}
	return m, saveMember(o.DataDir, m)
}

// renewMember renews the agent's certificate from a third of its life on, from whichever node answers.
func (a *agentParts) renewMember(ctx context.Context) error {
	return reconcile.Run(ctx, a.source("certificate", model.ProblemControllerDegraded, "the agent's certificate is not renewed"), func(ctx context.Context) error {
		if early := a.identity.Expiry().Sub(a.clock.Now()) - model.AgentTTL*2/3; early >= 0 {
			return reconcile.After(min(time.Hour, early+time.Second))
		}
		err := a.renewOnce(ctx)
		if err != nil && a.tooLongAway() {
			run.Signal(a.refused)
			return errors.New(a.tooLongAwayText())
		}
		return err
	}, reconcile.Options{Resync: time.Minute, MinRetry: 5 * time.Second, MaxRetry: time.Minute, Timeout: 5 * time.Minute})
}

// tooLongAway reports whether the agent's certificate has been expired for longer than nodes renew it. A join token then gets a new one for the same key, and
// the membership stays.
func (a *agentParts) tooLongAway() bool {
	return a.clock.Now().Sub(a.identity.Expiry()) > model.AgentGrace
}

func (a *agentParts) tooLongAwayText() string {
	return fmt.Sprintf("the agent's certificate expired on %s, too long ago to be renewed: start it with a token from 'hanse token create cluster %s'; "+
		"the site keeps its membership, its CA and its workloads", a.identity.Expiry().UTC().Format(time.DateOnly), a.member.Cluster)
}

func (a *agentParts) renewOnce(ctx context.Context) error {
	a.certifying.Lock()
	defer a.certifying.Unlock()
	if err := a.certify(ctx, site.AgentKeyFile, site.AgentChainFile); err != nil {
		return err
	}
	return a.loadCredentials()
}

// certify has the first node that answers certify a key of the data folder.
func (a *agentParts) certify(ctx context.Context, keyFile, chainFile string) error {
	// CSRFor would replace a lost key by one that the federation does not know, and a standby would get that.
	if _, err := os.Stat(filepath.Join(a.opts.DataDir, keyFile)); err != nil {
		return err
	}
	csr, err := rpc.CSRFor(filepath.Join(a.opts.DataDir, keyFile), a.opts.Cluster)
	if err != nil {
		return err
	}
	signature, err := records.SignRenewal(a.signer(), csr)
	if err != nil {
		return err
	}
	for _, address := range a.servers() {
		var resp *hansev1.RenewAgentResponse
		if resp, err = a.renewAt(ctx, address, &hansev1.RenewAgentRequest{Csr: csr, Signature: signature}); err == nil {
			return identity.SaveChain(filepath.Join(a.opts.DataDir, chainFile), resp.GetCertificates())
		}
	}
	return err
}

// loadCredentials has the agent use the key and certificate in its data folder.
func (a *agentParts) loadCredentials() error {
	return rpc.LoadCredentials(a.identity, filepath.Join(a.opts.DataDir, site.AgentKeyFile), filepath.Join(a.opts.DataDir, site.AgentChainFile))
}

// signer is the agent's present key.
func (a *agentParts) signer() crypto.Signer {
	own, _ := a.identity.Get()
	return own.Key
}

func (a *agentParts) renewAt(ctx context.Context, address string, r *hansev1.RenewAgentRequest) (*hansev1.RenewAgentResponse, error) {
	conn, err := a.dialNode(ctx, address)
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

// witnesses returns the nodes that can confirm a new trust domain's bundle. They include those named at the join: a compromised node could otherwise
// claim to be the only one.
func (a *agentParts) witnesses() []string {
	if len(a.opts.Servers) > 0 {
		return a.opts.Servers
	}
	all := slices.Concat(a.servers(), a.member.Servers)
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
	ctx, cancel := context.WithTimeout(ctx, witness.Timeout)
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

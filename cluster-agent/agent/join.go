package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"google.golang.org/grpc"

	"github.com/hanse-mesh/hanse/api/codec"
	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/rpc"
	"github.com/hanse-mesh/hanse/trust/token"
)

// joinRetry is the pause after a refused join: the name may have become free, or the file may have another token.
const joinRetry = 5 * time.Second

// errJoinedAnew ends all tasks of the agent, because its cluster has joined as a new member: they start again with the new identity.
var errJoinedAnew = errors.New("the cluster has joined as a new member")

// join redeems the join token. A refusal is final for --token; with --token-file the agent tries again, as the file can
// change.
func (m *membership) join(ctx context.Context) (model.Membership, error) {
	to := m.source("join", model.ProblemControllerFailing, "the federation refuses to let this cluster join")
	defer to.Report(nil)
	for {
		text, err := m.joinToken(ctx)
		if err != nil {
			return model.Membership{}, err
		}
		if text == "" && m.files.Has(store.AgentChainFile) {
			return model.Membership{}, process.UsageError("--data-dir %s has no %s: restore it from a backup, or pass "+
				"--token with a token from 'hanse token create cluster %s'", m.opts.DataDir, store.MemberFile,
				m.opts.Cluster)
		}
		if text == "" {
			return model.Membership{}, process.UsageError("--data-dir %s is empty: pass --token with a token from "+
				"'hanse token create cluster %s'", m.opts.DataDir, m.opts.Cluster)
		}
		joined, err := m.redeem(ctx, text, m.copies.storeKeys)
		if err == nil || ctx.Err() != nil || m.opts.TokenFile == "" {
			return joined, err
		}
		m.waitFor(err.Error())
		to.Report(err)
		if err := clock.Sleep(ctx, m.clock, joinRetry); err != nil {
			return model.Membership{}, err
		}
	}
}

// keepKeys returns when the agent's keys would outlast its loss.
type keepKeys func(context.Context) error

// redeem joins with a token, and retries while no federation node answers.
func (m *membership) redeem(ctx context.Context, text string, keep keepKeys) (model.Membership, error) {
	t, err := token.Parse(text)
	if err != nil {
		return model.Membership{}, process.UsageError("--token: %w", err)
	}
	say := func(err error) {
		m.waitFor("the federation has not admitted this cluster yet: " + err.Error())
		m.logger.Warn("waiting for the federation to let this cluster in", "error", err)
	}
	var joined model.Membership
	err = rpc.RetryUnavailable(ctx, say, func() error {
		var attempt error
		joined, attempt = m.joinCluster(ctx, t, keep)
		return attempt
	})
	return joined, err
}

// joinCluster redeems a join token once. The key is on disk, and stored by keep, before the token is used: with the
// same key, the join can be repeated if its response is lost.
func (m *membership) joinCluster(ctx context.Context, t token.Token, keep keepKeys) (model.Membership, error) {
	if err := t.Require(model.TokenCluster); err != nil {
		return model.Membership{}, process.UsageError("--token: %w", err)
	}
	if len(m.opts.Servers) > 0 {
		t.Addresses = m.opts.Servers
	}
	key, err := m.files.ReadOrCreateKey(store.AgentKeyFile)
	if err != nil {
		return model.Membership{}, err
	}
	csr, err := ca.CSR(key, m.opts.Cluster)
	if err != nil {
		return model.Membership{}, err
	}
	if err := keep(ctx); err != nil {
		return model.Membership{}, err
	}
	request := &hansev1.JoinClusterRequest{
		TokenId: t.ID, Secret: t.Secret, Cluster: m.opts.Cluster, Region: m.opts.Region, Csr: csr,
		UnixMillis: m.clock.Now().UnixMilli(),
	}
	send := func(ctx context.Context, c grpc.ClientConnInterface) (*hansev1.JoinClusterResponse, error) {
		return hansev1.NewFederationServiceClient(c).JoinCluster(ctx, request)
	}
	resp, err := rpc.CallPinned(ctx, t, send)
	if err != nil {
		return model.Membership{}, fmt.Errorf("join the federation as cluster %s: %w", m.opts.Cluster, err)
	}
	return m.storeJoined(resp)
}

// storeJoined writes the membership and the certificate that a join has returned.
func (m *membership) storeJoined(resp *hansev1.JoinClusterResponse) (model.Membership, error) {
	cluster, err := codec.ClusterFromProto(resp.GetCluster())
	if err != nil {
		return model.Membership{}, fmt.Errorf("join the federation: response: %w", err)
	}
	joined := model.Membership{
		Federation: resp.GetFederation(), Cluster: cluster.Name, TrustDomain: cluster.TrustDomain,
		Incarnation: cluster.Incarnation, Region: cluster.Region, Servers: resp.GetServers(),
	}
	before, err := loadMember(m.files, m.opts)
	joined.LocalPolicies = before.LocalPolicies || errors.Is(err, fs.ErrNotExist)
	joined.Left, err = leftRoots(m.files, resp.GetCertificates())
	if err == nil && joined.Left != nil {
		// With the new certificate on disk, a repeated join could no longer tell that the federation has changed.
		err = m.files.WriteJSON(store.MemberFile, joined)
	}
	if err == nil {
		err = m.files.WriteChain(store.AgentChainFile, resp.GetCertificates())
	}
	if err != nil {
		return model.Membership{}, err
	}
	return joined, m.files.WriteJSON(store.MemberFile, joined)
}

// joinToken returns the token of --token, or waits for the one in --token-file.
func (e *environment) joinToken(ctx context.Context) (string, error) {
	for {
		text, err := e.presentToken()
		if text != "" || err != nil || e.opts.TokenFile == "" {
			return text, err
		}
		e.waitFor("--token-file " + e.opts.TokenFile + " has no join token yet: " +
			"create one with 'hanse token create cluster " + e.opts.Cluster + "'")
		if err := clock.Sleep(ctx, e.clock, time.Second); err != nil {
			return "", err
		}
	}
}

// foreignIssuer returns the name of the federation that issued the join token, if this agent is a member of another
// one, else "".
func (m *membership) foreignIssuer() string {
	text, err := m.presentToken()
	if err != nil {
		return ""
	}
	return identity.ForeignIssuer(text, m.identity)
}

// ignoredOptions returns a message for each flag that has no effect because the cluster has joined already. The site's
// CA, and with it every workload's identity, bears the name of the federation; and the federation keeps the region with
// which a cluster joined.
func (m *membership) ignoredOptions() []string {
	var out []string
	if issuer := m.foreignIssuer(); issuer != "" && issuer != m.member.Federation {
		out = append(out, "the join token of federation "+issuer+" is not used: "+
			"--data-dir "+m.opts.DataDir+" belongs to a member of "+m.member.Federation+
			"; to join "+issuer+", start the agent with another --data-dir")
	}
	if joined := m.member.Region; joined != "" && joined != m.opts.Region {
		out = append(out, "--region "+m.opts.Region+" is not what the federation knows: "+
			"this cluster joined in region "+joined+
			"; to move it, remove it ('hanse leave "+m.opts.Cluster+"') and join it with a new token")
	}
	return out
}

// presentToken returns the join token that there is now, or "".
func (e *environment) presentToken() (string, error) {
	if e.opts.TokenFile == "" {
		return e.opts.Token, nil
	}
	text, err := e.opts.ReadToken(e.opts.TokenFile)
	if err != nil {
		return "", process.UsageError("--token-file: %w", err)
	}
	return text, nil
}

// rejoin joins again, with the agent's key, when the federation refuses this cluster as no member, or its certificate
// as too old, and there is a new token. The token of the first join has ended with the membership, so a cluster that an
// operator removed stays removed. If the token is of another federation with the same name, rejoin does not wait for a
// refusal: the old federation is gone.
func (m *membership) rejoin(ctx context.Context) error {
	if m.foreignIssuer() == m.member.Federation {
		m.logger.Warn("the join token is of another federation with the name of this one: joining that",
			"federation", m.member.Federation)
		run.Signal(m.refused)
	}
	m.source("flags", model.ProblemControllerDegraded, "").SetText(m.ignoredOptions()...)
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-m.refused:
		}
		text, err := m.presentToken()
		if text == "" && err == nil {
			continue
		}
		if err == nil {
			// The keys have been stored since the first join.
			_, err = m.redeem(ctx, text, func(context.Context) error { return nil })
		}
		if err == nil {
			m.logger.Info("the cluster has joined again; starting anew")
			return errJoinedAnew
		}
		m.logger.Warn("the federation does not accept this agent, and refuses its join token: "+
			"make a new one with 'hanse token create cluster'", "error", err)
	}
}

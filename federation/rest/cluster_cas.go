package rest

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/trust/bundle"
)

// caPatience is the time that all agents have to report on their CAs.
const caPatience = 2 * time.Second

// ClusterCA is a cluster's CA, and how far the other clusters follow it.
type ClusterCA struct {
	Cluster     model.ClusterName   `json:"cluster"`
	TrustDomain string              `json:"trustDomain"`
	Status      *model.CAStatus     `json:"status,omitempty" doc:"Absent if the cluster's agent does not report it"`
	Unknown     string              `json:"unknown,omitempty" doc:"Why there is no status"`
	Pending     []model.ClusterName `json:"pending,omitempty" doc:"After a rotation: the clusters whose Envoys are not known to have the current bundle"`
	Rejecting   []model.ClusterName `json:"rejecting,omitempty" doc:"The clusters that do not accept the current bundle"`
}

// NewCAChange is a change to a cluster's CA.
type NewCAChange struct {
	Action       string `json:"action" enum:"rotate,self-sign,replace,request,request-renewal,install,cancel" doc:"rotate: start a rotation; self-sign: rotate to a key without an upstream CA; replace: prepare the replacement of a compromised key; request, request-renewal: get a CSR for a new key or the present one; install: use the upstream CA's certificates; cancel: discard a key that is not published"`
	Fingerprint  string `json:"fingerprint,omitempty" pattern:"^([0-9a-f]{64})?$" doc:"With replace: confirms the prepared root, which takes effect at once"`
	Certificates string `json:"certificates,omitempty" maxLength:"15000" doc:"With install: the chain as PEM"`
}

// CAChangeResult is the outcome of a NewCAChange.
type CAChangeResult struct {
	Status   model.CAStatus `json:"status"`
	CSR      string         `json:"csr,omitempty" doc:"The certificate signing request as PEM"`
	DryRun   bool           `json:"dryRun,omitempty"`
	Warnings []string       `json:"warnings,omitempty" doc:"Clusters and proxies that would not follow the change"`
}

func (s *service) registerClusterCAs(api huma.API) {
	huma.Register(api, described(ofAgents(operation("Access", "change-cluster-ca", http.MethodPost, keysPath+"/cas/{name}", "Rotate a cluster's CA, or have it certified by your own")),
		"Requires the admin role, a committed upgrade and a connected agent. The order is recorded in the audit log; GET /v1/keys shows its progress."), s.changeCA)
}

func (s *service) clusterCAs(ctx context.Context, v *state.View) []ClusterCA {
	members := v.ClusterList()
	reports, failures := askAll[model.SiteCA](ctx, s, mapped(members, func(c model.Cluster) model.ClusterName { return c.Name }), caPatience, model.QueryCA, struct{}{})
	out := make([]ClusterCA, len(members))
	for i, m := range members {
		c := ClusterCA{Cluster: m.Name, TrustDomain: m.TrustDomain, Status: &reports[i].Status}
		if failures[i] != nil {
			c.Status, c.Unknown = nil, failures[i].Error()
		}
		content, _ := bundle.Parse(v.Bundles[m.TrustDomain])
		rotated := len(content.Roots)+len(content.Retired) > 1 || m.ConfirmedCA != ""
		changed := v.Modified.At(model.Ref{Kind: model.KindTrustDomain, Name: m.TrustDomain})
		for j, other := range members {
			if slices.Contains(reports[j].Rejected, m.Name) {
				c.Rejecting = append(c.Rejecting, other.Name)
			} else if rotated && reports[j].Index < changed {
				c.Pending = append(c.Pending, other.Name)
			}
		}
		out[i] = c
	}
	return out
}

// changeCA has the agent try a change, records it in the audit log, and has the agent make it.
func (s *service) changeCA(ctx context.Context, in *struct {
	NameInPath
	DryRunOption
	Body NewCAChange
}) (*struct{ Body CAChangeResult }, error) {
	if err := callerOf(ctx).May(access.Administer, nil); err != nil {
		return nil, huma.Error403Forbidden(err.Error())
	}
	cluster, change := model.ClusterName(in.Name), model.CAChange{Action: model.CAAction(in.Body.Action), Certificates: in.Body.Certificates, DryRun: true}
	var done model.CAChanged
	if err := s.ask(ctx, cluster, model.QueryChangeCA, change, &done); err != nil {
		return nil, err
	}
	confirms := in.Body.Fingerprint != ""
	if confirms && (change.Action != model.CAReplace || done.Status.Step != model.CAUnconfirmed || done.Status.Next != in.Body.Fingerprint) {
		return nil, refuseField("fingerprint", "is not that of a prepared replacement", "prepare one first, and compare it with 'hanse trust list' at the cluster's agent")
	}
	warnings := s.notFollowing(ctx, change.Action)
	var err error
	if change.DryRun = false; confirms && !in.DryRun {
		err = s.confirmCA(ctx, cluster, in.Body.Fingerprint)
	} else {
		deed := state.RecordDeed{Ref: model.Ref{Kind: model.KindClusterCA, Name: in.Name}, After: fmt.Appendf(nil, `{"action":%q}`, change.Action)}
		if _, err = s.propose(ctx, s.Consensus.View(), state.Entry{Command: deed}, in.DryRun); err == nil && !in.DryRun {
			err = s.ask(context.WithoutCancel(ctx), cluster, model.QueryChangeCA, change, &done)
		}
	}
	return &struct{ Body CAChangeResult }{CAChangeResult{Status: done.Status, CSR: done.CSR, DryRun: in.DryRun, Warnings: append(done.Warnings, warnings...)}}, err
}

// confirmCA puts the bundle that an agent has prepared into the replicated state.
func (s *service) confirmCA(ctx context.Context, cluster model.ClusterName, fingerprint string) error {
	var prepared model.CAChanged
	if err := s.ask(ctx, cluster, model.QueryChangeCA, model.CAChange{Action: model.CAReplace}, &prepared); err != nil {
		return err
	}
	if content, _ := bundle.Parse(prepared.Bundle); len(content.Roots) != 1 || bundle.Fingerprint(content.Roots[0]) != fingerprint {
		return huma.Error409Conflict("the agent has prepared another root than the confirmed one: nothing was replaced")
	}
	_, err := s.propose(ctx, s.Consensus.View(), state.Entry{Command: state.ConfirmCA{Cluster: cluster, Bundle: prepared.Bundle}}, false)
	return err
}

// notFollowing returns a warning for each cluster that would not follow a change.
func (s *service) notFollowing(ctx context.Context, action model.CAAction) (warnings []string) {
	away := "gets the new root when it reconnects"
	switch action {
	case model.CACancel, model.CARequestRenewal:
		return nil
	case model.CAReplace:
		away = "trusts the compromised key until it reconnects"
	case model.CARotate, model.CASelfSign, model.CARequest, model.CAInstall:
	}
	clusters := s.memberNames()
	_, failures := askAll[model.SiteCA](ctx, s, clusters, caPatience, model.QueryCA, struct{}{})
	for i, err := range failures {
		if err != nil {
			warnings = append(warnings, fmt.Sprintf("cluster %s does not respond, and %s", clusters[i], away))
		}
	}
	return warnings
}

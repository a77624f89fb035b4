package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/state"
)

const (
	workloadTokensPath = "/v1/workload-tokens"
	// revocationPatience is the time that all agents have to answer a question about tokens or revocations.
	revocationPatience = 3 * time.Second
	// reachPatience replaces it where they wait for their proxies.
	reachPatience = 10 * time.Second
)

// NewRevocation names a workload or a workload token to revoke.
type NewRevocation struct {
	Cluster  string `json:"cluster,omitempty" maxLength:"63" pattern:"^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$" doc:"The cluster. Required with workload; without it, all clusters are searched for the token" example:"eu"`
	Workload string `json:"workload,omitempty" maxLength:"63" pattern:"^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$" doc:"The workload to revoke" example:"web-2"`
	Token    string `json:"token,omitempty" maxLength:"16" pattern:"^([0-9a-f]{16})?$" doc:"The ID of the workload token to revoke"`
	Enrolled bool   `json:"enrolled,omitempty" doc:"With token: also revoke every workload that it has enrolled"`
	Force    bool   `json:"force,omitempty" doc:"With workload: revoke the name even if the cluster's agent has no record of it"`
}

func (s *service) registerRevocations(api huma.API) {
	const tag = "Access"
	huma.Register(api, described(operation(tag, "list-workload-tokens", http.MethodGet, workloadTokensPath,
		"List the clusters' workload tokens, without their secrets"),
		"Requires the admin role. All clusters' agents are queried; warnings list those that do not respond."),
		func(ctx context.Context, _ *struct{ ReadOptions }) (*struct{ Body model.WorkloadTokens }, error) {
			if err := callerOf(ctx).May(access.Administer, nil); err != nil {
				return nil, huma.Error403Forbidden(err.Error())
			}
			return &struct{ Body model.WorkloadTokens }{s.workloadTokens(ctx, "")}, nil
		})
	huma.Register(api, described(ofAgents(operation(tag, "revoke-workloads", http.MethodPost, "/v1/revocations", "Revoke a workload or a workload token")),
		"Requires the admin role. The revocation is recorded in the audit log before the cluster's agent applies it. "+
			"The response is sent once the other clusters have received it; "+
			"pending lists the clusters and proxies that have not."), s.revoke)
}

func (s *service) memberNames() []model.ClusterName {
	return slices.Sorted(maps.Keys(s.Consensus.View().Clusters))
}

// workloadTokens asks all agents for their tokens, or for the one with an ID.
func (s *service) workloadTokens(ctx context.Context, id string) model.WorkloadTokens {
	clusters, out := s.memberNames(), model.WorkloadTokens{Items: []model.WorkloadToken{}}
	lists, failures := askAll[model.WorkloadTokens](ctx, s, clusters, revocationPatience, model.QueryTokens, model.WorkloadTokensRequest{ID: id})
	for i, list := range lists {
		if failures[i] != nil {
			out.Warnings = append(out.Warnings, fmt.Sprintf("cannot list the workload tokens of cluster %s: %v", clusters[i], failures[i]))
		}
		for _, t := range list.Items {
			t.Cluster = clusters[i]
			out.Items = append(out.Items, t)
		}
		out.Warnings = append(out.Warnings, list.Warnings...)
	}
	return out
}

// siteOf returns the site at which a revocation is made.
func (s *service) siteOf(ctx context.Context, r NewRevocation) (model.ClusterName, error) {
	switch {
	case (r.Workload == "") == (r.Token == ""):
		return "", refuseField("workload", "exactly one of workload and token must be set", "specify one of the two")
	case r.Enrolled && r.Token == "":
		return "", refuseField("enrolled", "is valid only with token", "omit it")
	case r.Cluster != "":
		return model.ClusterName(r.Cluster), nil
	case r.Workload != "":
		return "", refuseField("cluster", "workload names are unique only within a cluster", "give the cluster")
	}
	found := s.workloadTokens(ctx, r.Token)
	switch {
	case len(found.Items) == 1:
		return found.Items[0].Cluster, nil
	case len(found.Items) > 1:
		return "", refuseField("cluster", fmt.Sprintf("clusters %s and %s both claim this token", found.Items[0].Cluster, found.Items[1].Cluster), "give the cluster")
	case len(found.Warnings) > 0:
		return "", queryProblem(model.QueryTokens, &model.QueryError{
			Code:    model.QueryDisconnected,
			Message: "no responding agent has workload token " + r.Token + ": " + strings.Join(found.Warnings, "; "),
		})
	}
	return "", missing("token", r.Token)
}

// revoke has the agent try a revocation, records it in the audit log, and has the agent make it.
func (s *service) revoke(ctx context.Context, in *struct {
	DryRunOption
	Body NewRevocation
}) (*struct{ Body model.Revoked }, error) {
	if err := callerOf(ctx).May(access.Administer, nil); err != nil {
		return nil, huma.Error403Forbidden(err.Error())
	}
	cluster, err := s.siteOf(ctx, in.Body)
	if err != nil {
		return nil, err
	}
	r := model.RevokeRequest{Cluster: cluster, Workload: in.Body.Workload, Token: in.Body.Token, Enrolled: in.Body.Enrolled, Force: in.Body.Force, DryRun: true, Actor: callerOf(ctx).Actor}
	r.Actor.RequestID = requestIDOf(ctx)
	var out model.Revoked
	if err := s.ask(ctx, cluster, model.QueryRevoke, r, &out); err != nil {
		return nil, err
	}
	if !in.DryRun && out.Changed {
		if out, err = s.carryOutRevocation(ctx, r, out); err != nil {
			return nil, err
		}
	}
	out.Cluster, out.DryRun, out.Workloads = cluster, in.DryRun, orEmpty(out.Workloads)
	if r.Workload != "" || r.Enrolled {
		s.addReach(ctx, &out)
	}
	return &struct{ Body model.Revoked }{out}, nil
}

func (s *service) carryOutRevocation(ctx context.Context, r model.RevokeRequest, tried model.Revoked) (done model.Revoked, err error) {
	after, err := json.Marshal(struct {
		Token     string   `json:"revokedToken,omitempty"`
		Workloads []string `json:"revokedWorkloads,omitempty"`
	}{tried.Token, tried.Workloads})
	if err != nil {
		return done, err
	}
	// The state records deeds of few kinds, so a token stands for its workloads.
	on := model.Ref{Kind: model.KindWorkload, Name: string(r.Cluster) + "/" + r.Workload}
	if r.Token != "" {
		on = workloadTokenRef(r.Cluster, r.Token)
	}
	if _, err := s.propose(ctx, s.Consensus.View(), state.Entry{Command: state.RecordDeed{Ref: on, After: after}}, false); err != nil {
		return done, err
	}
	r.DryRun = false
	err = s.applyRecorded(ctx, r.Cluster, model.QueryRevoke, r, &done)
	return done, err
}

// applyRecorded has an agent make a change that is in the audit log. A client that stops waiting does not cancel it.
func (s *service) applyRecorded(ctx context.Context, at model.ClusterName, kind model.QueryKind, in, out any) error {
	err := s.question(context.WithoutCancel(ctx), at, kind, in, out)
	var known *model.QueryError
	switch code := codeOf(err); {
	case code == model.QueryTimedOut, code == model.QueryDisconnected:
		return unknownOutcome(err.Error())
	case errors.As(err, &known):
		return queryProblem(kind, known)
	}
	return err
}

// addReach asks all agents whether they have a revocation and how many connections it closes, and names the clusters in which it does not hold.
func (s *service) addReach(ctx context.Context, out *model.Revoked) {
	clusters, q := s.memberNames(), model.RevocationsRequest{Cluster: out.Cluster}
	patience := revocationPatience
	if !out.DryRun {
		q.Number = out.Number
		patience = reachPatience
	}
	held, failures := askAll[model.RevocationsHeld](ctx, s, clusters, patience, model.QueryRevocations, q)
	// A site names itself for certificates that it cannot list, which every cluster accepts.
	everywhere := len(out.Pending) > 0
	out.Pending = nil
	foreign := s.Consensus.View().Names(string(policy.KindForeignTrustDomain))
	if len(clusters)+len(foreign) > model.ManyTrustDomains {
		everywhere = true
		out.Warnings = append(out.Warnings, fmt.Sprintf("among more than %d trust domains, gateways do not close the workload's HTTP streams to servers without a sidecar: "+
			"stop its machine, or restart those gateways", model.ManyTrustDomains))
	}
	for i, c := range clusters {
		// The site's own are in its answer.
		if len(out.Workloads) > 0 && c != out.Cluster {
			out.Sessions += held[i].Sessions
		}
		if !out.DryRun && (everywhere || failures[i] != nil || held[i].Number < q.Number) {
			out.Pending = append(out.Pending, string(c))
		}
		out.AddStale(c, held[i].Stale)
		switch {
		case failures[i] != nil:
			out.Warnings = append(out.Warnings, fmt.Sprintf("cluster %s may accept the certificates until its agent is connected: %v", c, failures[i]))
		case held[i].Number < q.Number:
			out.Warnings = append(out.Warnings, fmt.Sprintf("cluster %s has not received the revocation yet, and accepts the certificates until it does", c))
		}
	}
}

package rest

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/state"
)

// NewWorkloadToken is the request for a token with which machines enroll at a VM site.
type NewWorkloadToken struct {
	Cluster        string   `json:"cluster" minLength:"1" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" doc:"The machine's cluster" example:"eu"`
	Namespace      string   `json:"namespace" minLength:"1" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" doc:"The workload's namespace. The cluster's agent must list it in --enrolment-namespaces" example:"shop"`
	ServiceAccount string   `json:"serviceAccount,omitempty" maxLength:"253" doc:"The workload's identity in its namespace. Default: default" example:"cart"`
	Services       []string `json:"services,omitempty" maxItems:"100" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" doc:"The services that the workload may register. * means any in the namespace. Default: none, for a client"`
	Uses           int      `json:"uses,omitempty" minimum:"1" maximum:"10000" doc:"Number of workloads that may enroll with the token. Default 1"`
	TTL            string   `json:"ttl,omitempty" maxLength:"32" pattern:"^(([0-9]+([.][0-9]+)?(ns|us|ms|s|m|h))+)?$" patternDescription:"a duration such as 1h30m" doc:"Token lifetime, at most 720h. Default 1h" example:"1h"`
	Independent    bool     `json:"independent,omitempty" doc:"Lets the token outlast the client's credential. By default it expires and is revoked with it"`
}

// createdWorkloadToken is the audit log's entry of a new workload token.
type createdWorkloadToken struct {
	Request *NewWorkloadToken `json:"createdToken"`
	// CreatedBy, Owner and OwnerGroups are those of a model.Token. 0.5.0 did not record them.
	CreatedBy   string   `json:"createdBy,omitempty"`
	Owner       string   `json:"owner,omitempty"`
	OwnerGroups []string `json:"ownerGroups,omitempty"`
}

type workloadTokenResponse struct {
	Status int
	Body   model.CreatedWorkloadToken
}

func (s *service) registerWorkloadTokens(api huma.API) {
	op := ofAgents(operation("Access", "create-workload-token", http.MethodPost, workloadTokensPath,
		"Create a token with which a machine enrolls in a VM cluster"))
	op.DefaultStatus = http.StatusCreated
	op.Responses = map[string]*huma.Response{"200": {
		Description: "The token that would be created, in a dry run",
		Content: map[string]*huma.MediaType{
			"application/json": {Schema: &huma.Schema{Ref: schemaPrefix + "CreatedWorkloadToken"}},
		},
	}}
	huma.Register(api, described(op, "Requires the admin role. The agent must allow the namespace (hanse agent "+
		"--enrolment-namespaces). The token is recorded in the audit log before the cluster's agent stores it. Its "+
		"secret is shown only once. Tokens for gateways are created only on the agent's host."), s.createWorkloadToken)
}

// createWorkloadToken has the agent try an order, records it in the audit log, and has the agent carry it out.
func (s *service) createWorkloadToken(ctx context.Context, in *struct {
	DryRunOption
	Body NewWorkloadToken
}) (*workloadTokenResponse, error) {
	order, err := tokenOrder(ctx, in.Body)
	if err != nil {
		return nil, err
	}
	order.TTL = creatorOf(ctx, in.Body.Independent).Limit(order.TTL, s.Clock.Now())
	cluster := model.ClusterName(in.Body.Cluster)
	var tried, made model.CreatedWorkloadToken
	if err := s.ask(ctx, cluster, model.QueryCreateToken, order, &tried); err != nil {
		return nil, err
	}
	if in.DryRun {
		return &workloadTokenResponse{http.StatusOK, tried}, nil
	}
	caller := callerOf(ctx)
	after, err := json.Marshal(createdWorkloadToken{
		Request: &in.Body, CreatedBy: caller.Creator.Name(caller.Owner.Name),
		Owner: caller.Owner.Name, OwnerGroups: caller.Owner.Groups,
	})
	if err != nil {
		return nil, err
	}
	deed := state.RecordDeed{Ref: workloadTokenRef(cluster, tried.ID), After: after}
	// A repeated request gets the secret of the first one here, and therefore the same token.
	if _, err := s.propose(ctx, s.Consensus.View(), state.Entry{Command: deed}, false, &order.Secret); err != nil {
		return nil, err
	}
	order.DryRun = false
	if err := s.applyRecorded(ctx, cluster, model.QueryCreateToken, order, &made); err != nil {
		return nil, err
	}
	return &workloadTokenResponse{http.StatusCreated, made}, nil
}

// tokenOrder authorizes a request, and returns it as a dry run with a new secret.
func tokenOrder(ctx context.Context, in NewWorkloadToken) (model.WorkloadTokenOrder, error) {
	if err := callerOf(ctx).May(access.Administer, nil); err != nil {
		return model.WorkloadTokenOrder{}, huma.Error403Forbidden(err.Error())
	}
	ttl, err := tokenTTL(NewToken{TTL: in.TTL})
	if err != nil {
		return model.WorkloadTokenOrder{}, err
	}
	var secret [32]byte
	_, _ = rand.Read(secret[:]) // It never fails.
	order := model.WorkloadTokenOrder{
		Secret: base64.RawURLEncoding.EncodeToString(secret[:]), DryRun: true, Actor: callerOf(ctx).Actor,
		Namespace: in.Namespace, ServiceAccount: in.ServiceAccount, Services: in.Services, Uses: in.Uses, TTL: ttl,
	}
	order.Actor.RequestID = requestIDOf(ctx)
	return order, nil
}

// workloadTokenInfix stands between the cluster and the ID in the name of a workload token in the audit log.
const workloadTokenInfix = "/token:"

// workloadTokenRef returns the name of a workload token in the audit log.
func workloadTokenRef(cluster model.ClusterName, id string) model.Ref {
	return model.Ref{Kind: model.KindWorkload, Name: string(cluster) + workloadTokenInfix + id}
}

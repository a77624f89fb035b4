package rest

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"regexp"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/access"
)

// ofAgents adds the errors of operations that only a site's agent can answer.
func ofAgents(op huma.Operation) huma.Operation {
	op.Errors = append(op.Errors, http.StatusNotFound, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout)
	return op
}

type agentInput struct {
	ReadOptions
	Cluster string `path:"cluster" maxLength:"63" doc:"The cluster whose agent is queried" example:"eu"`
}

func (s *service) registerAgents(api huma.API) {
	const tag = "Agents"
	huma.Register(api, ofAgents(operation(tag, "get-agent-gateways", http.MethodGet, "/v1/agents/{cluster}/gateways",
		"List an agent's probe results for other clusters' gateways")),
		func(ctx context.Context, in *agentInput) (*struct {
			Body List[model.GatewayFinding]
		}, error) {
			var out List[model.GatewayFinding]
			err := s.ask(ctx, model.ClusterName(in.Cluster), model.QueryGateways, nil, &out.Items)
			out.Items = orEmpty(out.Items)
			return &struct {
				Body List[model.GatewayFinding]
			}{out}, err
		})
	huma.Register(api, ofAgents(operation(tag, "get-agent-clock", http.MethodGet, "/v1/agents/{cluster}/clock",
		"Show a cluster's agent: its clock, build and certificates")),
		func(ctx context.Context, in *agentInput) (*struct{ Body model.AgentClock }, error) {
			var out model.AgentClock
			err := s.ask(ctx, model.ClusterName(in.Cluster), model.QueryClock, nil, &out)
			out.Certificates = orEmpty(out.Certificates)
			return &struct{ Body model.AgentClock }{out}, err
		})
	passed := operation(tag, "pass-question-on", http.MethodGet, "/v1/agents/{cluster}/answers/{kind}", "Forward another node's query to an agent connected to this node")
	passed.Hidden = true
	huma.Register(api, passed, s.answerNode)
	changed := operation(tag, "pass-change-on", http.MethodPost, "/v1/agents/{cluster}/answers/{kind}", "Forward another node's command to an agent connected to this node")
	changed.Hidden = true
	huma.Register(api, changed, s.changeForNode)
}

type passedOnInput struct {
	Cluster string `path:"cluster" maxLength:"63"`
	Kind    string `path:"kind" maxLength:"63"`
	Request string `query:"request" maxLength:"16384"`
}

// asksAsNode authenticates another node that passes a question on, which is all that a node may do in its own name.
func (s *service) asksAsNode(r *http.Request) (access.Caller, bool) {
	if !passesOn(r) || r.Header.Get("Authorization") != "" || !s.sentByNode(r) {
		return access.Caller{}, false
	}
	return access.Caller{
		Actor:  model.Actor{Name: "a node", Credential: nodeCredential, Address: r.RemoteAddr},
		Grants: []access.Grant{{Role: model.RoleViewer}},
	}, true
}

// nodeCredential is the credential's name of a node that passes a question on. No other caller has it.
const nodeCredential = "node certificate"

// passesOn reports whether a request is for the node that gets it, whoever leads.
func passesOn(r *http.Request) bool {
	return (r.Method == http.MethodGet || r.Method == http.MethodPost) && passedOnForm.MatchString(r.URL.Path)
}

var passedOnForm = regexp.MustCompile(`^/v1/agents/[^/]+/answers/[^/]+$`)

// answerNode puts a question of another node to an agent with a session here. Every caller who may read may ask.
func (s *service) answerNode(ctx context.Context, in *passedOnInput) (*struct{ Body passedOn }, error) {
	if model.QueryKind(in.Kind).Changes() {
		return nil, huma.Error403Forbidden("this operation is not read-only: " + in.Kind)
	}
	if model.QueryKind(in.Kind) == model.QueryTokens && callerOf(ctx).Actor.Credential != nodeCredential {
		return nil, huma.Error403Forbidden("only a node may forward this query: admins can list workload tokens at " + workloadTokensPath)
	}
	if in.Kind == queryNode && callerOf(ctx).Actor.Credential == nodeCredential {
		self, err := json.Marshal(s.describeSelf(ctx))
		return &struct{ Body passedOn }{passedOn{Code: model.QueryOK, Answer: self}}, err
	}
	return s.askHere(ctx, in.Cluster, in.Kind, []byte(in.Request))
}

// changeForNode has an agent with a session here do what another node asks for. That node has checked its caller's rights; nobody but a node
// is believed so.
func (s *service) changeForNode(ctx context.Context, in *struct {
	Cluster string `path:"cluster" maxLength:"63"`
	Kind    string `path:"kind" maxLength:"63"`
	Body    json.RawMessage
}) (*struct{ Body passedOn }, error) {
	if callerOf(ctx).Actor.Credential != nodeCredential || !model.QueryKind(in.Kind).Changes() {
		return nil, huma.Error403Forbidden("only a federation node may forward commands to an agent")
	}
	return s.askHere(ctx, in.Cluster, in.Kind, in.Body)
}

func (s *service) askHere(ctx context.Context, cluster, kind string, request []byte) (*struct{ Body passedOn }, error) {
	raw, err := s.Agents.Ask(ctx, model.ClusterName(cluster), model.QueryKind(kind), request)
	var known *model.QueryError
	switch {
	case errors.As(err, &known):
		return &struct{ Body passedOn }{passedOn{Code: known.Code, Message: known.Message}}, nil
	case err != nil:
		return nil, huma.Error503ServiceUnavailable(err.Error())
	case !json.Valid(raw):
		return &struct{ Body passedOn }{passedOn{Code: model.QueryFailed, Message: "the agent's response is not JSON"}}, nil
	}
	return &struct{ Body passedOn }{passedOn{Code: model.QueryOK, Answer: raw}}, nil
}

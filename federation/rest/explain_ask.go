package rest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/run"
)

// Agents sends questions to the agents that have a session at this node.
type Agents interface {
	// Ask puts a question to a cluster's agent and returns the JSON of its answer. Errors are *model.QueryError, or ctx's own.
	Ask(ctx context.Context, cluster model.ClusterName, kind model.QueryKind, request []byte) ([]byte, error)
}

const (
	// passedOnPath is the path by which nodes pass questions on to each other.
	passedOnPath = "/v1/agents/%s/answers/%s"
	// passOnTimeout bounds another node's answer: the time that the agent has, and the way there.
	passOnTimeout = model.QueryTimeout + 2*time.Second
	// concurrentQueries is the usual number of queries that a node sends to agents at a time. Each that goes through another node needs a connection, and a
	// thousand TLS handshakes at once delay Raft's heartbeats.
	concurrentQueries = 64
	// IdleConnections is the number of them that Config.Forward should keep for each node.
	IdleConnections = 4 * concurrentQueries
)

// ask puts a question to a cluster's agent, wherever in the federation it is connected, and decodes the answer. An error is the API's
// answer to whoever asked.
func (s *service) ask(ctx context.Context, cluster model.ClusterName, kind model.QueryKind, request, answer any) error {
	err := s.question(ctx, cluster, kind, request, answer)
	var known *model.QueryError
	if errors.As(err, &known) {
		return queryProblem(kind, known)
	}
	return err
}

// question is ask without the translation of errors into the API's.
func (s *service) question(ctx context.Context, cluster model.ClusterName, kind model.QueryKind, request, answer any) error {
	if _, member := s.Consensus.View().Clusters[cluster]; !member {
		return huma.Error404NotFound(fmt.Sprintf("no cluster %s: see 'hanse cluster list'", cluster))
	}
	body, err := json.Marshal(request)
	if err != nil {
		return huma.Error500InternalServerError(err.Error())
	}
	raw, err := s.Agents.Ask(ctx, cluster, kind, body)
	if codeOf(err) == model.QueryDisconnected {
		raw, err = s.askOthers(ctx, cluster, kind, body)
	}
	if err != nil {
		return err
	}
	if err := json.Unmarshal(raw, answer); err != nil {
		return &model.QueryError{Code: model.QueryFailed, Message: fmt.Sprintf(
			"node %s cannot parse the response from the agent of cluster %s (%v): upgrade the older of the two", s.Node, cluster, err)}
	}
	return nil
}

// askAll puts a question to the agents of some clusters at once, which together have so much patience to answer in. It returns answers and errors in the order
// of the clusters. An agent that is slow does not keep the others' answers back.
func askAll[T any](ctx context.Context, s *service, clusters []model.ClusterName, patience time.Duration, kind model.QueryKind, request any) ([]T, []error) {
	asked, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	answers, failures := make([]T, len(clusters)), make([]error, len(clusters))
	staggered(len(clusters), func(i int) { failures[i] = s.question(asked, clusters[i], kind, request, &answers[i]) })
	for i, err := range failures {
		if errors.Is(err, context.DeadlineExceeded) {
			failures[i] = fmt.Errorf("its agent did not respond within %s", patience)
		}
	}
	return answers, failures
}

// staggered sends n queries.
func staggered(n int, query func(i int)) {
	run.Staggered(clock.Real{}, n, concurrentQueries, callsPatience/2, query)
}

// codeOf returns the code of a question's error; empty when it has none.
func codeOf(err error) model.QueryCode {
	var known *model.QueryError
	if errors.As(err, &known) {
		return known.Code
	}
	return ""
}

// queryProblem returns the API's answer for a question that failed.
func queryProblem(kind model.QueryKind, err *model.QueryError) error {
	again := http.Header{"Retry-After": {retryAfter}}
	if (err.Code == model.QueryConflict || err.Code == model.QueryMismatch) && !kind.Changes() {
		return huma.Error502BadGateway(err.Message)
	}
	switch err.Code {
	case model.QueryInvalid:
		return huma.Error422UnprocessableEntity(err.Message)
	case model.QueryNotFound:
		return huma.Error404NotFound(err.Message)
	case model.QueryDenied:
		return huma.Error403Forbidden(err.Message)
	case model.QueryConflict:
		return huma.Error409Conflict(err.Message)
	case model.QueryMismatch:
		return huma.Error412PreconditionFailed(err.Message)
	case model.QueryBusy:
		return huma.ErrorWithHeaders(huma.Error429TooManyRequests(err.Message), again)
	case model.QueryTimedOut:
		return huma.ErrorWithHeaders(huma.Error504GatewayTimeout(err.Message), again)
	case model.QueryDisconnected:
		return huma.ErrorWithHeaders(huma.Error503ServiceUnavailable(err.Message), again)
	default:
		return huma.Error502BadGateway(err.Message)
	}
}

// askOthers passes a question on to the other nodes in turn: each knows only which agents are connected to itself. The node that has
// answered for the cluster before is asked first.
func (s *service) askOthers(ctx context.Context, cluster model.ClusterName, kind model.QueryKind, request []byte) ([]byte, error) {
	none := &model.QueryError{Code: model.QueryDisconnected, Message: fmt.Sprintf("the agent of cluster %s is not connected to any reachable node", cluster)}
	for _, n := range s.others(cluster) {
		answer, err := s.passOn(ctx, n, cluster, kind, request)
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err != nil:
			none.Message += fmt.Sprintf("; %s: %v", n.Name, err)
		case answer.Code == model.QueryOK:
			s.homes.set(cluster, n.Name)
			return answer.Answer, nil
		case answer.Code != model.QueryDisconnected:
			return nil, &model.QueryError{Code: answer.Code, Message: answer.Message}
		}
	}
	return nil, none
}

// others returns the other nodes that are alive, first the one that the cluster's agent was last connected to.
func (s *service) others(cluster model.ClusterName) []model.Node {
	home, alive := s.homes.get(cluster), s.Live.Alive()
	var first, rest []model.Node
	for _, n := range s.Consensus.View().NodeList() {
		switch {
		case n.Name == s.Node || !alive[n.Name]:
		case n.Name == home:
			first = append(first, n)
		default:
			rest = append(rest, n)
		}
	}
	return append(first, rest...)
}

// passedOn is a node's answer to a question that another node passed on.
type passedOn struct {
	Code    model.QueryCode `json:"code"`
	Message string          `json:"message,omitempty"`
	Answer  json.RawMessage `json:"answer,omitempty"`
}

// passOn puts the question to one other node. It carries this node's certificate: the caller was authenticated here, perhaps by a credential
// that only its holder can show elsewhere. The other node does not pass it on again, so that it does not go in a circle.
func (s *service) passOn(ctx context.Context, to model.Node, cluster model.ClusterName, kind model.QueryKind, request []byte) (passedOn, error) {
	ctx, cancel := context.WithTimeout(ctx, passOnTimeout)
	defer cancel()
	// A proxied answer that is cut off must be an error here, not the end of the original request's connection.
	ctx = context.WithValue(ctx, http.ServerContextKey, nil)
	r, err := passedOnRequest(ctx, cluster, kind, request)
	if err != nil {
		return passedOn{}, err
	}
	w := &recorded{header: http.Header{}}
	s.Forward(w, r, to)
	switch {
	case w.status == http.StatusNotFound, w.status == http.StatusMethodNotAllowed:
		return passedOn{}, errors.New("it does not know this cluster or this query yet")
	case w.status == http.StatusServiceUnavailable:
		// So does Forward itself answer for a node that it does not reach.
		return passedOn{}, errors.New("it cannot be reached, or is not ready")
	case w.status != http.StatusOK:
		return passedOn{}, fmt.Errorf("it responded with status %d", w.status)
	}
	var answer passedOn
	if err := json.Unmarshal(w.body.Bytes(), &answer); err != nil || w.over {
		return answer, errors.New("its response is malformed or too large")
	}
	return answer, nil
}

// passedOnRequest is a question to another node. A change goes by POST, which no HTTP client sends twice by itself.
func passedOnRequest(ctx context.Context, cluster model.ClusterName, kind model.QueryKind, request []byte) (*http.Request, error) {
	target := url.URL{Path: fmt.Sprintf(passedOnPath, cluster, kind)}
	method, body := http.MethodGet, io.Reader(http.NoBody)
	if kind.Changes() {
		method, body = http.MethodPost, bytes.NewReader(request)
	} else {
		target.RawQuery = url.Values{"request": {string(request)}}.Encode()
	}
	r, err := http.NewRequestWithContext(ctx, method, target.String(), body)
	if err != nil {
		return nil, err
	}
	if kind.Changes() {
		r.Header.Set("Content-Type", "application/json")
	}
	r.Header.Set(RequestIDHeader, requestIDOf(ctx))
	return r, nil
}

// homes caches the other node at which each cluster's agent was last found. It has at most as many entries as there were members.
type homes struct {
	mu   sync.Mutex
	last map[model.ClusterName]string
}

func (h *homes) get(cluster model.ClusterName) string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.last[cluster]
}

func (h *homes) set(cluster model.ClusterName, node string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.last == nil {
		h.last = map[model.ClusterName]string{}
	}
	h.last[cluster] = node
}

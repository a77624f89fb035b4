package agent

import (
	"log/slog"
	"sync/atomic"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/problems"
)

// environment holds the shared dependencies of the parts of an agent.
type environment struct {
	opts   Config
	clock  clock.Clock
	logger *slog.Logger
	files  *store.Store
	// known holds all problems of the agent and its site.
	known *problems.Registry
	// waiting is the reason why a starting agent is not ready.
	waiting atomic.Pointer[string]
}

// waitFor records what the agent waits for, which /readyz shows until it can serve.
func (e *environment) waitFor(what string) { e.waiting.Store(&what) }

// source returns the place where one of the agent's own loops reports.
func (e *environment) source(name string, code model.ProblemCode, effect string) *problems.Source {
	subject := model.ControllerSubject(model.ClusterName(e.opts.Cluster), name)
	return e.known.Source(name, model.SiteProblem{Code: code, Subject: subject, Text: effect})
}

// clusterProblem returns a problem of the whole cluster.
func (e *environment) clusterProblem(code model.ProblemCode, text string) model.SiteProblem {
	return model.SiteProblem{Code: code, Subject: model.ClusterSubject(model.ClusterName(e.opts.Cluster)), Text: text}
}

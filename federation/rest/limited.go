package rest

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/api/policy/lint"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/scope"
)

// limitedRoutes are the routes that are open to a caller whose reads are limited to namespaces. All others, and so
// every new one, respond 403. Add a route only if its responses, errors and warnings show nothing of other namespaces.
var limitedRoutes = withPolicyRoutes(
	// These show nothing that belongs to a namespace.
	"GET /v1/nodes",
	"GET /v1/nodes/{name}",
	"GET /v1/gateways",
	"GET /v1/verdicts",
	"GET /v1/trust-domains",
	"GET /v1/trust-domains/{domain}",
	// These filter their responses.
	"GET /v1/acknowledged",
	"GET /v1/calls",
	"GET /v1/changes",
	"GET /v1/changes/{index}",
	"GET /v1/clusters",
	"GET /v1/clusters/{name}",
	"GET /v1/events",
	"GET /v1/graph",
	"GET /v1/graph/history",
	"GET /v1/overview",
	"GET /v1/services",
	"GET /v1/status",
	"GET /v1/top",
	"GET /v1/watch",
	"GET /v1/workloads",
	// These check the namespaces of their objects.
	"GET /v1/services/{namespace}/{name}",
	"GET /v1/services/{namespace}/{name}/policies",
	"GET /v1/services/{namespace}/{name}/workloads",
	"GET /v1/workloads/{cluster}/{workload}",
	"PUT /v1/workloads/{cluster}/{workload}",
	"DELETE /v1/workloads/{cluster}/{workload}",
	"GET /v1/rollouts/{name}/status",
	"POST /v1/rollouts/{name}/actions/{action}",
	"POST /v1/failover-policies/{name}/failback",
	"POST /v1/apply",
	"POST /v1/changes/{index}/undo",
	"POST /v1/taps",
)

// withPolicyRoutes returns a set of some routes, and of those that registerKind adds.
func withPolicyRoutes(routes ...string) map[string]bool {
	for _, k := range policy.Descriptors() {
		list := "/v1/" + k.Path()
		routes = append(routes, "GET "+list, "GET "+list+"/{name}", "PUT "+list+"/{name}", "DELETE "+list+"/{name}")
	}
	set := map[string]bool{}
	for _, route := range routes {
		set[route] = true
	}
	return set
}

// mayUse returns an error if the caller has no role, or has limited reads and the route is not open to such callers.
func (s *service) mayUse(r *http.Request) error {
	caller := callerOf(r.Context())
	if err := caller.Somewhere(access.Read); err != nil || !caller.ReadsAreLimited() {
		return err
	}
	// A request without a route gets its 404 later.
	if _, route := s.mux.Handler(r); route != "" && !limitedRoutes[route] {
		return fmt.Errorf("%s may read only some namespaces (%s), but %s requires access to all",
			caller.Actor.Name, caller.Roles(), route)
	}
	return nil
}

// scope returns the part of the present state that the request's caller may read.
func (s *service) scope(ctx context.Context) scope.Scope {
	return scope.Scope{Caller: callerOf(ctx), State: s.Consensus.View()}
}

// requireRead returns the 403 response unless the request's caller may read all of some namespaces.
func requireRead(ctx context.Context, namespaces ...string) error {
	if err := callerOf(ctx).May(access.Read, namespaces); err != nil {
		return huma.Error403Forbidden(err.Error())
	}
	return nil
}

// requireRead rejects a plan with a policy that the caller may not read, before or after the change. Even a dry run
// would show it.
func (p *planned) requireRead(c access.Caller) error {
	for _, r := range p.results {
		ref := model.Ref{Kind: string(r.Kind), Name: r.Name}
		err := c.May(access.Read, p.view.NamespacesOf(ref))
		switch {
		case err == nil || r.Before == nil:
		case r.Action == ActionDeleted:
			return huma.Error403Forbidden("a policy would be deleted: " + err.Error())
		default:
			return huma.Error403Forbidden(ref.String() + " already exists: " + err.Error())
		}
	}
	for _, n := range p.needs {
		if err := c.May(access.Read, n.namespaces); err != nil {
			return huma.Error403Forbidden(n.on.String() + ": " + err.Error())
		}
	}
	return nil
}

// limitWarnings returns an enforcement whose warnings are based only on what the request's caller may read.
func (s *service) limitWarnings(ctx context.Context, e enforcement) enforcement {
	if own := s.scope(ctx); !own.All() {
		e.Linter = lint.New(own.Lint(e.Federation, s.monitor.View(e.view)))
	}
	return e
}

// limitRefusal replaces an agent's reason for refusing a registration, because it can name the identity of another
// namespace's workload.
func limitRefusal(ctx context.Context, err error) error {
	var p huma.StatusError
	if !callerOf(ctx).ReadsAreLimited() || !errors.As(err, &p) {
		return err
	}
	switch p.GetStatus() {
	case http.StatusConflict:
		return huma.Error409Conflict("a proxy has this workload's name, or the cluster has too many registrations")
	case http.StatusForbidden:
		return huma.Error403Forbidden("the cluster's agent does not list this workload's namespace in --api-workloads")
	}
	return err
}

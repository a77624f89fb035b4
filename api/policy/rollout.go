package policy

import (
	"cmp"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
)

// Rollout moves the calls to a service step by step to another version of it, and back by itself when callers see more errors there. The federation's
// leader carries it out: it sets the weights in a route, and judges by what the callers' Envoys have counted.
type Rollout struct {
	Name   string      `json:"name"`
	Labels Labels      `json:"labels,omitempty"`
	Spec   RolloutSpec `json:"spec"`
}

// RolloutSpec says which calls move where, in which steps, and what ends them.
type RolloutSpec struct {
	Service RolloutService `json:"service" doc:"The service whose traffic is shifted"`
	// Stable is nil for the service itself.
	Stable *BackendReference `json:"stable,omitempty" doc:"The current version. Defaults to the service itself"`
	Canary BackendReference  `json:"canary" doc:"The new version: another service, or the same service in different clusters from stable"`
	// Route is nil for an HTTPRoute of the rollout's own name.
	Route                  *RolloutRoute `json:"route,omitempty" doc:"The route that splits the traffic. If it does not exist, the rollout creates it for all requests to the service. If it exists, the rollout sets the weights of the rules that have both versions as backends. Defaults to an HTTPRoute with the rollout's name"`
	Steps                  []RolloutStep `json:"steps" minItems:"1" maxItems:"32" size:" has {value} steps: specify {min} to {max}, such as {weight: 10}" doc:"Rollout steps, with increasing weights. After the last step, the canary receives all traffic"`
	Guard                  *RolloutGuard `json:"guard,omitempty" doc:"Conditions for automatic rollback. By default, the rollout is rolled back if the canary has a higher error rate than the stable version"`
	AllowDifferentPolicies bool          `json:"allowDifferentPolicies,omitempty" doc:"Start even if different authorization, rate limit or traffic policies apply to the canary and the stable version"`
}

// RolloutService names a service, or one of its ports.
type RolloutService struct {
	Namespace string `json:"namespace" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"shop" empty:" is missing" doc:"The service's namespace"`
	Name      string `json:"name" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"cart" doc:"The service's name"`
	Port      int32  `json:"port,omitempty" minimum:"1" maximum:"65535" example:"80" invalid:": {value} is not a port: specify {min} to {max}" doc:"Port number. Default: all HTTP and gRPC ports"`
}

// RolloutRoute names a route document.
type RolloutRoute struct {
	Kind string `json:"kind,omitempty" enum:"HTTPRoute,GRPCRoute" doc:"The route's kind. Default HTTPRoute, which also works for gRPC"`
	Name string `json:"name" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"cart" doc:"The route's name"`
}

// RolloutStep is a share of the calls, and how long it is watched.
type RolloutStep struct {
	Weight int32 `json:"weight" minimum:"1" maximum:"100" example:"10" invalid:": {value} is not a percentage from {min} to {max}" doc:"Percentage of traffic sent to the canary"`
	// Clusters is empty for those that Canary names.
	Clusters []string `json:"clusters,omitempty" maxItems:"100" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"eu" refers:"cluster" omitted:"every cluster" wildcard:": {value} is not allowed here: omit clusters to select all" doc:"The clusters whose canary workloads receive this traffic. Defaults to the clusters of canary"`
	Hold     Duration `json:"hold,omitempty" maxLength:"24" pattern:"^(([0-9]{1,5}(h|m|s|ms)){1,4})?$" example:"10m" between:"1s,720h" doc:"How long to stay at this step. Default 5m"`
	Pause    bool     `json:"pause,omitempty" doc:"After the hold, wait for 'hanse rollout promote'"`
}

// RolloutGuard says which calls of the canary count as failed, and how many are too many.
type RolloutGuard struct {
	// MaxErrors is 1 if it is nil.
	MaxErrors *int32 `json:"maxErrors,omitempty" minimum:"0" maximum:"100" nullable:"false" invalid:": {value} is not a percentage from {min} to {max}" doc:"Percentage points by which the canary's error rate may exceed the stable version's. Default 1"`
	// The values of Slow are model.LatencyBounds, by which Envoys count responses.
	Slow Duration `json:"slow,omitempty" enum:"5ms,10ms,25ms,50ms,100ms,250ms,1s,5s" example:"250ms" doc:"Responses slower than this count as errors. Default: no limit"`
	// MinCalls is 50 if it is nil.
	MinCalls *int32 `json:"minCalls,omitempty" minimum:"0" maximum:"1000000" nullable:"false" invalid:": {value} is not from {min} to {max}" doc:"Minimum number of requests that the canary must receive before a step completes, however long that takes. Default 50"`
	Breach   string `json:"breach,omitempty" enum:"Rollback,Pause" doc:"Action when the guard is breached. Rollback, the default, returns all traffic to the stable version. Pause keeps the current weight and waits for an operator"`
}

// The values of RolloutGuard.Breach.
const (
	BreachRollback = "Rollback"
	BreachPause    = "Pause"
)

// defaultHold is the time for which a step is watched if it does not say.
const defaultHold Duration = "5m"

// Key returns the service.
func (s RolloutService) Key() model.ServiceKey {
	return model.ServiceKey{Namespace: s.Namespace, Name: s.Name}
}

// Present returns the stable version with its namespace.
func (s RolloutSpec) Present() BackendReference {
	if s.Stable == nil {
		return BackendReference{Namespace: s.Service.Namespace, Name: s.Service.Name}
	}
	return s.Stable.in(s.Service.Namespace)
}

// Services returns the services of both versions, each once.
func (p Rollout) Services() []model.ServiceKey {
	stable, canary := p.Spec.Present().Service(), p.Spec.Next().Service()
	if stable == canary {
		return []model.ServiceKey{stable}
	}
	return []model.ServiceKey{stable, canary}
}

// Next returns the canary with its namespace.
func (s RolloutSpec) Next() BackendReference { return s.Canary.in(s.Service.Namespace) }

func (r BackendReference) in(namespace string) BackendReference {
	r.Namespace = cmp.Or(r.Namespace, namespace)
	return r
}

// Service returns the service that the reference names.
func (r BackendReference) Service() model.ServiceKey {
	return model.ServiceKey{Namespace: r.Namespace, Name: r.Name}
}

// RouteRef returns the document that divides the calls.
func (p Rollout) RouteRef() model.Ref {
	ref := model.Ref{Kind: string(KindHTTPRoute), Name: p.Name}
	if r := p.Spec.Route; r != nil {
		ref = model.Ref{Kind: cmp.Or(r.Kind, ref.Kind), Name: r.Name}
	}
	return ref
}

// Limits returns the guard with its defaults.
func (s RolloutSpec) Limits() RolloutGuard {
	one, fifty := int32(1), int32(50)
	g := RolloutGuard{}
	if s.Guard != nil {
		g = *s.Guard
	}
	if g.MaxErrors == nil {
		g.MaxErrors = &one
	}
	if g.MinCalls == nil {
		g.MinCalls = &fifty
	}
	g.Breach = cmp.Or(g.Breach, BreachRollback)
	return g
}

// Validate checks the rollout. Clusters outside knownClusters give warnings, not errors. When knownClusters is empty, there are no warnings.
func (p Rollout) Validate(knownClusters []string) (warnings []string, err error) {
	return validate(&p, RefCluster, knownClusters)
}

func (s RolloutSpec) check(c *checker) {
	stable, canary := s.Present(), s.Next()
	byCluster := stable.Service() == canary.Service()
	if byCluster {
		c.failIf(len(stable.Clusters) == 0 || len(canary.Clusters) == 0,
			".canary and spec.stable are both service %s: use another service, or set different clusters on each", canary.Service())
		for _, name := range canary.Clusters {
			c.failIf(slices.Contains(stable.Clusters, name), ".canary.clusters: %q is also listed in spec.stable: a cluster can serve only one of the versions", name)
		}
	}
	for i, step := range s.Steps {
		c.failIf(i > 0 && step.Weight > 0 && step.Weight < s.Steps[i-1].Weight,
			".steps[%d].weight: %d%% is lower than in the previous step: weights must not decrease. To roll back, use 'hanse rollout abort'", i, step.Weight)
		c.failIf(byCluster && len(step.Clusters) > 0,
			".steps[%d].clusters: the two versions are distinguished by cluster, so a step cannot change the clusters: remove it", i)
	}
}

// Watched returns the time for which the step's share is watched at least.
func (s RolloutStep) Watched() Duration { return cmp.Or(s.Hold, defaultHold) }

// Kind returns the kind of document that the spec belongs to.
func (RolloutSpec) Kind() Kind { return KindRollout }

// Affects returns the namespaces whose services the document concerns.
func (s RolloutSpec) Affects() []string {
	out := []string{s.Service.Namespace, s.Present().Namespace, s.Next().Namespace}
	slices.Sort(out)
	return slices.Compact(out)
}

package policy

import "slices"

// TCPRoute tells where the sessions to TCP service ports go. Its spec is that of Gateway API's TCPRoute, as it is used in a mesh, with the differences that
// HTTPRoute has, too.
type TCPRoute struct {
	Name   string       `json:"name"`
	Labels Labels       `json:"labels,omitempty"`
	Spec   TCPRouteSpec `json:"spec"`
}

// TCPRouteSpec divides the sessions to some service ports. Of several routes to a port the oldest counts.
type TCPRouteSpec struct {
	ParentRefs []ParentReference `json:"parentRefs" minItems:"1" maxItems:"32" empty:" is empty: specify the service that the route applies to" doc:"The service ports or Gateways that the route applies to. If neither sectionName nor port is set, all TCP ports of the service"`
	Rules      []TCPRouteRule    `json:"rules" minItems:"1" maxItems:"1" size:" has {value} rules: specify exactly one, because TCP connections have no attributes to match on" doc:"Exactly one rule, because TCP connections have no attributes to match on"`
}

// TCPRouteRule divides sessions among services.
type TCPRouteRule struct {
	Name        string          `json:"name,omitempty" maxLength:"63" pattern:"^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$" doc:"Optional name of the rule"`
	BackendRefs []TCPBackendRef `json:"backendRefs" minItems:"1" maxItems:"16" empty:" is empty: list the services that receive the connections" doc:"Backend services. Connections are split between them by weight. A backend's share of connections is closed if it is unknown, not accessible to the client, or has no endpoints"`
}

// TCPBackendRef names a service that gets a share of the sessions.
type TCPBackendRef struct {
	Group     string   `json:"group,omitempty" maxLength:"253" pattern:"^(core|multicluster[.]x-k8s[.]io)?$" invalid:": {value} is not supported: omit it" doc:"The API group of kind. Optional"`
	Kind      string   `json:"kind,omitempty" enum:"Service,ServiceImport" doc:"Both kinds refer to the service of this name across the whole federation"`
	Namespace string   `json:"namespace,omitempty" maxLength:"63" pattern:"^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$" doc:"The service's namespace. Defaults to the parent service's namespace"`
	Name      string   `json:"name" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"db-v2" doc:"The service's name"`
	Port      int32    `json:"port,omitempty" minimum:"1" maximum:"65535" invalid:": {value} is not a port: specify {min} to {max}" doc:"Port number. Defaults to the port that the client connected to"`
	Clusters  []string `json:"clusters,omitempty" maxItems:"100" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"us" refers:"cluster" omitted:"every cluster" wildcard:": {value} is not allowed here: omit clusters to select all" doc:"Sends this backend's share only to workloads in these clusters. Default: all clusters"`
	Weight    *int32   `json:"weight,omitempty" minimum:"0" maximum:"1000000" invalid:": {value} is not a weight: specify {min} to {max}" doc:"The backend's share is its weight divided by the sum of all weights. Default 1"`
}

// Validate checks the route as HTTPRoute.Validate does.
func (p TCPRoute) Validate(knownClusters []string) (warnings []string, err error) {
	return validate(&p, RefCluster, knownClusters)
}

func (r TCPRouteRule) check(c *checker) {
	c.warnIf(!slices.ContainsFunc(r.BackendRefs, func(b TCPBackendRef) bool { return b.Weight == nil || *b.Weight > 0 }),
		" has no backend with a weight above 0: its connections are closed")
}

// HTTP returns the route as an HTTPRoute that divides calls as this one divides sessions.
func (p TCPRoute) HTTP() HTTPRoute {
	out := HTTPRoute{Name: p.Name, Labels: p.Labels, Spec: HTTPRouteSpec{ParentRefs: p.Spec.ParentRefs}}
	for _, r := range p.Spec.Rules {
		rule := HTTPRouteRule{Name: r.Name}
		for _, b := range r.BackendRefs {
			rule.BackendRefs = append(rule.BackendRefs, HTTPBackendRef{
				Group: b.Group, Kind: b.Kind, Namespace: b.Namespace, Name: b.Name, Port: b.Port, Clusters: b.Clusters, Weight: b.Weight,
			})
		}
		out.Spec.Rules = append(out.Spec.Rules, rule)
	}
	return out
}

// Kind returns the kind of document that the spec belongs to.
func (TCPRouteSpec) Kind() Kind { return KindTCPRoute }

// Affects returns the namespaces whose services the document concerns.
func (s TCPRouteSpec) Affects() []string { return TCPRoute{Spec: s}.HTTP().Spec.Affects() }

// EnforcedIn returns the clusters whose Envoys must follow the route: those of all callers.
func (s TCPRouteSpec) EnforcedIn() []string { return nil }

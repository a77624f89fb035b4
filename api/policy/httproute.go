package policy

import (
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// HTTPRoute tells where the calls to HTTP and gRPC service ports go, by what they ask for. Its spec is that of Gateway API's HTTPRoute, as it is used
// in a mesh. It differs in three things: references always name a namespace, because documents have none; a backend's clusters can be limited; and
// what is not supported is refused.
type HTTPRoute struct {
	Name   string        `json:"name"`
	Labels Labels        `json:"labels,omitempty"`
	Spec   HTTPRouteSpec `json:"spec"`
}

// HTTPRouteSpec sends the calls to some service ports on by rules. Calls that no rule of any route to the port matches get status 404.
type HTTPRouteSpec struct {
	ParentRefs []ParentReference `json:"parentRefs" minItems:"1" maxItems:"32" empty:" is empty: specify the service that the route applies to" doc:"The service ports or Gateways that the route applies to"`
	Hostnames  []string          `json:"hostnames,omitempty" maxItems:"16" maxLength:"253" example:"shop.example.org" unset:"every host" doc:"Host names or wildcards to match at a Gateway. Default: those of the listener"`
	Rules      []HTTPRouteRule   `json:"rules" minItems:"1" maxItems:"16" size:" has {value} rules: specify {min} to {max}" doc:"Routing rules. The most specific match among all routes for a port takes precedence: exact path, then regular expression, then longest prefix; ties are broken by a method match, the most headers, the most query parameters, and the oldest route. Unmatched requests get 404"`
}

// The kinds of object that a reference may name. Both mean the service of that name in the whole federation.
const (
	RefService       = "Service"
	RefServiceImport = "ServiceImport"
)

// The further kinds of parent. Only objects can name a ListenerSet.
const (
	RefGateway     = "Gateway"
	RefListenerSet = "ListenerSet"
)

// ParentReference names the ports of a service, or the listeners of a Gateway, whose requests a route is about.
type ParentReference struct {
	Group     string `json:"group,omitempty" maxLength:"253" pattern:"^(core|gateway[.]networking[.]k8s[.]io|multicluster[.]x-k8s[.]io)?$" invalid:": {value} is not supported: omit it" doc:"The API group of kind. Optional"`
	Kind      string `json:"kind" enum:"Service,ServiceImport,Gateway" invalid:": {value} is not supported: the supported kinds are Service, ServiceImport and Gateway" doc:"Service and ServiceImport both refer to the service of this name across the whole federation"`
	Namespace string `json:"namespace" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"shop" empty:" is missing: policies are not namespaced, so specify the service's namespace" doc:"The parent's namespace"`
	Name      string `json:"name" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"payments" doc:"The parent's name"`
	// SectionName and Port are empty for all HTTP and gRPC ports of the service.
	SectionName string `json:"sectionName,omitempty" maxLength:"253" pattern:"^([a-z0-9]([-a-z0-9.]*[a-z0-9])?)?$" unset:"any port or listener name" doc:"Port or listener name. If neither sectionName nor port is set, all ports that the kind of route supports"`
	Port        int32  `json:"port,omitempty" minimum:"1" maximum:"65535" example:"80" invalid:": {value} is not a port: specify {min} to {max}" doc:"Port number. If neither port nor sectionName is set, all ports that the kind of route supports"`
}

// HTTPRouteRule tells what becomes of the calls that one of its matches covers.
type HTTPRouteRule struct {
	Name string `json:"name,omitempty" maxLength:"253" pattern:"^([a-z0-9]([-a-z0-9.]*[a-z0-9])?)?$" doc:"Optional name of the rule"`
	// Matches are alternatives; without any, the rule covers every call.
	Matches     []HTTPRouteMatch   `json:"matches,omitempty" maxItems:"64" unset:"every request" doc:"Requests to match; any entry may match. Default: all requests"`
	Filters     []HTTPRouteFilter  `json:"filters,omitempty" maxItems:"16" doc:"Filters that modify, mirror or redirect matching requests"`
	BackendRefs []HTTPBackendRef   `json:"backendRefs,omitempty" maxItems:"16" doc:"Backend services. Requests are split between them by weight. A backend's share fails with 500 if it is unknown or not accessible to the client, and with 503 if it has no endpoints"`
	Timeouts    *HTTPRouteTimeouts `json:"timeouts,omitempty" doc:"Request timeouts. Default: none"`
	Retry       *HTTPRouteRetry    `json:"retry,omitempty" doc:"Retries of failed requests. Defaults to the settings of traffic policies"`
	// Fault is an extension of Gateway API.
	Fault              *TrafficFault       `json:"fault,omitempty" doc:"Fault injection for matching requests. It replaces the fault of traffic policies; an empty one turns that off"`
	SessionPersistence *SessionPersistence `json:"sessionPersistence,omitempty" doc:"Keeps each client with one of the backends. When the weights of two backends change, only as many clients move as necessary"`
	// DirectResponse is an extension of Gateway API.
	DirectResponse *HTTPDirectResponse `json:"directResponse,omitempty" doc:"A fixed response that the proxy sends itself, instead of backendRefs"`
}

// HTTPRouteRetry sets the further attempts of a rule's calls. Only GET and HEAD calls that have reached an application are tried again.
type HTTPRouteRetry struct {
	Codes []int32 `json:"codes,omitempty" maxItems:"16" minimum:"400" maximum:"599" example:"[503]" unit:"status codes" invalid:": {value} is not an error status: specify {min} to {max}" doc:"Status codes on which GET and HEAD requests are retried. Requests that did not reach the application are retried for all methods"`
	// Attempts is Hanse's default if it is nil.
	Attempts *int32 `json:"attempts,omitempty" minimum:"0" maximum:"10" nullable:"false" invalid:": {value} is not from {min} to {max}" doc:"Maximum number of retries. Default 4; 0 disables them"`
	Backoff  string `json:"backoff,omitempty" pattern:"^([0-9]{1,5}(h|m|s|ms)){1,4}$" example:"100ms" between:"1ms,1m" doc:"Base interval of the exponential backoff. The first retry waits for a random time up to this value, later ones up to ten times as long. Default 10ms"`
}

// The types of a match.
const (
	MatchExact             = "Exact"
	MatchPathPrefix        = "PathPrefix"
	MatchRegularExpression = "RegularExpression"
	// MatchMethodName is for paths that end with the name of a gRPC method. Only a GRPCRoute leads to it.
	MatchMethodName = "MethodName"
)

// HTTPRouteMatch covers the calls that have all that it names.
type HTTPRouteMatch struct {
	Path        *HTTPPathMatch   `json:"path,omitempty" doc:"The path to match. Default: all paths"`
	Headers     []HTTPValueMatch `json:"headers,omitempty" maxItems:"16" unset:"any headers" doc:"Headers, all of which must match"`
	QueryParams []HTTPValueMatch `json:"queryParams,omitempty" maxItems:"16" unset:"any query" doc:"Query parameters, all of which must match. Values are compared as they appear in the URL, without decoding"`
	Method      string           `json:"method,omitempty" enum:"GET,HEAD,POST,PUT,DELETE,OPTIONS,TRACE,PATCH" unset:"every method" doc:"The HTTP method. Default: all methods"`
}

// HTTPPathMatch matches the path of a call, without its query.
type HTTPPathMatch struct {
	Type  string `json:"type,omitempty" enum:"Exact,PathPrefix,RegularExpression" doc:"Match type. PathPrefix, the default, matches whole segments: /a matches /a and /a/b, but not /ab. RegularExpression uses RE2 syntax and must match the whole path"`
	Value string `json:"value,omitempty" maxLength:"1024" example:"/v1" unset:"the path /" doc:"The path. Default /"`
}

// HTTPValueMatch matches a named header or query parameter by its value.
type HTTPValueMatch struct {
	Type  string `json:"type,omitempty" enum:"Exact,RegularExpression" doc:"Match type. Default Exact. RegularExpression uses RE2 syntax and must match the whole value"`
	Name  string `json:"name" minLength:"1" maxLength:"256" pattern:"^[A-Za-z0-9!#$&'*+.^_|~-]+$" example:"x-tenant" invalid:": {value} is not a valid name" doc:"The name to match"`
	Value string `json:"value" minLength:"1" maxLength:"4096" doc:"The value to match"`
}

// The types of a filter.
const (
	FilterRequestHeaders  = "RequestHeaderModifier"
	FilterResponseHeaders = "ResponseHeaderModifier"
	FilterMirror          = "RequestMirror"
	FilterRedirect        = "RequestRedirect"
	FilterRewrite         = "URLRewrite"
	FilterCORS            = "CORS"
)

// HTTPRouteFilter changes calls or answers. Type says which one of the other fields it has.
type HTTPRouteFilter struct {
	Type                   string                     `json:"type" enum:"RequestHeaderModifier,ResponseHeaderModifier,RequestMirror,RequestRedirect,URLRewrite,CORS" doc:"Filter type, which selects the field to set. Backends support only the two header modifiers"`
	RequestHeaderModifier  *HTTPHeaderFilter          `json:"requestHeaderModifier,omitempty" doc:"Modifies request headers"`
	ResponseHeaderModifier *HTTPHeaderFilter          `json:"responseHeaderModifier,omitempty" doc:"Modifies response headers"`
	RequestMirror          *HTTPRequestMirrorFilter   `json:"requestMirror,omitempty" doc:"Mirrors the request to another service and ignores its response"`
	RequestRedirect        *HTTPRequestRedirectFilter `json:"requestRedirect,omitempty" doc:"Responds with a redirect"`
	URLRewrite             *HTTPURLRewriteFilter      `json:"urlRewrite,omitempty" doc:"Rewrites the request's host or path"`
	CORS                   *HTTPCORSFilter            `json:"cors,omitempty" doc:"Responds to preflight requests, and adds CORS headers to responses"`
}

// HTTPHeaderFilter changes headers. Each name may stand in it once.
type HTTPHeaderFilter struct {
	Set    []HTTPHeader `json:"set,omitempty" maxItems:"16" doc:"Headers to set, replacing existing values. Setting a request's Host rewrites it"`
	Add    []HTTPHeader `json:"add,omitempty" maxItems:"16" doc:"Headers to add, keeping existing values"`
	Remove []string     `json:"remove,omitempty" maxItems:"16" maxLength:"256" doc:"Names of headers to remove"`
	// Variables is an extension of Gateway API.
	Variables bool `json:"variables,omitempty" doc:"Expands variables such as %DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT% and %REQ(NAME)% in the values. A literal % is then written as %%"`
}

// HTTPHeader is a header with its value.
type HTTPHeader struct {
	Name  string `json:"name" minLength:"1" maxLength:"256" pattern:"^[A-Za-z0-9!#$&'*+.^_|~-]+$" example:"x-version" doc:"The header's name"`
	Value string `json:"value" minLength:"1" maxLength:"4096" doc:"The header's value"`
}

// HTTPRequestMirrorFilter sends copies of calls to a service.
type HTTPRequestMirrorFilter struct {
	BackendRef BackendReference `json:"backendRef" doc:"The service that receives the mirrored requests"`
	Percent    *int32           `json:"percent,omitempty" minimum:"0" maximum:"100" invalid:": {value} is not a percentage: specify {min} to {max}" doc:"Percentage of requests to mirror. Default 100"`
	Fraction   *Fraction        `json:"fraction,omitempty" doc:"Fraction of requests to mirror, as an alternative to percent"`
}

// Fraction is a number from 0 to 1.
type Fraction struct {
	Numerator   int32 `json:"numerator" minimum:"0" doc:"Must not exceed the denominator"`
	Denominator int32 `json:"denominator,omitempty" minimum:"1" doc:"Default 100"`
}

// The types of a path modifier.
const (
	ReplaceFullPath    = "ReplaceFullPath"
	ReplacePrefixMatch = "ReplacePrefixMatch"
)

// HTTPPathModifier replaces a path or the part of it that a PathPrefix matches; the query stays.
type HTTPPathModifier struct {
	Type               string `json:"type" enum:"ReplaceFullPath,ReplacePrefixMatch" doc:"Modifier type, which selects the field to set"`
	ReplaceFullPath    string `json:"replaceFullPath,omitempty" maxLength:"1024" doc:"The new path. In a URLRewrite, a backslash or $ and a digit insert that capture group of a RegularExpression match"`
	ReplacePrefixMatch string `json:"replacePrefixMatch,omitempty" maxLength:"1024" doc:"Replacement for the matched prefix. All matches of the rule must be of type PathPrefix"`
}

// HTTPRequestRedirectFilter answers with a redirection. What is not given stays as in the call.
type HTTPRequestRedirectFilter struct {
	Scheme     string            `json:"scheme,omitempty" enum:"http,https" doc:"The new scheme"`
	Hostname   string            `json:"hostname,omitempty" maxLength:"253" doc:"The new host"`
	Path       *HTTPPathModifier `json:"path,omitempty" doc:"The new path"`
	Port       int32             `json:"port,omitempty" minimum:"1" maximum:"65535" invalid:": {value} is not a port: specify {min} to {max}" doc:"The new port. Defaults to the scheme's well-known port or, if hostname is set without scheme, to the service's port"`
	StatusCode int32             `json:"statusCode,omitempty" minimum:"301" maximum:"308" doc:"301, 302, 303, 307 or 308. Default 302"`
}

// HTTPURLRewriteFilter changes the host or the path with which calls are sent on.
type HTTPURLRewriteFilter struct {
	Hostname string            `json:"hostname,omitempty" maxLength:"253" doc:"The new Host header"`
	Path     *HTTPPathModifier `json:"path,omitempty" doc:"The new path"`
}

// HTTPBackendRef names a service that gets a share of a rule's calls.
type HTTPBackendRef struct {
	Group     string `json:"group,omitempty" maxLength:"253" pattern:"^(core|multicluster[.]x-k8s[.]io)?$" invalid:": {value} is not supported: omit it" doc:"The API group of kind. Optional"`
	Kind      string `json:"kind,omitempty" enum:"Service,ServiceImport" doc:"Both kinds refer to the service of this name across the whole federation"`
	Namespace string `json:"namespace,omitempty" maxLength:"63" pattern:"^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$" doc:"The service's namespace. Defaults to the parent service's namespace"`
	Name      string `json:"name" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"payments-v2" doc:"The service's name"`
	Port      int32  `json:"port,omitempty" minimum:"1" maximum:"65535" invalid:": {value} is not a port: specify {min} to {max}" doc:"Port number. Defaults to the port that the client connected to"`
	// Clusters is an extension of Gateway API.
	Clusters []string `json:"clusters,omitempty" maxItems:"100" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"us" refers:"cluster" omitted:"every cluster" wildcard:": {value} is not allowed here: omit clusters to select all" doc:"Sends this backend's share only to workloads in these clusters. Default: all clusters"`
	// Weight is 1 if it is nil.
	Weight  *int32            `json:"weight,omitempty" minimum:"0" maximum:"1000000" invalid:": {value} is not a weight: specify {min} to {max}" doc:"The backend's share is its weight divided by the sum of all weights. Default 1. If the backend fails, its share is not redistributed to the others"`
	Filters []HTTPRouteFilter `json:"filters,omitempty" maxItems:"16" doc:"Filters for this backend only. Only header modifiers are supported"`
}

// BackendReference names a service that gets mirrored requests, or a version in a Rollout.
type BackendReference struct {
	Group     string `json:"group,omitempty" maxLength:"253" pattern:"^(core|multicluster[.]x-k8s[.]io)?$" invalid:": {value} is not supported: omit it" doc:"The API group of kind. Optional"`
	Kind      string `json:"kind,omitempty" enum:"Service,ServiceImport" doc:"Both kinds refer to the service of this name across the whole federation"`
	Namespace string `json:"namespace,omitempty" maxLength:"63" pattern:"^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$" doc:"The service's namespace. Defaults to the parent service's namespace"`
	Name      string `json:"name" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"payments-v2" doc:"The service's name"`
	Port      int32  `json:"port,omitempty" minimum:"1" maximum:"65535" invalid:": {value} is not a port: specify {min} to {max}" doc:"Port number. Defaults to the port that the client connected to"`
	// Clusters is an extension of Gateway API.
	Clusters []string `json:"clusters,omitempty" maxItems:"100" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" refers:"cluster" omitted:"every cluster" wildcard:": {value} is not allowed here: omit clusters to select all" doc:"Selects only the workloads in these clusters. Default: all clusters"`
}

// HTTPRouteTimeouts are Gateway API durations, such as 1m30s or 250ms; 0s is no limit.
type HTTPRouteTimeouts struct {
	Request        string `json:"request,omitempty" pattern:"^([0-9]{1,5}(h|m|s|ms)){1,4}$" example:"10s" invalid:": {value} is not a duration: use a value such as 1m30s or 250ms, or 0s for no timeout" doc:"Timeout for the whole request including retries, from the end of the request to the end of the response. It also applies to streams"`
	BackendRequest string `json:"backendRequest,omitempty" pattern:"^([0-9]{1,5}(h|m|s|ms)){1,4}$" example:"2s" invalid:": {value} is not a duration: use a value such as 1m30s or 250ms, or 0s for no timeout" doc:"Timeout for each attempt. Only GET and HEAD requests are retried"`
}

// Service returns the service that the reference names.
func (r ParentReference) Service() model.ServiceKey {
	return model.ServiceKey{Namespace: r.Namespace, Name: r.Name}
}

// Share returns the backend's weight.
func (b HTTPBackendRef) Share() uint32 {
	if b.Weight == nil {
		return 1
	}
	return uint32(max(0, *b.Weight))
}

// Ref returns the service that the backend names.
func (b HTTPBackendRef) Ref() BackendReference {
	return BackendReference{Group: b.Group, Kind: b.Kind, Namespace: b.Namespace, Name: b.Name, Port: b.Port, Clusters: b.Clusters}
}

// Limits returns the time limits of a rule; zero is none.
func (r HTTPRouteRule) Limits() (request, backendRequest time.Duration) {
	if r.Timeouts == nil {
		return 0, 0
	}
	// What cannot be read was refused by Validate.
	request, _ = time.ParseDuration(r.Timeouts.Request)
	backendRequest, _ = time.ParseDuration(r.Timeouts.BackendRequest)
	return request, backendRequest
}

// Filter returns the rule's filter of a type, or nil.
func (r HTTPRouteRule) Filter(of string) *HTTPRouteFilter { return filterOf(r.Filters, of) }

// Filter returns the backend's filter of a type, or nil.
func (b HTTPBackendRef) Filter(of string) *HTTPRouteFilter { return filterOf(b.Filters, of) }

func filterOf(list []HTTPRouteFilter, of string) *HTTPRouteFilter {
	if i := slices.IndexFunc(list, func(f HTTPRouteFilter) bool { return f.Type == of }); i >= 0 {
		return &list[i]
	}
	return nil
}

// Kind returns the kind of document that the spec belongs to.
func (HTTPRouteSpec) Kind() Kind { return KindHTTPRoute }

// Affects returns the namespaces whose services the document concerns: those whose calls it takes, and those that it sends calls to.
func (s HTTPRouteSpec) Affects() []string {
	var out []string
	for _, p := range s.ParentRefs {
		out = append(out, p.Namespace)
	}
	for _, r := range s.Rules {
		for _, b := range r.backends() {
			if b.Namespace != "" {
				out = append(out, b.Namespace)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// EnforcedIn returns the clusters whose Envoys must follow the route: those of all callers.
func (s HTTPRouteSpec) EnforcedIn() []string { return nil }

// backends returns all services that the rule sends calls to, those that get copies included.
func (r HTTPRouteRule) backends() []BackendReference {
	var out []BackendReference
	for _, b := range r.BackendRefs {
		out = append(out, b.Ref())
	}
	for _, f := range r.Filters {
		if f.RequestMirror != nil {
			out = append(out, f.RequestMirror.BackendRef)
		}
	}
	return out
}

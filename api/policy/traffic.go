package policy

import (
	"fmt"
	"slices"
	"time"
)

// TrafficPolicy says how callers call service ports. The callers' Envoys keep to it.
type TrafficPolicy struct {
	Name   string            `json:"name"`
	Labels Labels            `json:"labels,omitempty"`
	Spec   TrafficPolicySpec `json:"spec"`
}

// TrafficPolicySpec holds blocks of settings for calls to the ports of Target. TrafficFor tells which policy's block counts. A block replaces the same
// one of less specific policies as a whole: an empty one sets Hanse's defaults again.
type TrafficPolicySpec struct {
	// Target has no clusters: a caller's Envoy picks the serving cluster call by call.
	Target Target `json:"target" doc:"The destination service ports. target.clusters must be omitted, because the settings are the same for all serving clusters"`
	// From are the callers' clusters; empty is every cluster.
	From     []string         `json:"from,omitempty" maxItems:"10000" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" refers:"cluster" omitted:"clients in every cluster" doc:"The clients' clusters. Default: all clusters"`
	Timeouts *TrafficTimeouts `json:"timeouts,omitempty" doc:"Connection, request and idle timeouts"`
	Retry    *TrafficRetry    `json:"retry,omitempty" doc:"Retries of failed HTTP requests"`
	Circuit  *TrafficCircuit  `json:"circuit,omitempty" doc:"Circuit breaker, per client proxy. Requests over a limit fail at once with 503"`
	Balance  *TrafficBalance  `json:"balance,omitempty" doc:"Load balancing across endpoints of the same priority"`
	Session  *TrafficSession  `json:"session,omitempty" doc:"Session affinity: sends the HTTP requests of a session to the same endpoint while the set of endpoints is unchanged. In remote clusters, that holds only for services that target.services names; otherwise only the cluster is the same"`
	Body     *TrafficBody     `json:"body,omitempty" doc:"Request body limits. They apply to HTTP, but not to gRPC"`
	TCP      *TrafficTCP      `json:"tcp,omitempty" doc:"TCP connection settings"`
	Fault    *TrafficFault    `json:"fault,omitempty" doc:"Fault injection for HTTP requests, to test how clients handle failures"`
	// Outlier is kept to where the calls arrive, by the agent of each cluster that serves them.
	Outlier *TrafficOutlier `json:"outlier,omitempty" doc:"Outlier detection: temporarily ejects workloads that fail HTTP requests while the service's other workloads in the cluster do not. It is on by default. It applies to all clients, so from must be omitted"`
	// Log is kept to by the Envoys at both ends.
	Log   *TrafficLog   `json:"log,omitempty" doc:"Access logging of requests and TCP connections, on both the client and the server side. It applies to all clients, so from must be omitted"`
	Trace *TrafficTrace `json:"trace,omitempty" doc:"Tracing of HTTP requests, on proxies that have a trace collector configured. Requests that are already part of a trace are traced regardless of this setting"`
}

// Duration is a length of time as text, such as "1s" or "1m30s".
type Duration string

// Length returns the duration; zero for an empty one.
func (d Duration) Length() time.Duration {
	length, _ := time.ParseDuration(string(d))
	return length
}

// TrafficTimeouts limit the time that calls take. An empty field is the default.
type TrafficTimeouts struct {
	Connect Duration `json:"connect,omitempty" maxLength:"24" pattern:"^(([0-9]{1,5}(h|m|s|ms)){1,4})?$" example:"2s" between:"10ms,1m" doc:"Timeout for connecting to an endpoint, including the TLS handshake, before another endpoint is tried. Default 1s, or more if a gateway is distant; 20s for TCP ports with sidecars in the same cluster, or behind one gateway address; 3s for external services"`
	Request Duration `json:"request,omitempty" maxLength:"24" pattern:"^(([0-9]{1,5}(h|m|s|ms)){1,4})?$" example:"10s" between:"1ms,24h" doc:"Timeout for an HTTP request including retries, from the end of the request to the end of the response. On timeout the client gets 504. Default: none"`
	Idle    Duration `json:"idle,omitempty" maxLength:"24" pattern:"^(([0-9]{1,5}(h|m|s|ms)){1,4})?$" example:"5m" between:"1ms,24h" doc:"Idle timeout: how long an HTTP request may go without data in either direction. Default: none"`
}

// The conditions of further attempts. Each includes those before it.
const (
	RetryReset        = "Reset"
	RetryGatewayError = "GatewayError"
	RetryServerError  = "ServerError"
)

// TrafficRetry sets the further attempts of a call.
type TrafficRetry struct {
	// Attempts is Hanse's default if it is nil.
	Attempts *int32 `json:"attempts,omitempty" minimum:"0" maximum:"10" nullable:"false" doc:"Maximum number of retries. Default 4; 0 disables them"`
	// When is RetryReset if it is empty.
	When   string   `json:"when,omitempty" enum:"Reset,GatewayError,ServerError" doc:"When GET and HEAD requests are retried; each value includes the previous ones. Reset (the default): the connection broke or the attempt exceeded perTry. GatewayError: 502, 503 and 504 responses. ServerError: all 5xx responses. Requests that did not reach the application are retried for all methods"`
	PerTry Duration `json:"perTry,omitempty" maxLength:"24" pattern:"^(([0-9]{1,5}(h|m|s|ms)){1,4})?$" example:"3s" between:"1ms,24h" doc:"Per-attempt timeout, after which a GET or HEAD request is retried. Default: none"`
	// Unsafe needs a condition: the Envoy of the workload answers 503 when the application breaks a connection under a POST.
	Unsafe bool           `json:"unsafe,omitempty" doc:"Retry all methods like GET and HEAD, so the application may receive a POST twice. gRPC requests are then retried after UNAVAILABLE, and with ServerError also after INTERNAL. Requires when to be GatewayError or ServerError"`
	Budget *TrafficBudget `json:"budget,omitempty" doc:"Retry budget, which limits concurrent retries. Default: 1000 concurrent retries"`
}

// TrafficBudget limits the further attempts under way at once, for each calling Envoy.
type TrafficBudget struct {
	Percent int32 `json:"percent" minimum:"1" maximum:"100" doc:"Maximum concurrent retries, as a percentage of the requests in flight"`
	Min     int32 `json:"min,omitempty" minimum:"0" maximum:"100000" doc:"Number of concurrent retries that is always allowed. Default 0"`
}

// TrafficCircuit limits what one calling Envoy has under way to a service port. Zero is no limit.
type TrafficCircuit struct {
	MaxConnections int32 `json:"maxConnections,omitempty" minimum:"0" maximum:"1000000" doc:"Maximum number of connections; 0 means no limit. Each TCP connection counts as one, and connections over the limit are closed. Many HTTP requests share a connection, and each Envoy worker thread may always open one to each endpoint"`
	MaxRequests    int32 `json:"maxRequests,omitempty" minimum:"0" maximum:"1000000" doc:"Maximum number of HTTP requests in flight; 0 means no limit"`
	MaxPending     int32 `json:"maxPending,omitempty" minimum:"0" maximum:"1000000" doc:"Maximum number of HTTP requests waiting for a connection; 0 means no limit"`
}

// The algorithms by which calls are spread.
const (
	LeastRequest = "LeastRequest"
	RoundRobin   = "RoundRobin"
	Random       = "Random"
)

// TrafficBalance sets how calls are spread.
type TrafficBalance struct {
	// Algorithm is LeastRequest if it is empty.
	Algorithm             string `json:"algorithm,omitempty" enum:"LeastRequest,RoundRobin,Random" doc:"Load balancing algorithm. Default LeastRequest"`
	RequestsPerConnection int32  `json:"requestsPerConnection,omitempty" minimum:"0" maximum:"1000000" doc:"Number of HTTP requests after which a new connection is opened. Default 1,000; 0 means the default. If it is set without perRequest, gateways balance connections instead of requests"`
	PerRequest            bool   `json:"perRequest,omitempty" doc:"Lets clients address 32 sidecars behind a cluster's gateways individually, instead of 8. Requires target.services. Session affinity and rate limits imply it for the services that they name"`
}

// TrafficSession tells which calls belong together: those with the same value of a cookie, or of a header.
type TrafficSession struct {
	Cookie *TrafficCookie `json:"cookie,omitempty" doc:"Identifies a session by a cookie's value. Set either cookie or header"`
	Header string         `json:"header,omitempty" maxLength:"256" pattern:"^[A-Za-z0-9!#$&'*+.^_|~-]*$" example:"x-user" invalid:": {value} is not a valid header name" doc:"Identifies a session by this header's value. Set either cookie or header"`
}

// TrafficCookie names a cookie.
type TrafficCookie struct {
	Name string `json:"name" minLength:"1" maxLength:"256" pattern:"^[A-Za-z0-9!#$&'*+.^_|~-]+$" example:"session" invalid:": {value} is not a valid cookie name" doc:"The cookie's name"`
	// TTL is the age for which the caller's Envoy sets the cookie; when it is empty, it does not.
	TTL Duration `json:"ttl,omitempty" maxLength:"24" pattern:"^(([0-9]{1,5}(h|m|s|ms)){1,4})?$" example:"10m" between:"0s,8760h" doc:"Lifetime of the cookie that the proxy sets for clients without one; 0s lasts until the browser closes. If omitted, the application must set the cookie"`
}

// TrafficBody limits request bodies.
type TrafficBody struct {
	MaxBytes int32 `json:"maxBytes,omitempty" minimum:"0" maximum:"1073741824" doc:"Maximum request body size; larger requests get 413. 0 means no limit. A body of unknown length is counted while it streams; Envoy before 1.40 holds it in memory"`
}

// TrafficTCP sets how TCP sessions are held.
type TrafficTCP struct {
	Idle Duration `json:"idle,omitempty" maxLength:"24" pattern:"^(([0-9]{1,5}(h|m|s|ms)){1,4})?$" example:"1h" between:"100ms,8760h" doc:"Idle timeout, after which a connection without data in either direction is closed. Default: none"`
}

// TrafficFault injects faults into a share of the calls. The caller's Envoy compares Until with its own clock for every call.
type TrafficFault struct {
	Until string        `json:"until,omitempty" format:"date-time" example:"2030-01-02T15:00:00Z" doc:"When fault injection stops, even if the control plane is down. Required with abort or delay"`
	Abort *TrafficAbort `json:"abort,omitempty" doc:"Fails requests with an error status without forwarding them"`
	Delay *TrafficDelay `json:"delay,omitempty" doc:"Delays requests before forwarding them"`
}

// ActiveAt reports whether the fault, which may be nil, is injected at a time.
func (f *TrafficFault) ActiveAt(now time.Time) bool {
	if f == nil {
		return false
	}
	until, err := time.Parse(time.RFC3339, f.Until)
	return err == nil && now.Before(until)
}

// TrafficAbort answers a share of the calls.
type TrafficAbort struct {
	Status  int32 `json:"status" minimum:"400" maximum:"599" example:"503" doc:"HTTP status code of the response"`
	Percent int32 `json:"percent" minimum:"1" maximum:"100" doc:"Percentage of requests affected"`
}

// TrafficDelay holds up a share of the calls.
type TrafficDelay struct {
	Duration Duration `json:"duration" maxLength:"24" pattern:"^([0-9]{1,5}(h|m|s|ms)){1,4}$" example:"2s" between:"1ms,1h" empty:" is missing: specify one, such as 2s" doc:"Length of the delay. Timeouts start after the delay"`
	Percent  int32    `json:"percent" minimum:"1" maximum:"100" doc:"Percentage of requests affected"`
}

// TrafficOutlier leaves out workloads that answer with errors while their siblings do not. Left out fields, also all of them, have good defaults.
type TrafficOutlier struct {
	// ErrorPercent has a lower limit because workloads report one after the other: some percent seem to be a difference also when all fail alike.
	ErrorPercent int32    `json:"errorPercent,omitempty" minimum:"20" maximum:"100" doc:"Percentage of its recent requests that a workload must fail to be ejected. Default 20 in comparison with the workloads of its zone, and 50 with those of other zones or with session affinity. The error rate of the other workloads must be below half of its own"`
	MinCalls     int32    `json:"minCalls,omitempty" minimum:"0" maximum:"1000000" doc:"Minimum number of requests in the last minute before a workload is evaluated; the other workloads together must have served as many. Default 20; 0 means the default"`
	Duration     Duration `json:"duration,omitempty" maxLength:"24" pattern:"^(([0-9]{1,5}(h|m|s|ms)){1,4})?$" example:"30s" between:"1s,1h" doc:"Base ejection time. Default 30s. It doubles each time the workload fails again soon afterwards, up to ten times this value"`
	// MaxPercent is 50 if it is nil.
	MaxPercent *int32 `json:"maxPercent,omitempty" minimum:"0" maximum:"100" nullable:"false" doc:"Maximum percentage of the service's ready workloads in a cluster that may be ejected at once, rounded down. The last workload is never ejected. Default 50; 0 disables ejection"`
}

// TrafficLog says which calls have a line in the access log. Left out fields, also all of them, have good defaults.
type TrafficLog struct {
	// Percent is 1 if it is nil.
	Percent  *int32   `json:"percent,omitempty" minimum:"0" maximum:"100" nullable:"false" doc:"Percentage of ordinary requests to log. Default 1. Failed, denied, retried and slow requests are always logged"`
	Slow     Duration `json:"slow,omitempty" maxLength:"24" pattern:"^(([0-9]{1,5}(h|m|s|ms)){1,4})?$" example:"500ms" between:"1ms,8760h" doc:"Duration from which requests and TCP connections are always logged. Default 1s"`
	Disabled bool     `json:"disabled,omitempty" doc:"Disables access logging, to exempt services from a broader policy"`
}

// TrafficTrace sets for how many calls an Envoy begins a trace.
type TrafficTrace struct {
	Percent int32 `json:"percent,omitempty" minimum:"0" maximum:"100" doc:"Percentage of untraced requests for which a trace is started. Default 0. Each proxy uses one sampling rate for all requests: the highest among the services that it sends requests to or serves"`
}

// Off reports whether the block leaves nobody out.
func (o *TrafficOutlier) Off() bool { return o.MaxPercent != nil && *o.MaxPercent == 0 }

// Validate checks the policy. Clusters outside knownClusters give warnings, not errors. When knownClusters is empty, there are no warnings.
func (p TrafficPolicy) Validate(knownClusters []string) (warnings []string, err error) {
	return validate(&p, RefCluster, knownClusters)
}

func (s TrafficPolicySpec) check(c *checker) {
	c.failIf(len(s.Target.Clusters) > 0, ".target.clusters: settings are the same for all serving clusters: remove it, or list the clients' clusters in spec.from")
	c.failIf(s.Target.AtIngress(), ".target.gateways: an ingress follows the traffic policies of its backends: target those")
	if len(s.Blocks()) == 0 {
		c.add(fmt.Errorf(" sets nothing: specify %s", oneOf(trafficBlockNames())))
	}
	c.failIf(s.Balance != nil && s.Balance.PerRequest && (len(s.Target.Services) == 0 || slices.Contains(s.Target.Services, Any)),
		".balance.perRequest applies only to named services: list them in spec.target.services")
	someClients := len(s.From) > 0 && !slices.Contains(s.From, Any)
	c.failIf(s.Outlier != nil && someClients, ".outlier: ejection applies to all clients: remove spec.from, or move outlier to a separate policy")
	c.failIf(s.Balance != nil && s.Balance.PerRequest && someClients, ".balance.perRequest applies to all clients: remove spec.from")
	c.failIf(s.Log != nil && someClients, ".log: requests from all clients are logged, at both ends: remove spec.from, or move log to a separate policy")
	if s.Timeouts != nil && s.Retry != nil && s.Timeouts.Request != "" {
		c.warnIf(s.Retry.PerTry.Length() >= s.Timeouts.Request.Length(),
			".retry.perTry: the request timeout is only %s, so the per-attempt timeout never causes a retry", s.Timeouts.Request)
	}
}

func (r TrafficRetry) check(c *checker) {
	c.failIf(r.Attempts != nil && *r.Attempts == 0 && r != TrafficRetry{Attempts: r.Attempts},
		".attempts is 0, which disables retries: remove the other retry fields, or set it above 0")
	c.failIf(r.Unsafe && r.When != RetryGatewayError && r.When != RetryServerError,
		".unsafe applies only to retries on error responses: set when to GatewayError or ServerError, or remove it")
}

func (s TrafficSession) check(c *checker) {
	c.failIf(s.Cookie != nil && s.Header != "", ": specify cookie or header, not both")
}

func (f TrafficFault) check(c *checker) {
	if f != (TrafficFault{}) {
		_, err := time.Parse(time.RFC3339, f.Until)
		c.failIf(err != nil, ".until: %.40q is not a timestamp: specify when fault injection stops, such as 2030-01-02T15:00:00Z", f.Until)
		c.failIf(f.Abort == nil && f.Delay == nil, " injects nothing: specify abort or delay")
	}
}

func (l TrafficLog) check(c *checker) {
	c.failIf(l.Disabled && (l.Percent != nil || l.Slow != ""), ".disabled turns logging off: remove the other log fields, or remove disabled")
}

// Kind returns the kind of document that the spec belongs to.
func (TrafficPolicySpec) Kind() Kind { return KindTrafficPolicy }

// EnforcedIn returns the clusters whose Envoys keep to the policy, which are the callers'; none are all.
func (s TrafficPolicySpec) EnforcedIn() []string { return s.From }

// Affects returns the namespaces whose services the document concerns.
func (s TrafficPolicySpec) Affects() []string { return s.Target.Namespaces }

package policy

import (
	"fmt"
	"regexp"
	"time"
)

// RateLimit says how many HTTP and gRPC calls service ports take. All limits that select a port hold together, so the tightest counts.
type RateLimit struct {
	Name   string        `json:"name"`
	Labels Labels        `json:"labels,omitempty"`
	Spec   RateLimitSpec `json:"spec"`
}

// RateLimitSpec limits the calls to its target. A call over a limit is answered with status 429, or for gRPC RESOURCE_EXHAUSTED.
type RateLimitSpec struct {
	Target Target `json:"target" doc:"The service ports that the policy applies to. Only HTTP and gRPC ports are rate limited; the cluster reports any other selected ports"`
	// Mode is ModeEnforce if it is empty.
	Mode   string      `json:"mode,omitempty" enum:"Enforce,DryRun" doc:"DryRun denies nothing and counts the requests that would be denied"`
	Limits []CallLimit `json:"limits" minItems:"1" maxItems:"16" unit:"limits" empty:" is empty, so the policy limits nothing: specify at least one limit, with per, requests and every" doc:"Rate limits, all of which are enforced"`
}

// What a limit counts together.
const (
	// PerWorkload counts all calls that one Envoy serves.
	PerWorkload = "Workload"
	// PerCaller counts, at each Envoy, the calls of each identity.
	PerCaller = "Caller"
	// PerCluster is the sum over a cluster's ready workloads, each of which takes an equal share.
	PerCluster = "Cluster"

	// perFederation is a limit that nobody can enforce yet.
	perFederation = "Federation"
)

// CallLimit is a limit of calls: a bucket that holds Burst calls and is filled evenly with Requests calls in each interval Every.
type CallLimit struct {
	Per      string `json:"per" enum:"Workload,Caller,Cluster" doc:"Scope of the limit. Workload counts all requests to one workload. Caller counts each client identity's requests to one workload; pods without a sidecar share the identity of their cluster or namespace, and a Gateway's clients are counted by their address. Cluster divides the limit equally among the cluster's ready workloads, so with uneven load some requests are rejected before the total is reached. The workloads behind a gateway count as one workload, except with Cluster, where each counts. Federation-wide limits are not supported yet"`
	Requests int    `json:"requests" minimum:"1" maximum:"1000000000" example:"100" invalid:" is {value}: specify {min} to {max}. To deny all requests, use an AuthorizationPolicy" doc:"Number of requests allowed per interval"`
	Every    string `json:"every" pattern:"^[1-9][0-9]{0,8}(ms|s|m|h)$" example:"1s" between:"50ms,24h" invalid:": {value} is not an interval from 50ms to 24h: use an integer with ms, s, m or h, such as 1s" doc:"The interval, from 50ms to 24h"`
	// Burst is Requests if it is 0.
	Burst int         `json:"burst,omitempty" minimum:"0" maximum:"1000000000" example:"200" invalid:" is {value}: specify 1 to {max}, or omit it to use the value of requests" doc:"Maximum number of requests allowed at once after an idle period. Defaults to the value of requests; 0 means the default"`
	Match *LimitMatch `json:"match,omitempty" doc:"The requests that the limit counts. Default: all requests"`
	Key   *LimitKey   `json:"key,omitempty" doc:"Gives each value of a header, path or claim its own bucket, within the scope of per. Requests without a value share one bucket. Each proxy keeps the 10,000 most recently used buckets of a limit"`
}

// Interval returns Every as a duration; 0 if it is none.
func (l CallLimit) Interval() time.Duration {
	d, err := time.ParseDuration(l.Every)
	if err != nil || !everyPattern.MatchString(l.Every) {
		return 0
	}
	return d
}

// String returns the limit for a person, such as "100 in 1s per Caller".
func (l CallLimit) String() string {
	text := fmt.Sprintf("%d in %s per %s", l.Requests, l.Every, l.Per)
	if l.Key != nil {
		text += " and " + l.Key.String()
	}
	if l.Match != nil {
		text += " for matching requests"
	}
	return text
}

// Bucket returns the largest number of calls that may come at once.
func (l CallLimit) Bucket() int {
	if l.Burst == 0 {
		return l.Requests
	}
	return l.Burst
}

var everyPattern = regexp.MustCompile(`^[1-9][0-9]{0,8}(ms|s|m|h)$`)

// Enforced reports whether the policy refuses calls.
func (s RateLimitSpec) Enforced() bool { return s.Mode != ModeDryRun }

// Validate checks the policy. Clusters outside knownClusters give warnings, not errors. When knownClusters is empty, there are no warnings.
func (p RateLimit) Validate(knownClusters []string) (warnings []string, err error) {
	return validate(&p, RefCluster, knownClusters)
}

func (l CallLimit) check(c *checker) {
	c.failIf(l.Per == perFederation, ".per: federation-wide limits are not supported yet: use Cluster, and divide the limit among the clusters")
}

// Kind returns the kind of document that the spec belongs to.
func (RateLimitSpec) Kind() Kind { return KindRateLimit }

// EnforcedIn returns the clusters whose Envoys enforce the policy; none are all.
func (s RateLimitSpec) EnforcedIn() []string { return s.Target.Clusters }

// Affects returns the namespaces whose services the document concerns.
func (s RateLimitSpec) Affects() []string { return s.Target.Namespaces }

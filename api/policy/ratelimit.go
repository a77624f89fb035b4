package policy

import (
	"fmt"
	"regexp"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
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
	Limits []CallLimit `json:"limits" minItems:"1" maxItems:"16" doc:"Rate limits, all of which are enforced"`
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
	Per      string `json:"per" enum:"Workload,Caller,Cluster" doc:"Scope of the limit. Workload counts all requests to one workload. Caller counts each client identity's requests to one workload; pods without a sidecar share the identity of their cluster or namespace. Cluster divides the limit equally among the cluster's ready workloads, so with uneven load some requests are rejected before the total is reached. The workloads behind a gateway count as one workload, except with Cluster, where each counts. Federation-wide limits are not supported yet"`
	Requests int    `json:"requests" minimum:"1" maximum:"1000000000" example:"100" doc:"Number of requests allowed per interval"`
	Every    string `json:"every" pattern:"^[1-9][0-9]{0,8}(ms|s|m|h)$" example:"1s" doc:"The interval, from 50ms to 24h"`
	// Burst is Requests if it is 0.
	Burst int `json:"burst,omitempty" minimum:"0" maximum:"1000000000" example:"200" doc:"Maximum number of requests allowed at once after an idle period. Defaults to the value of requests"`
}

const (
	maxLimits = 16
	// maxRequests fits the 32 bits that Envoy has for it.
	maxRequests = 1_000_000_000
	// minEvery is the shortest interval that Envoy takes.
	minEvery = 50 * time.Millisecond
	maxEvery = 24 * time.Hour
)

// Interval returns Every as a duration; 0 if it is none.
func (l CallLimit) Interval() time.Duration {
	d, err := time.ParseDuration(l.Every)
	if err != nil || !everyPattern.MatchString(l.Every) {
		return 0
	}
	return d
}

// String returns the limit for a person, such as "100 in 1s per Caller".
func (l CallLimit) String() string { return fmt.Sprintf("%d in %s per %s", l.Requests, l.Every, l.Per) }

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
	if err := model.ValidateLabel("name", p.Name); err != nil {
		return nil, err
	}
	s := p.Spec
	if warnings, err = s.Target.validate("spec.target", knownClusters); err != nil {
		return nil, err
	}
	if s.Mode != "" {
		if err := oneOfWords("spec.mode", s.Mode, ModeEnforce, ModeDryRun); err != nil {
			return nil, err
		}
	}
	if len(s.Limits) == 0 {
		return nil, fmt.Errorf("spec.limits is empty, so the policy limits nothing: specify at least one limit, with per, requests and every")
	}
	if len(s.Limits) > maxLimits {
		return nil, fmt.Errorf("spec.limits has %d limits: at most %d are allowed", len(s.Limits), maxLimits)
	}
	for i, l := range s.Limits {
		if err := l.validate(fmt.Sprintf("spec.limits[%d]", i)); err != nil {
			return nil, err
		}
	}
	return warnings, nil
}

func (l CallLimit) validate(at string) error {
	if l.Per == perFederation {
		return fmt.Errorf("%s.per: federation-wide limits are not supported yet: use Cluster, and divide the limit among the clusters", at)
	}
	if err := oneOfWords(at+".per", l.Per, PerWorkload, PerCaller, PerCluster); err != nil {
		return err
	}
	if l.Requests < 1 || l.Requests > maxRequests {
		return fmt.Errorf("%s.requests is %d: specify 1 to %d. To deny all requests, use an AuthorizationPolicy", at, l.Requests, maxRequests)
	}
	if d := l.Interval(); d < minEvery || d > maxEvery {
		return fmt.Errorf("%s.every: %.20q is not an interval from 50ms to 24h: use an integer with ms, s, m or h, such as 1s", at, l.Every)
	}
	if l.Burst < 0 || l.Burst > maxRequests {
		return fmt.Errorf("%s.burst is %d: specify 1 to %d, or omit it to use the value of requests", at, l.Burst, maxRequests)
	}
	return nil
}

// Kind returns the kind of document that the spec belongs to.
func (RateLimitSpec) Kind() Kind { return KindRateLimit }

// EnforcedIn returns the clusters whose Envoys enforce the policy; none are all.
func (s RateLimitSpec) EnforcedIn() []string { return s.Target.Clusters }

// Affects returns the namespaces whose services the document concerns.
func (s RateLimitSpec) Affects() []string { return s.Target.Namespaces }

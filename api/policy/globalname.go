package policy

import (
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// GlobalName is a DNS name for the ingresses of one Gateway in several clusters. Host names belong to no namespace, so its author needs permission for all.
type GlobalName struct {
	Name   string         `json:"name"`
	Labels Labels         `json:"labels,omitempty"`
	Spec   GlobalNameSpec `json:"spec"`
}

// GlobalNameSpec is the spec of a GlobalName.
type GlobalNameSpec struct {
	Hostname    string            `json:"hostname" maxLength:"253" example:"shop.global.example.org" doc:"The name that resolves to the ingresses. Of several GlobalNames with the same one, the oldest applies"`
	Aliases     []string          `json:"aliases,omitempty" maxItems:"16" maxLength:"253" example:"shop.example.org" unit:"names" doc:"Names that point to hostname by CNAME. Probes use the first, and HTTP-01 challenges are forwarded for all"`
	Gateway     GlobalNameGateway `json:"gateway" doc:"The Gateway, which is an object or a document in each cluster"`
	Steps       []FailoverStep    `json:"steps" minItems:"1" maxItems:"100" unit:"steps" doc:"The clusters that may be in the answer, which comes from the first step with a healthy ingress. Without weights it has all of that step's healthy addresses"`
	Prefer      string            `json:"prefer,omitempty" enum:"Region" doc:"With Region, a name server answers with the step's clusters in its own region, if one is healthy"`
	TTL         string            `json:"ttl,omitempty" maxLength:"16" pattern:"^([0-9]+h)?([0-9]+m)?([0-9]+s)?$" example:"30s" between:"1s,1h" invalid:": {value} is not a duration from 1s to 1h in whole seconds" doc:"How long resolvers may cache the answer. Default 30s"`
	DNSEndpoint bool              `json:"dnsEndpoint,omitempty" doc:"Each Kubernetes cluster of the steps writes the whole answer as a DNSEndpoint, for external-dns"`
}

// GlobalNameGateway is the Gateway of a GlobalName.
type GlobalNameGateway struct {
	Namespace   string `json:"namespace" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"shop" doc:"The Gateway's namespace"`
	Name        string `json:"name" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"public" doc:"The Gateway's name"`
	SectionName string `json:"sectionName,omitempty" maxLength:"253" doc:"The listener to probe. Default: one that accepts the host name, preferring HTTPS, then HTTP"`
}

// Key returns the Gateway's namespace and name.
func (g GlobalNameGateway) Key() model.ServiceKey {
	return model.ServiceKey{Namespace: g.Namespace, Name: g.Name}
}

// Validate checks the GlobalName.
func (p GlobalName) Validate(knownClusters []string) (warnings []string, err error) {
	return validate(&p, RefCluster, knownClusters)
}

func (s GlobalNameSpec) check(c *checker) {
	const notExact = "%q is not a host name in lower case, without a wildcard or a final dot"
	exact := func(name string) bool { return validHostname(name) && !strings.HasPrefix(name, "*") }
	c.failIf(!exact(s.Hostname), ".hostname: "+notExact, s.Hostname)
	for i, name := range s.Aliases {
		c.failIf(!exact(name), ".aliases[%d]: "+notExact, i, name)
	}
	RegionOrder{Steps: s.Steps}.checkSteps(c)
	weighted := slices.ContainsFunc(s.Steps, func(s FailoverStep) bool { return len(s.Weights) > 0 })
	c.failIf(s.DNSEndpoint && (weighted || s.Prefer != ""), ".dnsEndpoint: a DNSEndpoint is one list of addresses for all clients: remove weights and prefer")
}

// Hosts returns the names that clients use, the one for probes first.
func (s GlobalNameSpec) Hosts() []string { return append(slices.Clone(s.Aliases), s.Hostname) }

// CacheTime returns the TTL.
func (s GlobalNameSpec) CacheTime() time.Duration {
	if d, err := time.ParseDuration(s.TTL); err == nil {
		return d
	}
	return 30 * time.Second
}

// StepOf returns the index of a cluster's step; -1 if it has none.
func (s GlobalNameSpec) StepOf(c model.Cluster) int {
	if i := slices.IndexFunc(s.Steps, func(s FailoverStep) bool { return slices.Contains(s.Clusters, string(c.Name)) }); i >= 0 {
		return i
	}
	return slices.IndexFunc(s.Steps, func(s FailoverStep) bool { return slices.Contains(s.Regions, c.Region) })
}

// EnforcedIn returns the clusters of the steps; none, which means all, if a step lists regions.
func (s GlobalNameSpec) EnforcedIn() (out []string) {
	for _, step := range s.Steps {
		if len(step.Regions) > 0 {
			return nil
		}
		out = append(out, step.Clusters...)
	}
	return out
}

package policy

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// FailoverStep is one place in the order of a FailoverPolicy: clusters, or regions, that serve together.
type FailoverStep struct {
	Clusters []string `json:"clusters,omitempty" maxItems:"100" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"eu-1" unit:"names" refers:"cluster" doc:"Clusters that share this step's traffic. Listing a cluster takes precedence over listing its region"`
	Regions  []string `json:"regions,omitempty" maxItems:"100" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"us" refers:"region" unit:"names" doc:"Regions that share this step's traffic, excluding clusters that any step lists by name"`
	// Weights are keyed by cluster.
	Weights map[string]int `json:"weights,omitempty" maxProperties:"100" doc:"Each cluster's weight within the step, 1 to 1000. By default, a FailoverPolicy distributes traffic by ready capacity"`
}

// Failback sets how calls return to capacity that was dead. A field that is not given has its default.
type Failback struct {
	Hold     string `json:"hold,omitempty" maxLength:"16" pattern:"^([0-9]+h)?([0-9]+m)?([0-9]+s)?$" example:"1m" between:"0s,24h" invalid:": {value} is not a duration of at most 24h in whole seconds, such as 30s, 5m or 1h30m" doc:"How long recovered capacity must stay ready before traffic returns. Until then it is used only as a last resort. Default 0s"`
	Over     string `json:"over,omitempty" maxLength:"16" pattern:"^([0-9]+h)?([0-9]+m)?([0-9]+s)?$" example:"5m" between:"0s,24h" invalid:": {value} is not a duration of at most 24h in whole seconds, such as 30s, 5m or 1h30m" doc:"Ramp-up period after the hold, in which the share grows to 10, 25, 50 and 100%. Default 30s; 0s returns all traffic at once"`
	Manual   bool   `json:"manual,omitempty" doc:"Fail back only after 'hanse failback POLICY'. Until then, recovered capacity is used only as a last resort"`
	Released string `json:"released,omitempty" maxLength:"20" pattern:"^([0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z)?$" example:"2026-01-31T12:00:00Z" doc:"With manual, capacity that had recovered by this time may receive traffic again. Set by 'hanse failback'"`
}

const (
	// maxStepWeight keeps the smaller of two weights above the rounding of Envoy's.
	maxStepWeight = 1000
	// releasedForm is the form of Failback.Released, always in UTC.
	releasedForm = "2006-01-02T15:04:05Z"
)

// SetsFailback reports whether the policy says how calls return.
func (s FailoverPolicySpec) SetsFailback() bool {
	return slices.ContainsFunc(s.Failover, func(o RegionOrder) bool { return o.Failback != nil })
}

// The parts of Specificity.
const (
	byNamespace = 1 << iota
	byService
	byFence
	byActive
)

// Specificity ranks the policies that select one service: a list of services counts more than a namespace. Those of single writers come before all
// others, which could otherwise send one region's clients elsewhere.
func (s FailoverPolicySpec) Specificity() (rank int) {
	if o, fenced := s.Fence(); o.Active != "" {
		rank = byActive
	} else if fenced {
		rank = byFence
	}
	return rank + s.narrowness()
}

func (s FailoverPolicySpec) narrowness() (rank int) {
	if s.Namespace != "" && s.Namespace != Any {
		rank += byNamespace
	}
	if len(s.Services) > 0 && !slices.Contains(s.Services, Any) {
		rank += byService
	}
	return rank
}

// OrderFrom returns the entry for the first of a client's region names that has one, or else the entry for every region.
func (s FailoverPolicySpec) OrderFrom(regions ...string) (RegionOrder, bool) {
	for _, region := range append(slices.Clip(regions), Any) {
		for _, o := range s.Failover {
			if o.From == region {
				return o, true
			}
		}
	}
	return RegionOrder{}, false
}

// Regions returns the regions that the policy names, each once.
func (s FailoverPolicySpec) Regions() []string {
	var out []string
	for _, o := range s.Failover {
		out = append(append(out, o.From), o.To...)
		for _, step := range o.Steps {
			out = append(out, step.Regions...)
		}
	}
	slices.Sort(out)
	return slices.DeleteFunc(slices.Compact(out), func(name string) bool { return name == Any })
}

// Names reports whether a step names the cluster.
func (o RegionOrder) Names(cluster model.ClusterName) bool {
	return slices.ContainsFunc(o.Steps, func(s FailoverStep) bool { return slices.Contains(s.Clusters, string(cluster)) })
}

// UnknownClusters returns a warning for each cluster in a step that is not known; none when no cluster is.
func (p FailoverPolicy) UnknownClusters(known []string) (warnings []string) {
	return Inspect(&p).unknown(RefCluster, known)
}

// PassedOver returns a warning for each region in which steps name some clusters and not others: callers there do not prefer those any more. regions
// are those of the members, by cluster.
func (p FailoverPolicy) PassedOver(regions map[string]string) (warnings []string) {
	for i, o := range p.Spec.Failover {
		named, left := map[string]bool{}, map[string][]string{}
		for _, c := range slices.Sorted(maps.Keys(regions)) {
			if o.Names(model.ClusterName(c)) {
				named[regions[c]] = true
			} else {
				left[regions[c]] = append(left[regions[c]], c)
			}
		}
		for _, region := range slices.Sorted(maps.Keys(named)) {
			own := slices.ContainsFunc(p.Spec.Failover, func(o RegionOrder) bool { return o.From == region })
			listed := slices.ContainsFunc(o.Steps, func(s FailoverStep) bool { return slices.Contains(s.Regions, region) })
			if len(left[region]) == 0 || listed || o.From != region && (o.From != Any || own) {
				continue
			}
			use := "give the lowest priority to"
			if o.Only {
				use = "never use"
			}
			warnings = append(warnings, fmt.Sprintf("spec.failover[%d].steps: clients in region %s %s %s, because the steps list only other clusters of their "+
				"region: list all its clusters, or add a step {regions: [%s]}",
				i, region, use, some(left[region]), region))
		}
	}
	return warnings
}

// checkSteps checks that no two steps name the same cluster or region.
func (o RegionOrder) checkSteps(c *checker) {
	byCluster := slices.ContainsFunc(o.Steps, func(s FailoverStep) bool { return len(s.Clusters) > 0 })
	seen := map[[2]string]string{}
	once := func(step int, what string, list []string) {
		for i, name := range list {
			field := fmt.Sprintf(".steps[%d].%ss[%d]", step, what, i)
			if first, twice := seen[[2]string{what, name}]; twice {
				c.add(fmt.Errorf("%s: %s %q is already listed at %s: remove one", field, what, name, c.at()+first))
			} else {
				seen[[2]string{what, name}] = field
			}
		}
	}
	for i, s := range o.Steps {
		once(i, "cluster", s.Clusters)
		once(i, "region", s.Regions)
		c.failIf(!byCluster && slices.Contains(s.Regions, o.From),
			".steps[%d].regions: region %q fails over to itself: the client's own region always comes first, so remove it", i, o.From)
	}
}

func (s FailoverStep) check(c *checker) {
	c.failIf(len(s.Clusters)+len(s.Regions) == 0, " is empty: list clusters or regions")
	c.failIf(len(s.Clusters) > 0 && len(s.Regions) > 0, " has both clusters and regions: split it into two steps")
	if len(s.Weights) == 0 || c.failIf(len(s.Clusters) == 0, ".weights: regions cannot have weights: list their clusters instead") {
		return
	}
	for _, name := range s.Clusters {
		w, given := s.Weights[name]
		c.failIf(!given, ".weights: cluster %q has no weight: set a weight for every cluster of the step, or for none", name)
		c.failIf(given && (w < 1 || w > maxStepWeight),
			".weights.%s: %d is not a weight from 1 to %d: to use a cluster only when the others are down, move it to a later step", name, w, maxStepWeight)
	}
	for _, name := range slices.Sorted(maps.Keys(s.Weights)) {
		if !slices.Contains(s.Clusters, name) {
			c.add(fmt.Errorf(".weights: %.64q is not a cluster of the step%s", name, nearText(name, s.Clusters)))
			return
		}
	}
}

func (f Failback) check(c *checker) {
	c.failIf(f.Manual && f.Hold != "", " has both hold and manual: remove hold, because traffic returns only after 'hanse failback'")
	_, err := time.Parse(releasedForm, f.Released)
	c.failIf(f.Released != "" && (err != nil || !f.Manual),
		".released: %.40q is not a UTC timestamp such as %s, or manual is not set: let 'hanse failback' set this field", f.Released, releasedForm)
}

// ReleasedAt returns the last time when an operator let calls return; the zero time when none did.
func (f *Failback) ReleasedAt() time.Time {
	at, _ := time.Parse(releasedForm, f.Released)
	return at
}

// Release returns the policy after an operator has let calls return at a time; false if no entry waits for operators.
func (p FailoverPolicy) Release(at time.Time) (FailoverPolicy, bool) {
	orders, manual := slices.Clone(p.Spec.Failover), false
	for i, o := range orders {
		if o.Failback != nil && o.Failback.Manual {
			f := *o.Failback
			f.Released, manual = at.UTC().Format(releasedForm), true
			orders[i].Failback = &f
		}
	}
	p.Spec.Failover = orders
	return p, manual
}

// Times returns how long returned capacity is held, and how long its share grows. The arguments are the defaults of fields that are not given.
func (f *Failback) Times(hold, over time.Duration) (time.Duration, time.Duration) {
	if f == nil {
		return hold, over
	}
	// An empty text is no duration. All others were validated before they were stored.
	if d, err := time.ParseDuration(f.Hold); err == nil {
		hold = d
	}
	if d, err := time.ParseDuration(f.Over); err == nil {
		over = d
	}
	return hold, over
}

package policy

import (
	"fmt"
	"slices"
	"strings"
)

// Validate checks the policy. Regions outside knownRegions give warnings, not errors: a policy may be written before a region's first cluster joins.
// When knownRegions is empty, there are no warnings.
func (p FailoverPolicy) Validate(knownRegions []string) (warnings []string, err error) {
	return validate(&p, RefRegion, knownRegions)
}

func (s FailoverPolicySpec) check(c *checker) {
	s.checkFence(c)
	from := map[string]int{}
	for i, o := range s.Failover {
		if first, twice := from[o.From]; !c.failIf(twice, ".failover[%d].from: region %q already has an entry at spec.failover[%d]: use one entry per region", i, o.From, first) {
			from[o.From] = i
		}
	}
}

func (o RegionOrder) check(c *checker) {
	c.failIf(len(o.Steps) > 0 && len(o.To) > 0, " has both to and steps: use only one; each region in to is equivalent to a step {regions: [NAME]}")
	// Only without To means that requests must never leave their region.
	c.failIf(o.empty(),
		".to is empty: list the regions to fail over to, nearest first, or set only to keep traffic in the region")
	for i, to := range o.To {
		c.failIf(to == o.From && to != Any, ".to[%d]: region %q fails over to itself: the client's own region always comes first, so remove it", i, to)
		c.failIf(slices.Contains(o.To[:i], to), ".to[%d]: region %q is listed twice: remove one", i, to)
	}
	o.checkSteps(c)
	o.checkActive(c)
	o.checkShiftSlow(c)
}

// Validate checks the rule. Clusters outside knownClusters give warnings, not errors: a rule may be written before they join. When knownClusters is
// empty, there are no warnings.
func (r ExportRule) Validate(knownClusters []string) (warnings []string, err error) {
	return validate(&r, RefCluster, knownClusters)
}

// some lists the first 20 names for a person, and the number of further ones. A warning with a thousand clusters, in each of a thousand documents,
// would tell less and take minutes.
func some(names []string) string {
	const most = 20
	if !slices.IsSorted(names) {
		names = distinct(names)
	}
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d others", strings.Join(names[:most], ", "), len(names)-most)
}

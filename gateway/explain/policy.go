package explain

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/route"
)

// PolicyChoice names the FailoverPolicy that applies, and the reason.
type PolicyChoice struct {
	// Name is empty when none applies.
	Name  string              `json:"name,omitempty"`
	Order *policy.RegionOrder `json:"order,omitempty"`
	// Reason tells why this one applies rather than the others.
	Reason string `json:"reason"`
	// Others are the policies that would apply without it, in that order.
	Others []string `json:"others,omitempty"`
	// Shift says whether requests leave a failing, full or slow place, and why not.
	Shift []string `json:"shift,omitempty"`
}

func (x *explainer) policy() PolicyChoice {
	region, left := x.of.Locality.Region, slices.Clone(x.in.Facts.Failover)
	var found []string
	var order policy.RegionOrder
	for {
		name, o := route.PolicyFor(left, x.q.Service, x.of.Locality)
		if name == "" {
			break
		}
		if found = append(found, name); len(found) == 1 {
			order = o
		}
		left = slices.DeleteFunc(left, func(p policy.FailoverPolicy) bool { return p.Name == name })
	}
	if len(found) == 0 {
		return PolicyChoice{Reason: fmt.Sprintf("no FailoverPolicy has an order for clients in region %s: their own zone comes first, then their region, then the other regions", region)}
	}
	c := PolicyChoice{Name: found[0], Order: &order, Others: found[1:]}
	c.Reason = fmt.Sprintf("FailoverPolicy %s is the most specific one with an order for clients in region %s", c.Name, region)
	if len(c.Others) > 0 {
		c.Reason += ", and takes precedence over " + strings.Join(c.Others, ", ")
	}
	return c
}

// policyProblems warns of regions that no cluster, workload or import has: most often they are misspelt.
func (x *explainer) policyProblems() []string {
	known := map[string]bool{}
	add := func(l model.Locality) {
		for _, region := range l.Regions() {
			known[region] = true
		}
	}
	add(x.of.Locality)
	for _, m := range x.in.Facts.Members {
		known[m.Region] = true
	}
	for _, w := range x.in.Facts.Workloads {
		add(w.Locality)
	}
	for _, imp := range x.in.Facts.Imports {
		for _, c := range imp.Record.Capacity {
			add(c.Locality)
		}
	}
	delete(known, "")
	var out []string
	for _, p := range x.in.Facts.Failover {
		if p.Name != x.of.Policy.Name {
			continue
		}
		warnings, _ := p.Validate(slices.Sorted(maps.Keys(known)))
		var members []string
		for name := range x.in.Facts.Members {
			members = append(members, string(name))
		}
		warnings = append(warnings, p.UnknownClusters(members)...)
		for _, w := range warnings {
			out = append(out, fmt.Sprintf("FailoverPolicy %s: %s", p.Name, w))
		}
	}
	if home := x.in.Facts.Members[x.in.Facts.Cluster].Region; x.caller != nil && home != "" && x.of.Locality.Region != home {
		out = append(out, fmt.Sprintf("proxy %s reports region %s, but its cluster is in %s: if that is a mistake, start it with --locality %s",
			x.q.Proxy, x.of.Locality.Region, home, home))
	}
	return out
}

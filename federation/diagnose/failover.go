package diagnose

import (
	"slices"

	"github.com/hanse-mesh/hanse/api/finding"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/view"
	"github.com/hanse-mesh/hanse/gateway/route"
)

// confined returns the clusters for which a service is down, although it is ready where a FailoverPolicy with "only" does not let them go.
func (r Report) confined(lost Losses) map[model.ServiceKey][]model.ClusterName {
	policies := policy.Of[policy.FailoverPolicy](r.Policies.Value())
	if !slices.ContainsFunc(policies, func(p policy.FailoverPolicy) bool {
		return slices.ContainsFunc(p.Spec.Failover, func(o policy.RegionOrder) bool { return o.Only || o.Active != "" })
	}) {
		return nil
	}
	out, members := map[model.ServiceKey][]model.ClusterName{}, map[model.ClusterName]model.Cluster{}
	for _, c := range r.Clusters.Value() {
		members[c.Name] = c.Cluster.Cluster
	}
	for _, s := range r.Services.Value() {
		if route.OrderFor(policies, s.ServiceKey, model.Locality{}).Active == "" &&
			!slices.ContainsFunc(s.Offers, func(o view.Offer) bool { return !o.Serves() || lost.Has(o.Cluster) }) || routedAway(r.Policies.Value(), s) {
			continue
		}
		for _, c := range r.Clusters.Value() {
			request := route.Request{Service: s.ServiceKey, Cluster: c.Name, From: model.Locality{Region: c.Region}}
			if len(c.Gateways) > 0 {
				request.From.NodeRegion = c.Gateways[0].Locality.NodeRegion
			}
			if request.Follow(policies, members); !lost.Has(c.Name) && isConfined(&request, s, members, lost) {
				out[s.ServiceKey] = append(out[s.ServiceKey], c.Name)
			}
		}
	}
	return out
}

func isConfined(r *route.Request, s view.Service, members map[model.ClusterName]model.Cluster, lost Losses) bool {
	// An active cluster may not offer the service at all.
	down, excluded := r.Order.Active != "" && !r.Order.Paused, false
	for _, o := range s.Offers {
		if o.Cluster != r.Cluster && !slices.Contains(o.ImportedBy, r.Cluster) {
			continue
		}
		// An export without any workload has no locality but its cluster's region.
		for _, c := range slices.Concat(o.Capacity, o.Terminated, []model.Capacity{{Locality: model.Locality{Region: members[o.Cluster].Region}}}) {
			ready, allowed := c.Ready > 0 && !lost.Has(o.Cluster), r.Tier(o.Cluster, c.Locality).Kind != route.TierNever
			if ready && allowed {
				return false
			}
			down, excluded = down || allowed, excluded || ready
		}
	}
	return down && excluded
}

// failover reports confined clusters. Any recent request makes that an error, because it takes ten seconds until the failed ones are counted.
func (d *diagnosis) failover() {
	policies := policy.Of[policy.FailoverPolicy](d.report.Policies.Value())
	d.writers(policies)
	for service, clusters := range d.report.confined(d.lost) {
		subject, severity := serviceSubject(service), Warning
		if slices.ContainsFunc(d.report.Calls.Value().Pairs, func(c model.PairCalls) bool {
			return c.Uses() > 0 && slices.Contains(clusters, c.CallerCluster) && c.Service == service.Path()
		}) {
			severity = Error
		}
		slices.Sort(clusters)
		why := "a FailoverPolicy with 'only' excludes those that are ready"
		if name, o := route.PolicyFor(policies, service, model.Locality{}); o.Active != "" {
			why = "its active cluster " + o.Active + " has none for them; " +
				"'hanse switchover " + name + " --to CLUSTER' makes another one active"
		}
		d.addAs(severity, finding.FailoverBlocked, subject,
			"has no ready endpoints for clients in "+model.FewNames(clusters)+": "+why, clusters)
		for _, from := range clusters {
			d.fails(finding.FailoverBlocked, subject, service, from)
		}
	}
}

package xds

import (
	"math"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/meter"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// assignmentResource returns a service port's endpoints for callers in one locality. An assignment without endpoints gives a resource, too: a cluster
// whose endpoints never come would hold up all others. name, which may be nil, returns the host name of an endpoint; endpoints without one get no
// health checks.
//
// The cluster is part of the locality: Envoy would merge two clusters in one zone, and their weights with them. It takes the place of the zone, because
// Envoy counts calls by zones.
func assignmentResource(sni, clusterVersion string, a route.Assignment, name hostNamer) *resource.Resource {
	return resource.Encode(sni, loadAssignment(sni, a, name), clusterVersion)
}

func loadAssignment(sni string, a route.Assignment, name hostNamer) *endpointv3.ClusterLoadAssignment {
	out := &endpointv3.ClusterLoadAssignment{ClusterName: sni}
	for i, priority := range a.Priorities {
		for _, g := range priority.Groups {
			for _, locality := range localitiesOf(g, name) {
				locality.Priority = uint32(i)
				out.Endpoints = append(out.Endpoints, locality)
			}
		}
	}
	return out
}

// hostNamer returns the host name of an endpoint of a cluster.
type hostNamer = func(model.ClusterName, route.Endpoint) string

// localitiesOf returns a group as one locality, or as two if its gateways lead to workloads with and without sidecars.
// Separate localities keep the weights of hosts equal, and Envoy's least-request choice depends on that.
func localitiesOf(g route.Group, name hostNamer) []*endpointv3.LocalityLbEndpoints {
	terminates := func(e route.Endpoint) bool { return e.Via == route.ViaTerminated }
	forwards := func(e route.Endpoint) bool { return e.Gateway && e.Via == route.ViaEnvoy }
	if !slices.ContainsFunc(g.Endpoints, terminates) || !slices.ContainsFunc(g.Endpoints, forwards) {
		return []*endpointv3.LocalityLbEndpoints{localityOf(g, name)}
	}
	sidecars := localityOf(partOf(g, forwards), name)
	for _, e := range sidecars.GetLbEndpoints() {
		// The other locality has the same addresses. Slots have aliases already.
		if len(e.GetEndpoint().GetAdditionalAddresses()) == 0 {
			alias(e.GetEndpoint(), 1, 0)
		}
	}
	return []*endpointv3.LocalityLbEndpoints{sidecars, localityOf(partOf(g, terminates), name)}
}

// partOf returns the gateways of a group that match, with their share of its weight.
func partOf(g route.Group, match func(route.Endpoint) bool) route.Group {
	part := g
	part.Endpoints = nil
	var matched, all float64
	for _, e := range g.Endpoints {
		all += float64(e.Weight)
		if match(e) {
			matched += float64(e.Weight)
			e.Weight = 1
			part.Endpoints = append(part.Endpoints, e)
		}
	}
	part.Weight = uint32(math.Round(float64(g.Weight) * matched / all))
	return part
}

func localityOf(g route.Group, name hostNamer) *endpointv3.LocalityLbEndpoints {
	return &endpointv3.LocalityLbEndpoints{
		Locality: &corev3.Locality{Region: g.Locality.Region, Zone: meter.Zone(g.Cluster), SubZone: subZone(g)},

		LoadBalancingWeight: u32(max(1, g.Weight)),
		LbEndpoints:         slotEndpoints(throughRelays(withHostnames(lbEndpoints(g.Endpoints), g, name), g), g),
	}
}

// terminatedSuffix ends the sub-zone of gateways that terminate TLS. When a service's pods gain or lose their sidecars, a gateway keeps its address, and only
// a new locality makes Envoy drain its pooled connections, which lead to the other kind of pods.
const terminatedSuffix = "|terminated"

func subZone(g route.Group) string {
	if len(g.Endpoints) > 0 && g.Endpoints[0].Via == route.ViaTerminated {
		return g.Locality.Zone + terminatedSuffix
	}
	return g.Locality.Zone
}

// siteEndpoints returns the endpoints of a cluster whose hosts are all in this site.
func siteEndpoints(cluster *resource.Resource, list []route.Endpoint) *resource.Resource {
	return siteAssignment(cluster, lbEndpoints(list))
}

func siteAssignment(cluster *resource.Resource, list []*endpointv3.LbEndpoint) *resource.Resource {
	out := &endpointv3.ClusterLoadAssignment{ClusterName: cluster.Name}
	if len(list) > 0 {
		out.Endpoints = []*endpointv3.LocalityLbEndpoints{{Locality: &corev3.Locality{}, LbEndpoints: list}}
	}
	return resource.Encode(cluster.Name, out, cluster.Version)
}

func withHostnames(list []*endpointv3.LbEndpoint, g route.Group, name hostNamer) []*endpointv3.LbEndpoint {
	if name == nil {
		return list
	}
	for i, e := range g.Endpoints {
		at := list[i].GetEndpoint()
		if at.Hostname = name(g.Cluster, e); at.GetHostname() == "" {
			at.HealthCheckConfig = &endpointv3.Endpoint_HealthCheckConfig{DisableActiveHealthCheck: true}
		}
	}
	return list
}

func lbEndpoints(list []route.Endpoint) []*endpointv3.LbEndpoint {
	out := make([]*endpointv3.LbEndpoint, 0, len(list))
	for _, e := range list {
		health := corev3.HealthStatus_UNHEALTHY
		if e.Healthy {
			health = corev3.HealthStatus_HEALTHY
		}
		out = append(out, &endpointv3.LbEndpoint{
			HostIdentifier: &endpointv3.LbEndpoint_Endpoint{Endpoint: &endpointv3.Endpoint{
				Address: address{host: e.Address, port: e.Port}.proto(),
			}},
			HealthStatus:        health,
			LoadBalancingWeight: u32(max(1, e.Weight)),
			Metadata:            spokenTo(e.Via),
		})
	}
	return out
}

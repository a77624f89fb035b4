package xds

import (
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/reflex"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// A shift is for one client, but sections are shared by all clients in a locality. So a client with a shift gets
// copies of the shared layers, in which only the shifted clusters and their endpoints differ.

// shiftable has what is needed to make a section's cluster and endpoints for another assignment.
type shiftable struct {
	sni     string
	cluster *resource.Resource
	// pick returns the endpoints of an assignment that belong to the cluster.
	pick func(route.Assignment) route.Assignment
	name hostNamer
	// own is the client's member cluster, if servers may refuse the requests.
	own model.ClusterName
}

// shifted returns the layer of a client with some shifted assignments, by SNI.
func (l *layer) shifted(assignments map[string]route.Assignment) *layer {
	if len(assignments) == 0 {
		return l
	}
	var replaced []typed
	for _, n := range l.shiftable {
		if a, ok := assignments[n.shiftable.sni]; ok {
			replaced = append(replaced, n.shiftable.resources(a)...)
		}
	}
	if len(replaced) == 0 {
		return l
	}
	return l.with(replaced)
}

func (s *shiftable) resources(a route.Assignment) []typed {
	cluster := s.cluster
	if s.own != "" && len(a.ShiftedFrom) > 0 {
		body := proto.CloneOf(cluster.Body)
		conf.Rewrite(body, &clusterv3.Cluster{}, func(c *clusterv3.Cluster) {
			c.Metadata = fromMetadata(reflex.FromHomes(s.own, a.ShiftedFrom, a.Suspect))
		})
		cluster = resource.Versioned(cluster.Name, body)
	}
	a, percent := s.pick(a).Separated()
	endpoints := loadAssignment(cluster.Name, a, s.name)
	if percent > 0 {
		// With a factor below 100, a healthy priority gets only that share, and passes the rest on to the next.
		endpoints.Policy = &endpointv3.ClusterLoadAssignment_Policy{OverprovisioningFactor: u32(percent)}
	}
	return []typed{
		{resource.ClusterType, cluster},
		{resource.EndpointType, resource.Encode(cluster.Name, endpoints, cluster.Version)},
	}
}

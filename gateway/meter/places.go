package meter

import (
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// The prefixes tell the zones that Hanse has named from those that a site's operator has,
// which have no slash.
const clusterPrefix, localPrefix = "cluster/", "local/"

// dot stands for a dot in a zone's name, where Envoy would take it for the end of the name.
const dot = "~"

// Zone returns the zone that endpoints in a cluster must have, so that Envoy counts their requests by it.
func Zone(cluster model.ClusterName) string { return clusterPrefix + string(cluster) }

// LocalZone is Zone for the endpoints in one zone of the Envoy's own cluster.
func LocalZone(cluster model.ClusterName, zone string) string {
	return localPrefix + string(cluster) + "/" + strings.ReplaceAll(zone, ".", dot)
}

// ClusterOf returns the cluster after which Zone or LocalZone has named a zone.
func ClusterOf(zone string) (model.ClusterName, bool) {
	p, ok := placeOf(zone)
	return p.cluster(), ok
}

// place is where requests were served: CLUSTER, or CLUSTER/ZONE. It is empty if that is not known.
type place string

func placeOf(zone string) (place, bool) {
	name, ok := strings.CutPrefix(zone, clusterPrefix)
	if !ok {
		name, ok = strings.CutPrefix(zone, localPrefix)
	}
	return place(name), ok
}

func (p place) cluster() model.ClusterName {
	cluster, _, _ := strings.Cut(string(p), "/")
	return model.ClusterName(cluster)
}

func (p place) zone() string {
	_, zone, _ := strings.Cut(string(p), "/")
	return strings.ReplaceAll(zone, dot, ".")
}

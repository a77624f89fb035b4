package verdict

import (
	"net/netip"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// Target is one gateway to probe; Cluster and Gateway tell targets apart.
type Target struct {
	Cluster model.ClusterName
	Gateway string
	// Address is an IP address or a host name.
	Address   string
	Port      uint16
	SNI       string
	Locality  model.Locality
	Draining  bool
	Attention Attention
	// Via is the cluster that relays connections to the gateway, if any.
	Via model.ClusterName
}

// Point is one address of a gateway, with the results of its probes.
type Point struct {
	Cluster  model.ClusterName
	Gateway  string
	Address  netip.Addr
	Port     uint16
	Locality model.Locality
	Draining bool
	Via      model.ClusterName
	// Host is the name from which Address was resolved; empty if the gateway advertises an IP address.
	Host string
	// Probed is the time at which the last probe began; zero before the first.
	Probed time.Time
	Own
}

// Judged returns the address under which verdicts on the point are announced.
func (p Point) Judged() Address {
	return Address{Cluster: p.Cluster, Gateway: p.Gateway, IP: p.Address, Port: p.Port}
}

package lab

import (
	"fmt"
	"net/netip"
)

// MaxClusters bounds the clusters of a lab: each has a digit in its addresses.
const MaxClusters = 9

// Addresses are a cluster's networks. Pod and service networks are not routed between clusters; what is on the wide-area network is.
type Addresses struct {
	// WAN4 and WAN6 are the node's public addresses.
	WAN4, WAN6 netip.Addr
	// Host and Node are the ends of the cable between the machine and the node. It does not cross the wide-area network, so that a cut of
	// that does not blind whoever looks.
	Host, Node netip.Addr
	// Pods and Services have one prefix per family. They are the same in all clusters, which Hanse must not mind.
	Pods, Services [2]netip.Prefix
	// API is the address of the API server's own service, DNS those of the cluster's DNS server.
	API netip.Addr
	DNS [2]netip.Addr

	index int
}

// wan4 and wan6 are the networks that all clusters and the federation's nodes share.
var (
	wan4 = netip.MustParsePrefix("172.31.0.0/16")
	wan6 = netip.MustParsePrefix("fd00:31::/64")
)

// addressesOf returns the networks of the index-th site, from 1 to MaxClusters for clusters; the federation's nodes are at 10.
func addressesOf(index int) Addresses {
	a := Addresses{
		Pods:     [2]netip.Prefix{netip.MustParsePrefix("10.101.0.0/16"), netip.MustParsePrefix("fd00:101::/56")},
		Services: [2]netip.Prefix{netip.MustParsePrefix("10.111.0.0/16"), netip.MustParsePrefix("fd00:111::/112")},
		API:      netip.MustParseAddr("10.111.0.1"),
		DNS:      [2]netip.Addr{netip.MustParseAddr("10.111.0.10"), netip.MustParseAddr("fd00:111::a")},
	}
	a.place(index)
	return a
}

// workerOffset is added to a cluster's index for the addresses and cables of its second node.
const workerOffset = 100

// worker returns the networks as the cluster's second node has them.
func (a Addresses) worker() Addresses {
	a.place(a.index + workerOffset)
	return a
}

// place sets the addresses that belong to one machine.
func (a *Addresses) place(index int) {
	i := byte(index)
	a.WAN4, a.WAN6 = netip.AddrFrom4([4]byte{172, 31, 0, i}), netip.MustParseAddr(fmt.Sprintf("fd00:31::%d", index))
	a.Host, a.Node = netip.AddrFrom4([4]byte{10, 199, i, 1}), netip.AddrFrom4([4]byte{10, 199, i, 2})
	a.index = index
}

// subnets returns the n-th /24 and /64 of the pod networks.
func (a Addresses) subnets(n int) [2]netip.Prefix {
	v4, v6 := a.Pods[0].Addr().As4(), a.Pods[1].Addr().As16()
	v4[2], v6[7] = byte(n), byte(n)
	return [2]netip.Prefix{netip.PrefixFrom(netip.AddrFrom4(v4), 24), netip.PrefixFrom(netip.AddrFrom16(v6), 64)}
}

// balancer returns the n-th address pair that a cluster's load balancers may have, n from 1 to 250.
func (a Addresses) balancer(n int) [2]netip.Addr {
	return [2]netip.Addr{
		netip.AddrFrom4([4]byte{172, 31, byte(a.index), byte(n)}), netip.MustParseAddr(fmt.Sprintf("fd00:31::%d:%d", a.index, n)),
	}
}

// reservedBalancer is the number of the addresses that a Service gets only by asking.
const reservedBalancer = 250

// Reserved returns the only address that a Service can request with loadBalancerIP.
func (a Addresses) Reserved() netip.Addr { return a.balancer(reservedBalancer)[0] }

// both joins one value per family as Kubernetes' flags want it.
func both[T fmt.Stringer](pair [2]T) string { return pair[0].String() + "," + pair[1].String() }

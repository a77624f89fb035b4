package model

import (
	"slices"
	"strings"
)

// MaxRelays is the largest number of clusters in WorkloadGateway.RelayVia.
const MaxRelays = 8

// RelaySNI is the TLS server name under which a cluster's gateways accept tunnels from gateways without an inbound address.
func RelaySNI(cluster ClusterName, federation string) string {
	return "relay." + string(cluster) + "." + federation
}

// Relays returns the clusters of RelayVia.
func (g WorkloadGateway) Relays() (out []ClusterName) {
	for name := range strings.FieldsFuncSeq(g.RelayVia, func(r rune) bool { return r == ',' }) {
		out = append(out, ClusterName(name))
	}
	return out
}

// RelayAddresses returns those of a cluster's gateways that accept tunnels.
func RelayAddresses(gateways []Gateway) (out []Gateway) {
	for _, g := range gateways {
		if g.Relay {
			out = append(out, g)
		}
	}
	return out
}

// RelaysOf returns the clusters through which a cluster's gateways are reached, sorted.
func RelaysOf(gateways []Gateway) (out []ClusterName) {
	for _, g := range gateways {
		if g.Via != "" {
			out = append(out, g.Via)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

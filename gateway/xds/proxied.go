package xds

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// proxiedInput is Snapshot.Proxied.
type proxiedInput struct{}

func (proxiedInput) build(b *builder) map[netip.AddrPort]string { return b.graph.snapshot.Proxied }

// proxiedList is the table with those addresses, if there are any.
type proxiedList struct{}

func (proxiedList) build(b *builder) none {
	if hosts := use(b, proxiedInput{}); len(hosts) > 0 {
		list := slices.SortedFunc(maps.Keys(hosts), netip.AddrPort.Compare)
		b.addTable(resource.ProxiedTable, resource.Table{Proxied: list, Hosts: hosts})
	}
	return none{}
}

func proxiedGateways(b *builder, _ *snapshot.Workload, _ client) { use(b, proxiedList{}) }

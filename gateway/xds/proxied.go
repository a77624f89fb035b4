package xds

import (
	"net/netip"

	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// proxiedInput is Snapshot.Proxied.
type proxiedInput struct{}

func (proxiedInput) build(b *builder) []netip.AddrPort { return b.graph.snapshot.Proxied }

// proxiedList is the table with those addresses, if there are any.
type proxiedList struct{}

func (proxiedList) build(b *builder) none {
	if list := use(b, proxiedInput{}); len(list) > 0 {
		b.addTable(resource.ProxiedTable, resource.Table{Proxied: list})
	}
	return none{}
}

func proxiedGateways(b *builder, _ *snapshot.Workload, _ client) { use(b, proxiedList{}) }

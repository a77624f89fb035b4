package snapshot

import (
	"fmt"
	"net/netip"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
)

// own returns an egress gateway of a namespace.
func own(id, namespace string, ready, draining bool) model.Workload {
	return model.Workload{ID: id, Namespace: namespace, Address: "10.1.0." + id, InboundPort: 7721, Locality: euA,
		Egress: &model.WorkloadEgress{Bind: "::", Namespace: namespace}, Health: model.WorkloadHealth{Ready: ready, Draining: draining}}
}

// genNamespaces adds random namespaces with egress gateways of their own.
func genNamespaces(t *rapid.T, in *Inputs) {
	in.Callers = map[string][]netip.Addr{}
	for i, n := range rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"shop", "hr"}), 0, 2, rapid.ID).Draw(t, "with an egress") {
		for j := range rapid.IntRange(0, 2).Draw(t, "callers") {
			in.Callers[n] = append(in.Callers[n], netip.AddrFrom4([4]byte{10, 2, byte(i), byte(j)}))
		}
	}
	for i := range rapid.IntRange(0, 3).Draw(t, "egress gateways") {
		in.Workloads = append(in.Workloads, own(fmt.Sprint(i), rapid.SampledFrom([]string{"", "shop", "hr"}).Draw(t, "of"),
			rapid.Bool().Draw(t, "ready"), rapid.Bool().Draw(t, "draining")))
	}
}

func TestNamespacesWithAnEgressOfTheirOwn(t *testing.T) {
	pods := []netip.Addr{netip.MustParseAddr("10.2.0.1"), netip.MustParseAddr("10.2.0.2")}
	at := func(id string, healthy bool) route.Endpoint {
		return route.Endpoint{Address: "10.1.0." + id, Port: 7721, Weight: 1, Healthy: healthy}
	}
	for name, c := range map[string]struct {
		gateways []model.Workload
		want     []route.Endpoint
	}{
		"those that are ready": {[]model.Workload{own("2", "shop", true, false), own("1", "shop", true, false), own("3", "shop", false, false)},
			[]route.Endpoint{at("1", true), at("2", true)}},
		"one that drains, beside another": {[]model.Workload{own("1", "shop", true, true), own("2", "shop", true, false)}, []route.Endpoint{at("2", true)}},
		"one that drains, alone":          {[]model.Workload{own("1", "shop", true, true)}, []route.Endpoint{at("1", false)}},
		"none, though others have":        {[]model.Workload{own("1", "hr", true, false), own("2", "", true, false)}, nil},
	} {
		in := base()
		in.Workloads = c.gateways
		in.Callers = map[string][]netip.Addr{"shop": pods}
		s := Build(in)
		if len(s.Namespaces) != 1 || s.Namespaces[0].Namespace != "shop" || !reflect.DeepEqual(s.Namespaces[0].Callers, pods) ||
			!reflect.DeepEqual(s.Namespaces[0].Endpoints, c.want) {
			t.Errorf("%s: %+v", name, s.Namespaces[0])
		}
	}
}

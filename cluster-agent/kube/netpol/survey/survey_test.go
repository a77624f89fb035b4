package survey

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/calls"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/netpol"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/problems"
)

func denyEgress(name string) *networkingv1.NetworkPolicy {
	return &networkingv1.NetworkPolicy{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name},
		Spec:       networkingv1.NetworkPolicySpec{PolicyTypes: []networkingv1.PolicyType{"Egress"}},
	}
}

// shop has the client web, the service cart with a fallback behind a gateway, and the local service db.
func shop(gateway string) *snapshot.Snapshot {
	priority := func(cluster model.ClusterName, address string) route.Priority {
		endpoints := []route.Endpoint{{Address: address, Port: 443}}
		return route.Priority{Groups: []route.Group{{Cluster: cluster, Endpoints: endpoints}}}
	}
	service := func(name string, priorities ...route.Priority) *snapshot.ServicePort {
		return &snapshot.ServicePort{
			Service:     model.ServiceKey{Namespace: "shop", Name: name},
			SNI:         name,
			Assignments: []snapshot.LocalAssignment{{Assignment: route.Assignment{Priorities: priorities}}},
		}
	}
	local := priority("eu", "10.0.0.1")
	web := model.Workload{ID: "shop--web-1", Namespace: "shop", Capture: &model.WorkloadCapture{Owner: "web"}}
	return &snapshot.Snapshot{
		Cluster:        "eu",
		RemoteGateways: []netip.AddrPort{netip.AddrPortFrom(netip.MustParseAddr(gateway), 443)},
		Services:       []*snapshot.ServicePort{service("cart", local, priority("us", gateway)), service("db", local)},
		Workloads:      []*snapshot.Workload{{Workload: web}},
	}
}

func surveyOf(policy, requested string, served func() *snapshot.Snapshot) *Survey {
	web := netpol.Member{Pod: netpol.Pod{Namespace: "shop"}, Role: netpol.Sidecar, Name: "web-1", Owner: "web"}
	pair := calls.Pair{CallPair: model.CallPair{Caller: "shop/web", Service: requested}}
	return &Survey{
		Cluster:  "eu",
		Policies: fake.NewClientset(denyEgress(policy)).NetworkingV1(),
		Snapshot: served,
		Members:  func() []netpol.Member { return []netpol.Member{web} },
		Requests: func() []calls.Pair { return []calls.Pair{pair} },
	}
}

func TestOnlyClientsThatWouldFailOverAreReported(t *testing.T) {
	toCart := func(clusters ...string) []snapshot.CallRule {
		return []snapshot.CallRule{{Backends: []snapshot.Backend{{SNI: "cart", Clusters: clusters}}}}
	}
	proxied := map[netip.AddrPort]string{netip.MustParseAddrPort("192.0.2.1:443"): ""}
	for name, c := range map[string]struct {
		policy, requested string
		routesOfDB        []snapshot.CallRule
		proxied           map[netip.AddrPort]string
		denied            bool
	}{
		"default deny":             {policy: "deny", requested: "shop/cart", denied: true},
		"the chart's policy":       {policy: netpol.GatewaysPolicy, requested: "shop/cart"},
		"a local service":          {policy: "deny", requested: "shop/db"},
		"a route":                  {policy: "deny", requested: "shop/db", routesOfDB: toCart(), denied: true},
		"a route that stays local": {policy: "deny", requested: "shop/db", routesOfDB: toCart("eu")},
		"an HTTP proxy":            {policy: "deny", requested: "shop/cart", proxied: proxied},
	} {
		served := shop("192.0.2.1")
		served.Services[1].Rules = c.routesOfDB
		served.Proxied = c.proxied
		found := problems.Standalone(clock.Real{})
		s := surveyOf(c.policy, c.requested, func() *snapshot.Snapshot { return served })
		fixture.Must(0, s.pass(t.Context(), found))
		var want string
		if c.denied {
			want = "blocked by NetworkPolicy shop/deny: requests of web in namespace shop for " + c.requested +
				" cannot fail over to the gateways at 192.0.2.1:443"
		}
		if got := strings.Join(model.ProblemTexts(found.List()), "\n"); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestThePolicyFollowsTheGateways(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var served atomic.Pointer[snapshot.Snapshot]
		s := surveyOf(netpol.GatewaysPolicy, "shop/cart", served.Load)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go func() { _ = s.Run(ctx, problems.Standalone(clock.Real{})) }()
		for _, step := range []struct {
			name   string
			served *snapshot.Snapshot
			wait   time.Duration
			want   string
		}{
			{name: "a gateway", served: shop("192.0.2.1"), want: "192.0.2.1/32 443"},
			{name: "another address", served: shop("2001:db8::1"), want: "2001:db8::1/128 443"},
			{name: "an agent without state", wait: 2 * interval, want: "2001:db8::1/128 443"},
			{name: "no gateway", served: &snapshot.Snapshot{}},
		} {
			served.Store(step.served)
			time.Sleep(cmp.Or(step.wait, 2*time.Second))
			p := fixture.Must(s.Policies.NetworkPolicies("shop").Get(ctx, netpol.GatewaysPolicy, metav1.GetOptions{}))
			var got string
			for _, rule := range p.Spec.Egress {
				got += fmt.Sprint(rule.To[0].IPBlock.CIDR, " ", rule.Ports[0].Port)
			}
			if got != step.want {
				t.Errorf("%s: got %q, want %q", step.name, got, step.want)
			}
		}
	})
}

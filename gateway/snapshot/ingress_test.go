package snapshot

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

var publicGateway = model.ServiceKey{Namespace: "shop", Name: "public"}

func listenerAt(port int32, protocol, host, set string) policy.ListenerObject {
	l := policy.ListenerObject{GatewayListener: policy.GatewayListener{Name: fmt.Sprint(protocol, port, host), Port: port, Protocol: protocol, Hostname: host}, Namespaces: []string{"shop"}}
	if set != "" {
		l.Set = model.ServiceKey{Namespace: "shop", Name: set}
	}
	return l
}

func gatewayRoute(name string, hostnames ...string) *policy.RouteObject {
	return &policy.RouteObject{
		Kind: policy.KindHTTPRoute, Namespace: "shop", Name: name, Hostnames: hostnames, Rules: []policy.RouteObjectRule{{}},
		Parents: []policy.RouteParent{{ParentReference: policy.ParentReference{Kind: policy.RefGateway, Namespace: "shop", Name: "public"}}},
	}
}

func gatewayInputs(listeners []policy.ListenerObject, routes ...*policy.RouteObject) Inputs {
	return Inputs{Routes: &policy.RouteObjects{List: routes, Gateways: []*policy.GatewayObject{{Key: publicGateway, Listeners: listeners}}}}
}

// A request gets the routes that match its host, if any listener does. The snapshots of a Memory equal fresh ones, and stay as they were.
func TestLawIngressHosts(t *testing.T) {
	names := rapid.SampledFrom([]string{"a.org", "b.org", "a.b.org", "*.org", "*.b.org", "*.a.b.org"})
	rapid.Check(t, func(t *rapid.T) {
		var memory Memory
		var kept, fresh []*Snapshot
		for range 3 {
			var listeners []policy.ListenerObject
			hosts := rapid.SliceOfNDistinct(rapid.OneOf(names, rapid.Just("")), 1, 3, strings.Clone).Draw(t, "listeners")
			for _, host := range hosts {
				listeners = append(listeners, listenerAt(80, policy.ListenerHTTP, host, ""))
			}
			host := rapid.SampledFrom([]string{"org", "a.org", "b.org", "ab.org", "a.b.org", "x.y.a.b.org"}).Draw(t, "host")
			matches := func(name string) bool {
				return name == "" || name == host || name[0] == '*' && strings.HasSuffix(host, name[1:])
			}
			var routes []*policy.RouteObject
			got, want := map[string]bool{}, map[string]bool{}
			for i, own := range rapid.SliceOfN(rapid.SliceOfN(names, 0, 2), 0, 4).Draw(t, "routes") {
				if routes = append(routes, gatewayRoute(fmt.Sprint(i), own...)); slices.ContainsFunc(hosts, matches) && (len(own) == 0 || slices.ContainsFunc(own, matches)) {
					want[routes[i].Path()] = true
				}
			}
			in := gatewayInputs(listeners, routes...)
			kept, fresh = append(kept, memory.Build(in)), append(fresh, Build(in))
			if l := memory.Build(in).Ingress(publicGateway).ListenerFor(80, host); l != nil {
				for _, r := range l.HostFor(host).Rules {
					got[r.Route] = true
				}
			}
			if !reflect.DeepEqual(got, want) || !reflect.DeepEqual(kept, fresh) {
				t.Fatalf("got routes %v, want %v; equal snapshots: %t", got, want, reflect.DeepEqual(kept, fresh))
			}
		}
	})
}

func TestListenerConflicts(t *testing.T) {
	var got []string
	for _, l := range Build(gatewayInputs([]policy.ListenerObject{
		listenerAt(80, policy.ListenerHTTP, "", ""), listenerAt(80, policy.ListenerTCP, "", ""), listenerAt(443, policy.ListenerHTTPS, "a.org", ""),
		listenerAt(443, policy.ListenerTLS, "a.org", "one"), listenerAt(443, policy.ListenerHTTP, "b.org", "two"), listenerAt(443, policy.ListenerTLS, "b.org", "three"),
	})).Ingress(publicGateway).Listeners {
		got = append(got, l.Conflicted)
	}
	if want := []string{"ProtocolConflict", "ProtocolConflict", "", "HostnameConflict", "ProtocolConflict", ""}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRoutesThatDoNotAttach(t *testing.T) {
	routes := []*policy.RouteObject{gatewayRoute("twice"), gatewayRoute("host", "b.org"), gatewayRoute("namespace"), gatewayRoute("kind"), gatewayRoute("port")}
	routes[0].Parents = slices.Repeat(routes[0].Parents, 2)
	routes[2].Namespace, routes[3].Kind, routes[4].Parents[0].Port = "bank", policy.KindTCPRoute, 81
	in := gatewayInputs([]policy.ListenerObject{listenerAt(80, policy.ListenerHTTP, "a.org", "")}, routes...)
	in.Policies = &policy.Enforced{HTTPRoutes: []policy.HTTPRoute{{Name: "document", Spec: policy.HTTPRouteSpec{
		ParentRefs: []policy.ParentReference{routes[0].Parents[0].ParentReference}, Rules: []policy.HTTPRouteRule{{}},
	}}}}
	s := Build(in)
	for i, want := range []string{"", "NoMatchingListenerHostname", "NotAllowedByListeners", "NotAllowedByListeners", "NoMatchingParent"} {
		if got := s.Routes[i].Parents[0].Rejection; got != want {
			t.Errorf("%s: got %q, want %q", routes[i].Name, got, want)
		}
	}
	if l := s.Ingress(publicGateway).Listeners[0]; l.Attached != 1 || len(l.Hosts[0].Rules) != 1 || !strings.Contains(fmt.Sprint(s.Problems), "has not opted in") {
		t.Errorf("%d routes are attached with the rules %v; problems: %v", l.Attached, l.Hosts[0].Rules, s.Problems)
	}
}

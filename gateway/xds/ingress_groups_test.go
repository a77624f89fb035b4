package xds

import (
	"fmt"
	"testing"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

func underWildcard(host, annotations string) string {
	return ingressObject(host, annotations, "tls: [{hosts: ['*.example'], secretName: site}]", "Prefix / cart")
}

func (e *edge) secureChains() []*listenerv3.FilterChain {
	var l listenerv3.Listener
	set := generate(e.T, snapshot.Build(e.in), "edge")
	suite.Must(e.T, find(set[resource.ListenerType], fmt.Sprint(resource.IngressPrefix, e.secure)).Body.UnmarshalTo(&l))
	return l.GetFilterChains()
}

func TestTheHostsOfAGroupShareAFilterChain(t *testing.T) {
	e := startEdge(t, gatewayWith("", plainListener))
	for _, annotations := range []string{"auth-tls-secret: clients", ""} {
		e.serveIngresses(underWildcard("a.example", annotations))
		before := e.secureChains()
		e.serveIngresses(underWildcard("shop.example", annotations), underWildcard("a.example", annotations))
		if after := e.secureChains(); len(after) != 1 || !proto.Equal(before[0], after[0]) {
			t.Fatalf("with annotations %q, a new host changes the filter chains", annotations)
		}
	}
	e.want(e.get, visit{sni: "A.example", host: "shop.example"}, "200 cart")
	e.want(e.get, visit{sni: "unrouted.example"}, "closed")

	e.serveIngresses(underWildcard("shop.example", "auth-tls-secret: clients"), underWildcard("a.example", ""))
	e.want(e.get, visit{sni: "a.example", host: "shop.example"}, "421")
	e.want(e.get, visit{sni: "shop.example"}, "closed")
	e.want(e.getAs(e.ca), visit{}, "cart")
}

func TestAGroupLeavesTheOtherChainsOfItsPort(t *testing.T) {
	e := startEdge(t, gatewayWith("", plainListener))
	const ownTLS = "tls: [{secretName: site}]"
	e.serveIngresses(underWildcard("a.example", ""),
		ingressObject("*.org", "", ownTLS, "Prefix / cart"),
		ingressObject("*.b.org", "", ownTLS, "Prefix / next"),
		ingressObject("a.b.org", "", ownTLS, "Prefix / cart"))
	g := *e.in.Routes.Gateways[0]
	g.Clients.TrustedAddresses = []string{"127.0.0.2"}
	g.Documents = true
	fallback := policy.ListenerObject{GatewayListener: g.Listeners[1].GatewayListener}
	fallback.Name = "default"
	fallback.Hostname = ""
	raw := fallback
	raw.Name = "raw"
	raw.Hostname = "raw.org"
	raw.Protocol = policy.ListenerTLS
	g.Listeners = append(g.Listeners, fallback, raw)
	e.in.Routes = &policy.RouteObjects{Gateways: []*policy.GatewayObject{&g}, List: e.in.Routes.List}
	e.apply(edgeRoute("TLSRoute", "raw", "raw",
		"hostnames: [raw.org], rules: [{backendRefs: [{name: next, port: 81}]}]"))
	for sni, want := range map[string]string{
		"a.org": "200 cart", "c.b.org": "200 next", "a.b.org": "200 cart", "b.example": "404", "raw.org": "200 next",
	} {
		e.want(e.get, visit{sni: sni}, want)
	}
	// A client sends no server name for an IP address.
	e.want(e.get, visit{sni: "127.0.0.1"}, "404")
	// Only a trusted peer can state the scheme.
	plain := []string{"X-Forwarded-Proto: http", "X-Forwarded-For: 192.0.2.1"}
	e.want(e.get, visit{sni: "a.example", headers: plain, from: "127.0.0.2"}, "308")
	e.want(e.get, visit{sni: "a.example", headers: plain}, "200 cart")

	e.apply(edgePolicy("AuthorizationPolicy",
		"action: Deny, rules: [{from: [{addresses: [127.0.0.0/30], notAddresses: [127.0.0.3]}]}]"))
	for i, want := range []string{"closed", "closed", "200 next", "200 next"} {
		e.want(e.get, visit{sni: "raw.org", from: fmt.Sprint("127.0.0.", i+1)}, want)
	}
}

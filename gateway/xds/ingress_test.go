package xds

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/textproto"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

func TestIngressRoutes(t *testing.T) {
	e := startEdge(t,
		gatewayWith("", plainListener, httpsListener("all", "*.example", "site"), httpsListener("admin", "admin.example", "site"), httpsListener("new", "new.example", "missing")),
		edgeRoute("HTTPRoute", "redirect", "http", "rules: [{filters: [{type: RequestRedirect, requestRedirect: {scheme: https, statusCode: 301}}]}]"),
		edgeRoute("HTTPRoute", "acme", "http", "hostnames: [shop.example], rules: [{matches: [{path: {type: Exact, value: /.well-known/acme-challenge/x}}], backendRefs: [{name: next, port: 81}]}]"),
		edgeRoute("HTTPRoute", "site", "all", `rules: [{backendRefs: [{name: cart, port: 80}]},
			{matches: [{path: {type: RegularExpression, value: '/api(/|$)(.*)'}}], backendRefs: [{name: cart, port: 80}],
			 filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: '/\2'}}}]},
			{matches: [{path: {value: /gone}}], backendRefs: [{name: gone, port: 80}]},
			{matches: [{path: {type: RegularExpression, value: '/v4/advisory/[0-9a-z-]{36}/clone'}}, {path: {type: RegularExpression, value: '/a%2Fb'}}], backendRefs: [{name: next, port: 80}]}]`),
	)
	const shop = "shop.example"
	e.want(e.get, visit{sni: shop, host: "SHOP.example.:443"}, "200 cart")
	e.want(e.get, visit{path: "/x?y"}, "301 https://shop.example/x?y")
	e.want(e.get, visit{path: "/.well-known/acme-challenge/x"}, "200 next")
	e.want(e.get, visit{sni: shop, host: "blog.example"}, "200 cart")
	e.want(e.get, visit{sni: shop, host: "admin.example"}, "421")
	e.want(e.get, visit{sni: shop, host: "other.test"}, "404 hanse: no route")
	e.want(e.get, visit{sni: "admin.example"}, "404 hanse: no route")
	e.want(e.get, visit{sni: shop, path: "/x/../gone"}, "503 hanse: the route's backend")
	e.want(e.get, visit{sni: shop, path: "/api/headers?x"}, "X-Forwarded-Proto: https")
	e.want(e.get, visit{sni: shop, path: "/a%2Fb"}, "200 next")
	e.want(e.get, visit{sni: shop, path: "/v4/advisory/" + strings.Repeat("a", 36) + "/clone"}, "200 next")
	e.want(e.get, visit{sni: shop, headers: []string{"Cookie: " + strings.Repeat("a", edgeHeadersKB<<10)}}, "431")
	e.want(e.get, visit{sni: "new.example"}, "closed")
	e.renew("shop/missing")
	e.apply("{kind: TrafficPolicy, name: small, spec: {target: {namespaces: [shop], services: [cart]}, body: {maxBytes: 1024}}}")
	e.want(e.get, visit{sni: "new.example"}, "404")
	e.want(e.get, visit{sni: shop, headers: []string{"Content-Length: 2000", "", strings.Repeat("a", 1996)}}, "413")
}

func TestIngressFollowsOnlyRollouts(t *testing.T) {
	split := func(rule string) string {
		return "{kind: HTTPRoute, name: split, spec: {parentRefs: [{kind: Service, namespace: shop, name: cart}], rules: [{name: " + rule +
			", backendRefs: [{name: cart, weight: 0}, {name: next, weight: 100}]}]}}"
	}
	e := startEdge(t, gatewayWith("", plainListener), toCart, split("other"))
	e.want(e.get, visit{}, "200 cart")
	e.in.Workloads = slices.Delete(slices.Clone(e.in.Workloads), 1, 2) // The old version stops.
	e.apply(split("hanse-rollout"))
	e.want(e.get, visit{}, "200 next")
}

func TestIngressTrustsOnlyItsBalancers(t *testing.T) {
	e := startEdge(t, gatewayWith("clients: {trustedAddresses: [127.0.0.2]}", plainListener), toCart)
	forged := []string{
		"X-Forwarded-Client-Cert: forged", "X_Forwarded_Client_Cert: forged", "X-Forwarded_For: forged", "X-Real-IP: forged", "X-Hanse-Principal: forged", "X-Envoy-Original-Host: forged",
		"X-Forwarded-For: 198.51.100.9, 192.0.2.1", "X-Forwarded-Proto: https", "Api_key: kept",
	}
	got := e.want(e.get, visit{path: "/headers", from: "127.0.0.2", headers: forged}, "X-Forwarded-For: 192.0.2.1\r", "Proto: https\r", "kept")
	direct := visit{path: "/headers", from: "127.0.0.3", headers: append(forged, "Forwarded: for=forged", "X-Forwarded-Host: forged")}
	if got += e.want(e.get, direct, "X-Forwarded-For: 127.0.0.3\r", "Proto: http\r", "kept"); strings.Contains(got, "forged") {
		t.Errorf("the application got a forged header:\n%s", got)
	}
	for list, client := range map[string]string{
		"\xff, 192.0.2.1:5555": "192.0.2.1", "::ffff:192.0.2.1": "192.0.2.1", "192.0.2.9,[2001:db8::1]:80": "2001:db8::1", "2001:db8::1": "2001:db8::1", "192.0.2.1, 127.0.0.2": "192.0.2.1",
	} {
		e.want(e.get, visit{path: "/headers", from: "127.0.0.2", headers: []string{"X-Forwarded-For: " + list}}, "For: "+client+"\r")
	}
	e.apply(edgePolicy("AuthorizationPolicy", "action: Deny, rules: [{to: [{headers: [{name: x-real-ip, values: [192.0.2.1]}]}]}]"))
	e.want(e.get, visit{from: "127.0.0.2", headers: forged}, "403")
}

func TestIngressProxyProtocol(t *testing.T) {
	e := startEdge(t, toCart, edgeRoute("TCPRoute", "db", "", "rules: [{backendRefs: [{name: cart, port: 5432}]}]"),
		gatewayWith("clients: {trustedAddresses: [127.0.0.2], proxyProtocol: true}", plainListener, httpsListener("https", "", "site"), "{name: db, protocol: TCP, port: $RAW}"))
	for _, sni := range []string{"", "shop.example"} {
		e.want(e.get, visit{sni: sni, path: "/headers", from: "127.0.0.2", proxied: "192.0.2.1", headers: []string{"X-Forwarded-For: 198.51.100.9"}}, "For: 192.0.2.1\r")
		e.want(e.get, visit{sni: sni, path: "/headers", from: "127.0.0.3"}, "For: 127.0.0.3\r")
		e.want(e.get, visit{sni: sni, from: "127.0.0.3", proxied: "192.0.2.1"}, "closed")
	}
	e.want(e.greeting, visit{port: e.raw, from: "127.0.0.2", proxied: "192.0.2.1"}, "banner")
}

func TestIngressPolicies(t *testing.T) {
	e := startEdge(t, toCart, edgeRoute("TCPRoute", "db", "", "rules: [{backendRefs: [{name: cart, port: 5432}]}]"),
		edgeRoute("TLSRoute", "db", "", "hostnames: [db.example], rules: [{backendRefs: [{name: cart, port: 5432}]}]"),
		gatewayWith("clients: {trustedAddresses: [127.0.0.2]}", plainListener, "{name: db, protocol: TCP, port: $RAW}", "{name: tls, protocol: TLS, port: $SECURE, tls: {certificateRefs: [{name: site}]}}"),
		edgePolicy("AuthorizationPolicy", "action: Allow, rules: [{from: [{addresses: [127.0.1.0/24], notAddresses: [127.0.1.7]}]}]"))
	behind := func(client string) visit {
		return visit{from: "127.0.0.2", headers: []string{"X-Forwarded-For: " + client}}
	}
	for client, want := range map[string][2]string{"127.0.1.1": {"200 cart", "banner"}, "127.0.1.7": {"403", "closed"}, "127.0.2.1": {"403", "closed"}} {
		e.want(e.get, visit{from: client, headers: []string{"X-Forwarded-For: 127.0.1.1"}}, want[0])
		e.want(e.get, behind(client), want[0])
		e.want(e.greeting, visit{from: client, port: e.raw}, want[1])
		e.want(e.greeting, visit{from: client, sni: "db.example"}, want[1])
	}
	e.want(e.greeting, visit{from: "127.0.1.1", sni: "other.example"}, "closed")

	issuer := newTokenIssuer(t, "https://login.example", "one")
	e.keys = map[string]string{"login": issuer.keys()}
	e.apply("{kind: JWTProvider, name: login, spec: {issuer: 'https://login.example', audiences: [shop], jwksUrl: 'https://login.example/keys'}}",
		edgePolicy("AuthorizationPolicy", "action: Deny, rules: [{to: [{headers: [{name: host, values: [admin.example]}]}], notTokens: [{provider: login}]}]"))
	e.want(e.get, visit{}, "200 cart")
	e.want(e.get, visit{host: "ADMIN.example.:80"}, "403")
	e.want(e.get, visit{host: "admin.example", headers: []string{"Authorization: Bearer " + issuer.token(nil)}}, "200 cart")
	e.want(e.get, visit{host: "admin.example", headers: []string{"Authorization: Bearer " + issuer.token(map[string]any{"exp": 1})}}, "401")

	e.apply(edgePolicy("RateLimit", "limits: [{per: Caller, requests: 1, every: 1h}]"))
	e.want(e.get, behind("192.0.2.1"), "429")
	var statuses []string
	for _, client := range []string{"192.0.2.2", "192.0.2.2", "2001:db8::1", "2001:db8::2"} {
		statuses = append(statuses, e.get(behind(client))[:3])
	}
	if got := fmt.Sprint(statuses); got != "[200 429 200 429]" {
		t.Errorf("the first two requests of two clients got %s", got)
	}
}

// Envoy closes the connections of a changed filter chain only after its drain time, so the test also compares the chain.
func TestIngressChangesKeepWebsockets(t *testing.T) {
	first := httpsListener("shop", "shop.example", "site")
	e := startEdge(t, gatewayWith("", first), toCart)
	ownPart := func() *listenerv3.Listener {
		set := e.envoy.Adapted()
		var l listenerv3.Listener
		err := find(set[resource.ListenerType], fmt.Sprint(resource.IngressPrefix, e.secure)).Body.UnmarshalTo(&l)
		if err != nil {
			t.Fatal(err)
		}
		l.FilterChains = slices.DeleteFunc(l.FilterChains, func(c *listenerv3.FilterChain) bool { return c.GetName() != "shop.example" })
		return &l
	}
	e.want(e.get, visit{sni: "shop.example"}, "200 cart")
	before, socket := ownPart(), visit{sni: "shop.example", headers: []string{"Connection: Upgrade", "Upgrade: websocket"}}
	conn, err := e.dial(socket)
	if err != nil {
		t.Fatal(err)
	}
	response, err := socket.send(conn)
	if err != nil || response.StatusCode != http.StatusSwitchingProtocols {
		t.Fatalf("upgrade: %v, %v", response, err)
	}
	defer func() { _ = response.Body.Close() }()
	e.renew("shop/site")
	e.apply(gatewayWith("", httpsListener("other", "", "site"), plainListener, first), strings.Replace(toCart, "{name: cart, port", "{name: next, port", 1),
		edgePolicy("RateLimit", "limits: [{per: Workload, requests: 1000, every: 1s}]"))
	e.want(e.get, visit{sni: "other.example"}, "200 next")
	_, _ = io.WriteString(conn, "still\n")
	if line, err := bufio.NewReader(conn).ReadString('\n'); line != "echo still\n" || !proto.Equal(before, ownPart()) {
		t.Errorf("the websocket got %q, %v; its listener is unchanged: %t", line, err, proto.Equal(before, ownPart()))
	}
}

func TestIngressRetriesOnlySafeMethods(t *testing.T) {
	e := startEdge(t, gatewayWith("", plainListener), toCart)
	// The application breaks the connection at each first attempt.
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(conf.AttemptHeader) == "1" {
			panic(http.ErrAbortHandler)
		}
		_, _ = io.WriteString(w, "retried"+r.Header.Get(retryOnHeader)+".")
	}))
	defer app.Close()
	e.in.Workloads = slices.Clone(e.in.Workloads)
	e.in.Workloads[1].Ports = []model.WorkloadPort{{Port: httpPort(80), Target: app.Listener.Addr().String()}}
	e.apply(edgeRoute("HTTPRoute", "once", "", "rules: [{matches: [{path: {value: /once}}], retry: {attempts: 0}, backendRefs: [{name: cart, port: 80}]}]"))
	eventually(t, "the routes", e.envoy.Settled)
	e.want(e.get, visit{}, "200 retried.")
	e.want(e.get, visit{path: "/once"}, "503")
	eventually(t, "a POST", expect(http.DefaultClient, "POST", "http://"+loopback(e.plain), 503, ""))
}

// A browser that opens a websocket over HTTP/2 sends a version, but no key.
func TestWebsocketsOverHTTP2GetAKey(t *testing.T) {
	e := startEdge(t, gatewayWith("", plainListener), toCart)
	e.want(e.get, visit{}, "200 cart")
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	for want, header := range map[string]http.Header{
		`^$`:                    {},
		`^[A-Za-z0-9+/]{22}==$`: {"Sec-Websocket-Version": {"13"}},
		`^own$`:                 {"Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {"own"}},
	} {
		response, err := transport.RoundTrip(&http.Request{URL: &url.URL{Scheme: "http", Host: loopback(e.plain), Path: "/headers"}, Header: header})
		if err != nil {
			t.Fatal(err)
		}
		received, _ := textproto.NewReader(bufio.NewReader(response.Body)).ReadMIMEHeader()
		if _ = response.Body.Close(); !regexp.MustCompile(want).MatchString(strings.Join(received["Sec-Websocket-Key"], ",")) {
			t.Errorf("for %v, the server received %v", header, received)
		}
	}
}

func TestAnotherListenersHostIsMisdirected(t *testing.T) {
	e := startEdge(t, gatewayWith("", plainListener))
	e.want(e.get, visit{}, "404")
	for _, others := range []int{manyListeners, manyListeners + 1} {
		ingresses := []string{ingressObject("shop.test", "", "tls: [{secretName: site}]", "Prefix / cart")}
		for n := range others {
			ingresses = append(ingresses, underWildcard(numberedHost(n), ""))
		}
		e.serveIngresses(ingresses...)
		last := numberedHost(others - 1)
		e.want(e.get, visit{sni: last}, "200 cart")
		e.want(e.get, visit{sni: "shop.test"}, "200 cart")
		e.want(e.get, visit{sni: "shop.test", host: last}, "421")
		// Only the response for a host that no listener has differs.
		unknown := "404"
		if others > manyListeners {
			unknown = "421"
		}
		e.want(e.get, visit{sni: "shop.test", host: "nobody.test"}, unknown)
	}
}

func numberedHost(n int) string { return fmt.Sprintf("h%d.example", n) }

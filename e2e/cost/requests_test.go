//go:build e2e

package cost

import (
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/bare"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// countedRequests is the number of requests that a connection carries by default, so that a count includes their share of a handshake.
const countedRequests = 1000

// requestLab is two sites with a gateway each, whose services all lead to one application.
type requestLab struct {
	trial
	app    string
	client *local.Workload
}

// TestRequests counts the instructions of a request in all Envoys on its path.
func TestRequests(t *testing.T) {
	compare(t, func(t trial) {
		l := newRequestLab(t)
		l.serve("near", "near", false)
		l.serve("both", "near", true)
		l.serve("both", "far", true)
		l.serve("far", "far", true)
		l.call("near", "both", "far")
		ingress := l.startIngress("both")
		bareClient, bareServer := l.restartCounted(l.staticConfigs("client", "near-near", "both-near", "gateway-far", "far-far", "ingress"))
		for _, path := range []struct {
			row, address string
			envoys       []string
		}{
			{"Instructions of a request to a local service, times two bare Envoys", l.upstream("near"), []string{"client", "near-near"}},
			{"… to a service in several clusters", l.upstream("both"), []string{"client", "both-near"}},
			{"… through a gateway", l.upstream("far"), []string{"client", "gateway-far", "far-far"}},
		} {
			t.record(path.row, "%.2f", l.perRequest(path.address, path.envoys...)/(bareClient+bareServer))
		}
		t.record("… at an ingress, times the first bare Envoy", "%.2f", l.perRequest(ingress, "ingress")/bareClient)
	})
}

// TestRequestsAmongTrustDomains gives the client's Envoy a certificate of the last trust domain.
func TestRequestsAmongTrustDomains(t *testing.T) {
	compare(t, func(t trial) {
		l := newRequestLab(t)
		l.serve("open", "near", true)
		l.serve("guarded", "near", true)
		l.call("open", "guarded")
		id := "spiffe://" + foreignDomain(trustDomains) + "/ns/shop/sa/web"
		cert, key := t.trustForeignDomains().Issue(fixture.Leaf(id)).PEM()
		t.must(os.WriteFile(t.Dir+"/svid.pem", cert, 0o600), os.WriteFile(t.Dir+"/key.pem", key, 0o600))
		t.applyAndWait(fmt.Sprintf("{kind: AuthorizationPolicy, name: guarded, spec: {target: {namespaces: [shop], services: [guarded]}, action: Allow, "+
			"rules: [{from: [{namespaces: [shop]}]}, {from: [{identities: [%q]}]}]}}", id))
		configs := l.staticConfigs("open-near", "guarded-near")
		configs["client"] = t.staticConfig("client", t.Dir)
		bareClient, bareServer := l.restartCounted(configs)
		t.record("Instructions of a request from the last of 1,000 trust domains, times two bare Envoys", "%.2f",
			l.perRequest(l.upstream("open"), "client", "open-near")/(bareClient+bareServer))
		t.record("… that an AuthorizationPolicy allows", "%.2f", l.perRequest(l.upstream("guarded"), "client", "guarded-near")/(bareClient+bareServer))
	})
}

func newRequestLab(t trial) *requestLab {
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Server", "app")
		_, _ = io.WriteString(w, strings.Repeat("x", 1024))
	}))
	t.Cleanup(app.Close)
	t.startExporting()
	t.joinWithGateway("near")
	t.joinWithGateway("far")
	return &requestLab{trial: t, app: app.Listener.Addr().String()}
}

// serve starts the proxy SERVICE-SITE.
func (l *requestLab) serve(service, site string, export bool) {
	l.startSidecar(&local.Workload{Name: service + "-" + site, Site: site, Service: service, Export: export})
}

// call starts the proxy "client", and waits until some services respond to it.
func (l *requestLab) call(services ...string) {
	l.client = &local.Workload{Name: "client", Site: "near", Upstreams: map[string]string{}}
	for _, service := range services {
		l.client.Upstreams[service+".shop:http"] = l.Ports.Address()
	}
	l.startSidecar(l.client)
	for _, service := range services {
		l.awaitResponse(l.upstream(service))
	}
}

func (l *requestLab) upstream(service string) string { return l.client.Upstreams[service+".shop:http"] }

func (l *requestLab) startSidecar(w *local.Workload) {
	var err error
	l.Define(w).HTTP = l.app
	w.Token, err = suite.ProxyToken(l.Context(), l.Federation, w.Site, w.Service, false)
	l.must(err, l.StartWorkloadProxy(w), l.Await(l.Context(), w.Name, w.Health))
}

// startIngress starts the proxy "ingress" with one route to a service, and returns its address.
func (l *requestLab) startIngress(service string) string {
	address, health := l.Ports.Address(), l.Ports.Address()
	_, port, _ := net.SplitHostPort(address)
	l.applyAndWait(fmt.Sprintf(`{kind: Gateway, name: public, spec: {namespace: shop, listeners: [{name: http, protocol: HTTP, port: %s}]}}
---
{kind: HTTPRoute, name: all, spec: {parentRefs: [{kind: Gateway, namespace: shop, name: public}], rules: [{backendRefs: [{name: %s, port: 8080}]}]}}`, port, service))
	l.must(l.StartIngress(l.Context(), l.NewSite("near"), "ingress", health, "shop/public"))
	l.awaitResponse(address)
	return address
}

func (l *requestLab) request(address string) error {
	_, err := suite.Get(l.Context(), http.DefaultClient, "http://"+address+"/")
	return err
}

func (l *requestLab) awaitResponse(address string) {
	suite.Eventually(l.T, "a response from "+address, func() error { return l.request(address) })
}

func (l *requestLab) staticConfigs(proxies ...string) map[string]string {
	configs := map[string]string{}
	for _, proxy := range proxies {
		configs[proxy] = l.staticConfig(proxy, l.Data(proxy))
	}
	return configs
}

// restartCounted replaces the federation with Envoys under callgrind, at the same addresses. It returns the instructions of a request in two bare ones.
func (l *requestLab) restartCounted(configs map[string]string) (client, server float64) {
	l.Processes.KillLeft()
	front, back, credentials := l.Ports.Address(), l.Ports.Address(), l.Data("bare.pem")
	l.must(os.WriteFile(credentials, bare.Credentials(), 0o600))
	configs["bare-client"], configs["bare-server"] = bare.Client(front, back, credentials), bare.Server(back, l.app, credentials)
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		// Envoy would wait for a reader of the pipe, and now creates a file instead.
		l.must(os.RemoveAll(l.Data(name) + "/reports.pipe"))
		l.startCounted(name, configs[name])
	}
	for name := range configs {
		l.awaitWorkers(name)
	}
	// On a busy machine, the first request can outlast the bare Envoys' timeout while callgrind translates their code.
	l.awaitResponse(front)
	each := l.countRequests(front, countedRequests/5, "bare-client", "bare-server")
	return each[0], each[1]
}

func (l *requestLab) perRequest(address string, envoys ...string) (sum float64) {
	for _, n := range l.countRequests(address, countedRequests, envoys...) {
		sum += n
	}
	return sum
}

// countRequests returns the instructions that each Envoy spends on one of n requests, which come one after the other.
func (l *requestLab) countRequests(address string, n int, envoys ...string) []float64 {
	const warmUp = 30
	send := func(n int) {
		for range n {
			l.must(l.request(address))
		}
	}
	send(warmUp)
	each := make([]float64, len(envoys))
	for i, name := range envoys {
		each[i] = l.instructions(name)
	}
	send(n)
	for i, name := range envoys {
		each[i] = (l.instructions(name) - each[i]) / float64(n)
		l.Logf("%s: %.0f instructions", name, each[i])
		l.must(suite.Expect(each[i] > 1000, "the requests did not pass %s", name))
	}
	return each
}

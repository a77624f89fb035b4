//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/kube/caller"
	"github.com/hanse-mesh/hanse/e2e/scenario"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

// Every kind of guard holds at the sidecars of VMs and at an ingress. Where a route escapes it, apply, check and explain say so.
func TestGuardsOnEveryPath(t *testing.T) {
	scenario.Guards(t, processSite{suite.Small(t, suite.Federation(t, "paths.test")), caller.New()})
}

// processSite is a scenario.Site whose only client is this process.
type processSite struct {
	*local.Small
	caller *caller.Caller
}

const pathRoutes = `{kind: Gateway, name: public, spec: {namespace: shop, listeners: [{name: http, protocol: HTTP, port: %d}]}}
---
{kind: HTTPRoute, name: public, spec: {parentRefs: [{kind: Gateway, namespace: shop, name: public}], rules: [{backendRefs: [{name: judge, port: 8080}]}]}}
---
{kind: HTTPRoute, name: routed, spec: {parentRefs: [{kind: Service, namespace: shop, name: routed}], rules: [{backendRefs: [{name: far}]}]}}
---
{kind: HTTPRoute, name: escaping, spec: {parentRefs: [{kind: Service, namespace: shop, name: escaping}], rules: [{backendRefs: [{name: judge}]}]}}`

func (p processSite) Deploy(t *testing.T) (string, []scenario.Entry) {
	p.Processes.Kill(p.Web.Name)
	p.Web.OpenHTTP = p.Ports.Address()
	_, err := p.Hanse("proxy", "drain", "--data-dir", p.Data(p.CartEU.Name))
	suite.Must(t, err, p.StartWorkloadProxy(p.Web))
	for service, site := range map[string]string{"near": "eu", "far": "us", "routed": "eu", "escaping": "eu", "judge": "eu"} {
		suite.Must(t, p.RaiseWorkloads(t.Context(), p.Define(&local.Workload{Name: service, Site: site, Namespace: "shop", Service: service, Export: true})))
	}
	port := p.Ports.Port()
	suite.Must(t, p.Apply(t.Context(), fmt.Sprintf(pathRoutes, port)), p.StartIngress(t.Context(), p.EU, "edge", p.Ports.Address(), "shop/public"))
	sidecar := func(name, service, gap string) scenario.Entry {
		return scenario.Entry{Name: name, Address: p.Web.OpenHTTP, Host: service + ".shop", Service: service, Proxies: 1, Gap: gap}
	}
	return "shop", []scenario.Entry{
		sidecar("the same cluster", "near", ""),
		sidecar("another cluster", "far", ""),
		sidecar("failover to another cluster", "cart", ""),
		sidecar("a route to a guarded service", "routed", ""),
		sidecar("a route to an unguarded service", "escaping", "policy-escaped"),
		{Name: "an ingress", Address: fmt.Sprint("127.0.0.1:", port), Proxies: 1},
	}
}

func (processSite) KeySources(string) []string {
	return []string{"near.shop.svc.clusterset.local:8080", "far.shop.svc.cluster.local:8080"}
}

func (p processSite) Send(_ string, requests []caller.Call) ([]caller.Outcome, error) {
	return p.caller.Make(context.Background(), requests), nil
}

func (p processSite) Enforce(t *testing.T, kind, name, target, spec string) (string, func()) {
	target = strings.Replace(target, "services:", "ports: [http], services:", 1) // They have a TCP port, too.
	apply := exec.CommandContext(t.Context(), p.Config.Hanse, "apply", "--yes", "-f", "-")
	apply.Env = append(environment(t), "HANSE_OPERATOR_TOKEN_FILE="+p.OperatorTokenFile())
	apply.Stdin = strings.NewReader(fmt.Sprintf("{kind: %s, name: %s, spec: {target: {namespaces: [shop], %s}, %s}}", kind, name, target, spec))
	told, err := apply.CombinedOutput()
	suite.Must(t, suite.Expect(err == nil, "%w: %s", err, told))
	if strings.Contains(target, "escaping") {
		suite.Eventually(t, "explain names the gap", func() error {
			out, err := p.Hanse("explain", "eu/web-eu", "shop/escaping", "-o", "json")
			return suite.Expect(strings.Contains(out, "applies to shop/escaping, but not to shop/judge"), "%w: %s", err, out)
		})
	}
	return string(told), func() {
		_, err := p.Hanse("delete", "--yes", kind+"/"+name)
		suite.Must(t, err)
	}
}

func (p processSite) Hanse(args ...string) (string, error) {
	return p.Run(context.Background(), args...)
}

func (p processSite) ReplaceAgents(t *testing.T) {
	for _, s := range []*local.Site{p.EU, p.US} {
		p.Processes.Kill(s.AgentName())
		suite.Must(t, p.StartAgent(s, ""), p.Await(t.Context(), s.AgentName(), s.Health))
	}
}

package snapshot

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

func TestADocumentKeepsTheTLSOfAnExportedBackend(t *testing.T) {
	in := withFlagger()
	in.Routes.List = nil
	in.Routes.BackendTLS = []policy.BackendTLS{{Service: inShop("web"), Hostname: "web.example"}}
	g := in.Routes.Gateways[0]
	g.Documents = true
	route := fixture.Must(policy.ParseDocuments("f", []byte(`{kind: HTTPRoute, name: a, spec: {
  parentRefs: [{kind: Gateway, namespace: `+g.Key.Namespace+`, name: `+g.Key.Name+`}],
  rules: [{backendRefs: [{namespace: shop, name: web, port: 80}]}]}}`)))
	in.Policies = new(policy.NewSet(route...).Enforced())
	if to := Build(in).Ingresses[0].Listeners[0].Hosts[0].Rules[0].Backends[0]; to.TLS == nil {
		t.Errorf("%+v gets plain text", to)
	}
}

// Without a gateway to enforce it, a policy closes the pods without a sidecar, unless it only requires mTLS.
func TestRequiringMTLSNeedsNoGateway(t *testing.T) {
	for from, closed := range map[string]bool{
		"anonymous: true": false, "anonymous: false": true, "namespaces: [a]": true,
	} {
		in := withFlagger()
		withoutFailover("web", false)(&in)
		in.Imports = nil
		w := pod("w1", port(80, "http", model.ProtocolHTTP))
		w.Service = inShop("web")
		w.Export = false
		in.Pods = []model.ServicePods{{Service: w.Service, Workloads: []model.Workload{w}}}
		deny := fixture.Must(policy.ParseDocuments("f", []byte(`{kind: AuthorizationPolicy, name: a, spec: {
  target: {namespaces: [shop]}, action: Deny, rules: [{from: [{`+from+`}]}]}}`)))
		in.Policies = new(policy.NewSet(deny...).Enforced())
		if got := fmt.Sprint(Build(in).Problems); strings.Contains(got, "they get no requests") != closed {
			t.Errorf("%s: %s", from, got)
		}
	}
}

package snapshot

import (
	"testing"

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

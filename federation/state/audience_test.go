package state

import (
	"fmt"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

var devCluster = model.Cluster{Name: "dev", ExportNamespaces: []string{"shop"}, Labels: map[string]string{"env": "dev"}}

func TestWhenAClusterGetsAnotherNamespacesPolicy(t *testing.T) {
	rule := func(kind, to, namespace string) PutPolicy {
		return putOf(kind, "x", fmt.Sprintf(`{"from":["*"],"to":[%q],"namespaces":[%q]}`, to, namespace))
	}
	external := func(client string) PutPolicy {
		return putOf("ExternalService", "x", `{"namespace":"bank","from":[`+client+`]}`)
	}
	everything := rule("ExportRule", "*", "*")
	route := putOf("TCPRoute", "x", `{"parentRefs":[{"namespace":"bank"}],
		"rules":[{"backendRefs":[{"namespace":"shop"}]}]}`)
	for name, c := range map[string]struct {
		beside []PutPolicy
		local  []string
		want   bool
	}{
		"by default":            {},
		"a local workload":      {local: []string{"bank"}, want: true},
		"exported to it":        {beside: []PutPolicy{rule("ExportRule", "env=dev", "bank")}, want: true},
		"exported to others":    {beside: []PutPolicy{rule("ExportRule", "env=prod", "bank")}},
		"all is exported":       {beside: []PutPolicy{everything}, want: true},
		"not imported":          {beside: []PutPolicy{everything, rule("ImportRule", "dev", "shop")}},
		"imported":              {beside: []PutPolicy{everything, rule("ImportRule", "dev", "bank")}, want: true},
		"external, for it":      {beside: []PutPolicy{external(`{"namespaces":["shop"]}`)}, want: true},
		"external, for bank":    {beside: []PutPolicy{external(`{"namespaces":["bank"]}`)}},
		"external, for eu":      {beside: []PutPolicy{external(`{"clusters":["eu"]}`)}},
		"routed to its service": {beside: []PutPolicy{route}, want: true},
	} {
		s := founded()
		mustApply(t, s, putOf("TrafficPolicy", "bank", `{"target":{"namespaces":["bank"]}}`))
		mustApply(t, s, ApplyPolicies{Put: c.beside})
		v := s.View()
		if v.AudienceOf(devCluster, c.local).Gets(v, model.Ref{Kind: "TrafficPolicy", Name: "bank"}) != c.want {
			t.Errorf("%s: want %t", name, c.want)
		}
		changes, _ := v.Changes(2)
		for _, change := range changes {
			if !AudienceDependsOn(change) {
				t.Errorf("%s: sessions would miss the change of %s", name, change.Ref)
			}
		}
	}
}

func TestWhichPoliciesAClusterGets(t *testing.T) {
	const bank = `{"target":{"namespaces":["bank"]}}`
	const object = `{"name":"x","spec":` + bank + `,
		"labels":{"hanse.dev/cluster":"dev","hanse.dev/namespace":"bank","hanse.dev/name":"x"}}`
	for want, policies := range map[bool][]PutPolicy{
		true: {
			putOf("AuthorizationPolicy", "x", bank),
			putOf("RateLimit", "x", bank),
			putOf("AuthorizationPolicy", "x", `{"target":{"namespaces":["shop"],"clusters":["eu"]}}`),
			putOf("TrafficPolicy", "x", `{"target":{"namespaces":["*"]}}`),
			putOf("EnrolmentRule", "x", `{"cluster":"dev"}`),
			putOf("FutureKind", "x", bank),
			{Kind: "TrafficPolicy", Name: "x", JSON: []byte(object)},
		},
		false: {
			putOf("HTTPRoute", "x", `{"parentRefs":[{"namespace":"bank"}]}`),
			putOf("AuthorizationPolicy", "x", `{"target":{"namespaces":["bank"],"clusters":["eu"]}}`),
			putOf("EnrolmentRule", "x", `{"cluster":"eu"}`),
		},
	} {
		for _, p := range policies {
			s := founded()
			mustApply(t, s, p)
			if v := s.View(); v.AudienceOf(devCluster, nil).Gets(v, model.Ref{Kind: p.Kind, Name: p.Name}) != want {
				t.Errorf("%s: want %t", p.JSON, want)
			}
		}
	}
}

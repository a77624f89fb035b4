package netpol

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"
)

func podIn(namespace, app string) Pod {
	return Pod{Namespace: namespace, Labels: labels.Set{"app": app}, NamespaceLabels: labels.Set{"name": namespace}}
}

func TestBlockingPolicies(t *testing.T) {
	const (
		system     = "{namespaceSelector: {matchLabels: {name: hanse-system}}}"
		web        = "{podSelector: {matchLabels: {app: web}}}"
		egress     = "policyTypes: [Egress], egress: "
		ingress    = "policyTypes: [Ingress], ingress: "
		toAgent    = egress + "[{to: [" + system + "], ports: [{port: 7710}]}]"
		agent, tls = " cannot reach the agent", " use TCP port 7721"
	)
	for name, c := range map[string]struct {
		// specs are those of the policies p0, p1 and so on.
		specs             []string
		namespace         string
		dedicated         bool
		policies, problem string
	}{
		"no policy":                      {dedicated: true},
		"no egress":                      {specs: []string{egress + "[]"}, policies: "shop/p0", problem: agent},
		"no egress elsewhere":            {specs: []string{egress + "[]"}, namespace: "bank"},
		"no egress for other pods":       {specs: []string{"podSelector: {matchLabels: {app: db}}, " + egress + "[]"}},
		"egress to the agent":            {specs: []string{egress + "[]", toAgent}, dedicated: true},
		"egress of one app to the agent": {specs: []string{egress + "[]", "podSelector: {matchLabels: {app: web}}, " + toAgent}, policies: "shop/p0", problem: agent},
		"egress within the namespace":    {specs: []string{egress + "[{to: [{podSelector: {}}]}]", egress + "[{ports: [{port: 53}]}]"}, policies: "shop/p0, shop/p1", problem: agent},
		"egress by a port's name":        {specs: []string{egress + "[{ports: [{port: proxies}]}]"}},
		"egress by a range":              {specs: []string{egress + "[{ports: [{port: 7000, endPort: 8000}]}]"}},
		"egress by UDP":                  {specs: []string{egress + "[{ports: [{port: 7710, protocol: UDP}]}]"}, policies: "shop/p0", problem: agent},
		"egress to addresses":            {specs: []string{egress + "[{to: [{ipBlock: {cidr: 10.0.0.0/8}}]}]"}},
		"no ingress to the agent":        {specs: []string{ingress + "[{from: [{podSelector: {}}]}]"}, namespace: "hanse-system", policies: "hanse-system/p0", problem: agent},
		"a port, marked":                 {specs: []string{ingress + "[{ports: [{port: 8080}]}]"}},
		"a port, dedicated":              {specs: []string{ingress + "[{ports: [{port: 8080}]}]"}, dedicated: true, policies: "shop/p0", problem: tls},
		"both ports":                     {specs: []string{ingress + "[{from: [" + web + "], ports: [{port: 8080}, {port: 7721}]}]"}, dedicated: true},
		"mTLS from all namespaces":       {specs: []string{ingress + "[{ports: [{port: http}]}]", ingress + "[{from: [{namespaceSelector: {}}], ports: [{port: 7721}]}]"}, dedicated: true},
		"mTLS from others": {
			specs: []string{ingress + "[{from: [" + web + "], ports: [{port: 8080}]}]", ingress + "[{from: [" + system + "]}]"}, dedicated: true, policies: "shop/p0", problem: tls,
		},
		"no ingress at all":      {specs: []string{ingress + "[]"}, dedicated: true},
		"egress to a meshed pod": {specs: []string{toAgent, egress + "[{to: [" + web + "], ports: [{port: 8080}]}]"}, dedicated: true, policies: "shop/p1", problem: tls},
		"egress to the internet": {specs: []string{toAgent, egress + "[{ports: [{port: 443}]}]"}, dedicated: true},
	} {
		cluster := Cluster{Name: "eu", Dedicated: c.dedicated, Members: []Member{
			memberIn("shop", "web", Sidecar, "10.0.0.1"),
			memberIn("shop", "cart", Sidecar, "10.0.0.2"),
			memberIn("hanse-system", "agent", Agent, "10.0.0.3"),
		}}
		for i, spec := range c.specs {
			var p networkingv1.NetworkPolicy
			if err := yaml.UnmarshalStrict(fmt.Appendf(nil, "{metadata: {name: p%d, namespace: %s}, spec: {%s}}", i, cmp.Or(c.namespace, "shop"), spec), &p); err != nil {
				t.Fatal(err)
			}
			cluster.Policies = append(cluster.Policies, p)
		}
		got, want := Problems(cluster), "blocked by NetworkPolicy "+c.policies+": pods with sidecars in namespace shop"+c.problem
		if c.problem == "" && len(got) > 0 || c.problem != "" && (len(got) != 1 || !strings.HasPrefix(got[0].Text, want) || got[0].Subject != "namespace/eu/shop") {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

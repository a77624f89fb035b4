package lint

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// shop returns a federation of the clusters eu and us. eu exports shop/cart.
func shop() Federation {
	var f Federation
	for _, name := range []string{"eu", "us"} {
		f.Clusters = append(f.Clusters, Cluster{
			Cluster: model.Cluster{Name: model.ClusterName(name), Region: name, TrustDomain: name + ".test", ExportNamespaces: []string{"shop"}},
		})
	}
	f.Services = policy.NewServiceIndex([]policy.Export{{Service: cart, Cluster: "eu", Ports: ports}})
	return f
}

var (
	cart  = model.ServiceKey{Namespace: "shop", Name: "cart"}
	ports = []model.Port{{Name: "http", Number: 80, Protocol: model.ProtocolHTTP}}
)

func TestRules(t *testing.T) {
	const (
		target   = "target: {namespaces: [shop], services: [cart]}"
		allow    = "AuthorizationPolicy {" + target + ", action: Allow, rules: [{from: [{clusters: [eu]}]}]}"
		negation = "AuthorizationPolicy {" + target + ", action: Deny, rules: [{from: [{notClusters: [eu]}]}]}"
		toNorth  = "FailoverPolicy {failover: [{from: eu, to: [north]}]}"
		toAsia   = "ExportRule {from: [eu], namespaces: [shop], to: [asia]}"
	)
	for name, c := range map[string]struct {
		document string
		change   func(*Federation)
		want     []string
	}{
		"no fault":         {document: allow},
		"unknown cluster":  {document: toAsia, want: []string{"error unknown-cluster"}},
		"unknown clusters": {document: toAsia, change: func(f *Federation) { f.Clusters = nil }},
		"unknown foreign domain": {
			document: "ExportRule {from: [eu, us], namespaces: [shop], to: ['spiffe://partner.example']}",
			want:     []string{"warning unknown-name"},
		},
		"unknown region": {document: toNorth, want: []string{"error unknown-region"}},
		"node region":    {document: toNorth, change: func(f *Federation) { f.NodeRegions = []string{"north"} }, want: []string{"warning node-region"}},
		"unknown export": {document: "ExportRule {from: [eu], namespaces: [shop], services: [crat], to: [us]}", want: []string{"warning unknown-export"}},
		"unknown port": {
			document: "TrafficPolicy {target: {namespaces: [shop], services: [cart], ports: [sql]}, timeouts: {request: 1s}}", want: []string{"warning unknown-port"},
		},
		"misspelt service":  {document: strings.Replace(allow, "cart", "crat", 1), want: []string{"warning unknown-name"}},
		"plausible service": {document: strings.Replace(allow, "cart", "warehouse", 1), want: []string{"info unknown-name hint"}},
		"unknown subject":   {document: "RoleBinding {role: operator, namespaces: [shop], subjects: [{kind: cluster, name: asia}]}", want: []string{"warning unknown-name"}},
		"closed namespace": {
			document: "ExportRule {from: [eu], namespaces: [shop], to: [us]}", change: func(f *Federation) { f.Clusters[0].ExportNamespaces = nil },
			want: []string{"warning opens-nothing"},
		},
		"pods without a sidecar": {
			document: allow, change: func(f *Federation) { f.Exposure.Add(policy.PlainService{Cluster: "eu", Service: cart, Ports: ports}) },
			want: []string{"warning bypassed"},
		},
		"meshed service":     {document: allow, change: unmeshed("shop/pay", "other/*")},
		"unmeshed service":   {document: allow, change: unmeshed("shop/cart"), want: []string{"info bypassed"}},
		"unmeshed namespace": {document: allow, change: unmeshed("shop/*"), want: []string{"info bypassed"}},
		"disconnected agent": {
			document: allow, change: func(f *Federation) { f.Clusters[1].Disconnected = true },
			want: []string{"warning disconnected us"},
		},
		"negation": {document: negation},
	} {
		t.Run(name, func(t *testing.T) {
			kind, spec, _ := strings.Cut(c.document, " ")
			documents, err := policy.ParseDocuments("test", fmt.Appendf(nil, "{kind: %s, name: a, spec: %s}", kind, spec))
			if err != nil {
				t.Fatal(err)
			}
			f := shop()
			if f.Policies = policy.NewSet(documents...); c.change != nil {
				c.change(&f)
			}
			var got []string
			found := New(f).Document(documents[0])
			for _, one := range found {
				text := fmt.Sprint(one.Severity, " ", one.Code)
				if one.Hint {
					text += " hint"
				}
				if one.Code == Disconnected {
					text += " " + strings.Fields(one.Text)[1]
				}
				got = append(got, text)
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q: %+v", got, c.want, found)
			}
		})
	}
}

// A stored policy may be invalid. No other rule is applied to it.
func TestAnInvalidPolicyHasOneFinding(t *testing.T) {
	found := New(shop()).Document(policy.DocumentOf(policy.ExportRule{Name: "a", Spec: policy.ExportRuleSpec{To: []string{"asia"}}}))
	if len(found) != 1 || found[0].Code != Invalid || found[0].Severity != Error {
		t.Errorf("got %+v", found)
	}
}

func unmeshed(services ...string) func(*Federation) {
	return func(f *Federation) {
		f.Exposure = policy.Exposure{Kubernetes: []model.ClusterName{"eu"}, Unmeshed: map[model.ClusterName][]string{"eu": services}}
	}
}

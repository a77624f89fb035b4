package rest_test

import (
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hanse-mesh/hanse/federation/rest"
)

func TestJoiningAndLabellingSayWhatIsShared(t *testing.T) {
	g := newGroup(t)
	shop, prod := []string{"shop"}, map[string]string{"env": "prod"}
	eu := g.joinWith(rest.NewToken{Cluster: "eu", ExportNamespaces: shop, ClusterLabels: prod})
	publish(g, eu, start, serviceRecord("shop", "cart", "eu", 1, 1), gateways("eu"))
	expect := func(method, path, body string, want ...string) {
		t.Helper()
		var got struct{ Warnings []string }
		decode(t, g.do("lead", method, path, body).ok(http.StatusOK, nil).body, &got)
		if !slices.Equal(got.Warnings, want) {
			t.Errorf("%s %s: the warnings are %q", path, body, got.Warnings)
		}
	}
	const rule = `{"spec":{"from":["env=prod"],"namespaces":["shop"],"services":["cart"],"to":`
	expect(http.MethodPut, "/v1/export-rules/p", rule+`["env=prd"]}}`,
		`spec.to[0]: no cluster has the label env=prd: did you mean "env=prod"?`)
	expect(http.MethodPut, "/v1/export-rules/p", rule+`["env=prod"]}}`)

	const (
		gains, loses = "cluster dev would ", "cluster dev would no longer "
		serve        = "serve shop/cart to clients in eu, if it exports a service of the same name (ExportRule p)"
		call         = "be able to call shop/cart in eu (ExportRule p)"
		tokens       = "/v1/tokens?dryRun=true"
		dev          = `{"kind":"cluster","cluster":"dev","clusterLabels":`
		labels       = "/v1/clusters/dev/labels"
	)
	expect(http.MethodPost, tokens, dev+`{"env":"dev"},"exportNamespaces":["shop"]}`)
	expect(http.MethodPost, tokens, dev+`{"env":"prod"}}`, gains+call)
	expect(http.MethodPost, tokens, dev+`{"env":"prod"},"exportNamespaces":["shop"]}`, gains+serve, gains+call)

	g.joinWith(rest.NewToken{Cluster: "dev", ExportNamespaces: shop})
	expect(http.MethodPost, labels+"?dryRun=true", `{"set":{"env":"prod"}}`, gains+serve, gains+call)
	expect(http.MethodPost, labels, `{"set":{"env":"prod"}}`, gains+serve, gains+call)
	expect(http.MethodPost, labels, `{"set":{"tier":"1"}}`)
	expect(http.MethodPost, labels, `{"remove":["env"]}`, loses+serve, loses+call)
	if again := g.joinWith(rest.NewToken{Cluster: "dev", ClusterLabels: prod}); again.Labels["env"] != "" {
		t.Errorf("a member has changed its labels by joining again: %v", again.Labels)
	}
	for _, bad := range []string{`{"env":""}`, `{"Env":"prod"}`, `{"a=b":"c"}`, `{"env":"a,b"}`} {
		g.do("lead", http.MethodPost, labels, `{"set":`+bad+`}`).problem(http.StatusUnprocessableEntity, "KEY=VALUE")
		g.do("lead", http.MethodPost, tokens, dev+bad+`}`).problem(http.StatusUnprocessableEntity, "KEY=VALUE")
	}
}

func TestThePreviewFollowsLabels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := busyGroup(t)
		defer g.started("lead")()
		g.runFor(time.Minute)
		harms := func(method, path, body string) int {
			var done rest.Written
			g.do("lead", method, path, body).ok(http.StatusOK, &done)
			return len(done.Impact.Harms)
		}
		for _, cluster := range []string{"eu", "us"} {
			harms(http.MethodPost, "/v1/clusters/"+cluster+"/labels", `{"set":{"env":"prod"}}`)
		}
		const rule = `{"spec":{"from":["env=prod"],"namespaces":["shop"],"to":["env=prod"]}}`
		for _, path := range []string{"/v1/export-rules/shop", "/v1/import-rules/shop"} {
			if harms(http.MethodPut, path, rule) > 0 {
				t.Errorf("%s selects the same clusters by a label, but is called harmful", path)
			}
		}
		if harms(http.MethodPost, "/v1/clusters/us/labels", `{"remove":["env"]}`) == 0 {
			t.Error("the removal of the exporter's label is called harmless")
		}
	})
}

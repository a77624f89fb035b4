package authz_test

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/trust/authz"
)

func guardOf(spec policy.AuthorizationPolicySpec) authz.Guard {
	spec.Target.Namespaces = []string{"shop"}
	all := &policy.Enforced{Authorization: []policy.AuthorizationPolicy{{Name: "p", Spec: spec}}}
	members := map[model.ClusterName]model.Cluster{"eu": {TrustDomain: "eu.test"}}
	return authz.GuardFor(all, members, "eu", model.ServiceKey{Namespace: "shop", Name: "cart"}, model.Port{Number: 80, Protocol: model.ProtocolHTTP}, false)
}

// Law: the policy that older agents get is one that they can read, and it admits nothing that the whole one rejects.
func TestLawBasicPoliciesAreStricter(t *testing.T) {
	some := func(names ...string) *rapid.Generator[[]string] {
		return rapid.OneOf(rapid.Just([]string(nil)), rapid.SliceOfN(rapid.SampledFrom(names), 1, 2))
	}
	paths, namespaces := some("/a", "/a/*", "/a/{*}/c", "/a/%C3%BC"), some("shop", "bank")
	rapid.Check(t, func(t *rapid.T) {
		r := policy.AuthorizationRule{
			From: []policy.CallerMatch{{Namespaces: namespaces.Draw(t, "namespaces"), NotNamespaces: namespaces.Draw(t, "notNamespaces"), TrustDomains: []string{"eu.test"}}},
			To:   []policy.RequestMatch{{Paths: paths.Draw(t, "paths"), NotPaths: paths.Draw(t, "notPaths"), NotMethods: []string{"PUT"}}},
		}
		whole := policy.AuthorizationPolicySpec{Action: rapid.SampledFrom([]string{policy.ActionAllow, policy.ActionDeny}).Draw(t, "action"), Rules: []policy.AuthorizationRule{r}}
		basic := whole.Basic()
		basic.Target.Namespaces = []string{"shop"}
		if _, err := (policy.AuthorizationPolicy{Name: "p", Spec: basic}).Validate(nil); err != nil || basic.Extended() || !whole.Extended() {
			t.Fatalf("%+v: %v", basic, err)
		}
		id := model.WorkloadID("eu.test", rapid.SampledFrom([]string{"shop", "bank"}).Draw(t, "caller"), "web")
		request := &authz.Request{Method: "GET", Path: rapid.SampledFrom([]string{"/", "/a", "/a/b", "/a/b/c", "/a/%C3%BC"}).Draw(t, "path")}
		if guardOf(basic).Judge(id, request).Allowed && !guardOf(whole).Judge(id, request).Allowed {
			t.Errorf("%+v admits more", basic)
		}
	})
}

// Pods without an Envoy call as an egress gateway, which must not get them past an exclusion.
func TestExcludedCallersDoNotPassAsAnEgressGateway(t *testing.T) {
	id := func(namespace, account string) string { return model.WorkloadID("eu.test", namespace, account) }
	g := guardOf(policy.AuthorizationPolicySpec{Action: policy.ActionAllow, Rules: []policy.AuthorizationRule{{From: []policy.CallerMatch{{
		NotNamespaces: []string{"guests"}, NotIdentities: []string{id("shop", "intern")},
	}}}}})
	for caller, want := range map[string]bool{
		id("shop", "web"): true, id("bank", "egress"): true, id(model.SystemNamespace, "gateway"): true,
		id("guests", "web"): false, id("shop", "intern"): false, id("shop", "egress"): false, id(model.SystemNamespace, "egress"): false,
	} {
		if got := g.Judge(caller, nil).Allowed; got != want {
			t.Errorf("%s is allowed: %v", caller, got)
		}
	}
}

func TestPathSuffixes(t *testing.T) {
	rules := []policy.AuthorizationRule{{To: []policy.RequestMatch{{Paths: []string{"/{**}.js", "/a/{**}/info"}}}}}
	allow := guardOf(policy.AuthorizationPolicySpec{Action: policy.ActionAllow, Rules: rules})
	deny := guardOf(policy.AuthorizationPolicySpec{Action: policy.ActionDeny, Rules: rules})
	// The keys tell whether each of the two admits the request.
	for want, paths := range map[[2]bool][]string{
		{true, false}:  {"/a.js", "/a/b.min.js?c", "/a/b/info", "/a/b/c/info"},
		{false, true}:  {"/a.json", "/admin?.js", "/a/info", "/a/b/info/c"},
		{false, false}: {"/admin;.js", "/admin%3b.js", "/admin%3f.js", "/a.JS", "/a.js;b", "/a//info", "/a/../info"},
	} {
		for _, path := range paths {
			id, r := model.WorkloadID("eu.test", "shop", "web"), &authz.Request{Method: "GET", Path: path}
			if got := [2]bool{allow.Judge(id, r).Allowed, deny.Judge(id, r).Allowed}; got != want {
				t.Errorf("%s: got %v, want %v", path, got, want)
			}
		}
	}
}

// Law: the policy for agents of protocol 7 is valid, and admits nothing that the whole one denies.
func TestLawPoliciesForProtocol7AreStricter(t *testing.T) {
	paths := rapid.SampledFrom([][]string{nil, {"/a/*"}, {"/{**}.js"}, {"/a/{**}/c", "/b"}})
	from := rapid.SampledFrom([][]policy.CallerMatch{
		nil, {{Anonymous: new(true)}}, {{Anonymous: new(false)}},
		{{Anonymous: new(false), NotNamespaces: []string{"shop"}}},
	})
	rapid.Check(t, func(t *rapid.T) {
		to := policy.RequestMatch{Methods: []string{"GET"}, Paths: paths.Draw(t, "in"), NotPaths: paths.Draw(t, "not")}
		whole := policy.AuthorizationPolicySpec{
			Target: policy.Target{Namespaces: []string{"shop"}},
			Action: rapid.SampledFrom([]string{policy.ActionAllow, policy.ActionDeny}).Draw(t, "action"),
			Rules:  []policy.AuthorizationRule{{From: from.Draw(t, "from"), To: []policy.RequestMatch{to}}},
		}
		older := policy.AuthorizationPolicy{Name: "p", Spec: whole.ForProtocol7()}
		sent, _ := policy.DocumentOf(older).CanonicalJSON()
		if _, err := policy.ParseDocuments("sent", sent); err != nil || older.Spec.NeedsProtocol8() {
			t.Fatalf("%+v: %v", older, err)
		}
		was, is := guardOf(older.Spec), guardOf(whole)
		if rapid.Bool().Draw(t, "plain text") {
			was, is = was.ForPlainText("eu.test"), is.ForPlainText("eu.test")
		}
		namespace := rapid.SampledFrom([]string{"shop", "bank", model.SystemNamespace}).Draw(t, "client")
		id := model.WorkloadID("eu.test", namespace, model.EgressServiceAccount)
		r := &authz.Request{Method: "GET", Path: rapid.SampledFrom([]string{"/b", "/a.js", "/a/b/c"}).Draw(t, "path")}
		if was.Judge(id, r).Allowed && !is.Judge(id, r).Allowed {
			t.Errorf("%+v admits more", older)
		}
	})
}

package authz_test

import (
	"testing"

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

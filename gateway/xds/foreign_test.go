package xds

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
	"github.com/hanse-mesh/hanse/trust/authz"
)

func TestForeignClientsNeedARuleThatNamesThem(t *testing.T) {
	for _, id := range []string{"web", "gate"} {
		t.Run(id, func(t *testing.T) { testForeignClients(t, startGuarded(t, id)) })
	}
}

func testForeignClients(t *testing.T, g *guarded) {
	const domain, prefix, member = "partner.example", "spiffe://partner.example/", "spiffe://alpha.acme/ns/shop/sa/web"
	partner, paths := newAuthority(t, domain), []string{"ns/shop/sa/web", "ns/bank/sa/web", "billing/api", "billing/api-2", "web"}
	for _, path := range paths {
		g.callers[prefix+path] = g.caller(t, partner, prefix+path)
	}
	admits := func(want ...string) {
		t.Helper()
		for _, path := range paths {
			eventually(t, "access for "+strings.Join(want, ", "), func() error {
				status, _ := g.call(prefix+path, authz.Request{Method: "GET", Path: "/"})
				session, allowed := g.callers[prefix+path].sessions() == nil, slices.Contains(want, path)
				if status != map[bool]int{true: 200, false: 403}[allowed] || session != allowed {
					return fmt.Errorf("%s gets status %d, and a session: %t", path, status, session)
				}
				return nil
			})
		}
	}
	enforce := func(action string, from policy.CallerMatch) {
		g.enforce(t, policy.AuthorizationPolicy{Name: "p", Spec: policy.AuthorizationPolicySpec{
			Target: policy.TargetOf(payments), Action: action, Rules: []policy.AuthorizationRule{{From: []policy.CallerMatch{from}}},
		}})
	}
	g.in.Bundles = append(g.in.Bundles, partner.bundle())
	g.in.Policies = &policy.Enforced{Foreign: []policy.ForeignTrustDomain{{Name: "partner", Spec: policy.ForeignTrustDomainSpec{TrustDomain: domain}}}}
	g.push(t)
	admits()
	g.in.Exports[0].Spec.To = []string{"*", "spiffe://" + domain}
	g.push(t)
	admits(paths...)

	enforce(policy.ActionAllow, policy.CallerMatch{Namespaces: []string{"shop"}})
	admits()
	eventually(t, "a member's session", g.callers[member].sessions)
	if conn, _, err := (&admitting{address: g.address}).open(partner.dialer(t, g.sni(tcpPort(5432)), prefix+"web", member)); err == nil {
		_ = conn.Close()
		t.Error("a member's identity counts as the second URI of a foreign certificate")
	}
	enforce(policy.ActionAllow, policy.CallerMatch{TrustDomains: []string{domain}})
	admits(paths...)
	enforce(policy.ActionAllow, policy.CallerMatch{NotClusters: []string{"beta"}})
	admits()
	enforce(policy.ActionAllow, policy.CallerMatch{TrustDomains: []string{domain}, Namespaces: []string{"shop"}})
	admits("ns/shop/sa/web")
	named := policy.CallerMatch{ForeignIdentities: []string{prefix + "billing/api", prefix + "ns/bank/sa/web"}}
	enforce(policy.ActionAllow, named)
	admits("billing/api", "ns/bank/sa/web")
	// A policy does not replace the export rule.
	g.in.Exports[0].Spec.To = []string{"*"}
	g.push(t)
	admits()
	g.in.Exports[0].Spec.To = []string{"*", "spiffe://" + domain}
	enforce(policy.ActionDeny, named)
	admits("ns/shop/sa/web", "billing/api-2", "web")
	enforce(policy.ActionDeny, policy.CallerMatch{Namespaces: []string{"shop"}})
	admits(paths[1:]...)
}

// The names of these trust domains fill several regular expressions.
func TestAllowPoliciesHoldAmongManyTrustDomains(t *testing.T) {
	g := startGuarded(t, "web")
	g.in.Policies = &policy.Enforced{}
	var ids []string
	for i := range 60 {
		domain := fmt.Sprintf("d%02d%s.example", i, strings.Repeat(".a-long-label-of-a-name", 9))
		partner, id := newAuthority(t, domain), "spiffe://"+domain+"/ns/shop/sa/web"
		g.callers[id], ids = g.caller(t, partner, id), append(ids, id)
		g.in.Bundles = append(g.in.Bundles, partner.bundle())
		g.in.Policies.Foreign = append(g.in.Policies.Foreign, policy.ForeignTrustDomain{Name: fmt.Sprint("d", i), Spec: policy.ForeignTrustDomainSpec{TrustDomain: domain}})
		if i != 1 {
			g.in.Exports[0].Spec.To = append(g.in.Exports[0].Spec.To, "spiffe://"+domain)
		}
	}
	g.enforce(t, policy.AuthorizationPolicy{Name: "p", Spec: policy.AuthorizationPolicySpec{
		Target: policy.TargetOf(payments), Action: policy.ActionAllow,
		Rules: []policy.AuthorizationRule{{From: []policy.CallerMatch{{Namespaces: []string{"shop"}}, {ForeignIdentities: []string{ids[0], ids[1], ids[59]}}}}},
	}})
	// The denials come first: they show that the policy is in force.
	for _, c := range []struct {
		id   string
		want int
	}{{ids[2], 403}, {ids[58], 403}, {ids[1], 403}, {ids[0], 200}, {ids[59], 200}, {webID, 200}} {
		eventually(t, c.id, func() error {
			status, err := g.call(c.id, authz.Request{Method: "GET", Path: "/"})
			return suite.Expect(status == c.want, "status %d, want %d: %v", status, c.want, err)
		})
	}
}

// Envoy parses the roots of a validation context again for each cluster that uses it.
func TestAGatewaysHealthChecksTrustOnlyItsOwnDomain(t *testing.T) {
	s := example()
	s.Passthrough[0].Protocol = model.ProtocolTCP
	set := generate(t, s, "gateway-1")
	var (
		cluster clusterv3.Cluster
		context tlsv3.UpstreamTlsContext
	)
	suite.Must(t, find(set[resource.ClusterType], s.Passthrough[0].SNI).Body.UnmarshalTo(&cluster))
	suite.Must(t, cluster.GetTransportSocketMatches()[0].GetTransportSocket().GetTypedConfig().UnmarshalTo(&context))
	secret := context.GetCommonTlsContext().GetValidationContextSdsSecretConfig().GetName()
	roots := string(find(set[resource.SecretType], secret).Body.GetValue())
	if !strings.Contains(roots, "alpha.acme") || strings.Contains(roots, "beta.acme") {
		t.Errorf("the checks of a gateway in alpha trust %q", roots)
	}
}

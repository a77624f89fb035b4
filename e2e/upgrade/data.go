//go:build e2e

package upgrade

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/trust/proof/prooftest"
)

// provider is an identity provider that nobody calls: the federation is given its key.
const provider prooftest.Issuer = 1

const issuer = "https://login.upgrade.test"

// ben is a user of the identity provider.
const ben = "ben@upgrade.test"

// shop is a set of documents, and corp what belongs to none; KEYS stands for the provider's.
const (
	shop = `kind: ExportRule
name: shop-everywhere
spec: {from: ["*"], namespaces: [shop], to: ["*"]}
---
kind: ImportRule
name: eu-takes-shop
spec: {to: [eu], from: [us, ap], namespaces: [shop], services: [cart, parts]}
---
kind: FailoverPolicy
name: cart
spec: {namespace: shop, services: [cart], failover: [{from: eu, to: [us, ap], only: true}]}
`
	corp = `kind: FailoverPolicy
name: default
labels: {team: net}
spec: {failover: [{from: "*", to: [us, ap, eu]}]}
---
kind: IdentityProvider
name: corp
spec:
  issuer: ` + issuer + `
  audiences: [hanse]
  userClaim: email
  jwks: 'KEYS'
---
kind: RoleBinding
name: shop-team
spec:
  role: operator
  namespaces: [shop]
  subjects: [{kind: certificate, name: ann}, {kind: group, provider: corp, name: shop-team}, {kind: user, provider: corp, name: ` + ben + `}]
`
)

// meshPolicies are policies that proxies enforce. All but the TrafficPolicy select parts, which gets no requests.
const meshPolicies = `kind: JWTProvider
name: corp
spec: {issuer: ` + issuer + `, audiences: [shop], jwks: 'KEYS'}
---
kind: ExternalAuthorizer
name: ledger
spec: {service: {namespace: shop, name: cart, port: feed}, protocol: HTTP}
---
kind: AuthorizationPolicy
name: parts
spec:
  target: {namespaces: [shop], services: [parts], ports: [http]}
  action: Allow
  rules:
  - from: [{namespaces: [shop], clusters: [eu, us]}]
    to: [{methods: [GET], paths: [/v1/*], headers: [{name: x-team, values: [shop]}]}]
    tokens: [{provider: corp, claims: [{name: groups, values: [support]}]}]
---
kind: AuthorizationPolicy
name: parts-orders
spec: {target: {namespaces: [shop], services: [parts], ports: [http]}, action: Custom, authorizer: ledger, rules: [{to: [{paths: [/v1/orders]}]}]}
---
kind: RateLimit
name: parts
spec: {target: {namespaces: [shop], services: [parts], ports: [http]}, limits: [{per: Caller, requests: 100, every: 1s}]}
---
kind: TrafficPolicy
name: cart
spec: {target: {namespaces: [shop], services: [cart], ports: [http]}, timeouts: {request: 30s}}
---
kind: HTTPRoute
name: parts
spec:
  parentRefs: [{kind: Service, namespace: shop, name: parts, port: 8080}]
  rules: [{matches: [{path: {type: PathPrefix, value: /v1}}], backendRefs: [{name: parts}]}]
---
kind: ExternalService
name: archive
spec: {namespace: shop, service: archive, ports: [{name: sql, number: 5432, protocol: tcp}], steps: [{addresses: [192.0.2.7]}], from: [{namespaces: [shop]}]}
`

// shopVia is the set with another order of regions for the callers of cart.
func shopVia(regions string) string {
	return strings.Replace(shop, "to: [us, ap]", "to: ["+regions+"]", 1)
}

// writeData writes what the federation holds beside its members: documents of every kind, in a set and in none, tokens of every kind that
// nobody has used, and a workload without a proxy.
func (w *world) writeData(ctx context.Context) error {
	if err := w.Using(w.released).Apply(ctx, shop, "--set", "shop"); err != nil {
		return err
	}
	if err := w.Using(w.released).Apply(ctx, strings.Replace(corp, "KEYS", provider.JWTRule().JWKS, 1)); err != nil {
		return err
	}
	mesh := strings.Replace(meshPolicies, "KEYS", provider.JWTRule().JWKS, 1)
	if err := w.Using(w.released).Apply(ctx, mesh); err != nil {
		return err
	}
	for name, args := range map[string][]string{
		"edge":    {"cluster", "--prefix", "edge-", "--export", "*", "--ttl", "24h"},
		"node":    {"node"},
		"viewer":  {"operator", "--role", "viewer", "--label", "wall"},
		"shop-ci": {"operator", "--role", "operator", "--namespace", "shop", "--label", "shop-ci"},
		"deputy":  {"operator", "--label", "deputy"},
		"spare":   {"workload", "--data-dir", w.Data("agent-ap"), "--namespace", "shop", "--service-account", "spare", "--service", "*", "--uses", "3"},
	} {
		text, err := w.Using(w.released).Run(ctx, append([]string{"token", "create"}, args...)...)
		if err != nil {
			return err
		}
		if err := os.WriteFile(w.tokenFile(name), []byte(text), 0o600); err != nil {
			return err
		}
	}
	if err := os.WriteFile(w.tokenFile("ben"), []byte(provider.JWT("1", time.Now(), map[string]any{"iss": issuer, "email": ben})), 0o600); err != nil {
		return err
	}
	if _, err := w.Using(w.released).Run(ctx, "token", "create", "certificate", "ann", "--dir", w.Dir); err != nil {
		return err
	}
	_, err := w.Using(w.released).Run(ctx, "workload", "register", "eu/ledger-1", "--namespace", "shop", "--service", "ledger", "--address", address("eu", 9), "--export",
		"--port", fmt.Sprintf("name=http,number=8080,protocol=http,target=%s:80", address("eu", 9)))
	return err
}

// tokenFile holds a token that the release has made, and that is used only when the release is gone.
func (w *world) tokenFile(name string) string { return w.Data(name + ".token") }

package ui

import (
	"encoding/json"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// ProvidersPath lists the identity providers, for the page and for 'hanse login' of any release.
const ProvidersPath = Path + "providers.json"

// Provider is an identity provider by which people can sign in on the page, with OpenID Connect. Everybody may read it.
//
// The browser itself gives the code of a sign-in to the provider and gets the token for it. A node could do so, too, and providers would not have to allow
// the page's origin. But then whoever reaches a node could have it send requests, nodes would have to reach every provider, and the token would pass
// through one more place that can lose it. Providers support browsers as public clients, whose code is worth nothing without the verifier (PKCE) that
// never leaves the browser's tab before.
type Provider struct {
	Name     string `json:"name"`
	Issuer   string `json:"issuer"`
	ClientID string `json:"clientId"`
	// Roots are the PEM certificates of a provider's private CA, for 'hanse login'.
	Roots string `json:"roots,omitempty"`
	// Pin is that of the federation to which the provider signs people in. 'hanse login' takes it from a node whose
	// certificate the system's roots verify.
	Pin string `json:"pin,omitempty"`
}

// plainHost is a host, with or without a port, that means nothing else in a Content-Security-Policy: there, "*" is every host, and ";" ends a rule.
var plainHost = regexp.MustCompile(`^([A-Za-z0-9.-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]+)?$`)

// origin returns where the provider is asked. It is empty when the browser must not ask there: without TLS, others could read the token.
func (p Provider) origin() string {
	at, err := url.Parse(p.Issuer)
	if err != nil || at.Scheme != "https" || !plainHost.MatchString(at.Host) {
		return ""
	}
	return "https://" + strings.ToLower(at.Host)
}

// usable returns the providers that the browser can ask.
func usable(providers []Provider) []Provider {
	return slices.DeleteFunc(slices.Clone(providers), func(p Provider) bool { return p.origin() == "" })
}

// policyWith lets the page talk to these providers, besides its own node.
func policyWith(providers []Provider) string {
	var origins []string
	for _, p := range providers {
		origins = append(origins, " "+p.origin())
	}
	slices.Sort(origins)
	return strings.Replace(policy, "connect-src 'self'", "connect-src 'self'"+strings.Join(slices.Compact(origins), ""), 1)
}

func serveProviders(w http.ResponseWriter, providers []Provider) {
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	_ = json.NewEncoder(w).Encode(append([]Provider{}, providers...))
}

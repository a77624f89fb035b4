package policy

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// ForeignTrustDomain is a SPIFFE trust domain outside the federation, such as one of SPIRE or Istio. It grants no access: an ExportRule or an
// ExternalService must name the domain.
type ForeignTrustDomain struct {
	Name   string                 `json:"name"`
	Labels Labels                 `json:"labels,omitempty"`
	Spec   ForeignTrustDomainSpec `json:"spec"`
}

// ForeignTrustDomainSpec is the spec of a ForeignTrustDomain.
type ForeignTrustDomainSpec struct {
	TrustDomain string          `json:"trustDomain" maxLength:"255" pattern:"^[a-z0-9._-]+$" example:"partner.example" invalid:": {value} is not a trust domain: write it in lower case and without spiffe://, such as partner.example" doc:"The trust domain, which cannot be the federation's or a member's. Of several policies with the same one, the oldest applies"`
	Endpoint    *BundleEndpoint `json:"endpoint,omitempty" doc:"The SPIFFE bundle endpoint, which every agent polls"`
	Bundle      string          `json:"bundle,omitempty" maxLength:"131072" doc:"Root certificates, as PEM or as a SPIFFE bundle. Without an endpoint, these are the domain's roots. With https_spiffe, they verify the endpoint until its domain's bundle has been fetched"`
}

// The profiles of a BundleEndpoint.
const (
	ProfileWeb    = "https_web"
	ProfileSPIFFE = "https_spiffe"
)

// BundleEndpoint is the server that publishes a trust domain's bundle.
type BundleEndpoint struct {
	URL      string `json:"url" maxLength:"1024" pattern:"^https://.+$" example:"https://spire.partner.example:8443" doc:"The endpoint's URL"`
	Profile  string `json:"profile" enum:"https_web,https_spiffe" doc:"How the server is verified: by its host name, or by its SPIFFE ID"`
	SPIFFEID string `json:"spiffeId,omitempty" maxLength:"2048" example:"spiffe://partner.example/spire/server" doc:"The server's SPIFFE ID, for https_spiffe"`
	Roots    string `json:"roots,omitempty" maxLength:"65536" doc:"PEM-encoded CA certificates that verify the server, for https_web. Defaults to the system roots of the agent's machine"`
}

// Validate checks the policy, except for the content of its bundle.
func (p ForeignTrustDomain) Validate(knownClusters []string) (warnings []string, err error) {
	return validate(&p, RefCluster, knownClusters)
}

func (s ForeignTrustDomainSpec) check(c *checker) {
	switch {
	case s.Endpoint == nil:
		c.failIf(s.Bundle == "", ".bundle is missing: specify the domain's root certificates, or spec.endpoint")
	case s.Endpoint.Profile == ProfileSPIFFE:
		c.failIf(s.Bundle == "", ".bundle is missing: https_spiffe needs the current bundle of the endpoint's trust domain for the first request")
	case s.Endpoint.Profile == ProfileWeb:
		c.failIf(s.Bundle != "", ".bundle is not used with https_web: put the web server's CA in spec.endpoint.roots")
	}
}

func (e *BundleEndpoint) check(c *checker) {
	u, err := url.Parse(e.URL)
	c.failIf(err != nil || u.Scheme != "https" || u.Hostname() == "" || u.User != nil, ".url must be an https URL without credentials, such as https://spire.partner.example:8443")
	if e.Profile == ProfileSPIFFE {
		checkSPIFFEID(c, ".spiffeId", e.SPIFFEID)
		c.failIf(e.Roots != "", ".roots is not used with https_spiffe: put the certificates in spec.bundle")
	}
	c.failIf(e.Profile == ProfileWeb && e.SPIFFEID != "", ".spiffeId requires profile https_spiffe")
	c.roots(".roots", e.Roots)
}

const spiffeScheme = "spiffe://"

// anySPIFFEID matches a SPIFFE ID with a path. No segment consists of dots only.
var anySPIFFEID = regexp.MustCompile(`^spiffe://[a-z0-9._-]+(/[.]*[\w-][\w.-]*)+$`)

func checkSPIFFEID(c *checker, field, id string) {
	c.failIf(!anySPIFFEID.MatchString(id), "%s: %.80q is not a SPIFFE ID, such as spiffe://partner.example/billing", field, id)
}

// TrustDomainOf returns the trust domain of a SPIFFE ID.
func TrustDomainOf(id string) string {
	domain, _, _ := strings.Cut(strings.TrimPrefix(id, spiffeScheme), "/")
	return domain
}

// ForeignDomains returns the foreign trust domains in To. They share that list with clusters.
func (s ExportRuleSpec) ForeignDomains() (out []string) {
	for _, to := range s.To {
		if domain, ok := strings.CutPrefix(to, spiffeScheme); ok {
			out = append(out, domain)
		}
	}
	return out
}

// ForeignByDomain returns the ForeignTrustDomain that applies to each trust domain: the oldest. e may be nil.
func (e *Enforced) ForeignByDomain() map[string]ForeignTrustDomain {
	if e == nil || len(e.Foreign) == 0 {
		return nil
	}
	out := map[string]ForeignTrustDomain{}
	for _, p := range slices.Backward(OldestFirst(e, e.Foreign)) {
		out[p.Spec.TrustDomain] = p
	}
	return out
}

package policy

import (
	"cmp"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// EnrolmentRule gives a workload identity to machines that authenticate with a JWT or a certificate, so that their image needs no secret.
type EnrolmentRule struct {
	Name   string            `json:"name"`
	Labels Labels            `json:"labels,omitempty"`
	Spec   EnrolmentRuleSpec `json:"spec"`
}

// EnrolmentRuleSpec is the spec of an EnrolmentRule. It has one cluster, because agents do not tell each other which JWTs were used.
type EnrolmentRuleSpec struct {
	Cluster        string                `json:"cluster" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"eu" refers:"cluster" doc:"The cluster in which the machines enroll"`
	Namespace      string                `json:"namespace" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"shop" doc:"The machines' namespace. The cluster's agent must list it in --enrolment-namespaces"`
	ServiceAccount string                `json:"serviceAccount" maxLength:"253" example:"cart" doc:"The machines' service account"`
	Services       []string              `json:"services,omitempty" maxItems:"100" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" example:"cart" unit:"services" doc:"The services that the machines may register; * means all of the namespace. By default they are clients only"`
	JWT            *EnrolmentJWT         `json:"jwt,omitempty" doc:"The JWTs that are accepted. Set either jwt or certificate"`
	Certificate    *EnrolmentCertificate `json:"certificate,omitempty" doc:"The machine certificates that are accepted"`
	MaxMachines    int                   `json:"maxMachines,omitempty" minimum:"1" maximum:"10000" example:"500" doc:"The most machines that the agent remembers for this rule. At the limit, a new machine replaces one that has left. Default 5000, half of a cluster's limit"`
}

// EnrolmentJWT selects the JWTs of a cloud or CI system.
type EnrolmentJWT struct {
	Issuer    string           `json:"issuer" minLength:"1" maxLength:"256" example:"https://issuer.example.org" doc:"Required value of the iss claim, compared exactly"`
	Audience  string           `json:"audience" minLength:"1" maxLength:"256" example:"hanse-eu-cart" doc:"A value that the aud claim must contain. Use it for this rule only"`
	JWKSURL   string           `json:"jwksUrl,omitempty" maxLength:"1024" pattern:"^(https://.+)?$" example:"https://issuer.example.org/jwks" doc:"URL of the issuer's JSON Web Key Set, which the agent fetches. Set either jwksUrl or jwks"`
	JWKS      string           `json:"jwks,omitempty" maxLength:"131072" doc:"Inline JSON Web Key Set, for issuers that the agent cannot reach"`
	JWKSRoots string           `json:"jwksRoots,omitempty" maxLength:"262144" doc:"PEM-encoded CA certificates used to verify the jwksUrl server. Defaults to the system roots of the agent's machine"`
	Claims    []EnrolmentClaim `json:"claims" minItems:"1" maxItems:"16" unit:"claims" doc:"Claims that identify your group of machines; all must match. Required, because a cloud signs tokens with any audience for all its customers"`
	NameClaim []string         `json:"nameClaim,omitempty" maxItems:"5" minLength:"1" maxLength:"256" example:"sub" unit:"names" doc:"Path to the claim that differs for each machine and gives the workload its name, outermost object first. Default: sub"`
	Shared    bool             `json:"shared,omitempty" doc:"Set this if no claim differs between machines, as in an Azure scale set. A token then enrolls any number of them until it expires, each with nameClaim and a suffix as its name, and a revoked machine can return under a new name"`
}

// EnrolmentClaim is a condition on a claim. Unlike a ClaimMatch, it cannot match every value.
type EnrolmentClaim struct {
	Name     string   `json:"name" minLength:"1" maxLength:"256" example:"project" doc:"The claim's name"`
	Within   []string `json:"within,omitempty" maxItems:"4" minLength:"1" maxLength:"256" example:"compute" unit:"names" doc:"For a nested claim, the names of the enclosing objects, outermost first"`
	Values   []string `json:"values,omitempty" maxItems:"64" minLength:"1" maxLength:"1024" example:"shop-prod" unit:"values" doc:"The claim must equal one of these values or, if it is a list, contain one. Numbers and booleans are compared as text"`
	Prefixes []string `json:"prefixes,omitempty" maxItems:"64" minLength:"1" maxLength:"1024" unit:"prefixes" doc:"Alternatively, it may start with one of these. End each with a separator, so that it does not match longer names"`
}

// EnrolmentCertificate selects the certificates of a machine CA.
type EnrolmentCertificate struct {
	Roots    string   `json:"roots" minLength:"1" maxLength:"262144" doc:"PEM-encoded certificates of the machine CA, which may be an intermediate"`
	DNSNames []string `json:"dnsNames" minItems:"1" maxItems:"100" maxLength:"253" example:"*.cart.example.org" unit:"names" doc:"Host names, in which * matches within one label. The certificate's first matching DNS name, or its common name if it has none, gives the workload its name"`
}

// Validate checks the rule.
func (p EnrolmentRule) Validate(knownClusters []string) (warnings []string, err error) {
	return validate(&p, RefCluster, knownClusters)
}

func (s EnrolmentRuleSpec) check(c *checker) {
	c.failIf(s.Namespace == model.SystemNamespace,
		".namespace: %s is reserved for the cluster's own components: enroll gateways with a token", s.Namespace)
	c.add(model.ValidateServiceAccount(".serviceAccount", s.ServiceAccount))
	c.failIf((s.JWT == nil) == (s.Certificate == nil), ".jwt and spec.certificate: specify exactly one of them")
}

func (j EnrolmentJWT) check(c *checker) {
	const invisible = "%.80q has surrounding whitespace or a control character, so it matches no token: remove it"
	c.failIf(!printable(j.Issuer), ".issuer: "+invisible, j.Issuer)
	c.failIf(!printable(j.Audience), ".audience: "+invisible, j.Audience)
	c.failIf(len(j.Claims) == 0, ".claims: specify a claim that only your machines have, such as the project or account: otherwise every customer of the issuer can enroll")
	if !c.failIf((j.JWKSURL == "") == (j.JWKS == ""), ".jwksUrl and spec.jwt.jwks: specify exactly one of them") {
		c.failIf(j.JWKSURL == "" && j.JWKSRoots != "", ".jwksRoots: has no effect without spec.jwt.jwksUrl: remove it")
		c.roots(".jwksRoots", j.JWKSRoots)
		c.add(validateKeys(j.JWKSURL, j.JWKS, ""))
	}
}

func (m EnrolmentClaim) check(c *checker) {
	c.failIf(len(m.Values)+len(m.Prefixes) == 0, " needs values or prefixes")
	for i, v := range m.Values {
		c.failIf(strings.HasSuffix(v, "*"), ".values[%d]: * is not a wildcard here: use prefixes", i)
	}
}

func (e EnrolmentCertificate) check(c *checker) {
	if !c.failIf(!strings.Contains(e.Roots, "-----BEGIN"), ".roots: specify the machine CA as PEM data, which starts with -----BEGIN CERTIFICATE-----") {
		c.roots(".roots", e.Roots)
	}
	for i, name := range e.DNSNames {
		c.failIf(!validHostname(strings.ReplaceAll(name, "*", "x")), ".dnsNames[%d]: %.80q is not a host name in lower case, such as cart-*.example.org", i, name)
	}
}

// EnforcedIn returns the cluster whose agent applies the rule.
func (s EnrolmentRuleSpec) EnforcedIn() []string { return []string{s.Cluster} }

// Limit returns MaxMachines or its default.
func (s EnrolmentRuleSpec) Limit() int { return cmp.Or(s.MaxMachines, 5000) }

// Proof describes what machines authenticate with.
func (s EnrolmentRuleSpec) Proof() string {
	switch {
	case s.JWT != nil:
		return "JWTs of " + s.JWT.Issuer
	case s.Certificate != nil:
		return "certificates for " + model.Few(s.Certificate.DNSNames, 3)
	}
	return ""
}

package policy

import (
	"net/url"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// RoleBinding gives a role to operators who prove their identity by certificate or by an identity provider, and to clusters. Operator tokens carry a
// role of their own.
type RoleBinding struct {
	Name   string          `json:"name"`
	Labels Labels          `json:"labels,omitempty"`
	Spec   RoleBindingSpec `json:"spec"`
}

// RoleBindingSpec gives Role, in Namespaces, to every one of Subjects.
type RoleBindingSpec struct {
	Role model.Role `json:"role" enum:"viewer,operator,admin" invalid:": {value} is not one of viewer, operator, admin"`
	// Namespaces limits the role to policies about these namespaces; empty is all. An admin has no such limit.
	Namespaces []string  `json:"namespaces,omitempty" maxItems:"100" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" unset:"every namespace" doc:"Limits the role to policies for these namespaces. Default: all namespaces"`
	Subjects   []Subject `json:"subjects" minItems:"1" maxItems:"1000" size:": specify {min} to {max} subjects, each with kind and name" doc:"The subjects that are granted the role"`
	// LimitReads is off by default, because released bindings with namespaces read everything.
	LimitReads bool `json:"limitReads,omitempty" doc:"Limits reads to the namespaces too. Requires namespaces. Default false: the role reads all namespaces"`
}

// Subject is one operator, a group of them, or a member cluster.
type Subject struct {
	// Kind is "certificate", "user", "group" or "cluster".
	Kind string `json:"kind" enum:"certificate,user,group,cluster" invalid:": {value} is not one of certificate, user, group, cluster" doc:"The subject's kind. A cluster subject lets that cluster submit the policies that it stores as Kubernetes objects"`
	// Name is the name in a certificate spiffe://FEDERATION/operator/NAME, or in the provider's claim, or the cluster's.
	Name string `json:"name" minLength:"1" maxLength:"256" pattern:"^[^\\x00-\\x1f]*$" example:"ana" doc:"The NAME in the certificate's spiffe://FEDERATION/operator/NAME, the value of the provider's user or group claim, or the cluster's name"`
	// Provider is the IdentityProvider that vouches for a user or group.
	Provider string `json:"provider,omitempty" maxLength:"63" pattern:"^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$" refers:"identity provider" doc:"The IdentityProvider that authenticates the user or group. Omit for other kinds"`
}

// The kinds of subject.
const (
	SubjectCertificate = "certificate"
	SubjectUser        = "user"
	SubjectGroup       = "group"
	SubjectCluster     = "cluster"
)

// IdentityProvider is an OpenID Connect issuer whose tokens (JWT, RFC 7519) operators may use.
type IdentityProvider struct {
	Name   string               `json:"name"`
	Labels Labels               `json:"labels,omitempty"`
	Spec   IdentityProviderSpec `json:"spec"`
}

// IdentityProviderSpec holds the conditions for a token of the issuer: it must be for one of Audiences, and signed by a key of the set at JWKSURL, or
// of JWKS.
type IdentityProviderSpec struct {
	// Issuer is the value that the claim "iss" must have, letter by letter.
	Issuer    string   `json:"issuer" minLength:"1" maxLength:"256" format:"uri" example:"https://login.example.org" doc:"Required value of the iss claim, compared exactly"`
	Audiences []string `json:"audiences" minItems:"1" maxItems:"100" minLength:"1" maxLength:"256" doc:"Accepted audiences. The aud claim must contain one of them"`
	// JWKSURL is the https URL at which the issuer publishes its keys (RFC 7517). JWKS are the keys themselves, as JSON text, for issuers that the
	// federation's nodes cannot reach. One of the two is given.
	JWKSURL string `json:"jwksUrl,omitempty" maxLength:"1024" pattern:"^(https://.+)?$" example:"https://login.example.org/jwks" doc:"URL of the issuer's JSON Web Key Set (RFC 7517). Set either jwksUrl or jwks"`
	JWKS    string `json:"jwks,omitempty" maxLength:"131072" doc:"Inline JSON Web Key Set, for issuers that the nodes cannot reach"`
	// JWKSRoots is empty for the authorities that the node's machine trusts.
	JWKSRoots string `json:"jwksRoots,omitempty" maxLength:"262144" doc:"PEM-encoded CA certificates used to verify the jwksUrl server. Defaults to the system roots of the node's machine"`
	// UserClaim and GroupsClaim are the claims that name the operator and the operator's groups; by default "sub" and "groups".
	UserClaim   string `json:"userClaim,omitempty" maxLength:"128" doc:"The claim that contains the user name. Default sub"`
	GroupsClaim string `json:"groupsClaim,omitempty" maxLength:"128" doc:"The claim that contains the user's groups. Default groups"`
}

// maxSubject bounds names and issuers in bytes, whereas maxLength counts characters.
const maxSubject = 256

// Validate checks the binding. known are the names of identity providers; references to others give warnings.
func (b RoleBinding) Validate(known []string) (warnings []string, err error) {
	return validate(&b, RefIdentityProvider, known)
}

func (s RoleBindingSpec) check(c *checker) {
	c.failIf(s.Role == model.RoleAdmin && len(s.Namespaces) > 0, ".namespaces: the admin role cannot be limited to namespaces: use the operator role, or remove namespaces")
	c.warnIf(s.Role == model.RoleViewer && len(s.Namespaces) > 0 && !s.LimitReads,
		".namespaces: the viewer role can read everything: namespaces restrict only writes, unless limitReads is set")
	c.failIf(s.LimitReads && (len(s.Namespaces) == 0 || slices.Contains(s.Namespaces, Any)),
		".limitReads: requires namespaces without *: list those that the subjects may read")
	for i, subject := range s.Subjects {
		c.failIf(subject.Kind == SubjectCluster && s.LimitReads,
			".subjects[%d].kind: limitReads does not apply to a cluster: put it in a separate RoleBinding", i)
		c.failIf(subject.Kind == SubjectCluster && s.Role != model.RoleOperator, ".subjects[%d].kind: a cluster can only have the operator role: put it in a separate RoleBinding", i)
	}
}

func (s Subject) check(c *checker) {
	switch s.Kind {
	case SubjectCertificate:
		c.failIf(s.Provider != "", ".provider: certificates are issued by the federation, not by a provider: remove it")
		c.warnIf(model.ValidateOperator("name", s.Name) != nil, ".name: %.80q is not a valid name for an operator certificate", s.Name)
	case SubjectUser, SubjectGroup:
		c.add(model.ValidateLabel(".provider", s.Provider))
	case SubjectCluster:
		c.failIf(s.Provider != "", ".provider: a cluster authenticates with its agent's certificate: remove it")
		c.add(model.ValidateLabel(".name", s.Name))
	}
	c.failIf(s.Name == "" || len(s.Name) > maxSubject || strings.ContainsFunc(s.Name, func(r rune) bool { return r < ' ' }), ".name: must have 1 to %d printable characters", maxSubject)
}

// Validate checks the provider. It has no references, so there are no warnings.
func (i IdentityProvider) Validate(known []string) (warnings []string, err error) {
	return validate(&i, RefCluster, known)
}

func (s IdentityProviderSpec) check(c *checker) {
	u, err := url.Parse(s.Issuer)
	c.failIf(err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || len(s.Issuer) > maxSubject,
		".issuer: %.80q is not a URL, for example https://login.example.org", s.Issuer)
	c.failIf(len(s.Audiences) == 0 || slices.Contains(s.Audiences, ""),
		".audiences: specify the audience of the issuer's tokens for this federation: without one, tokens for other applications would be accepted")
	c.roots(".jwksRoots", s.JWKSRoots)
	c.add(validateKeys(s.JWKSURL, s.JWKS, s.JWKSRoots))
}

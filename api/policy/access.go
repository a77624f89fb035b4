package policy

import (
	"errors"
	"fmt"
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
	Role model.Role `json:"role" enum:"viewer,operator,admin"`
	// Namespaces limits the role to policies about these namespaces; empty is all. An admin has no such limit.
	Namespaces []string  `json:"namespaces,omitempty" maxItems:"100" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" doc:"Limits the role to policies for these namespaces. Default: all namespaces"`
	Subjects   []Subject `json:"subjects" minItems:"1" maxItems:"1000" doc:"The subjects that are granted the role"`
}

// Subject is one operator, a group of them, or a member cluster.
type Subject struct {
	// Kind is "certificate", "user", "group" or "cluster".
	Kind string `json:"kind" enum:"certificate,user,group,cluster" doc:"The subject's kind. A cluster subject lets that cluster submit the policies that it stores as Kubernetes objects"`
	// Name is the name in a certificate spiffe://FEDERATION/operator/NAME, or in the provider's claim, or the cluster's.
	Name string `json:"name" minLength:"1" maxLength:"256" pattern:"^[^\\x00-\\x1f]*$" example:"ana" doc:"The NAME in the certificate's spiffe://FEDERATION/operator/NAME, the value of the provider's user or group claim, or the cluster's name"`
	// Provider is the IdentityProvider that vouches for a user or group.
	Provider string `json:"provider,omitempty" maxLength:"63" pattern:"^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$" doc:"The IdentityProvider that authenticates the user or group. Omit for other kinds"`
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

const (
	maxSubjects = 1000
	maxSubject  = 256
)

// Validate checks the binding. known are the names of identity providers; references to others give warnings.
func (b RoleBinding) Validate(known []string) (warnings []string, err error) {
	if err := model.ValidateLabel("name", b.Name); err != nil {
		return nil, err
	}
	if !slices.Contains(model.Roles(), b.Spec.Role) {
		return nil, fmt.Errorf("spec.role: %.40q is not one of viewer, operator, admin", b.Spec.Role)
	}
	if err := names("spec.namespaces", b.Spec.Namespaces); err != nil {
		return nil, err
	}
	if b.Spec.Role == model.RoleAdmin && len(b.Spec.Namespaces) > 0 {
		return nil, errors.New("spec.namespaces: the admin role cannot be limited to namespaces: use the operator role, or remove namespaces")
	}
	if b.Spec.Role == model.RoleViewer && len(b.Spec.Namespaces) > 0 {
		warnings = append(warnings, "spec.namespaces: the viewer role can read everything: namespaces restrict only writes")
	}
	if err := notEmpty("spec.namespaces", b.Spec.Namespaces, "every namespace"); err != nil {
		// The first kinds take an empty list for left out, and programs rely on it.
		warnings = append(warnings, err.Error())
	}
	if len(b.Spec.Subjects) == 0 || len(b.Spec.Subjects) > maxSubjects {
		return nil, fmt.Errorf("spec.subjects: specify 1 to %d subjects, each with kind and name", maxSubjects)
	}
	for i, s := range b.Spec.Subjects {
		at := fmt.Sprintf("spec.subjects[%d]", i)
		if err := s.validate(at); err != nil {
			return nil, err
		}
		if s.Kind == SubjectCluster && b.Spec.Role != model.RoleOperator {
			return nil, fmt.Errorf("%s.kind: a cluster can only have the operator role: put it in a separate RoleBinding", at)
		}
		if s.Kind == SubjectCertificate && model.ValidateOperator("name", s.Name) != nil {
			warnings = append(warnings, fmt.Sprintf("%s.name: %.80q is not a valid name for an operator certificate", at, s.Name))
		}
		if s.Provider != "" {
			warnings = append(warnings, unknown(at+".provider", "identity provider", []string{s.Provider}, known)...)
		}
	}
	return warnings, nil
}

func (s Subject) validate(at string) error {
	switch s.Kind {
	case SubjectCertificate:
		if s.Provider != "" {
			return fmt.Errorf("%s.provider: certificates are issued by the federation, not by a provider: remove it", at)
		}
	case SubjectUser, SubjectGroup:
		if err := model.ValidateLabel(at+".provider", s.Provider); err != nil {
			return err
		}
	case SubjectCluster:
		if s.Provider != "" {
			return fmt.Errorf("%s.provider: a cluster authenticates with its agent's certificate: remove it", at)
		}
		return model.ValidateLabel(at+".name", s.Name)
	default:
		return fmt.Errorf("%s.kind: %.40q is not one of certificate, user, group, cluster", at, s.Kind)
	}
	if s.Name == "" || len(s.Name) > maxSubject || strings.ContainsFunc(s.Name, func(r rune) bool { return r < ' ' }) {
		return fmt.Errorf("%s.name: must have 1 to %d printable characters", at, maxSubject)
	}
	return nil
}

// Validate checks the provider. It has no references, so there are no warnings.
func (i IdentityProvider) Validate([]string) (warnings []string, err error) {
	if err := model.ValidateLabel("name", i.Name); err != nil {
		return nil, err
	}
	s := i.Spec
	if u, err := url.Parse(s.Issuer); err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Host == "" || len(s.Issuer) > maxSubject {
		return nil, fmt.Errorf("spec.issuer: %.80q is not a URL, for example https://login.example.org", s.Issuer)
	}
	if len(s.Audiences) == 0 || slices.Contains(s.Audiences, "") {
		return nil, errors.New("spec.audiences: specify the audience of the issuer's tokens for this federation: without one, tokens for other applications would be accepted")
	}
	return nil, validateKeys(s.JWKSURL, s.JWKS, s.JWKSRoots)
}

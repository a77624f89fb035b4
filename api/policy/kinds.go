package policy

import (
	"reflect"
	"slices"
	"strings"
)

// Kind names a type of document.
type Kind string

// The kinds of document.
const (
	KindFailoverPolicy   Kind = "FailoverPolicy"
	KindExportRule       Kind = "ExportRule"
	KindImportRule       Kind = "ImportRule"
	KindRoleBinding      Kind = "RoleBinding"
	KindIdentityProvider Kind = "IdentityProvider"

	KindAuthorizationPolicy Kind = "AuthorizationPolicy"
	KindRateLimit           Kind = "RateLimit"
	KindHTTPRoute           Kind = "HTTPRoute"
	KindGRPCRoute           Kind = "GRPCRoute"
	KindTrafficPolicy       Kind = "TrafficPolicy"
	KindTCPRoute            Kind = "TCPRoute"
	KindRollout             Kind = "Rollout"
	KindJWTProvider         Kind = "JWTProvider"
	KindExternalService     Kind = "ExternalService"
	KindExternalAuthorizer  Kind = "ExternalAuthorizer"
	KindGateway             Kind = "Gateway"
	KindTLSRoute            Kind = "TLSRoute"
	KindGlobalName          Kind = "GlobalName"
	KindClusterDrain        Kind = "ClusterDrain"
	KindEnrolmentRule       Kind = "EnrolmentRule"
	KindForeignTrustDomain  Kind = "ForeignTrustDomain"
)

// KindRolloutStatus is the kind of the documents in which the federation notes how far rollouts are. Operators cannot write them.
const KindRolloutStatus Kind = "RolloutStatus"

// table is the only list of kinds. The REST API, the CRDs, the command line, the web UI, the reference and all checks range over it.
var table = []Descriptor{
	define[FailoverPolicy](Descriptor{Reader: Agents, Noun: "a failover policy", Short: "fp", NamespaceFields: []string{"namespace"}}),
	define[ExportRule](Descriptor{Reader: Agents, Noun: "an export rule", Short: "er", NamespaceFields: []string{"namespaces"}}),
	define[ImportRule](Descriptor{Reader: Agents, Noun: "an import rule", Short: "ir"}),
	define[RoleBinding](Descriptor{Reader: API, Noun: "a role binding", Short: "rb", GrantsAccess: true, AdminOnly: true}),
	define[IdentityProvider](Descriptor{Reader: API, Noun: "an identity provider", Short: "idp", GrantsAccess: true, AdminOnly: true}),
	define[AuthorizationPolicy](Descriptor{Reader: Proxies, Noun: "an authorization policy", Short: "ap", NamespaceFields: []string{"target.namespaces"}}),
	define[RateLimit](Descriptor{Reader: Proxies, Noun: "a rate limit", Short: "rl", NamespaceFields: []string{"target.namespaces"}}),
	define[HTTPRoute](Descriptor{Reader: Proxies, Noun: "an HTTP route", Short: "hr"}),
	define[GRPCRoute](Descriptor{Reader: Proxies, Noun: "a gRPC route", Short: "gr"}),
	define[TrafficPolicy](Descriptor{Reader: Proxies, Noun: "a traffic policy", Short: "tp", NamespaceFields: []string{"target.namespaces"}}),
	define[TCPRoute](Descriptor{Reader: Proxies, Noun: "a TCP route", Short: "tr"}),
	define[Rollout](Descriptor{Reader: Leader, Noun: "a rollout", Short: "ro", NamespaceFields: []string{"service.namespace", "stable.namespace", "canary.namespace"}}),
	define[JWTProvider](Descriptor{Reader: Proxies, Noun: "a JWT provider", Short: "jp", Shared: true, GrantsAccess: true}),
	define[ExternalService](Descriptor{Reader: Proxies, Noun: "an external service", Short: "es", NamespaceFields: []string{"namespace"}}),
	define[ExternalAuthorizer](Descriptor{Reader: Proxies, Noun: "an external authorizer", Short: "ea", Shared: true}),
	define[Gateway](Descriptor{Reader: Proxies, Noun: "an ingress Gateway", Short: "gtw"}),
	define[TLSRoute](Descriptor{Reader: Proxies, Noun: "a TLS route", Short: "tlsr"}),
	define[GlobalName](Descriptor{Reader: Proxies, Noun: "a global name", Short: "gn"}),
	define[ClusterDrain](Descriptor{Reader: Proxies, Noun: "a cluster drain", Short: "cd"}),
	define[EnrolmentRule](Descriptor{Reader: Proxies, Noun: "an enrolment rule", Short: "enr", GrantsAccess: true, AdminOnly: true}),
	define[ForeignTrustDomain](Descriptor{Reader: Proxies, Noun: "a foreign trust domain", Short: "ftd", GrantsAccess: true, AdminOnly: true}),
}

// Reader is the component that acts on the documents of a kind.
type Reader int

// The readers.
const (
	// Agents decide by the documents which clusters share services, and in which order they fail over.
	Agents Reader = iota + 1
	// API authenticates and authorizes operators by the documents. Only admins may write them.
	API
	// Proxies enforce the documents, which agents translate to Envoy configuration.
	Proxies
	// Leader is the federation's leader. Agents do not receive the documents.
	Leader
)

// Descriptor declares a kind of document.
type Descriptor struct {
	// Kind is the name of Type, a struct with the fields Name, Labels and Spec.
	Kind   Kind
	Type   reflect.Type
	Reader Reader
	// Noun names one document in a sentence, with its article. The REST paths are derived from it.
	Noun string
	// Short is the abbreviation on the command line.
	Short string
	// NamespaceFields are set for kinds that have a CRD: ObjectKind.Namespaces, followed by ObjectKind.Others.
	NamespaceFields []string
	// Shared is set for kinds that policies of every namespace refer to by name. They have a CRD, too, but only objects of the system namespace count.
	Shared bool
	// GrantsAccess is set if a document can admit somebody, so that restoring a backup can undo a revocation.
	GrantsAccess bool
	// AdminOnly is set if only admins may write the documents, because they decide who has which identity or role.
	AdminOnly bool
	// Since is the model.CurrentVersion that has added the kind, until that is released.
	Since uint32
}

func define[P Policy](d Descriptor) Descriptor {
	d.Type = reflect.TypeFor[P]()
	d.Kind = Kind(d.Type.Name())
	return d
}

// Descriptors returns the table of kinds.
func Descriptors() []Descriptor { return slices.Clone(table) }

// Descriptor returns the kind's row of the table; the zero value for an unknown kind.
func (k Kind) Descriptor() Descriptor {
	for i := range table {
		if table[i].Kind == k {
			return table[i]
		}
	}
	return Descriptor{}
}

// Known reports whether the kind is in the table.
func (k Kind) Known() bool { return k.Descriptor().Type != nil }

// KindOf returns the kind of a policy type, such as RateLimit.
func KindOf[P Policy]() Kind { return Kind(reflect.TypeFor[P]().Name()) }

// Singular returns the noun without its article, such as "rate limit".
func (d Descriptor) Singular() string {
	_, noun, _ := strings.Cut(d.Noun, " ")
	return noun
}

// Plural returns for example "rate limits".
func (d Descriptor) Plural() string { return plural(d.Singular()) }

// ID returns the kind's name in REST operation IDs, such as "rate-limit".
func (d Descriptor) ID() string { return strings.ToLower(strings.ReplaceAll(d.Singular(), " ", "-")) }

// Path returns the REST path of the collection below /v1/, such as "rate-limits".
func (d Descriptor) Path() string { return plural(d.ID()) }

// Resource returns the kind's name for kubectl and the command line, such as "ratelimits".
func (d Descriptor) Resource() string { return strings.ReplaceAll(d.Path(), "-", "") }

// SpecType returns the type of the spec.
func (d Descriptor) SpecType() reflect.Type { return d.Type.Field(specField).Type }

// New returns a document of the kind with an empty policy.
func (d Descriptor) New() Document {
	return Document{Kind: d.Kind, Policy: reflect.New(d.Type).Interface().(Policy)}
}

// Original reports whether the first release had the kind. Files of these kinds may have fields without a value.
func (d Descriptor) Original() bool { return d.Reader == Agents || d.Reader == API }

func plural(word string) string {
	if stem, ok := strings.CutSuffix(word, "y"); ok && !strings.HasSuffix(stem, "a") {
		return stem + "ies"
	}
	return word + "s"
}

// Kinds lists the kinds of document.
func Kinds() []Kind { return kindsWhere(func(Descriptor) bool { return true }) }

// EnforcedKinds are the kinds of the policies in Enforced.
func EnforcedKinds() []Kind {
	return kindsWhere(func(d Descriptor) bool { return d.Reader == Proxies })
}

func kindsWhere(wanted func(Descriptor) bool) []Kind {
	var out []Kind
	for _, d := range table {
		if wanted(d) {
			out = append(out, d.Kind)
		}
	}
	return out
}

// ForNodes reports whether documents of a kind are for the federation's nodes alone. Agents get all others, also those of kinds that only newer agents
// know.
func (k Kind) ForNodes() bool { return k == KindRolloutStatus || k.Descriptor().Reader == Leader }

// Names lists kinds for a person.
func Names(kinds []Kind) string {
	return strings.Join(mapped(kinds, func(k Kind) string { return string(k) }), ", ")
}

package policy

import (
	"cmp"
	"net/netip"
	"reflect"
	"regexp"
	"slices"
)

// IngressSettings are the parts of a Kubernetes Ingress for which a route has no fields. They apply to all rules of the RouteObject that is made of it.
type IngressSettings struct {
	// Rules has an entry for each rule of the route.
	Rules []IngressRule
	// TLS makes the ingress connect to backends with TLS. Without a BackendTLSPolicy it does not verify them.
	TLS bool
	// Traffic may have an idle timeout, a body limit and a session, which apply as in the backend's TrafficPolicy.
	Traffic TrafficPolicySpec
	// CookieAttributes are those of the session's cookie, such as SameSite=Lax.
	CookieAttributes []string
	// Limits are the rate limits of the route. They do not count the clients in Unlimited.
	Limits    []CallLimit
	Unlimited []netip.Prefix
	// HSTS is the Strict-Transport-Security of responses over TLS; empty for none.
	HSTS string
	// SuccessHeaders names the response headers that the rules' filters add only with a status below 400.
	SuccessHeaders []string
	// Allowed are the only addresses that clients may have, unless it is empty. They may have none of Denied.
	Allowed, Denied []netip.Prefix
	Login           *Login
	// Reserved describes the paths of an Ingress that keeps clients out in any way. No other route of the host may get another spelling of them.
	Reserved []RequestMatch
	// HostClosedBy is NAMESPACE/NAME of the Ingress if it has a guard for its whole host that cannot be enforced.
	// Wherever the route attaches, the host's requests then fail at all Ingresses.
	HostClosedBy string
	// ClientCA, if set, limits HostClosedBy to the listeners that do not require certificates of these PEM roots.
	ClientCA string
}

// IngressRule is what a rule of an Ingress's route has no fields for.
type IngressRule struct {
	// PortName is the name of the backend's port; empty if that has a number.
	PortName string
	// CanaryPortName is the same for a second backend.
	CanaryPortName string
	// Rank is the path as the Ingress has it. It stands for a regular expression that is made of it in the order of rules.
	Rank string
}

// IngressVariable matches the variables of nginx that the header filters of an Ingress's route can have in values.
var IngressVariable = regexp.MustCompile(`\$\{(scheme|host|request_uri|request_method|remote_addr|http_[a-z0-9_]+)\}`)

// CompareRanks orders paths as ingress-nginx does: the longer one first, then the later one in the alphabet.
func CompareRanks(a, b string) int { return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(b, a)) }

// SameGuards reports whether two settings, which may be nil, admit the same clients.
func (s *IngressSettings) SameGuards(o *IngressSettings) bool {
	if !s.Guards() || !o.Guards() {
		return s == o
	}
	if len(s.Limits)+len(o.Limits) > 0 {
		return s == o // Each route has its own buckets.
	}
	return slices.Equal(s.Allowed, o.Allowed) && slices.Equal(s.Denied, o.Denied) && reflect.DeepEqual(s.Login, o.Login)
}

// Guards reports whether the settings, which may be nil, keep some clients out.
func (s *IngressSettings) Guards() bool {
	return s != nil && (len(s.Allowed)+len(s.Denied)+len(s.Limits) > 0 || s.Login != nil)
}

// Login is a login proxy with the protocol of nginx's auth_request: a 2xx response allows a request, and 401 and 403 deny it.
type Login struct {
	Backend BackendReference
	// Passwords, if set, replaces Backend: the ingress's own proxy checks basic authentication against this file.
	Passwords string
	// Realm is the realm of basic authentication.
	Realm string
	// PortName replaces the backend's port number.
	PortName string
	// Host, Path, SignIn and Sent may have the variables $scheme, $host, $http_host, $request_method, $remote_addr,
	// $request_uri and $escaped_request_uri.
	Host, Path string
	// Sent are further headers for the login proxy, with names in lower case.
	Sent []HTTPHeader
	// SignIn is the URL to which a 401 is redirected; empty if it is not.
	SignIn string
	// Headers are copied from the login proxy's response to the request. The client's own are removed.
	Headers []string
}

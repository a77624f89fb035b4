package xds

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// annotate applies those annotations of a Kubernetes Ingress to a route that are neither guards nor fields of its rule.
func annotate(r *routev3.Route, rule snapshot.CallRule, encrypted bool) {
	s := rule.Ingress
	if s == nil {
		return
	}
	if f := rule.Rule.Filter(policy.FilterRequestHeaders); f != nil {
		r.RequestHeadersToRemove = append(slices.Clip(r.RequestHeadersToRemove), replaced(f.RequestHeaderModifier)...)
	}
	if f := rule.Rule.Filter(policy.FilterResponseHeaders); f != nil {
		// A value that turns out empty would leave the backend's header in place.
		for _, h := range f.ResponseHeaderModifier.Set {
			if slices.Contains(s.SuccessHeaders, h.Name) {
				r.ResponseHeadersToRemove = append(slices.Clip(r.ResponseHeadersToRemove), h.Name)
			}
		}
	}
	r.RequestHeadersToAdd = withVariables(r.GetRequestHeadersToAdd(), nil)
	r.ResponseHeadersToAdd = withVariables(r.GetResponseHeadersToAdd(), s.SuccessHeaders)
	if encrypted && s.HSTS != "" {
		r.ResponseHeadersToAdd = append(r.ResponseHeadersToAdd, conf.SetHeader("strict-transport-security", s.HSTS))
	}
	if to := r.GetRoute(); to != nil && s.Traffic.Session != nil {
		to.HashPolicy = annotatedSession(s, encrypted)
	}
	if to := r.GetRedirect(); to.GetPathRedirect() != "" {
		path := rule.Rule.Filter(policy.FilterRedirect).RequestRedirect.Path
		to.PathRewriteSpecifier = &routev3.RedirectAction_RegexRewrite{RegexRewrite: wholePath(path, rule.Match)}
	}
}

// replaced returns the client's headers that must not outlast a filter. Envoy does not set a header whose variable is
// empty, and unlike nginx it passes on names with underscores, which CGI applications read as hyphens.
func replaced(f *policy.HTTPHeaderFilter) (out []string) {
	for _, name := range f.Remove {
		out = append(out, policy.HeaderSpellings(name)[1:]...)
	}
	for _, h := range f.Set {
		out = append(out, policy.HeaderSpellings(h.Name)[1:]...)
		if strings.Contains(h.Value, "${http_") {
			out = append(out, h.Name)
		}
	}
	return out
}

// annotatedSession returns the hash of a session. As in ingress-nginx, a cookie that is set over TLS is secure.
func annotatedSession(s *policy.IngressSettings, encrypted bool) []*routev3.RouteAction_HashPolicy {
	attributes := s.CookieAttributes
	if encrypted && !slices.Contains(attributes, "Secure") {
		attributes = append(slices.Clip(attributes), "Secure")
	}
	hash := sessionHash(s.Traffic.Session)
	if cookie := hash[0].GetCookie(); cookie != nil {
		for _, attribute := range attributes {
			name, value, _ := strings.Cut(attribute, "=")
			cookie.Attributes = append(cookie.Attributes,
				&routev3.RouteAction_HashPolicy_CookieAttribute{Name: name, Value: value})
		}
	}
	return hash
}

// variableFormats are Envoy's equivalents of each policy.IngressVariable that is not an ordinary request header.
var variableFormats = map[string]string{
	"scheme":         "%REQ(x-forwarded-proto)%",
	"host":           `%CEL(re.extract(request.host, '^(.*?)(?::[0-9]+)?$', '\\1'))%`,
	"http_host":      "%REQ(:authority)%",
	"request_uri":    "%REQ(x-envoy-original-path?:path)%",
	"request_method": "%REQ(:method)%",
	"remote_addr":    clientAddress,
}

func formatOf(variable string) string {
	name := strings.Trim(variable, "${}")
	header := strings.ReplaceAll(strings.TrimPrefix(name, "http_"), "_", "-")
	return cmp.Or(variableFormats[name], "%REQ("+header+")%")
}

// withVariables returns a copy of headers in which Envoy fills in the variables. Those in successOnly have none.
//
// HTTPHeaderFilter.Variables cannot do this job: it sends a header whose value is empty, which nginx omits, and it
// admits no CEL, which $host needs.
func withVariables(headers []*corev3.HeaderValueOption, successOnly []string) (out []*corev3.HeaderValueOption) {
	for _, shared := range headers {
		h := proto.CloneOf(shared)
		value := h.GetHeader().GetValue()
		// The CORS filter may set the same header to a format.
		literal := !strings.Contains(strings.ReplaceAll(value, "%%", ""), "%")
		if literal && slices.Contains(successOnly, h.GetHeader().GetKey()) {
			h.Header.Value = onSuccess(strings.ReplaceAll(value, "%%", "%"))
		} else {
			h.Header.Value = policy.IngressVariable.ReplaceAllStringFunc(value, formatOf)
		}
		out = append(out, h)
	}
	return out
}

// onSuccess returns a format that is a text for responses below 400, and otherwise empty. Every character is escaped,
// so that none has a meaning in CEL or in the format. That takes at most four bytes for each of the text.
func onSuccess(text string) string {
	var escaped strings.Builder
	for _, c := range text {
		switch {
		case c <= 0xff:
			fmt.Fprintf(&escaped, `\x%02x`, c)
		case c <= 0xffff:
			fmt.Fprintf(&escaped, `\u%04x`, c)
		default:
			fmt.Fprintf(&escaped, `\U%08x`, c)
		}
	}
	return "%CEL(response.headers[':status'] < '400' ? '" + escaped.String() + "' : '')%"
}

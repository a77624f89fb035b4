package policy

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// String returns the service ports as people write them, for example payments.shop:80.
func (r ParentReference) String() string {
	text := BackendReference{Namespace: r.Namespace, Name: r.Name, Port: r.Port}.String()
	if r.SectionName != "" {
		text += ":" + r.SectionName
	}
	if r.IsGateway() {
		return r.Kind + " " + text
	}
	return text
}

// String returns the service port as people write it, with the clusters that it is limited to.
func (r BackendReference) String() string {
	text := r.Name
	if r.Namespace != "" {
		text += "." + r.Namespace
	}
	if r.Port != 0 {
		text += ":" + strconv.Itoa(int(r.Port))
	}
	if len(r.Clusters) > 0 {
		text += " in " + strings.Join(r.Clusters, ", ")
	}
	return text
}

// MatchText tells which calls the rule covers.
func (r HTTPRouteRule) MatchText() string {
	if len(r.Matches) == 0 {
		return HTTPRouteMatch{}.String()
	}
	var out []string
	for _, m := range r.Matches {
		out = append(out, m.String())
	}
	return strings.Join(out, " or ")
}

// String tells which calls the match covers, for example "GET /v1/* with x-tenant=a".
func (m HTTPRouteMatch) String() string {
	kind, path := m.PathMatch()
	switch {
	case kind == MatchPathPrefix:
		path = strings.TrimSuffix(path, "/") + "/*"
	case kind == MatchRegularExpression:
		path = "~" + path
	case kind == MatchMethodName:
		path = "/*/" + path
	}
	text := strings.TrimSpace(m.Method + " " + path)
	var with []string
	for _, h := range m.Headers {
		with = append(with, h.String())
	}
	for _, q := range m.QueryParams {
		with = append(with, "?"+q.String())
	}
	if len(with) > 0 {
		text += " with " + strings.Join(with, ", ")
	}
	return text
}

// String returns the name and the value, or "~" and the expression.
func (m HTTPValueMatch) String() string {
	if m.Type == MatchRegularExpression {
		return m.Name + "=~" + m.Value
	}
	return m.Name + "=" + m.Value
}

// TargetText tells where the rule's calls go.
func (r HTTPRouteRule) TargetText() string {
	if f := r.Filter(FilterRedirect); f != nil {
		return "redirected"
	}
	if r.DirectResponse != nil {
		return fmt.Sprint("status ", r.DirectResponse.Status)
	}
	total := uint32(0)
	for _, b := range r.BackendRefs {
		total += b.Share()
	}
	if total == 0 {
		return "status 500"
	}
	var out []string
	for _, b := range r.BackendRefs {
		out = append(out, Percentage(b.Share(), total)+" "+b.Ref().String())
	}
	return strings.Join(out, ", ")
}

// Percentage returns a part of a whole with at most four digits behind the point, for example "99.5 %".
func Percentage(part, whole uint32) string {
	percent := math.Round(float64(part)/float64(whole)*1e6) / 1e4
	return fmt.Sprintf("%v %%", percent)
}

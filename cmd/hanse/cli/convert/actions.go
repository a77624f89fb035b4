package convert

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/api/policy"
)

func (r router) invalid(rule policy.HTTPRouteRule) error {
	return invalid(policy.HTTPRoute{Name: "trial", Spec: policy.HTTPRouteSpec{ParentRefs: r.parents(0), Rules: []policy.HTTPRouteRule{rule}}})
}

// try makes a change for a node, unless the rule would be invalid then. One bad field thus costs only itself.
func (r router) try(rule *policy.HTTPRouteRule, n *node, lost Effect, change func(*policy.HTTPRouteRule)) {
	if !n.given() {
		return
	}
	changed := *rule
	changed.Filters, changed.BackendRefs = slices.Clone(rule.Filters), slices.Clone(rule.BackendRefs)
	change(&changed)
	if err := r.invalid(changed); err != nil {
		n.drop(lost, "%v", err)
		return
	}
	*rule = changed
}

func (r router) addFilter(rule *policy.HTTPRouteRule, n *node, lost Effect, filters ...policy.HTTPRouteFilter) {
	r.try(rule, n, lost, func(to *policy.HTTPRouteRule) { to.Filters = append(to.Filters, filters...) })
}

// action returns what a route does with its requests. A route that cannot be converted keeps them, so that they never reach a later one.
func (r router) action(n *node) (rule policy.HTTPRouteRule) {
	set := func(field string, change func(*policy.HTTPRouteRule, *node)) {
		r.try(&rule, n.get(field), Omitted, func(to *policy.HTTPRouteRule) { change(to, n.get(field)) })
	}
	set("name", func(to *policy.HTTPRouteRule, n *node) { to.Name = asName(n.text()) })
	set("route", func(to *policy.HTTPRouteRule, n *node) { to.BackendRefs = r.backends(n) })
	set("timeout", func(to *policy.HTTPRouteRule, n *node) {
		to.Timeouts = &policy.HTTPRouteTimeouts{Request: string(n.duration())}
	})
	set("retries", setRetries)
	set("fault", func(to *policy.HTTPRouteRule, n *node) { to.Fault = r.fault(n) })
	r.addFilter(&rule, n.get("redirect"), Omitted, r.redirect(n.get("redirect")))
	r.addFilter(&rule, n.get("corsPolicy"), Omitted, cors(n.get("corsPolicy")))
	// Headers are also set or removed so that clients cannot forge them.
	r.addFilter(&rule, n.get("headers"), Looser, headerFilters(n.get("headers"))...)
	for i := range rule.BackendRefs {
		headers := n.get("route").items()[i].get("headers")
		r.try(&rule, headers, Looser, func(to *policy.HTTPRouteRule) { to.BackendRefs[i].Filters = headerFilters(headers) })
	}
	if to := n.get("mirror"); to.given() {
		r.addFilter(&rule, to, Omitted, r.mirror(to, percentOf(100, n.get("mirrorPercentage"), n.get("mirrorPercent"), n.get("mirror_percent"))))
	}
	for _, m := range n.get("mirrors").items() {
		r.addFilter(&rule, m, Omitted, r.mirror(m.get("destination"), percentOf(100, m.get("percentage"))))
	}
	if len(rule.BackendRefs) == 0 && rule.Filter(policy.FilterRedirect) == nil {
		n.note(Differs, "has no destination that can be converted, so its requests get status 500")
	}
	return rule
}

// percentOf reads a percentage, or the plain number that older releases of Istio have in its place.
func percentOf(otherwise float64, percentage *node, older ...*node) float64 {
	if percentage.given() {
		return percentage.get("value").number()
	} else if n := cmp.Or(filter(older, (*node).given)...); n != nil {
		return n.number()
	}
	return otherwise
}

func (r router) mirror(to *node, percent float64) policy.HTTPRouteFilter {
	m := &policy.HTTPRequestMirrorFilter{BackendRef: r.backend(to)}
	if percent != math.Trunc(percent) {
		m.Fraction = &policy.Fraction{Numerator: int32(math.Round(percent * 10_000)), Denominator: 1_000_000}
	} else if percent != 100 {
		m.Percent = new(int32(percent))
	}
	return policy.HTTPRouteFilter{Type: policy.FilterMirror, RequestMirror: m}
}

// retryCodes has the status codes of Envoy's retry conditions. Hanse always retries on those without any.
var retryCodes = map[string][]int32{
	"5xx": {500, 501, 502, 503, 504, 505, 506, 507, 508, 510, 511}, "gateway-error": {502, 503, 504}, "retriable-4xx": {409},
	"connect-failure": nil, "refused-stream": nil, "reset": nil, "reset-before-request": nil, "retriable-status-codes": nil,
}

func setRetries(rule *policy.HTTPRouteRule, n *node) {
	retry, on := &policy.HTTPRouteRetry{Attempts: new(n.get("attempts").integer())}, n.get("retryOn")
	if rule.Retry = retry; *retry.Attempts == 0 {
		return
	}
	for _, word := range strings.Fields(strings.ReplaceAll(on.text(), ",", " ")) {
		codes, known := retryCodes[word]
		if code, err := strconv.ParseInt(word, 10, 32); err == nil {
			codes = []int32{int32(code)}
		} else if !known {
			on.note(Omitted, "routes cannot retry on %s", word)
		}
		retry.Codes = distinct(append(retry.Codes, codes...))
	}
	retry.Backoff = string(n.get("backoff").duration())
	perTry := n.get("perTryTimeout").duration()
	if request, _ := rule.Limits(); perTry != "" && (request == 0 || perTry.Length() <= request) {
		rule.Timeouts = &policy.HTTPRouteTimeouts{Request: cmp.Or(rule.Timeouts, &policy.HTTPRouteTimeouts{}).Request, BackendRequest: string(perTry)}
	}
	n.note(Differs, "of the requests that reached the application, only GET and HEAD are retried: see retry.unsafe of TrafficPolicy")
}

func (r router) fault(n *node) *policy.TrafficFault {
	var f policy.TrafficFault
	abort, delay := n.get("abort"), n.get("delay")
	if status, percent := abort.get("httpStatus").integer(), faultPercent(abort); status > 0 && percent > 0 {
		f.Abort = &policy.TrafficAbort{Status: status, Percent: percent}
	}
	if faultPercent(abort) == 100 && abort.get("httpStatus").integer() < 500 {
		abort.note(Looser, "a fault cannot block requests permanently: write an AuthorizationPolicy")
	}
	if length, percent := delay.get("fixedDelay").duration(), faultPercent(delay); length != "" && percent > 0 {
		f.Delay = &policy.TrafficDelay{Duration: length, Percent: percent}
	}
	if block(f) != nil {
		f.Until = r.FaultsUntil.UTC().Format(time.RFC3339)
		n.note(Differs, "ends at %s (--faults-for)", f.Until)
	}
	return block(f)
}

func faultPercent(n *node) int32 {
	percent := percentOf(0, n.get("percentage"), n.get("percent"))
	if percent != math.Trunc(percent) {
		n.note(Differs, "%v%% is rounded down to a whole percentage", percent)
	}
	return int32(percent)
}

func (r router) redirect(n *node) policy.HTTPRouteFilter {
	const istioDefault = 301
	f := &policy.HTTPRequestRedirectFilter{
		Scheme: n.get("scheme").text(), Hostname: n.get("authority").text(), Port: n.get("port").integer(), StatusCode: cmp.Or(n.get("redirectCode").integer(), istioDefault),
	}
	if host, port, found := strings.Cut(f.Hostname, ":"); found {
		if number, err := strconv.ParseUint(port, 10, 16); err == nil {
			f.Hostname, f.Port = host, cmp.Or(f.Port, int32(number))
		}
	} else if f.Hostname != "" && f.Port == 0 && len(r.bindings) == 0 {
		// Without a scheme, the service's port would be added.
		f.Scheme = cmp.Or(f.Scheme, "http")
	}
	if slices.ContainsFunc(r.bindings, func(b *binding) bool { return b.port != 80 && b.port != 443 }) && n.given() && f.Port == 0 && f.Scheme+f.Hostname != "" {
		n.note(Differs, "the port of the new URL may differ at listeners other than 80 and 443: specify port")
	}
	if uri := n.get("uri").text(); uri != "" {
		f.Path = &policy.HTTPPathModifier{Type: policy.ReplaceFullPath, ReplaceFullPath: uri}
	}
	return policy.HTTPRouteFilter{Type: policy.FilterRedirect, RequestRedirect: f}
}

func cors(n *node) policy.HTTPRouteFilter {
	f := &policy.HTTPCORSFilter{
		AllowOrigins: n.get("allowOrigin").texts(), AllowMethods: n.get("allowMethods").texts(), AllowHeaders: n.get("allowHeaders").texts(),
		ExposeHeaders: n.get("exposeHeaders").texts(), AllowCredentials: n.get("allowCredentials").truth(), MaxAge: int32(n.get("maxAge").duration().Length().Seconds()),
	}
	if age := n.get("maxAge"); age.given() && f.MaxAge == 0 {
		f.MaxAge = 1
		age.note(Differs, "is raised to one second")
	}
	for _, origin := range n.get("allowOrigins").items() {
		if exact := origin.get("exact").text(); exact == policy.Any || origin.get("regex").text() == ".*" {
			f.AllowOrigins = append(f.AllowOrigins, policy.Any)
		} else if exact != "" && !strings.Contains(exact, policy.Any) {
			f.AllowOrigins = append(f.AllowOrigins, exact)
		} else {
			origin.drop(Omitted, "only exact origins are converted: add one such as https://*.shop.example to the filter")
		}
	}
	return policy.HTTPRouteFilter{Type: policy.FilterCORS, CORS: f}
}

func headerFilters(n *node) (out []policy.HTTPRouteFilter) {
	if f := headerChanges(n.get("request")); f != nil {
		out = append(out, policy.HTTPRouteFilter{Type: policy.FilterRequestHeaders, RequestHeaderModifier: f})
	}
	if f := headerChanges(n.get("response")); f != nil {
		out = append(out, policy.HTTPRouteFilter{Type: policy.FilterResponseHeaders, ResponseHeaderModifier: f})
	}
	return out
}

func headerChanges(n *node) *policy.HTTPHeaderFilter {
	header := func(h *node) policy.HTTPHeader {
		if strings.Contains(strings.ReplaceAll(h.text(), "%%", ""), "%") {
			h.note(Differs, "Envoy's variables are not expanded")
		}
		return policy.HTTPHeader{Name: h.name(), Value: strings.ReplaceAll(h.text(), "%%", "%")}
	}
	return block(policy.HTTPHeaderFilter{Set: mapped(n.get("set").fields(), header), Add: mapped(n.get("add").fields(), header), Remove: n.get("remove").texts()})
}

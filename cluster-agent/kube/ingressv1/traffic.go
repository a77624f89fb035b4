package ingressv1

import (
	"cmp"
	"errors"
	"regexp"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/api/policy"
)

// readLimits takes the annotations that become the limits of a RateLimit.
func (s *Served) readLimits(own unread) {
	const defaultMultiplier, largestBurst = 5, 1_000_000_000
	count := func(name string) int {
		value := cmp.Or(own.take(name), "0")
		n, err := number(value)
		s.report(name, value, err)
		return n
	}
	multiplier := cmp.Or(count("limit-burst-multiplier"), defaultMultiplier)
	add := func(requests int, every string) {
		if requests > 0 {
			// nginx's burst does not include the first request.
			burst := min(requests*multiplier+1, largestBurst)
			s.settings.Limits = append(s.settings.Limits,
				policy.CallLimit{Per: policy.PerCaller, Requests: requests, Every: every, Burst: burst})
		}
	}
	add(count("limit-rps"), "1s")
	add(count("limit-rpm"), "1m")
	if exempt := cmp.Or(own.take("limit-allowlist"), own.take("limit-whitelist")); exempt != "" {
		var err error
		s.settings.Unlimited, err = ranges(exempt)
		s.report("limit-allowlist", exempt, err)
	}
	if count("limit-connections") > 0 {
		s.close("annotation %slimit-connections is not supported: use limit-rps", nginxPrefix)
	}
	// nginx limits the bandwidth only of the responses that it buffers.
	if count("limit-rate") > 0 && own["proxy-buffering"] == "on" {
		s.close("annotation %slimit-rate is not supported", nginxPrefix)
	}
}

var cookieText = regexp.MustCompile(`^[\w.-]{1,253}$`)

// readAffinity takes the annotations that become the session of a TrafficPolicy.
func (s *Served) readAffinity(own unread) {
	text := func(name string) string {
		value := own.take(name)
		if value != "" && !cookieText.MatchString(value) {
			s.report(name, value, errors.New("must consist of letters, digits, dots, hyphens and underscores"))
			return ""
		}
		return value
	}
	seconds, _ := number(cmp.Or(own.take("session-cookie-max-age"), own.take("session-cookie-expires")))
	cookie := &policy.TrafficCookie{
		Name: cmp.Or(text("session-cookie-name"), "INGRESSCOOKIE"),
		TTL:  policy.Duration((time.Duration(seconds) * time.Second).String()),
	}
	var attributes []string
	if domain := text("session-cookie-domain"); domain != "" {
		attributes = append(attributes, "Domain="+domain)
	}
	sameSite := text("session-cookie-samesite")
	if sameSite != "" {
		attributes = append(attributes, "SameSite="+sameSite)
	}
	// Browsers drop these cookies unless they are secure.
	needed := strings.EqualFold(sameSite, "None") ||
		strings.HasPrefix(cookie.Name, "__Host-") || strings.HasPrefix(cookie.Name, "__Secure-")
	if isTrue(own.take("session-cookie-secure")) || needed {
		attributes = append(attributes, "Secure")
	}
	if own.take("affinity") == "cookie" {
		s.settings.Traffic.Session = &policy.TrafficSession{Cookie: cookie}
		s.settings.CookieAttributes = attributes
	}
}

var (
	hashedVariable = regexp.MustCompile(`^\$(http|cookie)_(\w+)$`)
	hashedHeaders  = map[string]string{
		"$remote_addr": "x-forwarded-for", "$binary_remote_addr": "x-forwarded-for",
		"$request_uri": ":path", "$host": ":authority", "$http_host": ":authority",
	}
)

// readHash reads upstream-hash-by. Affinity takes precedence, as in ingress-nginx.
func (s *Served) readHash(value string) error {
	session := &policy.TrafficSession{Header: hashedHeaders[value]}
	switch m := hashedVariable.FindStringSubmatch(value); {
	case session.Header != "":
	case m == nil:
		return errors.New("must be one variable for a header, a cookie, the URI or the client's address")
	case m[1] == "cookie":
		session.Cookie = &policy.TrafficCookie{Name: m[2]}
	default:
		session.Header = strings.ReplaceAll(m[2], "_", "-")
	}
	s.settings.Traffic.Session = cmp.Or(s.settings.Traffic.Session, session)
	return nil
}

// readTimeout keeps the longer of nginx's two timeouts, each of which limits a pause.
func (s *Served) readTimeout(value string) error {
	seconds, err := number(strings.TrimSuffix(value, "s"))
	if err != nil || seconds == 0 {
		return errors.New("must be a number of seconds")
	}
	idle := min(24*time.Hour, time.Duration(seconds)*time.Second)
	if other := s.settings.Traffic.Timeouts; other == nil || other.Idle.Length() < idle {
		s.settings.Traffic.Timeouts = &policy.TrafficTimeouts{Idle: policy.DurationOf(idle)}
	}
	return nil
}

func (s *Served) readBodySize(value string) error {
	limit, err := size(value)
	if limit > 0 {
		s.settings.Traffic.Body = &policy.TrafficBody{MaxBytes: limit}
	}
	return err
}

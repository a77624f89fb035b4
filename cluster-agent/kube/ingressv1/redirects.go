package ingressv1

import (
	"cmp"
	"errors"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/hanse-mesh/hanse/api/policy"
)

// redirect is the response of a location without a backend.
type redirect struct {
	filter policy.HTTPRequestRedirectFilter
	// location, if set, replaces the header that the filter makes, which always has the request's query.
	location string
}

var absoluteURL = regexp.MustCompile(`^(https?|\$scheme)://`)

// redirectTo returns the redirect to exactly a URL or path, which may have variables.
func redirectTo(target string, status int) (*redirect, error) {
	if !absoluteURL.MatchString(target) && !strings.HasPrefix(target, "/") {
		return nil, errors.New("must be a URL or a path")
	}
	location, err := canonical(target)
	if err != nil {
		return nil, err
	}
	// The filter is what 'hanse explain' shows.
	filter, _ := redirectFilter(strings.TrimSuffix(target, "$request_uri"))
	filter.StatusCode = int32(status)
	return &redirect{filter: filter, location: location}, nil
}

// redirectFilter returns the filter for a URL, and reports whether it has all of it. The path may have $1 to $9.
func redirectFilter(target string) (f policy.HTTPRequestRedirectFilter, whole bool) {
	u, err := url.Parse(strings.TrimPrefix(target, "$scheme:"))
	if err != nil || nginxVariable.MatchString(u.Path) || strings.Contains(u.Host, "$") && u.Host != "$host" {
		return f, false
	}
	port, _ := strconv.ParseUint(u.Port(), 10, 16)
	f.Scheme = u.Scheme
	f.Hostname = strings.ToLower(strings.TrimPrefix(u.Hostname(), "$host"))
	f.Port = int32(port)
	if u.Path != "" {
		f.Path = &policy.HTTPPathModifier{Type: policy.ReplaceFullPath, ReplaceFullPath: u.EscapedPath()}
	}
	return f, !strings.ContainsAny(target, "?#")
}

// readRedirects takes the annotations that redirect. As in ingress-nginx, the temporary one takes precedence.
func (s *Served) readRedirects(own unread) {
	read := func(name string, status int) {
		target := own.take(name)
		code, _ := number(own.take(name + "-code"))
		if slices.Contains([]int{301, 302, 303, 307, 308}, code) {
			status = code
		}
		if target != "" {
			var err error
			s.redirect, err = redirectTo(target, status)
			s.report(name, target, err)
		}
	}
	read("permanent-redirect", 301)
	read("temporal-redirect", 302)
}

// readRewrite reads rewrite-target. For a URL, nginx redirects, and keeps the request's query.
func (s *Served) readRewrite(target string) (err error) {
	s.rewrite = target
	switch filter, whole := redirectFilter(target); {
	case s.redirect != nil:
	case !absoluteURL.MatchString(target):
		if nginxVariable.MatchString(target) {
			return errors.New("must have no variables but $1 to $9")
		}
	case whole:
		root := &policy.HTTPPathModifier{Type: policy.ReplaceFullPath, ReplaceFullPath: "/"}
		filter.Path = cmp.Or(filter.Path, root)
		s.redirect = &redirect{filter: filter}
	default:
		s.redirect, err = redirectTo(strings.TrimSuffix(target, "?"), 302)
	}
	return err
}

func (s *Served) readAppRoot(path string) (err error) {
	if path == "/" || !strings.HasPrefix(path, "/") {
		return errors.New("must be a path other than /")
	}
	s.appRoot, err = redirectTo("$scheme://$http_host"+path, 302)
	return err
}

// withGroups returns the replacement of a match's path. In nginx, a group that the path lacks is empty.
func withGroups(target string, m policy.HTTPRouteMatch) *policy.HTTPPathModifier {
	path := &policy.HTTPPathModifier{Type: policy.ReplaceFullPath, ReplaceFullPath: target}
	path.ReplaceFullPath = cmp.Or(groupReference.ReplaceAllString(path.Substitution(m), ""), "/")
	return path
}

// filterFor returns the filter for the requests of a match.
func (r *redirect) filterFor(m policy.HTTPRouteMatch) policy.HTTPRouteFilter {
	f := r.filter
	if f.Path != nil {
		// Only a rewrite may refer to groups with a backslash.
		f.Path = withGroups(f.Path.ReplaceFullPath, m)
		f.Path.ReplaceFullPath = strings.ReplaceAll(f.Path.ReplaceFullPath, `\`, "$")
	}
	return policy.HTTPRouteFilter{Type: policy.FilterRedirect, RequestRedirect: &f}
}

// addWWW adds the hosts that from-to-www-redirect sends to those of the rules, unless an Ingress has rules for them.
func (s *Served) addWWW(routed map[string]bool) {
	if !s.fromWWW {
		return
	}
	s.www = map[string]*redirect{}
	for _, host := range s.ruleHosts() {
		other, had := strings.CutPrefix(host, "www.")
		if !had {
			other = "www." + host
		}
		if !isWildcard(host) && !routed[other] {
			// A host name makes a valid target.
			s.www[other], _ = redirectTo("$scheme://"+host+"$request_uri", 308)
		}
	}
}

package model

import (
	"slices"
	"strings"
)

// CoversHost reports whether a host name or wildcard matches all that another one does.
func CoversHost(wide, name string) bool {
	suffix, wildcard := strings.CutPrefix(wide, "*")
	return wide == name || wildcard && strings.HasSuffix(name, suffix)
}

// CommonHosts returns the names that match both a listener's host and one of a route's hostnames, of which none means all.
func CommonHosts(listener string, route []string) (out []string) {
	if len(route) == 0 {
		return []string{listener}
	}
	for _, name := range route {
		if CoversHost(name, listener) {
			name = listener
		}
		if CoversHost(listener, name) && !slices.Contains(out, name) {
			out = append(out, name)
		}
	}
	return out
}

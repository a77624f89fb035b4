package ingressv1

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/hanse-mesh/hanse/api/model"
)

// addAliases applies server-alias. As in ingress-nginx, an alias gets the paths of all Ingresses for the host, with
// their guards, unless it has rules of its own. With several hosts, it belongs to the first in the alphabet.
//
// declared has the Ingresses that are served at each host by their own rules.
func (t *Translation) addAliases(s *Served, routed map[string]bool, declared map[string][]*Served) {
	if len(s.aliases) == 0 || len(s.Spec.Rules) == 0 {
		return
	}
	// s.Spec may already have the aliases of other Ingresses.
	host := s.Ingress.Spec.Rules[0].Host
	for _, rule := range s.Ingress.Spec.Rules {
		host = min(host, rule.Host)
	}
	owners := declared[host]
	// The alias may lead to other listeners and policies than another team has chosen for its paths.
	shared := slices.ContainsFunc(owners, func(other *Served) bool { return other.Namespace != s.Namespace })
	for _, alias := range s.aliases {
		switch {
		case routed[alias]:
		case validation.IsDNS1123Subdomain(alias) != nil && validation.IsWildcardDNS1123Subdomain(alias) != nil:
			s.fail("The server-alias %.80q is not served: it must be a host name or a wildcard", alias)
		case shared:
			s.fail("The server-alias %s is not served, because another namespace has paths at %s: add rules for it",
				alias, orAny(host))
		default:
			routed[alias] = len(t.attachments(s, alias)) > 0
			for _, owner := range owners {
				owner.repeatHost(host, alias)
			}
		}
	}
}

// repeatHost gives an alias the rules and the certificate of a host.
func (s *Served) repeatHost(host, alias string) {
	s.Spec.Rules = slices.Clone(s.Spec.Rules)
	for _, rule := range s.Spec.Rules {
		if rule.Host == host {
			rule.Host = alias
			s.Spec.Rules = append(s.Spec.Rules, rule)
		}
	}
	s.Spec.TLS = slices.Clone(s.Spec.TLS)
	for i, tls := range s.Spec.TLS {
		covers := func(name string) bool { return model.CoversHost(name, host) }
		if slices.ContainsFunc(tls.Hosts, covers) && !slices.Contains(tls.Hosts, alias) {
			s.Spec.TLS[i].Hosts = append(slices.Clip(tls.Hosts), alias)
		}
	}
}

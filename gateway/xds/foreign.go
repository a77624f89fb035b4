package xds

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// foreignDomains returns the trust domains outside the federation.
type foreignDomains struct{}

func (foreignDomains) build(b *builder) []string { return b.trusted().Foreign }

// foreignTrust adds the validation context for servers of a foreign trust domain, and returns its name. The name changes when a root is withdrawn, which makes
// Envoy replace the clusters that use it, with their pooled connections.
func (b *builder) foreignTrust(domain string) (string, bool) {
	if !slices.Contains(use(b, foreignDomains{}), domain) {
		return "", false
	}
	return b.trust(fmt.Sprintf("%s|%s|%d", resource.TrustSecret, domain, b.withdrawn(snapshot.RootOf(domain))),
		b.knownOf([]string{domain}))
}

// withoutDenied removes the foreign trust domains from which a guard admits no session. Their CA could otherwise pass the handshake with a second URI, see trustOf.
func withoutDenied(domains, foreign []string, g authz.Guard) []string {
	return slices.DeleteFunc(domains, func(d string) bool {
		return slices.Contains(foreign, d) && len(admittedPaths(d, g))+len(otherPaths(d, g)) == 0
	})
}

// otherPaths is admittedPaths for the paths outside /ns/, which only foreign workloads have.
func otherPaths(domain string, g authz.Guard) (out []pathMatch) {
	may := func(path string) bool { return g.Judge(spiffeScheme+domain+"/"+path, nil).Allowed }
	_, paths := mentioned(g)
	if may(unmentioned) {
		out = allBut("/", append(slices.DeleteFunc(paths, may), "ns/"), "")
		return slices.DeleteFunc(out, func(m pathMatch) bool { return strings.HasPrefix(m.text, "/ns/") })
	}
	for _, path := range paths {
		if may(path) {
			out = append(out, pathMatch{text: "/" + path, whole: true})
		}
	}
	return out
}

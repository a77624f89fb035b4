package authz

import (
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// NoNamespace stands for the namespace of a SPIFFE ID that is not of the form /ns/NAMESPACE/sa/ACCOUNT. Its whole path is then the account.
const NoNamespace = "/"

// splitID is SplitWorkloadID for any SPIFFE ID with a path.
func splitID(id string) (domain, namespace, account string, ok bool) {
	if domain, namespace, account, ok = SplitWorkloadID(id); ok {
		return domain, namespace, account, true
	}
	rest, ok := strings.CutPrefix(id, "spiffe://")
	domain, account, _ = strings.Cut(rest, "/")
	return domain, NoNamespace, account, ok && account != ""
}

// ForeignDomains returns the trust domains of the ForeignTrustDomains, sorted, except those of members. all may be nil.
func ForeignDomains(all *policy.Enforced, members map[model.ClusterName]model.Cluster) (out []string) {
	if all == nil || len(all.Foreign) == 0 {
		return nil
	}
	for _, p := range all.Foreign {
		out = append(out, p.Spec.TrustDomain)
	}
	for _, m := range members {
		out = slices.DeleteFunc(out, func(domain string) bool { return domain == m.TrustDomain })
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// ForeignCallers returns those of the foreign trust domains to which a service of origin is exported. No wildcard matches them.
func ForeignCallers(rules []policy.ExportRule, foreign []string, origin model.Cluster, service model.ServiceKey) (out []string) {
	for _, domain := range foreign {
		names := func(r policy.ExportRule) bool {
			return r.Spec.Opens(origin.Name, service) && slices.Contains(r.Spec.ForeignDomains(), domain)
		}
		if policy.NamespaceAllowed(origin, service.Namespace) && slices.ContainsFunc(rules, names) {
			out = append(out, domain)
		}
	}
	return out
}

// excludeForeign limits the clients of Allow rules to members, unless they name a trust domain: a foreign namespace is not the federation's of the same name.
func excludeForeign(allow []Rule, foreign []string) {
	for _, r := range allow {
		for i, c := range r.Callers {
			if len(c.Domains) == 0 && len(foreign) > 0 {
				r.Callers[i].Except = append(slices.Clip(c.Except), Exception{Domains: foreign})
			}
		}
	}
}

package explain

import (
	"fmt"
	"strings"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// limited adds to permissions what rate limits say of the port in each cluster.
func (x *explainer) limited(list []Permission) []Permission {
	if x.port == nil || x.in.Facts.Policies == nil || !x.port.Port.Protocol.IsHTTP() {
		return list
	}
	for i := range list {
		p := &list[i]
		for _, r := range x.in.Facts.Policies.RateLimits {
			if !p.Allowed || !r.Spec.Target.Selects(p.Cluster, x.q.Service, x.port.Port) {
				continue
			}
			by := "RateLimit " + r.Name
			if !r.Spec.Enforced() {
				by += " in dry-run mode, which rejects nothing"
			}
			for _, l := range r.Spec.Limits {
				p.Limits = append(p.Limits, limitText(l, by, x.in.Facts.Policies))
			}
		}
	}
	return list
}

func limitText(l policy.CallLimit, by string, all *policy.Enforced) string {
	text := l.String()
	if l.Match != nil {
		text += " (" + strings.Join(ruleTexts(*authz.ScopeOf(l, all).Rule), " or ") + ")"
	}
	text = fmt.Sprintf("%s, by %s", text, by)
	for _, name := range l.Providers() {
		text += uselessProvider(all, name)
	}
	return text
}

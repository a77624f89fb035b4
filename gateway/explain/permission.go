package explain

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// Permission tells whether callers of this cluster may call the service in one cluster, and which rules decide that.
type Permission struct {
	Cluster model.ClusterName `json:"cluster"`
	// Offered is true when the cluster offers the service to this one, Allowed when the rules permit that.
	Offered bool `json:"offered"`
	Allowed bool `json:"allowed"`
	// Rules are the ExportRules that permit it; none are needed within a cluster.
	Rules []string `json:"rules,omitempty"`
	// ImportRules are the rules by which this cluster takes it; none are needed unless some rule limits what this cluster takes.
	ImportRules []string `json:"importRules,omitempty"`
	// Callers are the trust domains that the servers accept, Identities the SPIFFE IDs that the servers may present.
	Callers    []string `json:"callers,omitempty"`
	Identities []string `json:"identities,omitempty"`
	// Authorization is absent when no authorization policy selects the port there.
	Authorization *Authorization `json:"authorization,omitempty"`
	// Limits are the RateLimits of the port there, for a person.
	Limits []string `json:"limits,omitempty"`
	// Uncovered lists the requests to which those policies do not apply.
	Uncovered []string `json:"uncovered,omitempty"`
	// Reason tells what is missing, and what to do; empty when nothing is.
	Reason string `json:"reason,omitempty"`
}

// maxClosed is the largest number of clusters that are listed although they offer nothing.
const maxClosed = 20

// permissions returns the permissions of the clusters that offer the service, and of those from which it might be expected: all members while nobody
// offers it, otherwise those whose service a rule opens to other clusters only.
func (x *explainer) permissions() []Permission {
	out := []Permission{}
	if own := x.ownPermission(); own.Offered {
		out = append(out, own)
	}
	var closed []Permission
	for _, name := range slices.Sorted(maps.Keys(x.in.Facts.Members)) {
		if name == x.in.Facts.Cluster {
			continue
		}
		p := x.permission(x.in.Facts.Members[name])
		if p.Offered {
			out = append(out, p)
		} else {
			closed = append(closed, p)
		}
	}
	for i := range out {
		out[i].Authorization = x.authorization(out[i].Cluster)
		out[i].Uncovered = x.uncovered(out[i].Cluster)
	}
	if len(out) > 0 {
		closed = slices.DeleteFunc(closed, func(p Permission) bool { return p.Allowed || len(p.Rules) == 0 })
	}
	return append(out, closed[:min(len(closed), maxClosed)]...)
}

func (x *explainer) ownPermission() Permission {
	f := x.in.Facts
	p := Permission{Cluster: f.Cluster, Allowed: true, Callers: []string{f.TrustDomain}}
	// The ordinary name also reaches pods without a sidecar, exported or not.
	p.Offered = x.port != nil && len(x.port.Own) > 0
	for _, w := range slices.Concat(f.Workloads, x.capturedPods()) {
		if w.Service != x.q.Service || w.Plain && !w.Export {
			continue
		}
		p.Offered = true
		if !w.Plain {
			p.Identities = append(p.Identities, w.SPIFFEID(f.TrustDomain))
		}
		if w.Export {
			p.Callers = slices.Concat(p.Callers, authz.Callers(f.Exports, f.Members, f.Cluster, x.q.Service), x.foreignCallers(f.Members[f.Cluster]))
		}
	}
	slices.Sort(p.Callers)
	slices.Sort(p.Identities)
	p.Callers, p.Identities = slices.Compact(p.Callers), slices.Compact(p.Identities)
	return p
}

func (x *explainer) permission(origin model.Cluster) Permission {
	f := x.in.Facts
	p := Permission{Cluster: origin.Name, Allowed: policy.Exports(f.Exports, origin, x.q.Service, f.Cluster)}
	taken, limited := x.importRules(origin.Name)
	p.ImportRules = taken
	for _, imp := range f.Imports {
		if imp.Cluster == origin.Name && imp.Record.Service == x.q.Service {
			p.Offered = true
			p.Identities = append(p.Identities, imp.Record.Identities...)
			if len(imp.Record.Terminated) > 0 {
				p.Identities = append(p.Identities, model.WorkloadID(origin.TrustDomain, model.SystemNamespace, model.GatewayServiceAccount))
			}
		}
	}
	if !p.Allowed {
		p.Rules, p.Reason = x.closed(origin)
		return p
	}
	for _, r := range f.Exports {
		if policy.Exports([]policy.ExportRule{r}, origin, x.q.Service, f.Cluster) {
			p.Rules = append(p.Rules, r.Name)
		}
	}
	p.Callers = append(authz.Callers(f.Exports, f.Members, origin.Name, x.q.Service), x.foreignCallers(origin)...)
	if len(limited) > 0 && len(taken) == 0 {
		p.Allowed, p.Reason = false, model.Text("ImportRule %s limits what cluster %s imports, and no rule includes service %s of cluster %s: add it to one of them",
			strings.Join(limited, ", "), f.Cluster, x.q.Service, origin.Name)
		return p
	}
	if !p.Offered {
		p.Reason = fmt.Sprintf("ExportRule %s allows it, but cluster %s does not export it: start a workload there with --export, or create a ServiceExport",
			strings.Join(p.Rules, ", "), origin.Name)
	}
	return p
}

// importRules names the rules about what this cluster takes, and those of them that admit the service of a cluster.
func (x *explainer) importRules(origin model.ClusterName) (taken, limited []string) {
	for _, r := range x.in.Facts.Takes {
		if !r.Spec.Limits(x.in.Facts.Cluster) {
			continue
		}
		limited = append(limited, r.Name)
		if r.Spec.Covers(origin, x.q.Service) {
			taken = append(taken, r.Name)
		}
	}
	return taken, limited
}

// closed returns the reason why a cluster may not offer the service here, and the rules that open it to others.
func (x *explainer) closed(origin model.Cluster) (rules []string, reason string) {
	f, s := x.in.Facts, x.q.Service
	if !policy.NamespaceAllowed(origin, s.Namespace) {
		return nil, fmt.Sprintf("the join token of cluster %s does not allow it to export namespace %s: rejoin it with a token that does ('hanse leave', then a new token for its agent)", origin.Name, s.Namespace)
	}
	for _, r := range f.Exports {
		if r.Spec.Opens(origin.Name, s) {
			rules = append(rules, r.Name)
		}
	}
	if len(rules) > 0 {
		return rules, model.Text("ExportRule %s exports service %s of cluster %s, but not to cluster %s: add it to the rule's 'to'",
			strings.Join(rules, ", "), s, origin.Name, f.Cluster)
	}
	return nil, model.Text("no ExportRule exports service %s of cluster %s to cluster %s: add one (hanse apply --help)", s, origin.Name, f.Cluster)
}

package explain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// ForeignAccess tells clients in foreign trust domains how to reach a service port in this cluster.
type ForeignAccess struct {
	Bundles   []model.ForeignBundle `json:"bundles" doc:"The foreign trust domains to which the service is exported"`
	Addresses []string              `json:"addresses,omitempty" doc:"The cluster's gateways, as HOST:PORT"`
	Servers   []ForeignServerName   `json:"servers,omitempty" doc:"One entry for workloads with a proxy, and one for those without. Absent if the cluster exports none"`
}

// ForeignServerName is a TLS server name that the gateways accept, with the SPIFFE IDs that answer to it.
type ForeignServerName struct {
	ServerName string   `json:"serverName"`
	Identities []string `json:"identities"`
}

func (x *explainer) foreignCallers(origin model.Cluster) []string {
	f := x.in.Facts
	return authz.ForeignCallers(f.Exports, authz.ForeignDomains(f.Policies, f.Members), origin, x.q.Service)
}

// foreignAccess returns nil unless this cluster has the service, and a rule exports it to a foreign trust domain.
func (x *explainer) foreignAccess() *ForeignAccess {
	f, own := x.in.Facts, x.ownPermission()
	domains := x.foreignCallers(f.Members[f.Cluster])
	if len(domains) == 0 || !own.Offered || x.in.Published == nil {
		return nil
	}
	out := &ForeignAccess{Addresses: x.in.Addresses}
	for _, domain := range domains {
		out.Bundles = append(out.Bundles, x.foreignBundle(domain))
	}
	passed, terminated := model.PassthroughSNI(x.q.Service, x.port.Port.Number), model.TerminatedSNI(x.q.Service, x.port.Port)
	if slices.ContainsFunc(x.in.Published.Passthrough, func(p *snapshot.Passthrough) bool { return p.SNI == passed }) {
		out.Servers = append(out.Servers, ForeignServerName{passed, own.Identities})
	}
	if slices.ContainsFunc(x.in.Published.Terminated, func(t *snapshot.Terminated) bool {
		return t.SNI == terminated && slices.Contains(t.Callers, domains[0])
	}) {
		out.Servers = append(out.Servers, ForeignServerName{terminated, []string{model.WorkloadID(f.TrustDomain, model.SystemNamespace, model.GatewayServiceAccount)}})
	}
	return out
}

func (x *explainer) foreignBundle(domain string) model.ForeignBundle {
	if i := slices.IndexFunc(x.in.Foreign, func(b model.ForeignBundle) bool { return b.TrustDomain == domain }); i >= 0 {
		return x.in.Foreign[i]
	}
	return model.ForeignBundle{TrustDomain: domain, Cluster: x.in.Facts.Cluster, Problem: "no ForeignTrustDomain has it"}
}

// ForeignText describes the state of a bundle.
func ForeignText(b model.ForeignBundle) string {
	if b.AgeSeconds == nil || b.Problem != "" {
		return cmp.Or(b.Problem, "inline bundle")
	}
	return fmt.Sprintf("fetched %ds ago", *b.AgeSeconds)
}

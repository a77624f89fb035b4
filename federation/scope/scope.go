// Package scope owns what a caller with limited reads sees of a federation: the policies, services, workloads and
// traffic of its namespaces, and the nodes and clusters that all namespaces share.
//
// It is pure. Each method returns its input for a caller who may read everything, and never modifies it. Free text,
// such as the message of a finding, can name anything, so it is replaced unless its source is known not to.
package scope

import (
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/api/policy/lint"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/federation/view"
)

// Scope is a caller's part of one version of the state.
type Scope struct {
	Caller access.Caller
	State  *state.View
}

// All reports whether the caller may read everything.
func (s Scope) All() bool { return !s.Caller.ReadsAreLimited() }

// Has reports whether the caller may read a service or client, given as NAMESPACE or NAMESPACE/NAME.
func (s Scope) Has(path string) bool {
	namespace, _, _ := strings.Cut(path, "/")
	return s.Caller.MayRead(namespace)
}

// HasPolicy reports whether the caller may read a stored policy, which takes all namespaces that it affects.
func (s Scope) HasPolicy(ref model.Ref) bool { return s.Caller.MayRead(s.State.NamespacesOf(ref)...) }

// Services returns the caller's services.
func (s Scope) Services(all []view.Service) []view.Service {
	return keep(all, func(service view.Service) bool { return s.Has(service.Namespace) })
}

// Cluster returns a member without its agent's status, which lists workloads and problems of all namespaces.
func (s Scope) Cluster(c view.Cluster) view.Cluster {
	if s.All() {
		return c
	}
	c.ExportNamespaces = keep(c.ExportNamespaces, func(name string) bool { return name == policy.Any || s.Has(name) })
	return view.Cluster{Cluster: c.Cluster, Connected: c.Connected, Feed: c.Feed, Gateways: c.Gateways, Lost: c.Lost}
}

// Acknowledgement returns a site's progress with only the number of the proxies that lag. If any Envoy rejects its
// configuration, one anonymous entry says so: the caller's change may be the cause, and 'apply --verify' undoes it.
func (s Scope) Acknowledgement(a model.SiteAcknowledgement) model.SiteAcknowledgement {
	if s.All() {
		return a
	}
	rejects := slices.ContainsFunc(a.Waiting, func(p model.ProxyAcknowledgement) bool { return len(p.Nacks) > 0 })
	a.More += len(a.Waiting)
	a.Waiting = nil
	if rejects {
		a.More--
		a.Waiting = []model.ProxyAcknowledgement{{
			Proxy:  "(withheld)",
			Reason: "its Envoy rejects its configuration",
			Nacks:  []model.Nack{{Reason: detailsWithheld}},
		}}
	}
	return a
}

// Lint returns the context for the warnings about the caller's writes. It keeps the policies for all namespaces,
// because they apply to the caller's too.
func (s Scope) Lint(f lint.Federation, v *view.View) lint.Federation {
	if s.All() {
		return f
	}
	own := v.Services(func(k model.ServiceKey) bool { return s.Has(k.Namespace) })
	out := lint.Federation{Clusters: f.Clusters, Catalog: view.CatalogOf(v.Clusters(), own)}
	out.Regions = f.Regions
	out.NodeRegions = f.NodeRegions
	for e := range f.Policies.All() {
		affected := e.Affects()
		if s.Caller.MayRead(affected...) || slices.Contains(affected, policy.Any) {
			out.Policies = out.Policies.With(e.Document)
		}
	}
	return out
}

// keep returns a new list of the wanted items. It is never nil, because responses have [] instead of null.
func keep[T any](items []T, wanted func(T) bool) []T {
	out := []T{}
	for _, item := range items {
		if wanted(item) {
			out = append(out, item)
		}
	}
	return out
}

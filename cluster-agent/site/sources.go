package site

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/export"
	"github.com/hanse-mesh/hanse/cluster-agent/outlier"
	"github.com/hanse-mesh/hanse/cluster-agent/source"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// Source names where workloads of a site come from. What one source tells never removes what another one has told.
type Source string

const (
	// FromProxies is the registry of proxies; every site has it.
	FromProxies Source = "proxies"
	// FromKubernetes is the API server of a Kubernetes cluster.
	FromKubernetes Source = "kubernetes"
)

// siteFacts holds the site's workloads, pods and exports, as its sources have told them. It is part of Core and under its lock.
type siteFacts struct {
	// kubernetes is set for a Kubernetes cluster.
	kubernetes bool
	// awaited are the sources that have not told everything yet.
	awaited map[Source]bool
	// workloads are those that have registered, by ID.
	workloads map[string]model.Workload
	exports   map[model.ServiceKey]model.ServiceExport
	// refusals say why exports do not leave the cluster. offered are the others; nil when the list has to be made anew.
	refusals map[model.ServiceKey]string
	offered  []model.ServiceExport
	// noneReady are the services of which no workload is ready.
	noneReady map[model.ServiceKey]bool
	pods      podTable
	// injected are the pods of services with injected sidecars as Kubernetes reports them, and ejected the verdicts that override their readiness.
	injected map[model.ServiceKey][]model.Workload
	ejected  map[string]outlier.Verdict
	// gateways are the addresses to publish in place of those that gateways advertise; nil when they advertise their own.
	gateways []model.Gateway
	// callers are the addresses of pods whose namespaces have egress gateways of their own. The map is replaced when it changes.
	callers map[string][]netip.Addr
	capture capture.Cluster
	routes  *policy.RouteObjects
	ledger  export.Ledger
	// isolation has the clients that egress gateways deny.
	isolation capture.Isolation
	// revocations are the site's own, in the parts in which they are published.
	revocations []model.RevocationPart
	// namespaces are those in which the site has had workloads or services.
	namespaces map[string]bool
	// serving counts the changes of which services there are.
	serving uint64
	// registered are what current makes of workloads, and alone what it makes of pods; nil when they have to be made anew.
	registered []model.Workload
	alone      []model.ServicePods
	// updated are the IDs of the workloads that have changed since registered, which is sorted by ID, was made.
	updated []string
}

func newSiteFacts(sources ...Source) siteFacts {
	f := siteFacts{
		kubernetes: slices.Contains(sources, FromKubernetes), awaited: map[Source]bool{}, workloads: map[string]model.Workload{},
		exports: map[model.ServiceKey]model.ServiceExport{}, injected: map[model.ServiceKey][]model.Workload{},
		namespaces: map[string]bool{},
	}
	for _, from := range sources {
		f.awaited[from] = true
	}
	return f
}

// complete reports whether every source has told everything.
func (f *siteFacts) complete() bool { return len(f.awaited) == 0 }

// take applies a source's update.
func (f *siteFacts) take(from Source, u source.Update) {
	if u.Full {
		delete(f.awaited, from)
		f.forget(from)
	}
	for _, w := range u.Upserts {
		if was, known := f.workloads[w.ID]; !known || was.Service != w.Service {
			f.serving++
			f.registered = nil
		}
		if f.workloads[w.ID] = w; f.registered != nil {
			f.updated = append(f.updated, w.ID)
		}
		f.ledger.Set(w)
	}
	for _, id := range u.Removals {
		f.remove(id)
	}
	for _, e := range u.Exports {
		f.exports[e.Service], f.offered, f.registered = e, nil, nil
		f.serving++
		f.ledger.SetExport(e)
	}
	for _, k := range u.Unexported {
		f.unexport(k)
	}
	for _, p := range u.Pods {
		f.setPods(p)
	}
	if u.Gateways != nil {
		f.gateways = u.Gateways
	}
	if u.Callers != nil {
		f.callers = u.Callers
	}
	if u.Isolation != nil || u.Full && from == FromKubernetes {
		f.isolation = u.Isolation
	}
	if u.Capture != nil {
		f.capture = *u.Capture
	}
	if u.Routes != nil {
		f.routes = u.Routes
	}
	if u.Revocations != nil {
		f.revocations = codec.SplitRevocations(*u.Revocations)
	}
}

// forget removes all that a source has told earlier.
func (f *siteFacts) forget(from Source) {
	if from == FromProxies {
		for id := range f.workloads {
			f.remove(id)
		}
		return
	}
	for k := range f.exports {
		f.unexport(k)
	}
	for _, s := range f.capture.Services.All() {
		f.setPods(model.ServicePods{Service: s.Key})
	}
}

func (f *siteFacts) remove(id string) {
	delete(f.workloads, id)
	f.registered = nil
	f.ledger.Remove(id)
}

func (f *siteFacts) unexport(k model.ServiceKey) {
	delete(f.exports, k)
	f.offered, f.registered = nil, nil
	f.ledger.RemoveExport(k)
	f.setPods(model.ServicePods{Service: k})
}

func (f *siteFacts) setPods(p model.ServicePods) {
	p = f.withEjections(p)
	f.pods.set(p)
	f.alone = nil
	f.ledger.SetPods(p)
}

// refuse takes which exports do not leave the cluster, and why; it reports whether that is news.
func (f *siteFacts) refuse(refusals map[model.ServiceKey]string) bool {
	if maps.Equal(f.refusals, refusals) {
		return false
	}
	f.refusals, f.offered = refusals, nil
	return true
}

// idle takes the services of which no workload is ready; it reports whether that is news.
func (f *siteFacts) idle(noneReady map[model.ServiceKey]bool) bool {
	if maps.Equal(f.noneReady, noneReady) {
		return false
	}
	f.noneReady = noneReady
	return true
}

// offers are the exports that leave the cluster. The list is not changed later.
func (f *siteFacts) offers() []model.ServiceExport {
	if f.offered == nil {
		f.offered = make([]model.ServiceExport, 0, len(f.exports))
		for k, e := range f.exports {
			if _, refused := f.refusals[k]; !refused {
				f.offered = append(f.offered, e)
			}
		}
	}
	return f.offered
}

// current are the site's workloads. In a Kubernetes cluster a pod whose own proxy is known counts as that one, and the ServiceExports say
// what is exported. The lists are not changed later.
func (f *siteFacts) current() ([]model.Workload, []model.ServicePods) {
	switch {
	case f.registered == nil:
		f.registered, f.alone = make([]model.Workload, 0, len(f.workloads)), nil
		for _, id := range slices.Sorted(maps.Keys(f.workloads)) {
			f.registered = append(f.registered, f.workload(id))
		}
	case len(f.updated) > 0:
		f.registered, f.alone = slices.Clone(f.registered), nil
		for _, id := range f.updated {
			i, _ := slices.BinarySearchFunc(f.registered, id, func(w model.Workload, id string) int { return strings.Compare(w.ID, id) })
			f.registered[i] = f.workload(id)
		}
	}
	f.updated = nil
	if f.kubernetes && f.alone == nil {
		f.alone = f.pods.all()
		if twins := export.Twins(f.registered); len(twins) > 0 {
			f.alone = without(f.alone, twins)
		}
	}
	return f.registered, f.alone
}

func (f *siteFacts) workload(id string) model.Workload {
	w := f.workloads[id]
	if f.kubernetes {
		_, w.Export = f.exports[w.Service]
	}
	return w
}

// without returns the pods that are nobody's twins.
func without(all []model.ServicePods, twins export.TwinSet) []model.ServicePods {
	out := slices.Clone(all)
	for i, p := range all {
		if slices.ContainsFunc(p.Workloads, twins.Has) {
			out[i].Workloads = slices.DeleteFunc(slices.Clone(p.Workloads), twins.Has)
		}
	}
	return out
}

// Package export owns the records that leave a site: it turns the site's workloads into the records that its cluster publishes, and decides
// when a changed record is worth publishing.
//
// It is pure. Endpoint addresses never leave; importers learn how much ready capacity stands in which locality, and through which
// gateways it is reached. The checks made here only spare a round trip and give an early reason: nodes and importers check again.
package export

import (
	"fmt"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// Input is everything that the records of a site depend on.
type Input struct {
	Terms
	// Workloads are all registered workloads, in any order. IDs are unique.
	Workloads []model.Workload
	// Exports are the services that a Kubernetes cluster exports, each once.
	Exports []model.ServiceExport
}

// Terms are the inputs of a site's records besides its workloads and exports.
type Terms struct {
	// Cluster is the site's own membership: its name, trust domain and the namespaces that it may export.
	Cluster model.Cluster
	// Rules are all export rules of the federation.
	Rules []policy.ExportRule
	// ByExport is true when a service is published because of its ServiceExport and for no other reason. At other sites each workload says
	// whether it is exported.
	ByExport bool
	// Gateways, when not nil, are published in place of the addresses that the gateways advertise.
	Gateways []model.Gateway
	Relays   Relays
}

// Output holds the records that a site publishes, and the reasons for those that it does not.
type Output struct {
	// Records are sorted by key, without versions. The gateways record is left out when there is no gateway. There is no status record; a
	// caller may append one, because model.StatusKey sorts last.
	Records []model.Record
	// Problems say, sorted, why something was left out or overruled.
	Problems []model.SiteProblem
	// Refusals say why exports are not published.
	Refusals map[model.ServiceKey]string
}

// Records returns the records and reasons that follow from the input, by a Ledger that is used once.
func Records(in Input) ([]model.Record, []model.SiteProblem) {
	var l Ledger
	for _, w := range in.Workloads {
		l.Set(w)
	}
	for _, e := range in.Exports {
		l.SetExport(e)
	}
	out := l.Records(in.Terms)
	return out.Records, out.Problems
}

// unfit returns the reason why a workload can be part of no record; one that is unfit must not spoil its service's record for the others.
func unfit(w model.Workload) string {
	if err := w.Service.Validate(); err != nil {
		return err.Error()
	}
	if w.Namespace != w.Service.Namespace {
		return model.Text("its namespace %q differs from that of its service %s, so clients would reject its identity", w.Namespace, w.Service)
	}
	if !w.Plain {
		if err := model.ValidateServiceAccount("service account", w.ServiceAccount); err != nil {
			return err.Error()
		}
	}
	if _, err := model.ParseLocality(w.Locality.String()); err != nil {
		return err.Error()
	}
	if len(w.Ports) == 0 {
		return "it declares no port"
	}
	for _, p := range w.Ports {
		if err := p.Validate(); err != nil {
			return err.Error()
		}
	}
	return ""
}

// closed returns the reason why nobody outside may learn of the service; empty when there is none.
func closed(t Terms, service model.ServiceKey) (code model.ProblemCode, why string) {
	switch {
	case !policy.NamespaceAllowed(t.Cluster, service.Namespace):
		return model.ProblemNamespaceClosed, fmt.Sprintf("the join token of cluster %s does not let it export namespace %s", t.Cluster.Name, service.Namespace)
	case !policy.Exported(t.Rules, t.Cluster, service):
		return model.ProblemExportRuleMissing, "no export rule opens it: add an ExportRule that lists the cluster, the namespace and the importing clusters"
	}
	return "", ""
}

// problem is one of a service.
func problem(code model.ProblemCode, service model.ServiceKey, format string, args ...any) model.SiteProblem {
	return model.SiteProblem{Code: code, Subject: model.RecordKey(service), Text: model.Text(format, args...)}
}

package export

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/immutable"
)

// Ledger keeps a site's records up to date: after a change it derives only the touched services again. The zero value is empty. It is not
// safe for concurrent use. Records that it has handed out never change, but it reuses their list.
type Ledger struct {
	workloads map[string]model.Workload
	gateways  map[string]model.Workload
	services  map[model.ServiceKey]*account
	// order holds the accounts by record key; nil when it has to be made again.
	order []*account
	// terms are those by which the accounts that are not due were settled.
	terms Terms
	// out is the last result of Records; nil after a change.
	out *Output
	// room is the list of records in that result.
	room []model.Record
}

// account holds the inputs of one service in the ledger, and its record.
type account struct {
	key    model.ServiceKey
	record string
	// ids are those of the workloads that have registered; pods are always given together.
	ids      map[string]struct{}
	pods     []model.Workload
	exported *model.ServiceExport
	// due is true when the fields below are out of date.
	due      bool
	service  *model.ServiceRecord
	problems []model.SiteProblem
	// refusal is the reason why the export is not published.
	refusal string
}

// Set adds or replaces a workload.
func (l *Ledger) Set(w model.Workload) {
	l.out = nil
	if was, known := l.workloads[w.ID]; known && (was.Service != w.Service || (was.Gateway == nil) != (w.Gateway == nil)) {
		l.Remove(w.ID)
	}
	if l.workloads == nil {
		l.workloads, l.gateways = map[string]model.Workload{}, map[string]model.Workload{}
	}
	l.workloads[w.ID] = w
	if w.Gateway != nil {
		l.gateways[w.ID] = w
	}
	if w.Serves() {
		a := l.account(w.Service)
		a.ids[w.ID], a.due = struct{}{}, true
	}
}

// Remove forgets a workload.
func (l *Ledger) Remove(id string) {
	w, known := l.workloads[id]
	if !known {
		return
	}
	l.out = nil
	delete(l.workloads, id)
	delete(l.gateways, id)
	if w.Serves() {
		a := l.account(w.Service)
		delete(a.ids, id)
		l.close(a)
	}
}

// SetPods replaces all pods of a service. Those of a service that is not exported are of no interest.
func (l *Ledger) SetPods(p model.ServicePods) {
	if len(p.Workloads) > 0 && !p.Workloads[0].Export {
		p.Workloads = nil
	}
	if l.services[p.Service] == nil && p.Workloads == nil {
		return
	}
	l.out = nil
	a := l.account(p.Service)
	a.pods = p.Workloads
	l.close(a)
}

// SetExport adds or replaces an export.
func (l *Ledger) SetExport(e model.ServiceExport) {
	l.out = nil
	a := l.account(e.Service)
	a.exported, a.due = &e, true
}

// RemoveExport forgets an export.
func (l *Ledger) RemoveExport(k model.ServiceKey) {
	if a := l.services[k]; a != nil {
		l.out, a.exported = nil, nil
		l.close(a)
	}
}

func (l *Ledger) account(k model.ServiceKey) *account {
	a := l.services[k]
	if a == nil {
		if l.services == nil {
			l.services = map[model.ServiceKey]*account{}
		}
		a = &account{key: k, record: model.RecordKey(k), ids: map[string]struct{}{}}
		l.services[k], l.order = a, nil
	}
	return a
}

// close marks an account as due, and removes it when it has no inputs left.
func (l *Ledger) close(a *account) {
	a.due = true
	if len(a.ids)+len(a.pods) == 0 && a.exported == nil {
		delete(l.services, a.key)
		l.order = nil
	}
}

// Records returns the site's output, which is valid until the next call. Rules and gateways count as unchanged while they are the same slices.
func (l *Ledger) Records(t Terms) Output {
	all := !sameTerms(l.terms, t)
	if l.out != nil && !all && immutable.Same(l.terms.Gateways, t.Gateways) && (l.terms.Gateways == nil) == (t.Gateways == nil) && l.terms.Relays.equal(t.Relays) {
		return *l.out
	}
	l.terms = t
	if l.order == nil {
		l.order = slices.SortedFunc(maps.Values(l.services), func(a, b *account) int { return strings.Compare(a.record, b.record) })
	}
	out := Output{Records: slices.Grow(l.room[:0], 1+len(l.order)), Refusals: map[model.ServiceKey]string{}}
	byID := slices.SortedFunc(maps.Values(l.gateways), func(a, b model.Workload) int { return strings.Compare(a.ID, b.ID) })
	gateways, problems := gatewaysOf(t, byID)
	if len(gateways) > 0 {
		out.Records = append(out.Records, model.Record{Cluster: t.Cluster.Name, Gateways: gateways})
	}
	for _, a := range l.order {
		if a.due || all {
			l.settle(a)
		}
		if a.service != nil {
			out.Records = append(out.Records, model.Record{Cluster: t.Cluster.Name, Service: a.service})
		}
		if a.refusal != "" {
			out.Refusals[a.key] = a.refusal
		}
		problems = append(problems, a.problems...)
	}
	l.room, out.Problems, out.Records = out.Records, model.SortProblems(problems), slices.Clip(out.Records)
	l.out = &out
	return out
}

// settle derives a service's record, or the reason why it has none. If its content is unchanged, the record before stays, which others hold, too.
func (l *Ledger) settle(a *account) {
	before := a.service
	*a = account{key: a.key, record: a.record, ids: a.ids, pods: a.pods, exported: a.exported}
	group := l.eligible(a)
	if a.exported == nil && (len(group) == 0 || l.terms.ByExport) {
		return
	}
	code, why := closed(l.terms, a.key)
	if a.exported != nil && why == "" {
		code, why = model.ProblemExportInvalid, invalid(*a.exported)
	}
	if why != "" {
		a.problems = append(a.problems, problem(code, a.key, "service %s is not exported: %s", a.key, why))
		if a.exported != nil {
			a.refusal = why
		}
		return
	}
	service, problems := Summarise(l.terms.Cluster.TrustDomain, group, a.exported)
	a.service, a.problems = &service, append(a.problems, problems...)
	if before != nil && sameService(before, a.service) {
		a.service = before
	}
}

// eligible returns the workloads that may be in a service's record, sorted by ID.
func (l *Ledger) eligible(a *account) []model.Workload {
	group := make([]model.Workload, 0, len(a.ids)+len(a.pods))
	for id := range a.ids {
		group = append(group, l.workloads[id])
	}
	group = append(group, a.pods...)
	slices.SortFunc(group, func(a, b model.Workload) int { return strings.Compare(a.ID, b.ID) })
	return slices.DeleteFunc(group, func(w model.Workload) bool {
		why := unfit(w)
		switch {
		case a.exported == nil && !w.Export:
			return true
		case why == "" && a.exported == nil && l.terms.ByExport:
			why = model.Text("service %s has no ServiceExport", a.key)
		}
		if why != "" {
			a.problems = append(a.problems, model.SiteProblem{
				Code: model.ProblemWorkloadNotExported, Subject: model.ProxySubject(l.terms.Cluster.Name, w.ID), Related: a.record,
				Text: fmt.Sprintf("workload %s is not exported: %s", w.ID, why),
			})
		}
		return why != ""
	})
}

// invalid returns the reason why every importer would refuse the export; empty when there is none.
func invalid(e model.ServiceExport) string {
	if len(e.Ports) > codec.MaxServicePorts {
		return fmt.Sprintf("the Service has %d ports: at most %d can be exported", len(e.Ports), codec.MaxServicePorts)
	}
	if err := e.Validate(); err != nil {
		return err.Error()
	}
	return ""
}

func sameTerms(a, b Terms) bool {
	return a.ByExport == b.ByExport && a.Cluster.Name == b.Cluster.Name && a.Cluster.TrustDomain == b.Cluster.TrustDomain &&
		slices.Equal(a.Cluster.ExportNamespaces, b.Cluster.ExportNamespaces) && immutable.Same(a.Rules, b.Rules)
}

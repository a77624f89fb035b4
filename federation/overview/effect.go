package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/federation/view"
)

// concern is what failed calls have to do with: a service, the cluster that served or was to serve them, or the way there.
type concern struct {
	service  string
	from, to model.ClusterName
}

// concernOf returns what calls have to do with the subject of a finding; the zero value for a subject that no call names.
func concernOf(x diagnose.Finding) concern {
	parts := strings.Split(x.Subject, "/")
	switch {
	case parts[0] == "gateway" && x.Severity != diagnose.Error:
		// Requests use the cluster's other gateways, so those that fail there have another cause.
		return concern{}
	case parts[0] == "service" && len(parts) >= 3:
		return concern{service: parts[1] + "/" + parts[2]}
	case parts[0] == "path" && len(parts) == 3:
		return concern{from: model.ClusterName(parts[1]), to: model.ClusterName(parts[2])}
	default:
		return concern{to: clusterOf(x.Subject)}
	}
}

// clusterOf returns the cluster that a finding is about as a whole; empty if it is about something else.
func clusterOf(subject string) model.ClusterName {
	parts := strings.Split(subject, "/")
	if len(parts) >= 2 && (parts[0] == "cluster" || parts[0] == "gateway") {
		return model.ClusterName(parts[1])
	}
	return ""
}

// costs tells what faults cost callers.
type costs struct {
	seconds int
	// failed counts the failed calls.
	failed   map[concern]uint64
	calls    []model.PairCalls
	services []view.Service
	// alone has, for each cluster, the services that are ready nowhere else.
	alone map[model.ClusterName][]string
	reach reachability
}

func costsOf(f Facts, reach reachability) costs {
	out := costs{reach: reach, calls: f.Calls, seconds: f.Seconds, failed: map[concern]uint64{}, services: f.Report.Services.Value(), alone: map[model.ClusterName][]string{}}
	for _, c := range f.Calls {
		if n := c.Failed(); n > 0 {
			out.failed[concern{service: c.Service}] += n
			out.failed[concern{from: c.CallerCluster, to: c.ServingCluster}] += n
			if c.ServingCluster != "" {
				out.failed[concern{to: c.ServingCluster}] += n
			}
		}
	}
	// Most subjects are no concern of calls.
	delete(out.failed, concern{})
	for _, s := range out.services {
		if at := readyAt(s); len(at) == 1 {
			out.alone[at[0]] = append(out.alone[at[0]], nameOf(s))
		}
	}
	return out
}

func nameOf(s view.Service) string { return s.Namespace + "/" + s.Name }

func readyAt(s view.Service) []model.ClusterName {
	var out []model.ClusterName
	for _, o := range s.Offers {
		if o.Serves() {
			out = append(out, o.Cluster)
		}
	}
	return out
}

// of returns the rate of failed calls that have to do with some faults, each call counted once, and says what callers notice.
func (c costs) of(faults []diagnose.Finding) (failing float64, effect string) {
	concerns, away, lost := map[concern]bool{}, map[model.ClusterName]bool{}, map[model.ClusterName]bool{}
	// Calls go on when only agents are dead.
	onlyAgents := true
	for _, x := range faults {
		if x.Code == regionLost || x.Code == clusterLost {
			onlyAgents = false
			for _, name := range x.Clusters {
				away[name], lost[name] = true, true
			}
			continue
		}
		concerns[concernOf(x)] = true
		if state := c.reach.stateBy(x); state != ClusterOK {
			away[clusterOf(x.Subject)] = true
			onlyAgents = onlyAgents && state == ClusterSilent
		}
	}
	var n uint64
	for about := range concerns {
		if about.from != "" && concerns[concern{to: about.to}] {
			// All calls to that cluster are counted.
			continue
		}
		n += c.failed[about]
	}
	services := c.onlyAt(away)
	switch {
	case len(lost) > 0:
		n += c.failedFor(lost, services)
	case !onlyAgents:
		n += c.unservedOf(services)
	}
	failing = perSecond(n, c.seconds)
	var parts []string
	if failing > 0 {
		parts = append(parts, fmt.Sprintf("%.1f requests/s fail", failing))
	}
	switch names := model.Few(services, mostNamed); {
	case len(services) == 0:
	case onlyAgents && failing == 0:
		parts = append(parts, "traffic continues while the workloads run; no other cluster exports "+names)
	default:
		parts = append(parts, "no other cluster exports "+names)
	}
	return failing, strings.Join(parts, "; ")
}

// failedFor counts the failed calls that went to lost clusters, or had nowhere to go because only these had the service.
func (c costs) failedFor(lost map[model.ClusterName]bool, services []string) uint64 {
	var n uint64
	for _, call := range c.calls {
		if lost[call.ServingCluster] || slices.Contains(services, call.Service) {
			n += call.Failed()
		}
	}
	return n
}

// unservedOf counts the failed calls of some services that had nowhere to go. Clients forget the endpoints of a cluster that has no gateway.
func (c costs) unservedOf(services []string) (n uint64) {
	for _, call := range c.calls {
		if call.ServingCluster == "" && slices.Contains(services, call.Service) {
			n += call.Failed()
		}
	}
	return n
}

// worstFirst returns alike faults with those first that fail the most calls, and then those that take away what nothing else offers.
func (c costs) worstFirst(alike []diagnose.Finding) []diagnose.Finding {
	type weighed struct {
		diagnose.Finding
		failed uint64
		alone  int
	}
	list := make([]weighed, len(alike))
	for i, x := range alike {
		list[i] = weighed{Finding: x, failed: c.failed[concernOf(x)]}
		if c.reach.stateBy(x) != ClusterOK {
			list[i].alone = len(c.alone[clusterOf(x.Subject)])
		}
	}
	slices.SortStableFunc(list, func(a, b weighed) int { return cmp.Or(cmp.Compare(b.failed, a.failed), cmp.Compare(b.alone, a.alone)) })
	out := make([]diagnose.Finding, len(list))
	for i, x := range list {
		out[i] = x.Finding
	}
	return out
}

// onlyAt returns the services that are ready at some clusters only.
func (c costs) onlyAt(away map[model.ClusterName]bool) []string {
	if len(away) <= 1 {
		for name := range away {
			return c.alone[name]
		}
		return nil
	}
	var out []string
	for _, s := range c.services {
		at := readyAt(s)
		if len(at) > 0 && !slices.ContainsFunc(at, func(name model.ClusterName) bool { return !away[name] }) {
			out = append(out, nameOf(s))
		}
	}
	return out
}

// mostNamed is the largest number of things that a sentence names.
const mostNamed = 3

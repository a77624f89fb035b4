package explain

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// noDestination begins the summary if requests reach no endpoint. ExportedBy recognizes such a summary by it.
const noDestination = "requests have no destination: "

// Expects reports whether the explanation names the cluster as one that might offer the service, and does not.
func (e *Explanation) Expects(cluster model.ClusterName) bool {
	return cluster != e.Cluster && slices.ContainsFunc(e.Permissions, func(p Permission) bool { return p.Cluster == cluster && p.Allowed && !p.Offered })
}

// Lost says that a cluster has lost its workloads of the service. Where calls go nowhere, that is the reason, and no rule or token has to be changed.
func (e *Explanation) Lost(cluster model.ClusterName, reason string) {
	if len(e.Priorities) == 0 {
		e.DidYouMean, e.Problems = nil, []string{fmt.Sprintf("cluster %s: %s", cluster, reason)}
		e.Summary = noDestination + e.Problems[0]
	}
}

// NotOffered adds the reasons why another cluster does not offer the service, as they are known outside the callers' cluster. Where the rules
// permit the service, they replace the reason of the callers' agent, which sees only that nothing comes.
func (e *Explanation) NotOffered(cluster model.ClusterName, reasons ...string) {
	at := slices.IndexFunc(e.Permissions, func(p Permission) bool { return p.Cluster == cluster })
	if len(reasons) == 0 || cluster == e.Cluster || at >= 0 && e.Permissions[at].Offered {
		return
	}
	if at < 0 {
		at = len(e.Permissions)
		e.Permissions = append(e.Permissions, Permission{Cluster: cluster})
	}
	// Where a rule is missing, the agent's reason is right, and says what to add.
	if p := &e.Permissions[at]; p.Allowed || p.Reason == "" {
		e.Problems = slices.DeleteFunc(e.Problems, func(text string) bool { return text == p.Reason })
		p.Reason = strings.Join(reasons, "; ")
	}
	for _, reason := range reasons {
		e.Problems = append(e.Problems, fmt.Sprintf("cluster %s: %s", cluster, reason))
	}
}

// ExportedBy names the clusters that are known to export the service. If requests have no destination, the reason
// of such a cluster comes first: the client's agent cannot tell it from a cluster that has never run the service.
func (e *Explanation) ExportedBy(clusters []model.ClusterName) {
	ofExporter := func(problem string) bool { return slices.Contains(clusters, e.clusterOf(problem)) }
	first := slices.IndexFunc(e.Problems, ofExporter)
	// A problem of the client, or of the port that it asks for, stays in front.
	if first < 0 || !strings.HasPrefix(e.Summary, noDestination) || e.clusterOf(e.Problems[0]) == "" {
		return
	}
	reason := e.Problems[first]
	e.Problems = slices.Insert(slices.Delete(e.Problems, first, first+1), 0, reason)
	e.Summary = noDestination + reason
}

// clusterOf returns the cluster whose missing offer a problem explains; empty for any other problem.
func (e *Explanation) clusterOf(problem string) model.ClusterName {
	for _, p := range e.Permissions {
		if problem == p.Reason || strings.HasPrefix(problem, fmt.Sprintf("cluster %s: ", p.Cluster)) {
			return p.Cluster
		}
	}
	return ""
}

// Because adds to the summary why nothing is known to work, as it is known outside the callers' cluster.
func (e *Explanation) Because(cause string) {
	if e.Fails == "" && len(e.Priorities) > 0 && e.Priorities[0].Role == roleBad {
		e.Fails = cause
		e.Summary += ": " + cause
	}
}

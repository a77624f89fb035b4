package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/finding"
	"github.com/hanse-mesh/hanse/api/model"
)

// bundleDisbelieved is said of a trust domain.
const bundleDisbelieved = "presents a CA that other clusters do not trust: requests to and from it fail"

// noKeys is said of a JWT provider.
const noKeys = "its keys cannot be fetched by all clusters"

// problems looks at what agents report of their sites.
func (d *diagnosis) problems() {
	for _, c := range d.report.Clusters.Value() {
		if c.Status == nil {
			continue
		}
		for _, p := range c.Status.Problems {
			d.problem(c, p)
		}
	}
}

// problem finds the fault that a reported problem is. It reads code, subject and related; the text is passed on to people as it is.
func (d *diagnosis) problem(c Cluster, p model.SiteProblem) {
	said := "said by the agent of " + string(c.Name)
	switch p.Code {
	case model.ProblemExportRuleMissing:
		d.add(finding.ExportRuleMissing, p.Subject+"/"+string(c.Name), noRule(c.Name), about(c), said)
	case model.ProblemNamespaceClosed:
		d.add(finding.NamespaceClosed, p.Subject+"/"+string(c.Name), p.Text, about(c), said)
	case model.ProblemPortConflict:
		d.add(finding.PortConflict, p.Subject, "the clusters that export it disagree about its ports", about(c), p.Text)
	case model.ProblemBundleRefused:
		d.add(finding.BundleRefused, p.Subject, bundleDisbelieved, about(c), "rejected by cluster "+string(c.Name))
	case model.ProblemRemovalKept:
		d.add(finding.RemovalUndone, p.Subject,
			"was removed, but a restore made it a member again: only clusters that saw the removal still block it",
			about(c), "blocked by cluster "+string(c.Name))
	case model.ProblemRemovalsHeld:
		d.add(finding.MassRemovalHeld, p.Subject, p.Text, about(c), said)
	case model.ProblemRecordRefused:
		d.reportedRecord(finding.RecordRefused, c, p)
	case model.ProblemIdentityDenied:
		d.reportedRecord(finding.IdentityDenied, c, p)
	case model.ProblemUpstreamUnknown:
		d.reportedUpstream(c, p)
	case model.ProblemGatewayUnreachable:
		d.unreached(c, clusterOf(p.Subject), p.Subject, p.Text)
	case model.ProblemTrafficShifted:
		d.add(finding.TrafficShifted, p.Subject, p.Text, []model.ClusterName{cmp.Or(clusterOf(p.Related), c.Name)},
			"clients in cluster "+string(c.Name)+": "+p.Text)
	case model.ProblemFailbackPending:
		d.pendingFailback(c, p)
	case model.ProblemPathDegraded:
		d.reportedPath(c, clusterOf(p.Subject), p.Text)
	case model.ProblemForeignMissing:
		d.add(finding.ForeignBundleMissing, p.Subject,
			"has no valid root in some clusters: their requests to and from its trust domain fail", about(c),
			"cluster "+string(c.Name)+": "+p.Text)
	case model.ProblemForeignOld:
		d.add(finding.ForeignBundleOld, p.Subject,
			"cannot be refreshed in some clusters, which use the last good bundle", about(c),
			"cluster "+string(c.Name)+": "+p.Text)
	case model.ProblemKeysMissing:
		d.addAs(Error, finding.ProviderUnreachable, p.Subject, noKeys, about(c), "cluster "+string(c.Name)+": "+p.Text)
	case model.ProblemKeysOld:
		d.addAs(Warning, finding.ProviderUnreachable, p.Subject, noKeys, about(c),
			"cluster "+string(c.Name)+": "+p.Text)
	default:
		d.plainProblem(c, p)
	}
}

// plainProblem adds the finding that the code declares.
func (d *diagnosis) plainProblem(c Cluster, p model.SiteProblem) {
	d.add(p.Code.Kind(), cmp.Or(p.Subject, model.ClusterSubject(c.Name)), p.Text, about(c), p.Text)
}

// reportedRecord notes a record that does not count. Of the cluster's own ones the nodes, which refuse them, have said more.
func (d *diagnosis) reportedRecord(k finding.Kind, c Cluster, p model.SiteProblem) {
	origin := clusterOf(p.Subject)
	if origin != c.Name {
		d.add(k, p.Subject, "is rejected: "+p.Text, []model.ClusterName{origin, c.Name}, "rejected by cluster "+string(c.Name))
		return
	}
	told := func(refused string) bool {
		return strings.HasPrefix(model.RecordSubject(c.Name, refused), p.Subject+": ")
	}
	if !slices.ContainsFunc(c.Refused, told) {
		d.add(k, p.Subject, p.Text, about(c), p.Text)
	}
}

// reportedUpstream tells a caller that the rules keep out from one that calls what is not there.
func (d *diagnosis) reportedUpstream(c Cluster, p model.SiteProblem) {
	service, ok := model.CutRecordKey(p.Related)
	if !ok {
		d.add(finding.UpstreamUnknown, p.Subject, p.Text, about(c))
		return
	}
	d.unknownUpstream(c, p.Subject, service)
}

// unknownUpstream is of a proxy that calls a service which its site does not know.
func (d *diagnosis) unknownUpstream(c Cluster, proxy string, service model.ServiceKey) {
	offered := false
	for _, s := range d.report.Services.Value() {
		if s.ServiceKey != service {
			continue
		}
		offered = true
		for _, o := range s.Offers {
			if o.Cluster != c.Name && !slices.Contains(o.ImportedBy, c.Name) {
				d.add(finding.CallerDenied, proxy,
					model.Text("depends on %s, but no export rule allows cluster %s to import it", service, c.Name),
					about(c),
					fmt.Sprintf("cluster %s exports it to: %s", o.Cluster, names(o.ImportedBy)))
				d.fails(finding.CallerDenied, proxy, service, c.Name)
			}
		}
	}
	switch {
	case offered:
	case d.lessened[model.RecordKey(service)]:
		d.addAs(Error, finding.UpstreamUnknown, proxy,
			model.Text("depends on %s, whose last workload is lost", service), about(c))
		// The proxy no longer listens for these requests, so nothing counts them.
		d.addAs(Error, finding.NothingReady, serviceSubject(service),
			"its last workload is lost: requests to it fail", nil, "an upstream of "+proxy)
		d.found[[2]string{string(finding.UpstreamUnknown.Code), proxy}].Cause = serviceSubject(service)
	default:
		d.add(finding.UpstreamUnknown, proxy, model.Text("depends on %s, which no cluster exports to its cluster",
			service), about(c), model.Text("upstream %s", service))
		d.fails(finding.UpstreamUnknown, proxy, service, c.Name)
	}
}

// lessened returns the services of which some site has lost a workload, as problems name them.
func lessened(clusters []Cluster) map[string]bool {
	out := map[string]bool{}
	for _, c := range clusters {
		if c.Status == nil {
			continue
		}
		for _, p := range c.Status.Problems {
			if p.Code == model.ProblemWorkloadLost {
				out[p.Related] = true
			}
		}
	}
	return out
}

// unreached notes a gateway that calls avoid. The agent's own list of paths, when it could be asked, says it better, and so do verdicts.
func (d *diagnosis) unreached(c Cluster, to model.ClusterName, gateway, text string) {
	if !c.Paths.Had() && !d.report.Verdicts.Had() {
		d.addAs(Error, finding.GatewayUnreachable, gateway, "is unreachable from "+string(c.Name),
			[]model.ClusterName{c.Name, to}, text)
	}
}

// reportedPath notes a path that has become worse, unless the agent's own list of paths says it better.
func (d *diagnosis) reportedPath(c Cluster, to model.ClusterName, text string) {
	if !c.Paths.Had() {
		d.degraded(c.Name, to, text)
	}
}

// clusterOf is the cluster in a subject of the form TYPE/CLUSTER/NAME.
func clusterOf(subject string) model.ClusterName {
	_, rest, _ := strings.Cut(subject, "/")
	cluster, _, _ := strings.Cut(rest, "/")
	return model.ClusterName(cluster)
}

package diagnose

import (
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/finding"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/nodename"
)

// fitRemedies adapts each finding's remedy to the way in which its subject was installed.
func (d *diagnosis) fitRemedies() {
	nodes := d.report.Nodes.Value()
	managed := slices.ContainsFunc(nodes, func(n Node) bool { return n.Self.Value().Installed })
	// A node that is down cannot say how it was installed, but its name does.
	installed := map[model.ClusterName]bool{}
	for _, n := range nodes {
		if cluster, named := nodename.Cluster(n.Name); named && managed {
			installed[model.ClusterName(cluster)] = true
		}
	}
	kubernetes := map[model.ClusterName]bool{}
	for _, c := range d.report.Clusters.Value() {
		kubernetes[c.Name] = c.Status != nil && c.Status.Kubernetes || c.Status == nil && installed[c.Name]
	}
	for _, f := range d.found {
		clusters := f.Clusters
		if node, isNode := strings.CutPrefix(f.Subject, "node/"); isNode {
			cluster, _ := nodename.Cluster(node)
			clusters = []model.ClusterName{model.ClusterName(cluster)}
		}
		switch k := finding.Of(f.Code); {
		case !allIn(kubernetes, clusters):
		case k.Installed != "" && managed && allIn(installed, clusters):
			f.Remedy = k.Installed
			if len(clusters) == 1 {
				f.Remedy = strings.ReplaceAll(f.Remedy, "CLUSTER", string(clusters[0]))
			}
		case k.InKubernetes != "" && len(clusters) > 0:
			f.Remedy = k.InKubernetes
		}
	}
}

func allIn(set map[model.ClusterName]bool, clusters []model.ClusterName) bool {
	return !slices.ContainsFunc(clusters, func(c model.ClusterName) bool { return !set[c] })
}

package diagnose

import (
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

const (
	listPods     = "'kubectl --namespace hanse-system get pods'"
	repairsNodes = "run 'hanse install', which repairs lost volumes and changed addresses"
	repairsAgent = "run 'hanse install', which tells the agent where the nodes are, and says why a pod does not start"
)

// installedRemedies replace those of a kind for the nodes and clusters that 'hanse install' manages.
var installedRemedies = map[Code]string{
	noLeader.code: repairsNodes + "; traffic continues meanwhile, but writes fail; " +
		"if a majority of the voters is lost for good, run 'hanse recover'",
	nodeDead.code: repairsNodes + ", and says why a pod does not start; " +
		"if the cluster is gone for good, run 'hanse install --lost CLUSTER'",
	nodeCutOff.code:     "let all clusters reach the node's load balancer, or " + repairsNodes,
	gossipBlocked.code:  "let all clusters reach the node's load balancer, or " + repairsNodes,
	quorumAtRisk.code:   repairsNodes + ": if one more voter fails, the federation loses quorum",
	stateOlder.code:     "run 'hanse install'; if a majority of the voters is lost for good, run 'hanse recover'",
	neverPublished.code: repairsAgent,
	feedSilent.code:     repairsAgent + ". The cluster's last known state stays in effect",
	feedStale.code:      repairsAgent + ". Until then, requests prefer clusters with fresh data",
	regionLost.code:     regionLost.remedy + ". After rebuilding a cluster, run 'hanse install'",
	clusterLost.code: "check the cluster and its network. Requests fail over if policies allow it. If it was " +
		"rebuilt or its addresses have changed, run 'hanse install'; if it is gone for good, run " +
		"'hanse install --lost CLUSTER'",
	bundleRefused.code: "if the CA's cluster was rebuilt, run 'hanse install'; " +
		kubernetesRemedies[bundleRefused.code],
	namespaceClosed.code: "stop exporting the service, or run 'hanse leave CLUSTER' and then 'hanse install " +
		"--export …' with all namespaces; the cluster's services are unavailable meanwhile",
}

// kubernetesRemedies replace those of a kind for any other Kubernetes cluster, which has no machine to log in to.
var kubernetesRemedies = map[Code]string{
	bundleRefused.code: "if an operator replaced the CA, run 'hanse trust accept DOMAIN --fingerprint SHA256 " +
		"--kube-context CONTEXT' for each listed cluster; otherwise find out who publishes this CA",
	massRemovalHeld.code: "if the removal is intended, run 'hanse agent confirm-removals' for the cluster that " +
		"removed the services (in Kubernetes, with --kube-context); otherwise restore them now",
	gatewayMissing.code: "check the pods of hanse-gateway with " + listPods +
		", or set the chart value gateway.enabled",
	gatewaysOut.code: "check the pods of hanse-gateway with " + listPods,
	diskFailing.code: "free space on the Kubernetes node of the active agent, or delete that pod",
}

// fitRemedies adapts each finding's remedy to the way in which its subject was installed.
func (d *diagnosis) fitRemedies() {
	nodes := d.report.Nodes.Value()
	managed := slices.ContainsFunc(nodes, func(n Node) bool { return n.Self.Value().Installed })
	// A node that is down cannot say how it was installed, but its name does.
	installed := map[model.ClusterName]bool{}
	for _, n := range nodes {
		if cluster, named := clusterOfNode(n.Name); named && managed {
			installed[cluster] = true
		}
	}
	kubernetes := map[model.ClusterName]bool{}
	for _, c := range d.report.Clusters.Value() {
		kubernetes[c.Name] = c.Status != nil && c.Status.Kubernetes || c.Status == nil && installed[c.Name]
	}
	for _, f := range d.found {
		clusters := f.Clusters
		if node, isNode := strings.CutPrefix(f.Subject, "node/"); isNode {
			cluster, _ := clusterOfNode(node)
			clusters = []model.ClusterName{cluster}
		}
		switch {
		case !allIn(kubernetes, clusters):
		case installedRemedies[f.Code] != "" && managed && allIn(installed, clusters):
			f.Remedy = installedRemedies[f.Code]
			if len(clusters) == 1 {
				f.Remedy = strings.ReplaceAll(f.Remedy, "CLUSTER", string(clusters[0]))
			}
		case kubernetesRemedies[f.Code] != "" && len(clusters) > 0:
			f.Remedy = kubernetesRemedies[f.Code]
		}
	}
}

// clusterOfNode reads a node's name as 'hanse install' gives it.
func clusterOfNode(name string) (model.ClusterName, bool) {
	for _, ordinal := range []string{"-0", "-1", "-2"} {
		if cluster, found := strings.CutSuffix(name, ordinal); found {
			return model.ClusterName(cluster), true
		}
	}
	return "", false
}

func allIn(set map[model.ClusterName]bool, clusters []model.ClusterName) bool {
	return !slices.ContainsFunc(clusters, func(c model.ClusterName) bool { return !set[c] })
}

// Package nodename owns the names that 'hanse install' gives federation nodes: the cluster's name and the ordinal of
// the node's pod. The installer writes them, and the diagnosis reads them, because a node that is down cannot say
// where it runs.
package nodename

import (
	"fmt"
	"strings"
)

// MostPerCluster is the number of nodes in a cluster that has all voters of a federation.
const MostPerCluster = 3

// Of returns the name of a cluster's node.
func Of(cluster string, ordinal int) string { return fmt.Sprintf("%s-%d", cluster, ordinal) }

// Cluster is the inverse of Of. It returns false for a name that 'hanse install' does not give.
func Cluster(node string) (string, bool) {
	for ordinal := range MostPerCluster {
		if cluster, found := strings.CutSuffix(node, Of("", ordinal)); found {
			return cluster, true
		}
	}
	return "", false
}

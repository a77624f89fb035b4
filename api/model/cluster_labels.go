package model

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
)

const (
	// maxClusterLabels is the largest number of labels of a cluster.
	maxClusterLabels = 16
	// maxClusterLabel is the longest KEY=VALUE. It takes the place of a cluster's name in rules.
	maxClusterLabel = 63
)

var clusterLabel = regexp.MustCompile(`^[a-z0-9][-a-z0-9./]*=[a-z0-9][-a-z0-9.]*$`)

// LabelPairs returns labels as KEY=VALUE, sorted by key.
func LabelPairs(labels map[string]string) []string {
	pairs := slices.Sorted(maps.Keys(labels))
	for i, key := range pairs {
		pairs[i] = key + "=" + labels[key]
	}
	return pairs
}

// ValidateClusterLabels checks the number and the form of a cluster's labels.
func ValidateClusterLabels(labels map[string]string) error {
	if len(labels) > maxClusterLabels {
		return fmt.Errorf("a cluster can have at most %d labels, not %d", maxClusterLabels, len(labels))
	}
	for _, pair := range LabelPairs(labels) {
		if len(pair) > maxClusterLabel || !clusterLabel.MatchString(pair) {
			return fmt.Errorf("%.80q is not a valid cluster label: use KEY=VALUE, such as env=prod, with at most %d "+
				"lower-case letters, digits, '-' and '.'", pair, maxClusterLabel)
		}
	}
	return nil
}

package state

import (
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestLabelsAndLimitedReadsWaitForAllNodes(t *testing.T) {
	labels := map[string]string{"env": "prod"}
	for _, c := range []Command{
		LabelCluster{Name: "eu"},
		CreateToken{Token: model.Token{LimitReads: true}},
		CreateToken{Token: model.Token{ClusterLabels: labels}},
		PutBack{Clusters: []FormerCluster{{Cluster: model.Cluster{Labels: labels}}}},
		putOf("RoleBinding", "x", `{"limitReads":true}`),
		putOf("ExportRule", "x", `{"from":["env=prod"]}`),
		ApplyPolicies{Put: []PutPolicy{putOf("ImportRule", "x", `{"to":["env=prod"]}`)}},
	} {
		if _, err := (Entry{Command: c}).Versioned(7); err == nil {
			t.Errorf("%+v is written beside nodes of version 7", c)
		}
		if _, err := (Entry{Command: c}).Versioned(8); err != nil {
			t.Error(err)
		}
	}
}

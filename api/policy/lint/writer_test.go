package lint

import (
	"fmt"
	"slices"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

func TestWriters(t *testing.T) {
	active := func(name, service, cluster string) policy.Document {
		return policy.DocumentOf(policy.FailoverPolicy{Name: name, Spec: policy.FailoverPolicySpec{
			Namespace: "shop", Services: []string{service}, Failover: []policy.RegionOrder{{From: policy.Any, Active: cluster, Unready: policy.UnreadyReject}},
		}})
	}
	for name, c := range map[string]struct {
		cluster string
		other   policy.Document
		want    []string
	}{
		"another service": {"eu", active("a", "pay", "us"), nil},
		"no other writer": {"eu", active("a", "cart", ""), nil},
		"overruled":       {"eu", active("a", "cart", "us"), []string{"error overruled"}},
		"overruling":      {"eu", active("z", "cart", "us"), []string{"error overruling"}},
		"same cluster":    {"eu", active("z", "cart", "eu"), []string{"warning overruling"}},
		"not exported":    {"us", active("a", "pay", "us"), []string{"warning no-writer"}},
		"not a member":    {"ap", active("a", "pay", "us"), []string{"error unknown-cluster"}},
	} {
		f, d := shop(), active("db", "cart", c.cluster)
		f.Policies, f.Exporters = policy.NewSet(d, c.other), map[model.ServiceKey][]model.ClusterName{cart: {"eu"}}
		var got []string
		for _, one := range New(f).Document(d) {
			got = append(got, fmt.Sprint(one.Severity, " ", one.Code))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

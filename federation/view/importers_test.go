package view

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// Law: importers are those whom the rules themselves let call a service, in whatever order services are asked for.
func TestLawImportersFollowTheRules(t *testing.T) {
	names := []string{"a", "b", "c"}
	some := rapid.SliceOfN(rapid.SampledFrom(append([]string{policy.Any}, names...)), 1, 2)
	services := rapid.SliceOfN(rapid.SampledFrom(append([]string{policy.Any}, names...)), 0, 2)
	rapid.Check(t, func(t *rapid.T) {
		i := &importers{}
		for _, name := range names {
			i.members = append(i.members, model.Cluster{Name: model.ClusterName(name), ExportNamespaces: some.Draw(t, "may export")})
		}
		for range rapid.IntRange(0, 3).Draw(t, "export rules") {
			i.exports = append(i.exports, policy.ExportRule{Spec: policy.ExportRuleSpec{
				From: some.Draw(t, "from"), Namespaces: some.Draw(t, "namespaces"), Services: services.Draw(t, "services"), To: some.Draw(t, "to"),
			}})
		}
		for range rapid.IntRange(0, 3).Draw(t, "import rules") {
			i.takes = append(i.takes, policy.ImportRule{Spec: policy.ImportRuleSpec{
				From: some.Draw(t, "from"), Namespaces: some.Draw(t, "namespaces"), Services: services.Draw(t, "services"), To: some.Draw(t, "to"),
			}})
		}
		i = newImporters(i.members, i.exports, i.takes)
		for range 10 {
			origin := rapid.SampledFrom(i.members).Draw(t, "origin")
			service := model.ServiceKey{Namespace: rapid.SampledFrom(names).Draw(t, "namespace"), Name: rapid.SampledFrom(names).Draw(t, "service")}
			var want []model.ClusterName
			for _, m := range i.members {
				if m.Name != origin.Name && policy.Exports(i.exports, origin, service, m.Name) && policy.Admits(i.takes, m.Name, origin.Name, service) {
					want = append(want, m.Name)
				}
			}
			if got := i.of(origin, service); !slices.Equal(got, want) {
				t.Fatalf("%s of %s may be called by %v, want %v", service, origin.Name, got, want)
			}
		}
	})
}

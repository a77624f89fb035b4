package rest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/federation/view"
)

// LabelChange is a change of a cluster's labels. Labels that it does not name stay.
type LabelChange struct {
	Set    map[string]string `json:"set,omitempty" doc:"Labels to add or replace"`
	Remove []string          `json:"remove,omitempty" maxItems:"100" maxLength:"63" doc:"Keys of the labels to remove"`
}

func (s *service) registerClusterLabels(api huma.API) {
	const path = clustersPath + "/{name}/labels"
	op := operation("Members", "label-cluster", http.MethodPost, path, "Set or remove labels of a member cluster")
	huma.Register(api, described(op, "Requires the admin role. Export and import rules select clusters by these "+
		"labels. Warnings list the existing services that the cluster gains or loses."), s.labelCluster)
}

func (s *service) labelCluster(ctx context.Context, in *struct {
	NameInPath
	WriteOptions
	Body LabelChange
}) (*writtenAnswer, error) {
	if err := callerOf(ctx).May(access.Administer, nil); err != nil {
		return nil, huma.Error403Forbidden(err.Error())
	}
	services := s.allServices(ctx)
	v := s.Consensus.View()
	held, member := v.Clusters[model.ClusterName(in.Name)]
	if !member {
		return nil, missing("cluster", in.Name)
	}
	next := held
	next.Labels = in.Body.appliedTo(held.Labels)
	if err := model.ValidateClusterLabels(next.Labels); err != nil {
		return nil, refuseField("set", err.Error(), "")
	}
	ref := model.Ref{Kind: model.KindCluster, Name: in.Name}
	// A concurrent change of other labels must not be lost.
	in.IfMatch = cmp.Or(in.IfMatch, etag(v, ref))
	before, after := view.ReachOf(v, held), view.ReachOf(v, next)
	warnings := slices.Concat(
		reachWarnings("cluster "+in.Name+" would", after, before, services),
		reachWarnings("cluster "+in.Name+" would no longer", before, after, services),
	)
	command := state.LabelCluster{Name: held.Name, Labels: next.Labels}
	change := write{command: command, verb: access.Administer, on: ref, options: in.WriteOptions}
	return s.write(ctx, change, warnings...)
}

func (c LabelChange) appliedTo(labels map[string]string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, labels)
	for _, key := range c.Remove {
		delete(out, key)
	}
	maps.Copy(out, c.Set)
	return out
}

// joinWarnings lists the existing services that a cluster would serve and call once it joins with a token.
func (s *service) joinWarnings(ctx context.Context, t model.Token) []string {
	if t.Kind != model.TokenCluster || !isAdmin(ctx) {
		return nil
	}
	v := s.Consensus.View()
	name := cmp.Or(t.Cluster, t.ClusterPrefix+"NAME")
	c := model.Cluster{Name: model.ClusterName(name), ExportNamespaces: t.ExportNamespaces, Labels: t.ClusterLabels}
	var warnings []string
	if held, member := v.Clusters[c.Name]; member && !maps.Equal(held.Labels, c.Labels) {
		warnings = []string{"cluster " + name + " is a member: it keeps its present labels unless it is removed first"}
	}
	if v.Exports.Len() == 0 {
		return warnings
	}
	gained := reachWarnings("cluster "+name+" would", view.ReachOf(v, c), view.Reach{}, s.allServices(ctx))
	return append(warnings, gained...)
}

// allServices includes the services that are not exported, because their clients use imported workloads too.
func (s *service) allServices(ctx context.Context) []ServiceView {
	services, _ := s.services(ctx, model.UnexportedRequest{}, UnexportedOption{Unexported: true})
	return services
}

// reachWarnings describes what one reach has beyond another, in sentences that begin with a subject.
func reachWarnings(subject string, wider, narrower view.Reach, services []ServiceView) []string {
	const mostNamed = 10
	few := func(set map[string]bool) string { return model.Few(slices.Sorted(maps.Keys(set)), mostNamed) }
	var out []string
	add := func(format string, s view.Shared) {
		if len(s.Services) > 0 {
			out = append(out, fmt.Sprintf(format, subject, few(s.Services), few(s.Peers), few(s.Rules)))
		}
	}
	serves, calls := wider.Beyond(narrower, services)
	add("%s serve %s to clients in %s, if it exports a service of the same name (ExportRule %s)", serves)
	add("%s be able to call %s in %s (ExportRule %s)", calls)
	return out
}

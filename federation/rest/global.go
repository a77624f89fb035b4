package rest

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/change/drain"
	"github.com/hanse-mesh/hanse/federation/view"
)

// Resolution is the answer for a GlobalName at each site that has one.
type Resolution struct {
	Hostname string           `json:"hostname"`
	Sites    []SiteResolution `json:"sites" doc:"The clusters that the GlobalName lists, and others with a name server"`
}

// SiteResolution is the answer that a site's agent gives to its name servers.
type SiteResolution struct {
	Cluster   model.ClusterName     `json:"cluster"`
	Addresses []model.GlobalAddress `json:"addresses,omitempty"`
	Problem   string                `json:"problem,omitempty" doc:"Why the cluster's answer is not known"`
}

type namedInput struct {
	NameInPath
	ReadOptions
}

func (s *service) registerGlobal(api huma.API) {
	op := described(operation("Agents", "get-resolution", http.MethodGet, "/v1/global-names/{name}/resolution", "Show the DNS answer for a global name, with the reasons"),
		"Queries the agents of all clusters.")
	op.Errors = []int{http.StatusNotFound}
	huma.Register(api, op, func(ctx context.Context, in *namedInput) (*struct{ Body Resolution }, error) {
		out, err := s.resolution(ctx, in.Name)
		return &struct{ Body Resolution }{out}, err
	})
	op = described(operation("Agents", "get-drainage", http.MethodGet, "/v1/clusters/{name}/drainage", "Show the forecast or the progress of a cluster's drain"),
		"Queries the agents of all clusters, and uses the traffic of the last ten seconds. To drain a cluster, write a ClusterDrain.")
	op.Errors = []int{http.StatusNotFound}
	huma.Register(api, op, func(ctx context.Context, in *namedInput) (*struct{ Body drain.Drainage }, error) {
		out, err := s.drainage(ctx, model.ClusterName(in.Name))
		return &struct{ Body drain.Drainage }{out}, err
	})
}

func (s *service) askGlobal(ctx context.Context, clusters []model.Cluster) ([]model.SiteGlobal, []error) {
	names := mapped(clusters, func(c model.Cluster) model.ClusterName { return c.Name })
	return askAll[model.SiteGlobal](ctx, s, names, callsPatience, model.QueryGlobal, struct{}{})
}

func (s *service) resolution(ctx context.Context, name string) (Resolution, error) {
	v := s.Consensus.View()
	n := policy.Find[policy.GlobalName](s.monitor.Policies(v), name)
	if n == nil {
		return Resolution{}, missing(string(policy.KindGlobalName), name)
	}
	out, clusters := Resolution{Hostname: n.Spec.Hostname, Sites: []SiteResolution{}}, v.ClusterList()
	sites, failures := s.askGlobal(ctx, clusters)
	for i, c := range clusters {
		site := SiteResolution{Cluster: c.Name}
		switch at := slices.IndexFunc(sites[i].Names, func(a model.GlobalAnswer) bool { return a.Name == name }); {
		case at >= 0:
			site.Addresses = sites[i].Names[at].Addresses
		case n.Spec.StepOf(c) < 0:
			continue
		case failures[i] != nil:
			site.Problem = failures[i].Error()
		default:
			site.Problem = "its agent has not received the GlobalName yet, or an older one has the same host name"
		}
		out.Sites = append(out.Sites, site)
	}
	return out, ctx.Err()
}

func (s *service) drainage(ctx context.Context, name model.ClusterName) (drain.Drainage, error) {
	v := s.view()
	var calls Calls
	var err error
	var counting sync.WaitGroup
	counting.Go(func() { calls, err = s.calls(ctx, &callsInput{Window: string(model.LastTenSeconds)}, callsPatience) })
	clusters := v.State.ClusterList()
	sites, failures := s.askGlobal(ctx, clusters)
	if counting.Wait(); err != nil {
		return drain.Drainage{}, err
	}
	f := drain.Facts{World: s.world(calls), Policies: s.monitor.Policies(v.State), Sites: map[model.ClusterName]drain.Site{}, Now: s.Clock.Now()}
	for i, c := range clusters {
		f.Sites[c.Name] = drain.Site{SiteGlobal: sites[i], Ingresses: v.Global(c.Name).Ingresses, Unknown: unknownAt(c.Name, failures[i], calls)}
	}
	i := slices.IndexFunc(f.Clusters, func(c view.Cluster) bool { return c.Name == name })
	if i < 0 {
		return drain.Drainage{}, missing(model.KindCluster, string(name))
	}
	return drain.Judge(f, f.Clusters[i]), nil
}

// unknownAt returns why a site's part in a drain is not known; empty if it is.
func unknownAt(cluster model.ClusterName, failure error, calls Calls) string {
	if failure != nil {
		return failure.Error()
	}
	for _, c := range incomplete(calls) {
		switch {
		case c.Cluster != cluster:
		case c.Problem != "":
			return c.Problem
		case c.Uncounted > 0:
			return fmt.Sprintf("%d of its proxies do not report their traffic", c.Uncounted)
		default:
			return "its agent has just started to count traffic"
		}
	}
	return ""
}

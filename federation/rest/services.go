package rest

import (
	"context"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
)

// ServiceDetail is a service with its endpoints and gateways.
type ServiceDetail struct {
	ServiceView
	// Endpoints hold the capacity of each offer, by locality and kind.
	Endpoints []Endpoint `json:"endpoints"`
}

// Endpoint is a service's capacity in one locality of one cluster. Callers of other clusters reach it by one of the gateways.
type Endpoint struct {
	Cluster model.ClusterName `json:"cluster"`
	model.Capacity
	Terminated bool          `json:"terminated,omitempty" doc:"Whether the gateways terminate mTLS for these pods, which have no sidecar"`
	Gateways   []GatewayView `json:"gateways"`
	AgeSeconds float64       `json:"ageSeconds" doc:"Seconds since the cluster's agent last confirmed it"`
	Stale      bool          `json:"stale" doc:"Whether the cluster has been silent long enough that other clusters are preferred"`
}

// ServiceInPath are the path parameters that name a service.
type ServiceInPath struct {
	Namespace string `path:"namespace" minLength:"1" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"shop"`
	Name      string `path:"name" minLength:"1" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"cart"`
}

const servicesPath = "/v1/services"

func (s *service) registerServices(api huma.API) {
	const tag = "Services"
	huma.Register(api, operation(tag, "list-services", http.MethodGet, servicesPath, "List services by namespace and name"),
		func(ctx context.Context, in *struct {
			ReadOptions
			UnexportedOption
			PageOptions
			ClusterOption
			Namespace string `query:"namespace" maxLength:"63" doc:"Filter by namespace" example:"shop"`
		}) (*partial[List[ServiceView]], error) {
			items, silent := s.services(ctx, model.UnexportedRequest{Namespace: in.Namespace}, in.UnexportedOption)
			items = s.scope(ctx).Services(items)
			items = keep(items, func(v ServiceView) bool { return in.Cluster == "" || offeredBy(v, in.Cluster) })
			out, err := page(items, serviceKey, in.PageOptions, servicesPath, in.Namespace, in.Cluster)
			return &partial[List[ServiceView]]{silent, out}, err
		})
	get := operation(tag, "get-service", http.MethodGet, servicesPath+"/{namespace}/{name}", "Get a service with its endpoints and gateways")
	huma.Register(api, get, func(ctx context.Context, in *struct {
		ServiceInPath
		ReadOptions
		UnexportedOption
	}) (*partial[ServiceDetail], error) {
		if err := requireRead(ctx, in.Namespace); err != nil {
			return nil, err
		}
		found, silent := s.services(ctx, model.UnexportedRequest{Namespace: in.Namespace, Name: in.Name}, in.UnexportedOption)
		if len(found) == 0 && silent != "" {
			return nil, huma.Error404NotFound("no cluster exports service " + in.Namespace + "/" + in.Name + "; it may exist where the agent does not respond: " + silent)
		}
		if len(found) == 0 {
			return nil, missing("service", in.Namespace+"/"+in.Name)
		}
		return &partial[ServiceDetail]{silent, ServiceDetail{found[0], endpoints(found[0].Offers, s.view().Gateways())}}, nil
	})
}

func serviceKey(v ServiceView) string { return joinKey(v.Namespace, v.Name) }

func offeredBy(v ServiceView, cluster string) bool {
	return slices.ContainsFunc(v.Offers, func(o Offer) bool { return string(o.Cluster) == cluster })
}

func endpoints(offers []Offer, gateways []GatewayView) []Endpoint {
	out := []Endpoint{}
	for _, o := range offers {
		own := orEmpty(keep(gateways, func(g GatewayView) bool { return g.Cluster == o.Cluster && !o.Unexported }))
		for i, c := range slices.Concat(o.Capacity, o.Terminated) {
			out = append(out, Endpoint{
				Cluster: o.Cluster, Capacity: c, Terminated: i >= len(o.Capacity), Gateways: own, AgeSeconds: o.AgeSeconds, Stale: o.Stale,
			})
		}
	}
	return out
}

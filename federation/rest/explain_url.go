package rest

import (
	"context"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/explain"
)

type explainURLInput struct {
	ReadOptions
	Cluster string `query:"cluster" required:"true" minLength:"1" maxLength:"63" doc:"The cluster of the ingress, whose agent is queried" example:"eu"`
	URL     string `query:"url" required:"true" minLength:"1" maxLength:"4096" doc:"An http, https or tcp URL" example:"https://shop.example.org/cart"`
	Client  string `query:"client" maxLength:"64" doc:"The client's IP address. Default: one that no policy names"`
}

// URLExplanation is the response to a question about a URL.
type URLExplanation struct {
	Paths []explain.IngressPath `json:"paths" doc:"One for each Gateway that has a listener for the host and port"`
}

func (s *service) explainURL(ctx context.Context, in *explainURLInput) (*struct{ Body URLExplanation }, error) {
	out := &struct{ Body URLExplanation }{}
	return out, s.ask(ctx, model.ClusterName(in.Cluster), model.QueryExplainURL, explain.URLQuestion{URL: in.URL, Client: in.Client}, &out.Body.Paths)
}

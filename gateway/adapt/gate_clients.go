package adapt

import (
	"slices"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	limitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/local_ratelimit/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/hanse-mesh/hanse/gateway/accesslog"
	"github.com/hanse-mesh/hanse/gateway/reflex"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// movableRoutes returns what a client's route configuration needs, so that servers may refuse its requests. Only a
// client that runs conf.RefusalFilter may say so.
func movableRoutes() *routev3.RouteConfiguration {
	const from = "%CLUSTER_METADATA(" + reflex.MetadataKey + ":" + reflex.MetadataField + ")%"
	return &routev3.RouteConfiguration{
		RequestHeadersToRemove: []string{reflex.FromHeader, reflex.RefusedHeader},
		RequestHeadersToAdd:    []*corev3.HeaderValueOption{conf.AddHeader(reflex.FromHeader, from)},
	}
}

func isOfClient(j job) bool {
	return j.purpose != resource.ForInbound && j.purpose != resource.ForGateway
}

func markRoutesMovable(j job) { j.extension = movableRoutes() }

// followRefusals marks the requests of inline routes, counts and reports those that a server has refused, and
// lets the proxy pin requests.
func followRefusals(j job, f filter) {
	if !f.isClient() {
		return
	}
	if routes := f.http.GetRouteConfig(); routes != nil {
		proto.Merge(routes, movableRoutes())
	}
	refused := conf.WithHeader(isPresent(reflex.RefusedHeader))
	f.http.AccessLog = append(f.http.AccessLog, outcomeLog(accesslog.MovedFormat, j.facts, refused))
	if j.facts.Reports == "" {
		return
	}
	f.http.AccessLog = append(f.http.AccessLog, fileLog(j.facts.Reports, reflex.RefusedLine+"\n", refused))
	router := len(f.http.GetHttpFilters()) - 1
	f.http.HttpFilters = slices.Insert(f.http.HttpFilters, router, pinFilter())
}

// pinFilter pins the percentage of requests that a reflex.Client has set. It is a rate limit that is always exceeded
// and never enforced, because no cheaper filter adds a header by Envoy's runtime.
func pinFilter() *hcmv3.HttpFilter {
	pin := conf.SetHeader(reflex.PinnedHeader, "true")
	return conf.HTTPFilter("hanse.pin", &limitv3.LocalRateLimit{
		StatPrefix: "pinned",
		// Envoy 1.38 rejects a bucket without tokens.
		TokenBucket: &typev3.TokenBucket{MaxTokens: 1, FillInterval: durationpb.New(time.Hour)},
		FilterEnabled: &corev3.RuntimeFractionalPercent{
			RuntimeKey: reflex.PinnedKey, DefaultValue: &typev3.FractionalPercent{},
		},
		RequestHeadersToAddWhenNotEnforced: []*corev3.HeaderValueOption{pin},
	})
}

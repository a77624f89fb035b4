package xds

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// This file has what applications and browsers expect of an ingress beyond routing. The headers have the names that ingress-nginx gives them.

const (
	forwardedHost, forwardedPort = "x-forwarded-host", "x-forwarded-port"
	certificateHeaders           = `ssl[-_]client[-_].*`
	grpcWebFilter                = "envoy.filters.http.grpc_web"
)

// originHeaders returns the headers with the host and port that the client has requested. A trusted load balancer's values stay.
func originHeaders(clients policy.GatewayClients, port int32, encrypted bool) []*corev3.HeaderValueOption {
	value := fmt.Sprint(port)
	if len(clients.TrustedAddresses) > 0 && !clients.ProxyProtocol && !encrypted {
		// The load balancer may have terminated TLS, and applications would build URLs such as https://host:80.
		value = fmt.Sprintf("%%CEL(request.headers['x-forwarded-proto'] == 'https' ? '443' : '%d')%%", port)
	}
	out := []*corev3.HeaderValueOption{
		conf.SetHeader(forwardedHost, "%REQ(:authority)%"), conf.SetHeader(forwardedPort, value),
	}
	for _, h := range out {
		h.AppendAction = corev3.HeaderValueOption_ADD_IF_ABSENT
	}
	return out
}

// clientCertificateHeaders returns the headers with a verified client certificate, which is URL-encoded PEM. A
// backend's sidecar replaces conf.IdentityHeader.
func clientCertificateHeaders() []*corev3.HeaderValueOption {
	return []*corev3.HeaderValueOption{
		conf.SetHeader("ssl-client-cert", "%DOWNSTREAM_PEER_CERT%"),
		conf.SetHeader("ssl-client-subject-dn", "%DOWNSTREAM_PEER_SUBJECT%"),
		conf.SetHeader("ssl-client-issuer-dn", "%DOWNSTREAM_PEER_ISSUER%"),
		conf.SetHeader("ssl-client-verify", "SUCCESS"),
	}
}

// enabledFilter turns a disabled filter on. An Envoy without that filter ignores it.
var enabledFilter = conf.Pack(&routev3.FilterConfig{Config: &anypb.Any{}, IsOptional: true})

// forBackend completes a route of a rule at an ingress. sp is the result of rulePort.
func forBackend(r *routev3.Route, sp *snapshot.ServicePort, rule snapshot.CallRule) *routev3.Route {
	if r.GetRoute() == nil {
		return r
	}
	// A service on VMs is unknown while it has no workloads. Gateway API prescribes 500 only for its own objects, whose names have a slash.
	if !strings.Contains(rule.Route, "/") || rule.Ingress != nil {
		r.GetRoute().ClusterNotFoundResponseCode = routev3.RouteAction_SERVICE_UNAVAILABLE
	}
	for _, name := range []string{forwardedHost, forwardedPort} {
		added := slices.ContainsFunc(r.GetRequestHeadersToAdd(), func(h *corev3.HeaderValueOption) bool { return strings.EqualFold(h.GetHeader().GetKey(), name) })
		if added || sp.External != nil {
			r.RequestHeadersToRemove = append(slices.Clip(r.RequestHeadersToRemove), name)
		}
	}
	if rule.Kind == policy.KindGRPCRoute || sp.Port.Protocol == model.ProtocolGRPC {
		filters := map[string]*anypb.Any{grpcWebFilter: enabledFilter}
		maps.Copy(filters, r.GetTypedPerFilterConfig())
		r.TypedPerFilterConfig = filters
	}
	return r
}

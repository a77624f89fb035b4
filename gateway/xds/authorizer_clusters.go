package xds

import (
	"slices"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	upstreamhttpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/upstreams/http/v3"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// offerAuthorizers adds the clusters of one port's external authorizers. An unknown service gets none, so that its checks fail.
func (b *builder) offerAuthorizers(a snapshot.Access, c client) {
	for _, q := range questions(a) {
		spec := q.Authorizer.Spec
		ports := use(b, serviceInput{spec.Service.Key()})
		switch i := slices.IndexFunc(ports, func(sp *snapshot.ServicePort) bool { return spec.Answers(sp.Port) }); {
		case i < 0:
		case ports[i].External == nil:
			use(b, authorizerUpstream{askedBy(spec), ports[i].SNI, c.from})
		case b.permitted(ports[i], c):
			use(b, externalUpstream{ports[i].SNI, c.from, askedBy(spec)})
		}
	}
}

// authorizerUpstream is the cluster of an authorizer that is a service of the federation.
type authorizerUpstream struct {
	name, sni string
	from      model.Locality
}

func (u authorizerUpstream) build(b *builder) none {
	// Replacing the cluster would reset the checks in flight.
	b.offerVariant(clusterVariant{name: u.name, sni: u.sni, from: u.from, change: askAgain, lasting: true})
	return none{}
}

// askAgain has questions that nobody has answered repeated, elsewhere if possible, as calls are. Questions change nothing, so a delivered one may
// be repeated once.
func askAgain(c *clusterv3.Cluster) {
	for _, options := range c.GetTypedExtensionProtocolOptions() {
		conf.Rewrite(options, &upstreamhttpv3.HttpProtocolOptions{}, func(o *upstreamhttpv3.HttpProtocolOptions) {
			o.RetryPolicy = conf.RetryPolicy("5xx,unavailable,retriable-headers")
			o.HttpFilters = limitCheckRepeats(o.GetHttpFilters())
		})
	}
}

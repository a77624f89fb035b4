package agent

import (
	"context"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/source/proxies"
	"github.com/hanse-mesh/hanse/gateway/publish"
	"github.com/hanse-mesh/hanse/gateway/serve"
	"github.com/hanse-mesh/hanse/gateway/xds"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/rpc"
)

// assembleServing makes the xDS server of the site's proxies.
func (a *agentParts) assembleServing() {
	a.svids = proxies.NewSVIDs(a.site, a.opts.JWTIssuer, a.jwtKeys)
	a.cache = serve.NewCache()
	a.publisher = publish.New(publish.Config{Build: a.buildSnapshot, Cache: a.cache, Sent: a.opts.BetweenChanges, Clock: a.clock, Logger: a.logger})
	server := serve.NewServer(a.cache, serve.Config{ClassOf: a.classOf, Identifier: a.core.Mark, Events: siteEvents{a}, Clock: a.clock, Logger: a.logger})
	a.siteServer = rpc.NewServer(a.siteIdentity.ServerTLS(identity.ServerOptions{}), rpc.Workloads,
		server.Register, a.site.Register, a.svids.Register)
}

// classOf returns the workload whose configuration an xDS client gets: the one in its certificate, so that nobody gets another's.
func (a *agentParts) classOf(ctx context.Context) (string, error) {
	if err := a.outdated(); err != nil {
		return "", status.Error(codes.Unavailable, err.Error())
	}
	c, err := a.workloadPeer(ctx)
	if err != nil {
		return "", status.Error(codes.Unauthenticated, err.Error())
	}
	if a.site.IsRevoked(c.Workload, c.Generation) {
		return "", status.Errorf(codes.PermissionDenied, "workload %q was revoked by an operator", c.Workload)
	}
	return c.Workload, a.noStepBack(ctx)
}

// derivedPoll is the interval at which a stream looks whether the publisher has caught up with the core, which takes one pass.
const derivedPoll = 10 * time.Millisecond

// noStepBack returns when the served configuration is at least as new as the one that the client of a stream has seen.
func (a *agentParts) noStepBack(ctx context.Context) error {
	index, err := a.core.Reaches(strings.Join(metadata.ValueFromIncomingContext(ctx, xds.StateHeader), ""))
	if err != nil {
		return status.Error(codes.Unavailable, err.Error())
	}
	for err == nil && a.publisher.Derived() < index {
		err = clock.Sleep(ctx, a.clock, derivedPoll)
	}
	return err
}

// siteEvents tells the publisher which workloads have an open xDS stream.
type siteEvents struct{ a *agentParts }

func (e siteEvents) Opened(class string)     { e.a.publisher.Watch(class) }
func (e siteEvents) Closed(class string)     { e.a.publisher.Unwatch(class) }
func (siteEvents) Acked(string, string)      {}
func (siteEvents) Nacked(string, model.Nack) {}

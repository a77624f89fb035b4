package enroll

import (
	"context"
	"crypto/x509"
	"math/rand/v2"
	"slices"
	"time"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/internal/backoff"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/run"
)

// RunUnattached keeps the certificate and roots of a role without RunAttach current. With RunRenewal alone, it would
// learn of a new CA hours after its peers, and reject them meanwhile. It returns nil when ctx ends.
func (c *Client) RunUnattached(ctx context.Context) error {
	return run.Group(ctx, c.RunRenewal, c.followIssuers)
}

func (c *Client) followIssuers(ctx context.Context) error {
	pauses := backoff.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}
	for ctx.Err() == nil {
		err := c.watchIssuers(ctx, pauses.Reset)
		c.cfg.Logger.Debug("not watching the cluster's CA", "workload", c.cfg.Workload, "error", plain{err})
		if c.mayEnrolAnew(err) {
			c.enrolAnew(ctx)
		}
		c.pause(ctx, pauses.Next(), nil)
	}
	return nil
}

// watchIssuers runs one stream to its end, and calls received for each message.
func (c *Client) watchIssuers(ctx context.Context, received func()) error {
	conn, err := c.cfg.Connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	stream, err := hansev1.NewSiteServiceClient(conn).WatchIssuers(ctx, &hansev1.WatchIssuersRequest{})
	if err != nil {
		return err
	}
	for {
		message, err := stream.Recv()
		if err != nil {
			return err
		}
		received()
		c.hearIssuers(message.GetFormerIssuers())
	}
}

// hearIssuers takes the former keys of the site's CA.
func (c *Client) hearIssuers(former *hansev1.FormerIssuers) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.formerIssuers = former
	c.renewIfFormer()
}

// noteIssuer records the key that has signed a new certificate, which a rotation may have replaced while the response was under way; c.mu is held.
func (c *Client) noteIssuer(chain [][]byte) {
	// check has parsed them before.
	certs, _ := x509.ParseCertificates(slices.Concat(chain...))
	c.proxyState.issuer = string(certs[0].AuthorityKeyId)
	c.cert.chainExpiry = slices.MinFunc(certs, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }).NotAfter
	c.cert.direct = len(certs) <= 2
	c.renewIfFormer()
	// An agent that was restored from a backup signs with a former key again, and must not be asked without end.
	c.formerIssuers = nil
}

// renewIfFormer brings the renewal forward if a former key has signed the certificate, a former chain cuts its life short, or it lacks the upstream CA's
// chain; c.mu is held.
func (c *Client) renewIfFormer() {
	upstream := c.formerIssuers.GetUpstreamExpiry().AsTime()
	cutShort := c.cert.chainExpiry.Before(c.cert.expiry) && c.cert.chainExpiry.Before(upstream)
	lacking := c.cert.direct && upstream.After(c.cfg.Clock.Now())
	if cutShort || lacking || slices.ContainsFunc(c.formerIssuers.GetKeyIds(), func(id []byte) bool { return string(id) == c.proxyState.issuer }) {
		delay := rand.N(max(1, c.formerIssuers.GetWithin().AsDuration()))
		c.cert.renewAt = clock.Sooner(c.cert.renewAt, c.cfg.Clock.Now().Round(0).Add(delay))
		run.Signal(c.due)
	}
}

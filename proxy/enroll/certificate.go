package enroll

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/internal/backoff"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/pki"
	"github.com/hanse-mesh/hanse/internal/run"
)

const (
	// callTimeout is the time limit of one request to the agent.
	callTimeout = 10 * time.Second
	// maxCertificates is the largest number of certificates in a chain, and of roots.
	maxCertificates = 32
	// soonestRenewal is the shortest time until a renewal: it keeps a proxy whose clock disagrees with the agent's from renewing without a pause.
	soonestRenewal = 5 * time.Second
	// tellAgain is the interval at which a proxy that waits for its agent logs that.
	tellAgain = 10 * time.Second
	// newTokenPatience is the time that a workload with a new token waits for an agent that does not answer. Then it goes on with its old certificate,
	// if that is valid.
	newTokenPatience = 15 * time.Second
)

// certificate holds the validity of the certificate in use, and the time of its renewal.
type certificate struct {
	// begins is the start of its validity, or the time of its arrival if that is earlier. A clock that is before it was set back.
	begins  time.Time
	expiry  time.Time
	renewAt time.Time
	// chainExpiry is the first expiry in its chain.
	chainExpiry time.Time
	// direct is set if its chain has only the root besides.
	direct bool
}

// Ensure loads the stored certificate. It enrols with the token when there is no certificate for this key and workload, when it has expired, and when
// the token is a new one. It tries until the agent answers or ctx ends; a refusal returns at once, in the agent's words. A pod or machine goes on after a
// refusal: the cause may be repaired meanwhile, and if it ended, it would only be started again.
//
// When the agent refuses a new token, or none answers, the stored certificate is better than none: it is used, and OnOldIdentity gets the reason.
func (c *Client) Ensure(ctx context.Context) error {
	useStored, err := c.stored()
	if err == nil && !c.cfg.NewToken {
		useStored()
		return nil
	}
	if !c.hasToken() {
		return fmt.Errorf("enroll workload %q: no valid certificate and no token (%w): "+
			"create a workload token on the cluster's agent and pass it to this proxy", c.cfg.Workload, err)
	}
	pauses := backoff.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}
	began := c.cfg.Clock.Now()
	var last error
	var told time.Time
	for {
		err := c.enroll(ctx)
		switch {
		case err == nil:
			return nil
		case useStored != nil && ctx.Err() == nil && (isFinal(err) || c.cfg.Clock.Now().Sub(began) >= newTokenPatience):
			useStored()
			if c.cfg.OnOldIdentity != nil {
				c.cfg.OnOldIdentity(plain{err})
			}
			return nil
		case isFinal(err) && !c.hasProof():
			return fmt.Errorf("enroll workload %q: %w", c.cfg.Workload, plain{err})
		case ctx.Err() == nil || last == nil:
			last = plain{err}
		}
		if ctx.Err() != nil {
			return fmt.Errorf("enroll workload %q: timed out waiting for a certificate: %w", c.cfg.Workload, last)
		}
		if now := c.cfg.Clock.Now(); now.Sub(told) >= tellAgain {
			c.cfg.Logger.Warn("not enrolled yet", "workload", c.cfg.Workload, "error", plain{err})
			told = now
		}
		if c.hasProof() && isSlow(err) {
			c.reject(err)
		}
		c.pause(ctx, pauses.Next(), nil)
	}
}

// stored returns a function that puts the certificate on disk into use, or an error when there is none that this proxy can use.
func (c *Client) stored() (use func(), err error) {
	chain, roots, err := c.cfg.Store.Load()
	if err != nil {
		c.cfg.Logger.Warn("the stored certificate cannot be read: enrolling anew", "error", err)
		return nil, err
	}
	if len(chain) == 0 {
		return nil, errors.New("no certificate is stored")
	}
	leaf, err := check(chain, roots, c.Key())
	now := c.cfg.Clock.Now().Round(0)
	switch {
	case err != nil:
		return nil, err
	case workloadOf(leaf) != c.cfg.Workload && c.cfg.Workload != "":
		return nil, fmt.Errorf("the stored certificate belongs to workload %q", workloadOf(leaf))
	case !now.Before(leaf.NotAfter):
		return nil, fmt.Errorf("the stored certificate expired at %s", leaf.NotAfter.UTC().Format(time.RFC3339))
	}
	return func() {
		c.adoptName(leaf)
		// The certificate does not tell its age, as its validity began long before it was signed. So it is renewed soon: a young one leaves more time for
		// an agent that is away.
		c.use(chain, roots, c.Key(), certificate{begins: leaf.NotBefore, expiry: leaf.NotAfter, renewAt: now.Add(jitter(leaf.NotAfter.Sub(now)))})
	}, nil
}

// enroll shows the token. If the agent rejects that for the present key, the next one is tried: the present one may be revoked, or the agent may have renewed
// to the next one and the response was lost.
func (c *Client) enroll(ctx context.Context) error {
	c.certifying.Lock()
	defer c.certifying.Unlock()
	err := c.enrollWith(ctx, c.Key())
	if status.Code(err) != codes.PermissionDenied {
		return err
	}
	if key := c.nextKey(); key != nil {
		return c.enrollWith(ctx, key)
	}
	return err
}

// request returns the request to enrol a key, with the workload's credential.
func (c *Client) request(ctx context.Context, key crypto.Signer) (*hansev1.EnrollRequest, error) {
	csr, err := c.csr(key)
	if err != nil {
		return nil, err
	}
	req := &hansev1.EnrollRequest{
		TokenId: c.cfg.TokenID, Secret: c.cfg.TokenSecret, Workload: c.cfg.Workload, Csr: csr,
		Intent: &hansev1.EnrollIntent{Service: c.cfg.Service, Gateway: c.cfg.Gateway, Ingress: c.cfg.Ingress},
	}
	switch {
	case c.isPod():
		req.ServiceAccountToken, err = c.cfg.ServiceAccountToken()
	case c.cfg.Prove != nil:
		req.Machine, err = c.cfg.Prove(ctx, csr)
	default:
		if chain, _, _ := c.cfg.Store.Load(); len(chain) > 0 {
			req.LastCertificate = chain[0]
		}
	}
	return req, err
}

// explainToMachine rewords the error that speaks of a workload token.
func explainToMachine(err error) error {
	if err != nil && strings.Contains(err.Error(), "the token pins") {
		return status.Error(codes.Unavailable, "the agent's certificate does not lead to --site-pin: compare it with 'hanse trust list' on the agent's host")
	}
	return err
}

func (c *Client) enrollWith(ctx context.Context, key crypto.Signer) error {
	req, err := c.request(ctx, key)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	conn, err := c.cfg.ConnectPinned(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	r, err := hansev1.NewSiteServiceClient(conn).Enroll(ctx, req)
	if req.GetMachine() != nil {
		err = explainToMachine(err)
	}
	if err != nil {
		return err
	}
	stored, err := c.accept(r.GetCertificates(), r.GetRoots(), key)
	if err != nil {
		return err
	}
	if stored && c.cfg.OnEnrolled != nil {
		c.cfg.OnEnrolled()
	}
	return nil
}

// isPod reports whether the proxy runs in a pod and proves its identity by its service account.
func (c *Client) isPod() bool { return c.cfg.ServiceAccountToken != nil }

// hasProof reports whether the platform vouches for the proxy, as for a pod or a machine of an EnrolmentRule, so that it can enrol at any time.
func (c *Client) hasProof() bool { return c.isPod() || c.cfg.Prove != nil }

// adoptName names a machine after its first certificate. That happens in Ensure, before other goroutines read the name.
func (c *Client) adoptName(leaf *x509.Certificate) {
	if c.cfg.Workload == "" {
		c.cfg.Workload = workloadOf(leaf)
	}
}

func workloadOf(leaf *x509.Certificate) string {
	name, _ := pki.Workload(leaf.Subject, leaf.Extensions)
	return name
}

func (c *Client) hasToken() bool { return c.hasProof() || c.cfg.TokenID != "" }

// mayEnrolAnew reports whether the agent does not know the certificate's holder, and the token can be used again. An agent forgets pods that are
// away, and everything when it loses its disk. A cluster that has left and joined again has another CA, whose roots Kubernetes brings into the pod.
func (c *Client) mayEnrolAnew(err error) bool {
	return c.hasProof() && (isUnknown(err) || isStranger(err))
}

func (c *Client) reject(err error) {
	if c.cfg.OnRejected != nil {
		c.cfg.OnRejected(plain{err})
	}
}

func (c *Client) csr(key crypto.Signer) ([]byte, error) {
	workload, err := pki.WorkloadExtension(c.cfg.Workload, 0)
	if err != nil {
		return nil, fmt.Errorf("create a certificate request: %w", err)
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{ExtraExtensions: []pkix.Extension{workload}}, key)
	if err != nil {
		return nil, fmt.Errorf("create a certificate request: %w", err)
	}
	return der, nil
}

// accept checks a certificate from the agent, stores it and puts it into use. One that cannot be stored is used all the same.
func (c *Client) accept(chain, roots [][]byte, key crypto.Signer) (stored bool, err error) {
	leaf, err := check(chain, roots, key)
	if err != nil {
		return false, fmt.Errorf("invalid response from the agent: %w", err)
	}
	c.adoptName(leaf)
	saved := c.cfg.Store.Save(chain, roots)
	if saved == nil && c.cfg.Keys != nil {
		saved = c.cfg.Keys.Promote()
	}
	c.cfg.Problems.ReportAs("disk", "the certificate is in use but not stored: after a restart the proxy enrols again", saved)
	now := c.cfg.Clock.Now().Round(0)
	left := leaf.NotAfter.Sub(now)
	c.use(chain, roots, key, certificate{begins: clock.Sooner(leaf.NotBefore, now), expiry: leaf.NotAfter, renewAt: now.Add(max(left/3+jitter(left), soonestRenewal))})
	return saved == nil, nil
}

func (c *Client) use(chain, roots [][]byte, key crypto.Signer, cert certificate) {
	c.mu.Lock()
	c.cert, c.key = cert, key
	c.noteIssuer(chain)
	c.mu.Unlock()
	if c.cfg.OnCertificate != nil {
		c.cfg.OnCertificate(chain, roots)
	}
	c.change(func(s *proxyState) { s.expiry = cert.expiry })
	run.Signal(c.retry)
}

func (c *Client) certificate() certificate {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cert
}

// check returns the leaf of a chain, or an error when the chain is malformed or for another key.
func check(chain, roots [][]byte, key crypto.Signer) (*x509.Certificate, error) {
	if len(chain) == 0 || len(chain) > maxCertificates || len(roots) == 0 || len(roots) > maxCertificates {
		return nil, fmt.Errorf("got %d certificates and %d roots; each must be between 1 and %d", len(chain), len(roots), maxCertificates)
	}
	var leaf *x509.Certificate
	for i, der := range append(append([][]byte(nil), chain...), roots...) {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, fmt.Errorf("certificate %d: %w", i, err)
		}
		if i == 0 {
			leaf = cert
		}
	}
	public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	if !ok || !public.Equal(leaf.PublicKey) {
		return nil, errors.New("the certificate is for another key")
	}
	return leaf, nil
}

// jitter returns a random delay that spreads the renewals of proxies which enrolled or started together: up to a thirtieth of the certificate's
// remaining life.
func jitter(left time.Duration) time.Duration {
	if left < 30 {
		return 0
	}
	return mathrand.N(left / 30)
}

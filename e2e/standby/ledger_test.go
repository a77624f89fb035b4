//go:build e2e

package standby

import (
	"context"
	"crypto"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/rpc"
	"github.com/hanse-mesh/hanse/trust/token"
)

// patience bounds a request to an agent that may be frozen.
const patience = 8 * time.Second

var machines atomic.Int64

// machine is a workload without a proxy, which reaches both agents whatever cable is cut.
type machine struct {
	name     string
	key      crypto.Signer
	token    token.Token
	identity *identity.Source
	// revoking is set when its revocation is requested, and revoked when that is acknowledged.
	revoking, revoked bool
}

func newMachine(t token.Token) *machine {
	return &machine{name: fmt.Sprint("m", machines.Add(1)), key: fixture.Key(), token: t, identity: identity.NewSource(clock.Real{})}
}

func (a *agent) mint(ctx context.Context) (token.Token, error) {
	var made site.WorkloadTokenAnswer
	if err := a.admin(ctx, http.MethodPost, "/v1/workload-tokens", site.WorkloadTokenRequest{Namespace: "shop", TTL: "24h"}, &made); err != nil {
		return token.Token{}, err
	}
	return token.Parse(made.Text)
}

func (a *agent) enroll(ctx context.Context, m *machine) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	conn := fixture.Must(rpc.Dial(a.listen, identity.PinnedClientTLS(m.token.Pin)))
	defer func() { _ = conn.Close() }()
	r, err := hansev1.NewSiteServiceClient(conn).Enroll(ctx, &hansev1.EnrollRequest{TokenId: m.token.ID, Secret: m.token.Secret, Workload: m.name, Csr: fixture.CSR(m.key)})
	if err != nil {
		return err
	}
	return m.identity.Set(identity.Credentials{Chain: r.GetCertificates(), Key: m.key, Roots: r.GetRoots()})
}

func (a *agent) renew(ctx context.Context, m *machine) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	conn := fixture.Must(rpc.Dial(a.listen, m.identity.ClientTLS(nil)))
	defer func() { _ = conn.Close() }()
	_, err := hansev1.NewSiteServiceClient(conn).Renew(ctx, &hansev1.RenewRequest{Csr: fixture.CSR(m.key)})
	return err
}

func (a *agent) revoke(ctx context.Context, m *machine) error {
	m.revoking = true
	err := a.admin(ctx, http.MethodPost, "/v1/revocations", model.RevokeRequest{Workload: m.name}, &model.Revoked{})
	m.revoked = err == nil
	return err
}

// enrolled returns a new machine of the site.
func (a *agent) enrolled() (m *machine) {
	a.t.Helper()
	suite.Until(a.t, func() error {
		t, err := a.mint(a.t.Context())
		m = newMachine(t)
		return err
	})
	must(a.t, a.admit(m))
	return m
}

// admit enrolls a machine as its proxy would, which waits for an agent that is unavailable.
func (a *agent) admit(m *machine) error {
	a.t.Helper()
	return a.decided(func(ctx context.Context) error { return a.enroll(ctx, m) })
}

// verify holds the active agent to what was acknowledged of machines: their enrollments, their tokens' uses and their revocations.
func (a *agent) verify(all ...*machine) {
	a.t.Helper()
	for _, m := range all {
		renewal := a.decided(func(ctx context.Context) error { return a.renew(ctx, m) })
		if denied := status.Code(renewal) == codes.PermissionDenied; m.revoked && !denied || renewal != nil && (!m.revoking || !denied) {
			a.t.Fatalf("%s (revoked: %v) renews at %s: %v", m.name, m.revoked, a.name, renewal)
		}
		if a.admit(newMachine(m.token)) == nil {
			a.t.Fatalf("the token of %s has enrolled another machine at %s", m.name, a.name)
		}
	}
}

// decided repeats a request until the agent has accepted or rejected it.
func (a *agent) decided(request func(context.Context) error) (result error) {
	a.t.Helper()
	suite.Until(a.t, func() error {
		result = request(a.t.Context())
		return suite.Expect(status.Code(result) != codes.Unavailable && status.Code(result) != codes.DeadlineExceeded, "%v", result)
	})
	return result
}

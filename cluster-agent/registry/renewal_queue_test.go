package registry

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// notice is a message about a rotation that a machine's proxy has received.
type notice struct {
	machine *machine
	within  time.Duration
}

// rotatingSite is a site whose proxies record the messages about rotations. It needs a synctest bubble.
type rotatingSite struct {
	*site
	notices chan notice
}

func newRotatingSite(t *testing.T) rotatingSite {
	s := rotatingSite{newSite(t, t.TempDir()), make(chan notice, 10*maxRenewing)}
	t.Cleanup(fixture.Run(s.ctx, t, s.paceRenewals))
	return s
}

// connect attaches proxies whose certificates are from an issuer.
func (s rotatingSite) connect(count int, issuer string) {
	for i := range count {
		m := s.enrolled(fmt.Sprint(issuer, "-", i))
		w := payments()
		w.Address = fmt.Sprintf("10.0.%d.%d", issuer[0], i+1)
		l := s.attach(m, w)
		report := &hansev1.AttachRequest_Report{Report: &hansev1.ProxyReport{IssuerKeyId: []byte(issuer)}}
		if err := l.Send(&hansev1.AttachRequest{Message: report}); err != nil {
			s.t.Fatal(err)
		}
		go s.record(m, l)
	}
	synctest.Wait()
}

func (s rotatingSite) record(m *machine, l *link) {
	for {
		message, err := l.Recv()
		if err != nil {
			return
		}
		if former := message.GetFormerIssuers(); former != nil {
			s.notices <- notice{m, former.GetWithin().AsDuration()}
		}
	}
}

func (s rotatingSite) rotate() {
	if err := s.FollowCA([][]byte{[]byte("former")}, time.Time{}); err != nil {
		s.t.Fatal(err)
	}
}

// expectNotices returns the messages since its last call, and fails unless there are that many.
func (s rotatingSite) expectNotices(want int, when string) (got []notice) {
	s.t.Helper()
	synctest.Wait()
	for len(s.notices) > 0 {
		got = append(got, <-s.notices)
	}
	if len(got) != want {
		s.t.Fatalf("%s, %d proxies were told of the rotation, want %d", when, len(got), want)
	}
	return got
}

func (s rotatingSite) renew(m *machine) error {
	_, err := s.client.Renew(m.context(s.ctx), &hansev1.RenewRequest{Csr: m.csr})
	return err
}

func TestProxiesRenewAsFastAsTheAgentResponds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRotatingSite(t)
		s.connect(2*maxRenewing+5, "former")
		s.rotate()
		first := s.expectNotices(maxRenewing, "at first")
		for _, n := range first {
			if n.within != 0 {
				t.Errorf("%s may delay its renewal by %s while others wait", n.machine.id, n.within)
			}
		}

		if err := s.renew(first[0].machine); err != nil {
			t.Fatal(err)
		}
		s.expectNotices(1, "after a renewal")

		s.signer.fail = errors.New("the CA is down")
		if s.renew(first[1].machine) == nil {
			t.Fatal("a certificate was renewed without a CA")
		}
		s.expectNotices(1, "after a failed renewal")

		s.clock.Advance(renewalTimeout)
		s.expectNotices(maxRenewing, "after the timeout")
		s.clock.Advance(renewalTimeout)
		s.expectNotices(3, "after the second timeout")
	})
}

// They may still need the upstream CA's new chain.
func TestProxiesWithACurrentCertificateAreNotQueued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRotatingSite(t)
		s.connect(2*maxRenewing, "current")
		s.rotate()
		for _, n := range s.expectNotices(2*maxRenewing, "at first") {
			if n.within == 0 {
				t.Errorf("%s would renew together with all others", n.machine.id)
			}
		}
	})
}

// The CA signs with a new key a moment before FollowCA tells the site of it.
func TestOnlyProxiesWithTheNewKeyCountAsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newRotatingSite(t)
		s.connect(2, "former")
		s.connect(1, "new")
		if got := s.Issued([]byte("new")); got.Proxies != 3 || got.Renewed != 1 {
			t.Errorf("%d of %d proxies count as renewed, want 1 of 3", got.Renewed, got.Proxies)
		}
	})
}

package rotation

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/bundle"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/token"
)

func (w *world) wantProblem(code model.ProblemCode, text string) {
	w.t.Helper()
	if is, says := w.problem(w.cfg.Signer.Keyring()); is != code || !strings.Contains(says, text) {
		w.t.Fatalf("problem %q: %s; want %q: %s", is, says, code, text)
	}
}

func (w *world) rotate() {
	_, err := w.order(model.CARotate)
	w.must(err)
	w.pass(0)
}

// Whatever the order of rotations, crashes and outages, both clusters accept every unexpired certificate, and the rotation ends.
func TestEveryCertificateStaysValid(t *testing.T) {
	// A pending JWT key saves each run the time to generate RSA keys.
	first := newWorld(t)
	keys := first.cfg.Signer.Keyring()
	var err error
	keys.JWT, err = keys.JWT.Rotate(first.clock.Now().Add(365 * day))
	first.must(err)
	first.must(first.store(t.Context(), keys))
	rapid.Check(t, func(t *rapid.T) {
		w := first.copy(t)
		var chains [][][]byte
		orders, verified := 0, ""
		t.Repeat(map[string]func(*rapid.T){
			"rotate": func(*rapid.T) {
				if orders++; orders <= 7 {
					_, _ = w.order(model.CARotate)
				}
			},
			"step":    func(*rapid.T) { w.step() },
			"crash":   func(*rapid.T) { w.restart() },
			"wait":    func(*rapid.T) { w.clock.Advance(9 * time.Hour) },
			"issue":   func(*rapid.T) { chains = append(chains, w.issue()) },
			"cut off": func(*rapid.T) { w.peerAway = !w.peerAway },
			"quorum":  func(*rapid.T) { w.noQuorum = !w.noQuorum },
			"disk": func(t *rapid.T) {
				w.diskErr = rapid.SampledFrom([]error{nil, nil, errors.New("full")}).Draw(t, "error")
			},
			"": func(*rapid.T) {
				chains = slices.DeleteFunc(chains, func(c [][]byte) bool { return w.clock.Now().After(ca.Key{Root: c[0]}.Certificate().NotAfter) })
				was := verified
				if verified = string(slices.Concat(append(slices.Concat(chains...), w.peer.Statement, w.own.Statement)...)); verified == was {
					return
				}
				for _, c := range chains {
					w.must(errors.Join(w.verify(c, content(w.peer).Roots...), w.verify(c, content(w.own).Roots...), inOrder(c, w.own)))
				}
			},
		})
		w.peerAway, w.noQuorum, w.diskErr = false, false, nil
		w.pass(0)
		w.pass(2 * day)
		if roots := content(w.peer).Roots; len(roots) != 1 || bundle.Fingerprint(roots[0]) != w.Status().Fingerprint {
			t.Fatalf("the other cluster has %d roots at %+v", len(roots), w.Status())
		}
	})
}

func TestACopyOfTheRootsLasts45Days(t *testing.T) {
	w := newWorld(t)
	copied := content(w.own).Roots
	w.rotate()
	if w.pass(day + time.Second); len(content(w.own).Roots) != 1 || w.Status().Step != model.CASettled {
		t.Errorf("the former key outlasts its certificates: %+v", w.Status())
	}
	w.pass(44*day - time.Second)
	last := w.issue()
	w.pass(time.Minute)
	if next := w.issue(); len(next) != 1 {
		t.Errorf("a chain of %d certificates after 45 days", len(next))
	}
	w.pass(day - time.Minute)
	w.must(errors.Join(w.verify(last, copied...), inOrder(last, w.own)))
	if w.pass(time.Second); len(content(w.own).LinkedRoots()) > 0 {
		t.Error("applications trust the former root after the last chain has expired")
	}
}

func TestACompromiseUnlinksFormerRoots(t *testing.T) {
	w := newWorld(t)
	w.rotate()
	w.pass(2 * day)
	w.replace()
	for range 2 {
		if b := content(w.own); len(b.Roots)+len(b.LinkedRoots()) != 1 || len(w.issue()) != 1 {
			t.Errorf("%d roots, and %d linked ones", len(b.Roots), b.Linked)
		}
		w.pass(2 * day)
	}
}

// 0.3.0 erased a former key without linking its root.
func TestRotationByTheLastReleaseIsLinked(t *testing.T) {
	w := newWorld(t)
	w.rotate()
	keys := w.cfg.Signer.Keyring()
	keys.Former[0].Private = nil
	w.file = fixture.Must(keys.Text())
	w.clock.Advance(40 * day)
	w.restart()
	if chain := w.issue(); len(chain) != 2 || inOrder(chain, w.own) != nil {
		t.Errorf("a chain of %d certificates: %v", len(chain), inOrder(chain, w.own))
	}
}

// The other cluster connects once a month, another one every sixth year, and tokens are up to four years old.
func TestTwentyYears(t *testing.T) {
	if testing.Short() {
		t.Skip("generates 21 RSA keys")
	}
	w := newWorld(t)
	rare, pins := w.peer, [][]byte{}
	for today := range 20*365 + 10 {
		w.peerAway = today%30 != 0
		w.clock.Advance(day)
		if w.step(); w.Status().Step == model.CASettled && today%30 != 29 {
			continue
		}
		w.restart()
		keys, chain := w.cfg.Signer.Keyring(), w.issue()
		w.must(w.verify(chain, content(w.peer).Roots...))
		pins = slices.CompactFunc(append(pins, token.PinOf(keys.Active.First)), bytes.Equal)
		w.must(w.handshake(identity.PinnedClientTLS(pins[max(0, len(pins)-5)], identity.PinClock(w.clock), identity.PinRenewed()), append(chain[:1], keys.AgentChain()...)))
		if today%(72*30) == 71*30+29 && !follow(&rare, w.view.Bundle) {
			t.Fatalf("day %d: the bundle does not follow from that of six years ago", today)
		}
		w.wantProblem("", "")
	}
	if len(pins) != 21 {
		t.Errorf("the CA has had %d keys", len(pins))
	}
}

func TestRotationWaitsForAnUpgradedState(t *testing.T) {
	w := newWorld(t)
	before := w.Status().Fingerprint
	w.view.Committed = false
	w.pass(400 * day)
	_, err := w.order(model.CARotate)
	if err == nil || !strings.Contains(err.Error(), "upgrade status") || w.Status().Fingerprint != before {
		t.Errorf("%v, %+v", err, w.Status())
	}
}

func TestUpstreamCA(t *testing.T) {
	w := newWorld(t)
	w.company, w.peerAway, w.view.Foreign = w.root(), true, true
	w.restart()
	w.pass(0)
	w.pass(time.Hour)
	w.wantProblem(model.ProblemCARotation, "to reach us")
	w.must(w.verify(w.issue(), content(w.peer).Roots...))
	w.peerAway = false
	w.pass(0)
	adopted := w.Status().Fingerprint

	w.upstreamErr = errors.New("sealed")
	w.pass(time.Hour)
	w.wantProblem(model.ProblemCARotation, "would fail: sealed")
	w.pass(17 * day)
	w.wantProblem(model.ProblemCARotation, "sealed")
	w.must(w.verify(w.issue(), w.company.Root()))
	w.pass(7 * day)
	w.wantProblem(model.ProblemCAInvalid, "sealed")
	w.must(w.verify(w.issue(), content(w.peer).Roots...))
	w.upstreamErr = nil
	w.pass(time.Hour)
	w.wantProblem("", "")
	w.must(w.verify(w.issue(), w.company.Root()))

	if w.rotate(); w.Status().Fingerprint != adopted || !strings.Contains(w.Status().Waiting, "foreign") {
		t.Fatalf("before foreign trust domains have polled: %+v", w.Status())
	}
	if w.pass(foreignLead); w.Status().Fingerprint == adopted {
		t.Fatalf("afterwards: %+v", w.Status())
	}
	w.must(w.verify(w.issue(), w.company.Root()))
}

func TestOnlyForeignTrustDomainsGetTheUpstreamChain(t *testing.T) {
	w := newWorld(t)
	w.company = w.root()
	w.restart()
	w.pass(0)
	w.pass(0)
	if w.must(inOrder(w.issue(), w.own)); w.Status().Upstream == "" || !w.cfg.Signer.UpstreamExpiry().IsZero() {
		t.Errorf("proxies are asked for a chain until %s: %+v", w.cfg.Signer.UpstreamExpiry(), w.Status())
	}
	w.view.Foreign = true
	w.step()
	if w.must(w.verify(w.issue(), w.company.Root())); w.cfg.Signer.UpstreamExpiry().IsZero() {
		t.Error("proxies are not asked to renew")
	}
}

func TestRestoredAgentWithdrawsNoRoot(t *testing.T) {
	w := newWorld(t)
	file, own := w.file, w.own
	w.rotate()
	chain := w.issue()[:1]
	w.file, w.own = file, own
	w.restart()
	w.pass(time.Hour)
	w.must(w.verify(chain, content(w.peer).Roots...))
	w.wantProblem(model.ProblemCAInvalid, "restore a backup")
	w.replace()
	w.wantProblem("", "")
}

// replace confirms a new key, and returns its fingerprint.
func (w *world) replace() string {
	done, err := w.order(model.CAReplace)
	w.must(err)
	w.restart()
	w.wantProblem(model.ProblemCAInvalid, "still trusted")
	w.view.Bundle, w.view.Confirmed = done.Bundle, done.Status.Next
	w.pass(0)
	return done.Status.Next
}

func TestCompromisedKeyProvesNothing(t *testing.T) {
	w := newWorld(t)
	w.rotate()
	stolen, before, old := w.cfg.Signer.Keyring(), w.peer, w.issue()
	confirmed := w.replace()
	thief := stolen
	thief.Former = []ca.Key{{Root: w.cfg.Signer.Keyring().Active.Root}}
	forged, err := thief.Sign(domain, 100)
	w.must(err)
	w.rotate()
	w.pass(2 * day)
	for claim, holds := range map[string]bool{
		"the old bundle does not lead to the new one":         slices.Equal(before.Statement, w.peer.Statement),
		"old certificates are rejected":                       w.verify(old, content(w.view.Bundle).Roots...) != nil && !w.cfg.Signer.Keyring().Vouches(ca.Key{Root: old[0]}.Certificate()),
		"old JWT keys are gone":                               !bytes.Contains(w.view.Bundle.Statement, stolen.JWT.Public()[0].PublicKey),
		"the fingerprint holds across a later rotation":       bundle.SignedByRoot(w.view.Bundle, confirmed),
		"a bundle that only lists the new root is not signed": !bundle.SignedByRoot(forged, confirmed) && !follow(new(w.view.Bundle), forged),
	} {
		if !holds {
			t.Error("not true: " + claim)
		}
	}
}

func TestProxiesNeedToRenewOnlyAfterARotation(t *testing.T) {
	w := newWorld(t)
	w.issued.Proxies = 2
	before := w.Status().Renewed
	w.rotate()
	if after := w.Status().Renewed; before != 2 || after != 0 {
		t.Errorf("of two proxies that report no issuer, %d count as renewed, and %d after a rotation", before, after)
	}
}

package pair

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/trust/token"
)

// InvitationTTL is the lifetime of a standby token.
const InvitationTTL = time.Hour

// invitation is the unused standby token.
type invitation struct {
	SecretHash []byte    `json:"secretHash"`
	Expiry     time.Time `json:"expiry"`
}

func (i invitation) admits(secret string, now time.Time) bool {
	return now.Before(i.Expiry) && subtle.ConstantTimeCompare(i.SecretHash, token.Hash(secret)) == 1
}

// identify gives the agent its key, unless it has one.
func (p *Pair) identify() error {
	id, err := p.loadKey()
	if err != nil {
		return err
	}
	return p.keeper.update(func(r *record) { r.Self = id })
}

// Invite returns a token for one standby, which replaces the present one when it enrolls. An earlier token ends.
func (p *Pair) Invite() (token.Token, error) {
	p.deciding.Lock()
	defer p.deciding.Unlock()
	if err := p.Deposed(); err != nil {
		return token.Token{}, err
	}
	if err := p.identify(); err != nil {
		return token.Token{}, err
	}
	pin, _ := hex.DecodeString(p.keeper.record().Self) // idOf has encoded it.
	t, err := token.New(token.Standby, rand.Reader, string(p.cfg.Cluster), pin, []string{p.cfg.Address})
	if err != nil {
		return token.Token{}, err
	}
	return t, p.keeper.update(func(r *record) { r.Invitation = invitation{token.Hash(t.Secret), p.cfg.Clock.Now().Add(InvitationTTL)} })
}

// RemoveStandby makes this agent the only one, and ends an unused token.
func (p *Pair) RemoveStandby(ctx context.Context) error {
	p.deciding.Lock()
	defer p.deciding.Unlock()
	defer run.Signal(p.wake)
	if p.keeper.record().single() {
		return p.keeper.update(func(r *record) { r.Invitation = invitation{} })
	}
	return p.keeper.setPeer(ctx, "", "")
}

const enrollAgain = "; to make it a standby again, empty its data directory and pass a new token"

// Promote makes this agent the active one. A stale one needs force.
func (p *Pair) Promote(ctx context.Context, force bool) error {
	p.deciding.Lock()
	defer p.deciding.Unlock()
	defer run.Signal(p.wake)
	if p.Deposed() == nil {
		return nil
	}
	if err := p.identify(); err != nil {
		return err
	}
	// While the other agent is alive, force would lose changes needlessly.
	alive, rejects := p.greet(ctx)
	err := p.keeper.promote(ctx, force && !alive && !rejects)
	switch {
	case !errors.Is(err, errStale):
		return err
	case rejects:
		return fmt.Errorf("%w: the agent at %s is running, and has removed or replaced it%s", err, p.keeper.record().PeerAddress, enrollAgain)
	case alive:
		return fmt.Errorf("%w, and the active one at %s is running: wait until this one has caught up, or stop that one", err, p.keeper.record().PeerAddress)
	}
	return fmt.Errorf("%w: it may lack enrollments and revocations. Start the active agent, or pass --force if that is lost", err)
}

// isEmpty reports whether no push has completed yet.
func (p *Pair) isEmpty() bool { return !p.cfg.Store.Has(store.MemberFile) }

// Status describes the two agents; it is nil unless there are two, or this one is not active.
func (p *Pair) Status() *site.PairStatus {
	r := p.keeper.record()
	if r.single() {
		return nil
	}
	s := &site.PairStatus{Active: r.active(), Other: r.PeerAddress, Current: r.Lease.Current && (r.active() || r.Lease.Standby == r.Self)}
	silent := p.quiet() >= silence
	p.mu.Lock()
	defer p.mu.Unlock()
	const promote = "; if the active agent is lost, run 'hanse agent promote --force'"
	switch {
	case s.Active && errors.Is(p.lag, errOlder):
		s.Problem = fmt.Sprintf("its standby agent at %s keeps its own copy: %v", s.Other, p.lag)
	case s.Active && p.lag != nil && p.displaced:
		s.Problem = fmt.Sprintf("its former agent at %s cannot take over: %v; if it still believes that it is active, it acknowledges nothing", s.Other, p.lag)
	case s.Active && p.lag != nil:
		s.Problem = fmt.Sprintf("its standby agent at %s cannot take over: %v", s.Other, p.lag)
	case s.Active && !s.Current:
		s.Problem = fmt.Sprintf("its standby agent at %s cannot take over: the federation has not recorded it as current yet", s.Other)
	case s.Active:
		s.Unfit = p.unfit
	case r.Peer == "" || r.Lease.Standby != r.Self:
		s.Problem = "another agent holds the lease, and this one is not its standby: it was removed, or restored from a backup" + enrollAgain + promote
	case !s.Current && silent && p.isEmpty():
		s.Problem = fmt.Sprintf("this standby has got no files: the active agent at %s must reach it at %s, which is its --advertise", s.Other, p.cfg.Address)
	case !s.Current && silent:
		s.Problem = "this standby is stale, and the active agent at " + s.Other + " is silent" + promote
	case silent:
		s.Problem = fmt.Sprintf("the active agent at %s is silent, and this standby cannot get the lease: %v", s.Other, p.lag)
	case p.lag != nil:
		s.Problem = "this standby is stale: " + p.lag.Error()
	case !s.Current:
		s.Problem = "this standby is catching up with the active agent at " + s.Other
	}
	return s
}

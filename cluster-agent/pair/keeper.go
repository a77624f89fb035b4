package pair

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
)

var (
	errNotActive = errors.New("this agent is not the active one")
	errStale     = errors.New("this agent is stale")
	errUnstored  = errors.New("this agent has taken over, but cannot write the lease to its data directory")
	errContended = errors.New("the lease has just changed: try again")
	errOlder     = errors.New("this agent's data directory is older than its standby's, as after the restore of a disk snapshot")
	errDiverged  = fmt.Errorf("%w, and has changes that the standby lacks: stop this agent and run 'hanse agent promote --force' on the standby to keep "+
		"that copy, or run 'hanse agent remove-standby' here to keep this one", errOlder)
)

// record is the part of an agent's knowledge that outlasts its process.
type record struct {
	// Self and Peer are hashes of public keys. Peer comes from the standby's enrolment, never from a lease: a node must not choose who gets the CA's key.
	Self        string `json:"self"`
	Peer        string `json:"peer,omitempty"`
	PeerAddress string `json:"peerAddress,omitempty"`
	// Lease is the newest one known.
	Lease model.AgentLease `json:"lease"`
	// Servers are the nodes that the active agent knows.
	Servers    []string   `json:"servers,omitempty"`
	Invitation invitation `json:"invitation,omitzero"`
	// Pushes that may carry changes are numbered. Offered is stored before such a push is sent, and Shared once both agents have it. So one agent's Shared
	// exceeds the other's Offered only if the other's disk has returned to an earlier state.
	Offered uint64 `json:"offered,omitempty"`
	Shared  uint64 `json:"shared,omitempty"`
	// Alone is true if this agent has acknowledged a change since the last successful push.
	Alone bool `json:"alone,omitempty"`
	// Essential are the names of the files that the data directory must have.
	Essential []string `json:"essential,omitempty"`
}

func (r record) active() bool { return r.Lease.Revision == 0 || r.Lease.Active == r.Self }

// single reports whether the agent is active, and has nobody to agree with.
func (r record) single() bool {
	return r.active() && r.Peer == "" && r.Lease.Standby == "" && !r.Lease.Forced
}

// next returns the following lease, in which this agent is active and a standby is stale.
func (r record) next(standby string) model.AgentLease {
	return model.AgentLease{Revision: r.Lease.Revision + 1, Active: r.Self, Standby: standby}
}

// reply is an agent's response to the other one.
type reply struct {
	Lease model.AgentLease `json:"lease"`
	// Turn is what the next push must carry.
	Turn uint64 `json:"turn"`
	// Offered and Shared are those of its record.
	Offered uint64 `json:"offered,omitempty"`
	Shared  uint64 `json:"shared,omitempty"`
	// Refusal is empty if the files are on disk.
	Refusal string `json:"refusal,omitempty"`
}

// world is all input and output of a keeper. A request that fails may still take effect, at any later time.
type world interface {
	save(record) error
	// swap proposes a lease, or none with the zero value, and returns the one in force.
	swap(ctx context.Context, next model.AgentLease) (model.AgentLease, error)
	// push offers the other agent the files as they are now.
	push(ctx context.Context, r record, turn uint64) (reply, error)
	expireTokens() error
}

// keeper makes one agent's decisions. It has no clock: times only decide when its methods are called. learn, propose and receive may be called at any
// time, the other methods one at a time.
type keeper struct {
	world world

	mu  sync.Mutex
	rec record
	// behind is true if the federation last showed an older lease than rec's, as after a restore.
	behind bool
	// promised is the last revision at which this agent may have proposed that its standby is current. That request can arrive until there is a higher one.
	promised uint64
	// moved is true from a change of the active agent until that is known to be on disk.
	moved bool

	// last is the reply to the last push, if that has shown that this agent's copy is not the older one.
	last reply
	// older is true from a reply that has shown the opposite until a push succeeds, or the role or the standby changes.
	older bool

	// applying is held while files are written. Only a push with the present turn is applied, so that a delayed one cannot undo a later one.
	applying  sync.Mutex
	mirroring bool
	turn      uint64
}

// newKeeper continues from a stored record. turn must differ from those of earlier processes, and never reach zero.
func newKeeper(w world, stored record, turn uint64) *keeper {
	return &keeper{world: w, rec: stored, promised: stored.Lease.Revision, turn: turn}
}

func (k *keeper) record() record {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.rec
}

// update changes the record if it can be stored.
func (k *keeper) update(change func(*record)) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	next := k.rec
	change(&next)
	err := k.world.save(next)
	if err == nil {
		k.rec = next
	}
	return err
}

// note changes the record, even on a full disk.
func (k *keeper) note(change func(*record)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	change(&k.rec)
	_ = k.world.save(k.rec)
}

// learn adopts a newer lease, even on a full disk.
func (k *keeper) learn(l model.AgentLease) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if l.Revision > k.rec.Lease.Revision {
		moved := k.moved || l.Active != k.rec.Lease.Active
		k.rec.Lease = l
		k.moved = k.world.save(k.rec) != nil && moved
	}
}

// storeTakeover must succeed before an acknowledgement. An agent that restarted without it would let its predecessor overwrite its files.
func (k *keeper) storeTakeover() (err error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.moved {
		err = k.world.save(k.rec)
		k.moved = err != nil
	}
	return err
}

// observe takes the lease in the federation's state.
func (k *keeper) observe(l model.AgentLease) {
	k.learn(l)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.behind = l != k.rec.Lease
}

// propose sends a lease to the federation, or none with the zero value, and returns the one in force.
func (k *keeper) propose(ctx context.Context, next model.AgentLease) (model.AgentLease, error) {
	held, err := k.world.swap(ctx, next)
	if err == nil {
		k.observe(held)
	}
	return held, err
}

// setMirroring decides whether pushes are applied. It waits for the one in progress.
func (k *keeper) setMirroring(on bool) {
	k.applying.Lock()
	defer k.applying.Unlock()
	k.mirroring = on
}

// activate must precede the work of an active agent. A stale standby cannot know which tokens were spent since it became stale.
func (k *keeper) activate() error {
	k.last, k.older = reply{}, false
	if k.record().Lease.Forced {
		return k.world.expireTokens()
	}
	return nil
}

// round is the result of lead.
type round struct {
	// unconfirmed is nil if the changes that were on disk before the round may be acknowledged.
	unconfirmed error
	// unmirrored is the reason why the standby lacks them.
	unmirrored error
	// proposal, unless it is zero, is for propose. No acknowledgement waits for it.
	proposal model.AgentLease
}

// purpose is the reason for a round.
type purpose int

const (
	// beat does not ask the federation for what is known already.
	beat purpose = iota
	// probe finds out whether changes could be acknowledged.
	probe
	// commit precedes an acknowledgement.
	commit
)

// lead mirrors the active agent's files, or else has the standby recorded as stale.
//
// The design would let an agent acknowledge alone once its standby is recorded as stale. But an operator may have promoted that standby since, and two
// agents would then spend the same tokens. So each acknowledgement needs the standby or the federation.
func (k *keeper) lead(ctx context.Context, why purpose) (out round) {
	r := k.record()
	switch unstored := k.storeTakeover(); {
	case !r.active():
		return round{unconfirmed: errNotActive}
	case unstored != nil:
		return round{unconfirmed: errUnstored}
	case r.single():
		return round{proposal: k.proposal(false)}
	case r.Peer != "" && r.Lease.Standby == r.Peer && !r.Lease.Forced:
		if out.unmirrored = k.mirror(ctx, why == commit || !r.Lease.Current); out.unmirrored == nil {
			return round{proposal: k.proposal(true)}
		}
	}
	if k.older {
		err := k.yield(ctx)
		return round{unconfirmed: err, unmirrored: err}
	}
	if why != beat || !k.settled(k.record().Lease, r.Peer) {
		out.unconfirmed = k.recordStale(ctx, r.Peer)
	}
	if why == commit && out.unconfirmed == nil && !r.Alone {
		k.note(func(r *record) { r.Alone = true })
	}
	return out
}

// yield gives the lease to a standby that has the newer copy, unless acknowledged changes would be lost with this one. It returns the reason why nothing is
// acknowledged.
func (k *keeper) yield(ctx context.Context) error {
	r := k.record()
	switch {
	case !r.active():
		return errNotActive
	case r.Alone && !r.Lease.Current:
		return errDiverged
	}
	// A stale standby may lack spent tokens that this agent's disk has lost too. After an error, the next round tries again.
	_, _ = k.propose(ctx, model.AgentLease{Revision: r.Lease.Revision + 1, Active: r.Peer, Standby: r.Self, Forced: !r.Lease.Current})
	return errOlder
}

// mirror returns nil when the standby has the files. A first push may only learn the turn, and which files the standby lacks.
func (k *keeper) mirror(ctx context.Context, numbered bool) (err error) {
	for range 2 {
		// An older copy must not count its way up to the standby's number.
		if numbered && k.last.Turn != 0 {
			_ = k.update(func(r *record) { r.Offered = max(r.Offered, k.last.Offered) + 1 }) // A full disk must not end the heartbeat.
		}
		var got reply
		sent := k.record()
		if got, err = k.world.push(ctx, sent, k.last.Turn); err != nil {
			k.last = reply{}
			return err
		}
		k.learn(got.Lease)
		if k.last = got; got.Shared > k.record().Offered {
			k.last, k.older = reply{}, true
			return errOlder
		}
		if got.Refusal == "" {
			if k.older = false; sent.Shared != sent.Offered || sent.Alone {
				k.note(func(r *record) { r.Shared, r.Alone = max(r.Shared, sent.Offered), false })
			}
			return nil
		}
		err = errors.New(got.Refusal)
	}
	return err
}

// proposal returns the lease that the federation should have instead of its own; zero if there is none.
func (k *keeper) proposal(mirrored bool) model.AgentLease {
	k.mu.Lock()
	defer k.mu.Unlock()
	r := k.rec
	// The next process must find the promised revision on disk.
	if !r.active() || !k.behind && r.Lease.Current == mirrored || k.world.save(r) != nil {
		return model.AgentLease{}
	}
	next := r.next(r.Peer)
	next.Current, k.promised = mirrored, r.Lease.Revision
	return next
}

// settled reports whether a lease lets this agent acknowledge without a standby, and no earlier request of it can change that.
func (k *keeper) settled(l model.AgentLease, standby string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return !k.behind && l.Revision > k.promised && l == model.AgentLease{Revision: k.rec.Lease.Revision, Active: k.rec.Self, Standby: standby}
}

// recordStale returns nil when the federation has confirmed, during the call, that this agent is active and that a standby is stale.
func (k *keeper) recordStale(ctx context.Context, standby string) error {
	// A request can lose against an earlier one of this agent.
	for range 3 {
		r := k.record()
		if !r.active() {
			return errNotActive
		}
		var next model.AgentLease
		if !k.settled(r.Lease, standby) {
			next = r.next(standby)
		}
		if held, err := k.propose(ctx, next); err != nil || k.settled(held, standby) {
			return err
		}
	}
	return errContended
}

// setPeer replaces the standby; with an empty id, by none. The former one loses its right to take over before it stops getting files.
func (k *keeper) setPeer(ctx context.Context, id, address string) error {
	if err := k.recordStale(ctx, id); err != nil {
		return err
	}
	k.last, k.older = reply{}, false
	return k.update(func(r *record) { r.Peer, r.PeerAddress, r.Invitation = id, address, invitation{} })
}

// receive applies a push of the other agent.
func (k *keeper) receive(l model.AgentLease, offered, turn uint64, apply func() error) reply {
	k.learn(l)
	k.applying.Lock()
	defer k.applying.Unlock()
	r, refusal := k.record(), ""
	switch {
	case r.Lease.Active != r.Peer:
		refusal = "it believes that it is active"
	case offered < r.Shared:
		refusal = "it has a newer copy"
	case !k.mirroring:
		refusal = "it is returning to standby"
	case turn != k.turn:
		refusal = "it has restarted"
	default:
		k.turn++
		if err := apply(); err != nil {
			refusal = err.Error()
		} else if r.Shared == offered && !r.Alone {
			break
		} else if err := k.update(func(r *record) { r.Offered, r.Shared, r.Alone = max(r.Offered, offered), offered, false }); err != nil {
			refusal = store.WriteError(err).Error()
		}
	}
	return reply{Lease: r.Lease, Turn: k.turn, Offered: r.Offered, Shared: r.Shared, Refusal: refusal}
}

// promote takes the lease if the federation has this agent as the current standby, or with force.
//
// It need not wait for the other agent to stop. That one can acknowledge only what this one has on disk, and this one stops mirroring before it works.
func (k *keeper) promote(ctx context.Context, force bool) error {
	held, err := k.propose(ctx, model.AgentLease{})
	r := k.record()
	if err != nil || r.active() {
		return err
	}
	next := r.next(r.Peer)
	if next.Forced = held != r.Lease || !held.Current || held.Standby != r.Self; next.Forced && !force {
		return errStale
	}
	if next.Forced {
		// After a restart, the agent must not take itself for active before activate has seen this lease.
		if err := k.update(func(*record) {}); err != nil {
			return err
		}
	}
	if _, err := k.propose(ctx, next); err != nil || k.record().active() {
		return err
	}
	return errContended
}

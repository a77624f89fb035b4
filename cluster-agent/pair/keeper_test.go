package pair

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

var errLost = errors.New("lost")

// facts are the content of a data directory: "token N" is "unused", "expired" or a workload's name, and "revoked N" is set.
type facts map[string]string

// simulation is two keepers and a federation, on a network that loses, delays and reorders requests and responses.
type simulation struct {
	t        *testing.T
	random   *rand.Rand
	machines [2]*machine
	lease    model.AgentLease
	// cut has the broken links: each machine's to the federation, and the one between them.
	cut [3]bool
	// faulty turns on the loss of messages, and force lets operators promote stale agents.
	faulty, force bool
	delayed       []func()
	serial        int

	// acknowledged must never be lost, except by force. spentBy must never change.
	acknowledged, spentBy facts
	takeovers, forced     int
}

// machine is a keeper's world.
type machine struct {
	*simulation
	index  int
	keeper *keeper
	stored record
	files  facts
	// working is true while its process has the active role, and busy while one of its keeper's decisions is in progress.
	working, busy, full bool
	// restored is true once its disk has returned to a snapshot.
	restored bool
}

func newSimulation(t *testing.T, seed uint64) *simulation {
	s := &simulation{t: t, random: rand.New(rand.NewPCG(seed, 0)), force: seed%4 == 0, acknowledged: facts{}, spentBy: facts{}}
	s.lease = model.AgentLease{Revision: 1, Active: "0", Standby: "1"}
	for i := range s.machines {
		s.machines[i] = &machine{simulation: s, index: i, files: facts{}, stored: record{Self: fmt.Sprint(i), Peer: fmt.Sprint(1 - i), Lease: s.lease}}
		s.machines[i].restart()
	}
	return s
}

func (s *simulation) oneIn(n int) bool { return s.random.IntN(n) == 0 }

// send delivers a request now, later or never, and lets the rest of the world move before and after.
func (s *simulation) send(link int, deliver func()) error {
	if !s.faulty {
		deliver()
		return nil
	}
	if s.oneIn(4) {
		s.step()
	}
	if s.cut[link] || s.oneIn(10) {
		if s.oneIn(2) {
			s.delayed = append(s.delayed, deliver)
		}
		return errLost
	}
	if deliver(); s.oneIn(4) {
		s.step()
	}
	if s.oneIn(10) {
		return errLost
	}
	return nil
}

func (m *machine) save(r record) error {
	if m.full {
		return errLost
	}
	m.stored = r
	return nil
}

func (m *machine) swap(_ context.Context, next model.AgentLease) (model.AgentLease, error) {
	var held model.AgentLease
	err := m.send(m.index, func() {
		if next.Revision > m.lease.Revision {
			m.grant(next)
		}
		held = m.lease
	})
	return held, err
}

func (m *machine) grant(next model.AgentLease) {
	if next.Forced {
		m.forced++
		maps.DeleteFunc(m.acknowledged, func(name, value string) bool { return !m.has(name, value) })
	} else if next.Active != m.lease.Active {
		m.takeovers++
	}
	m.lease = next
}

func (m *machine) push(_ context.Context, r record, turn uint64) (reply, error) {
	var got reply
	files, to := maps.Clone(m.files), m.machines[1-m.index]
	err := m.send(2, func() {
		got = to.keeper.receive(r.Lease, r.Offered, turn, func() error {
			if to.full {
				return errLost
			}
			to.files = files
			return nil
		})
	})
	return got, err
}

func (m *machine) expireTokens() error {
	for name, value := range m.files {
		if value == "unused" {
			m.files[name] = "expired"
		}
	}
	return nil
}

func (m *machine) has(name, value string) bool {
	return m.files[name] == value || value == "unused" && m.files[name] != ""
}

// killed is the world of a former process, whose requests may still arrive.
type killed struct{ *machine }

func (killed) save(record) error { return errLost }

// restart replaces the process, as after SIGKILL.
func (m *machine) restart() {
	if m.keeper != nil {
		m.keeper.world = killed{m}
	}
	m.keeper, m.working = newKeeper(m, m.stored, m.random.Uint64()), false
	m.takeRole()
}

func (m *machine) takeRole() {
	active := m.keeper.record().active()
	if m.keeper.setMirroring(!active); active && !m.working {
		_ = m.keeper.activate()
	}
	m.working = active
}

// lead runs a round, and reports whether it has confirmed the machine's files.
func (m *machine) lead(why purpose) bool {
	r := m.keeper.lead(m.t.Context(), why)
	if errors.Is(r.unconfirmed, errOlder) && !m.restored {
		m.t.Fatalf("machine %d takes its copy for the older one: %+v", m.index, m.stored)
	}
	if k := m.keeper; r.proposal.Revision > 0 {
		m.delayed = append(m.delayed, func() { _, _ = k.propose(m.t.Context(), r.proposal) })
	}
	return r.unconfirmed == nil
}

// change creates a token, enrolls a workload with a token that looks unused, or revokes one.
func (m *machine) change() {
	m.serial++
	name, value := fmt.Sprint("token ", m.serial), "unused"
	unused := slices.DeleteFunc(slices.Sorted(maps.Keys(m.files)), func(name string) bool { return m.files[name] != "unused" })
	if len(unused) > 0 && m.oneIn(2) {
		name, value = unused[0], fmt.Sprint("workload ", m.serial)
	} else if m.oneIn(3) {
		name, value = fmt.Sprint("revoked ", m.serial), "yes"
	}
	m.files[name] = value
	forced := m.forced
	if !m.lead(commit) {
		return
	}
	if m.forced == forced {
		m.acknowledged[name] = value
	}
	if value != "unused" && m.spentBy[name] != "" {
		m.t.Fatalf("%s has admitted %s and %s", name, m.spentBy[name], value)
	} else if value != "unused" {
		m.spentBy[name] = value
	}
}

// act takes the next step of a machine's process.
func (m *machine) act() {
	if m.busy {
		return
	}
	m.busy = true
	defer func() { m.busy = false }()
	switch n := m.random.IntN(12); {
	case n == 0:
		m.restart()
	case n < 3:
		m.takeRole()
	case !m.working && n < 5:
		// No timer is modelled: a standby may suspect the other agent at any moment.
		_ = m.keeper.promote(m.t.Context(), m.force && m.oneIn(4))
	case m.working && n < 9 && !m.full:
		m.change()
	case m.working:
		m.lead(beat)
	}
}

func (s *simulation) deliver(i int) {
	request := s.delayed[i]
	s.delayed = append(s.delayed[:i], s.delayed[i+1:]...)
	request()
}

func (s *simulation) step() {
	m := s.machines[s.random.IntN(2)]
	switch n := s.random.IntN(20); {
	case n < 2:
		s.cut[s.random.IntN(3)] = s.oneIn(3)
	case n == 2:
		m.full = s.oneIn(4)
	case n == 3 && !s.cut[m.index]:
		m.keeper.observe(s.lease)
	case n < 8 && len(s.delayed) > 0:
		s.deliver(max(0, len(s.delayed)-1-s.random.IntN(3)))
	default:
		m.act()
	}
	for _, m := range s.machines {
		if m.stored.Self == s.lease.Active || s.lease.Current {
			m.mustHaveAll()
		}
	}
}

func (m *machine) mustHaveAll() {
	for name, value := range m.acknowledged {
		if !m.has(name, value) {
			m.t.Fatalf("with the lease %+v, machine %d has %q for %s, but %q was acknowledged", m.lease, m.index, m.files[name], name, value)
		}
	}
}

// heal ends all faults, after which one agent must be active and the other current.
func (s *simulation) heal() {
	s.faulty, s.machines[0].full, s.machines[1].full = false, false, false
	for range 4 {
		for _, m := range s.machines {
			for len(s.delayed) > 0 {
				s.deliver(0)
			}
			m.keeper.observe(s.lease)
			if m.takeRole(); m.working {
				m.lead(beat)
			}
		}
	}
	if a, b := s.machines[0], s.machines[1]; !s.lease.Current || a.working == b.working || !maps.Equal(a.files, b.files) {
		s.t.Fatalf("without faults, the lease stays %+v, and the machines work: %v, %v", s.lease, a.working, b.working)
	}
}

// Under kills, partitions, full disks and delayed requests, whoever may serve has every acknowledged change, and no token admits two workloads.
func TestNoAcknowledgedChangeIsLost(t *testing.T) {
	t.Parallel()
	var takeovers, forced, acknowledged int
	// In these, a restart on a full disk once hid a forced promotion.
	seeds := []uint64{13680, 17208}
	for seed := range uint64(1000) {
		seeds = append(seeds, seed)
	}
	for _, seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newSimulation(t, seed)
			for s.faulty = true; s.serial < 60 && !s.oneIn(500); {
				s.step()
			}
			s.heal()
			takeovers, forced, acknowledged = takeovers+s.takeovers, forced+s.forced, acknowledged+len(s.spentBy)
		})
	}
	if t.Logf("%d takeovers, %d forced promotions, %d enrollments and revocations", takeovers, forced, acknowledged); min(takeovers, forced, acknowledged) < 100 {
		t.Error("the histories are too tame")
	}
}

func TestARestoredFederationGetsTheLeaseAgain(t *testing.T) {
	s := newSimulation(t, 1)
	s.heal()
	first, second, old := s.machines[0], s.machines[1], s.lease
	if err := second.keeper.promote(t.Context(), false); err != nil {
		t.Fatal(err)
	}
	s.heal()
	s.lease = old
	if err := first.keeper.promote(t.Context(), false); !errors.Is(err, errStale) {
		t.Errorf("a standby took over by a lease that is older than its own: %v", err)
	}
	if s.heal(); s.lease.Active != "1" {
		t.Errorf("the lease is %+v", s.lease)
	}
}

// snapshot returns the function that restarts the machine with its disk as it is now.
func (m *machine) snapshot() (restore func()) {
	stored, files := m.stored, maps.Clone(m.files)
	return func() {
		m.stored, m.files, m.restored = stored, files, true
		m.restart()
	}
}

// acknowledge makes a change, and reports whether it is acknowledged.
func (m *machine) acknowledge(name, value string) bool {
	m.files[name] = value
	return m.lead(commit)
}

// unreachable runs a step in which the machine's pushes are lost.
func (m *machine) unreachable(step func()) {
	m.keeper.world = unreachableStandby{m}
	step()
	m.keeper.world = m
}

type unreachableStandby struct{ *machine }

func (unreachableStandby) push(context.Context, record, uint64) (reply, error) {
	return reply{}, errLost
}

func TestTheNewerCopyWins(t *testing.T) {
	// Each history spends the token after a snapshot, and restores that.
	for name, history := range map[string]func(first, second *machine){
		"the active agent is restored": func(first, second *machine) {
			restore := first.snapshot()
			first.acknowledge("token", "workload")
			second.restart()
			restore()
		},
		"it starts long before the standby": func(first, _ *machine) {
			restore := first.snapshot()
			first.acknowledge("token", "workload")
			restore()
			first.unreachable(func() {
				for range 10 {
					first.lead(probe)
				}
			})
		},
		"the standby has got the change late": func(first, _ *machine) {
			first.unreachable(func() { first.lead(beat) })
			restore := first.snapshot()
			first.unreachable(func() { first.acknowledge("token", "workload") })
			first.lead(beat)
			restore()
		},
		"the standby is restored, and takes over": func(first, second *machine) {
			restore := second.snapshot()
			first.acknowledge("token", "workload")
			first.restart()
			restore()
			must(first.t, second.keeper.promote(first.t.Context(), false))
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSimulation(t, 1)
			s.machines[0].files["token"] = "unused"
			s.heal()
			history(s.machines[0], s.machines[1])
			if s.heal(); s.machines[0].files["token"] != "workload" {
				t.Errorf("both agents have %v", s.machines[0].files)
			}
		})
	}
}

func TestDivergedCopiesWaitForTheOperator(t *testing.T) {
	s := newSimulation(t, 1)
	s.heal()
	first, second := s.machines[0], s.machines[1]
	restore := first.snapshot()
	first.acknowledge("before", "yes")
	restore()
	first.unreachable(func() { first.acknowledge("after", "yes") })
	first.restart()
	if err := first.keeper.lead(t.Context(), commit).unconfirmed; !errors.Is(err, errDiverged) || first.files["after"] == "" || second.files["before"] == "" {
		t.Fatalf("got %v, with the files %v and %v", err, first.files, second.files)
	}
	first.unreachable(func() {
		if first.acknowledge("later", "yes") {
			t.Error("the standby's silence has ended the conflict")
		}
	})
	must(t, second.keeper.promote(t.Context(), true))
	if s.heal(); first.files["before"] == "" {
		t.Errorf("after the promotion, both agents have %v", first.files)
	}
}

//go:build e2e

package standby

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// takeOver fails the active agent, and logs the time until the standby publishes and has all proxies.
func (a *agent) takeOver(how string, fail func()) {
	began := time.Now()
	fail()
	a.serves(a.cart.Name, a.us.GatewayName())
	a.t.Logf("takeover after %s: %v", how, time.Since(began).Round(100*time.Millisecond))
}

func TestTakeover(t *testing.T) {
	w := newWorld(t)
	first, second := w.raise()
	kept, revoked := first.enrolled(), first.enrolled()
	w.withoutFailures(func() {
		must(t, first.revoke(t.Context(), revoked))
		second.takeOver("SIGKILL", first.kill)
		// Its token names only the first agent.
		w.Processes.KillOnly(w.cart.Name)
		must(t, w.StartWorkloadProxy(w.cart), w.Await(t.Context(), w.cart.Name, w.cart.Health))
		second.serves(w.cart.Name)
	})
	second.verify(kept, revoked)
	w.finds("standby-stale", first.inbound.address+" cannot take over: it is unreachable")
	first.start()
	if active, _ := w.settled(); active != second {
		t.Error("the first agent has taken the lease back")
	}
	w.finds("standby-stale", "")
}

func TestTakeoverIsCheckedInAdvance(t *testing.T) {
	w := newWorld(t)
	_, second := w.raise()
	second.kill()
	repair := sync.OnceFunc(cut(second.uplink))
	defer repair()
	second.start("--enrolment-namespaces", "shop",
		"--vault-address", "http://"+w.Ports.Address(), "--vault-token-file", filepath.Join(t.TempDir(), "missing"))
	w.finds("standby-unfit", "its --enrolment-namespaces is")
	w.finds("standby-unfit", "no node responds at "+second.uplink.address)
	w.finds("standby-unfit", "log in to Vault")
	repair()
	second.kill()
	second.start()
	w.settled()
	w.finds("standby-unfit", "")
}

// A machine that fails resets no connection. When it returns, both agents believe that they are active.
func TestSilentFailures(t *testing.T) {
	w := newWorld(t)
	first, second := w.raise()
	unused := fixture.Must(first.mint(t.Context()))
	w.withoutFailures(func() {
		// The news of the takeover must not wait in the sockets of the frozen agent.
		reconnect := cut(first.uplink, first.inbound)
		second.takeOver("SIGSTOP", func() { w.Processes.Freeze(first.name) })
		repair := cut(second.inbound)
		w.Processes.Thaw(first.name)
		m := newMachine(unused)
		must(t, second.admit(m))
		if s := first.status().Pair; !s.Active {
			t.Errorf("the first agent must believe that it is active: %+v", s)
		}
		if first.enroll(t.Context(), newMachine(unused)) == nil {
			t.Error("both agents have accepted one token")
		}
		first.fails("token create workload --namespace shop", "the standby may have taken over")
		w.finds("standby-stale", "believes that it is active")
		repair()
		reconnect()
		w.settled()
		first.takeOver("'hanse agent promote'", func() { first.run("agent promote") })
		first.verify(m)
	})
}

func TestThreeLifetimes(t *testing.T) {
	for _, nodes := range []string{"reachable", "unreachable"} {
		t.Run("nodes "+nodes, func(t *testing.T) {
			w := newWorld(t, "--svid-ttl", "1m")
			first, second := w.raise()
			unused, repair := fixture.Must(first.mint(t.Context())), func() {}
			w.withoutFailures(func() {
				if nodes == "unreachable" {
					repair = cut(second.uplink)
				}
				first.kill()
				// The last certificate of the first agent expires after one lifetime.
				suite.Sleep(t.Context(), 3*time.Minute+10*time.Second)
				if err := second.enroll(t.Context(), newMachine(unused)); (err == nil) != (nodes == "reachable") {
					t.Errorf("an enrollment: %v", err)
				}
				// The first agent does not know the keys of these renewals.
				first.start()
				suite.Becomes(t, "the agents have met", func() bool { return first.status().Pair.Current })
				repair()
				active, _ := w.settled()
				active.serves(w.cart.Name, w.us.GatewayName())
			})
		})
	}
}

// The standby misses a rotation of the CA and of the agent's key, an enrollment and a revocation.
func TestStandbyThatWasOffForAMonth(t *testing.T) {
	w := newWorld(t)
	first, second := w.raise()
	second.kill()
	month := time.Now().AddDate(0, -1, 0)
	must(t, os.Chtimes(filepath.Join(w.Data(second.name), "standby.json"), month, month))
	w.run("keys rotate ca us")
	w.run("keys rotate cluster us")
	kept, revoked := first.enrolled(), first.enrolled()
	must(t, first.revoke(t.Context(), revoked))
	w.finds("standby-stale", "unreachable")

	first.kill()
	second.start()
	second.says("is silent")
	w.finds("standby-stale", "hanse agent promote --force")
	if second.renew(t.Context(), revoked) == nil || local.Ready(t.Context(), second.health) == nil {
		t.Error("a stale standby serves")
	}
	first.start()
	w.settled()
	second.takeOver("SIGKILL", first.kill)
	second.verify(kept, revoked)
}

func TestForcedPromotion(t *testing.T) {
	w := newWorld(t)
	first, second := w.raise()
	revoked, spent := first.enrolled(), newMachine(fixture.Must(first.mint(t.Context())))
	second.kill()
	must(t, first.admit(spent))
	w.run("workload revoke --yes us/" + revoked.name)
	revoked.revoking, revoked.revoked = true, true
	first.kill()
	second.start()
	second.says("this standby is stale")
	second.fails("agent promote", "--force")
	w.withoutFailures(func() {
		second.takeOver("'hanse agent promote --force'", func() { second.run("agent promote --force") })
	})
	second.verify(revoked, second.enrolled())
	if err := second.admit(newMachine(spent.token)); err == nil || !strings.Contains(err.Error(), "expired") {
		t.Errorf("a token that the lost agent has spent: %v", err)
	}
	second.run("agent remove-standby")
	w.finds("standby-stale", "")
	first.start()
	first.says("this one is not its standby")
}

func TestDamagedFiles(t *testing.T) {
	w := newWorld(t)
	first, second := w.raise()
	kept, revoked := first.enrolled(), first.enrolled()
	must(t, first.revoke(t.Context(), revoked))
	at := func(a *agent, name string) string { return filepath.Join(w.Data(a.name), name) }
	must(t, os.Remove(at(first, "ca.pem")), os.Truncate(at(first, "member.json"), 10), os.Truncate(at(first, "site/revoked.json"), 0))
	w.finds("agent-files-damaged", "ca.pem is missing, member.json is corrupt")
	w.withoutFailures(func() {
		second.takeOver("'hanse agent promote'", func() { second.run("agent promote") })
		w.settled()
		w.finds("agent-files-damaged", "")
		// The agent restarts before its standby misses it.
		second.kill()
		must(t, os.Remove(at(second, "site/enrolments.json")))
		first.takeOver("a restart without enrolments.json", func() { second.start() })
		w.settled()
	})
	first.verify(kept, revoked)
}

// Both agents stop, and the active one returns from a disk snapshot.
func TestDiskSnapshot(t *testing.T) {
	w := newWorld(t)
	first, second := w.raise()
	m, dir, snapshot := newMachine(fixture.Must(first.mint(t.Context()))), w.Data(first.name), filepath.Join(t.TempDir(), "snapshot")
	w.Processes.Freeze(first.name)
	must(t, exec.CommandContext(t.Context(), "cp", "-a", dir, snapshot).Run())
	w.Processes.Thaw(first.name)
	must(t, first.admit(m))
	start := killed(second, first)
	must(t, os.RemoveAll(dir), exec.CommandContext(t.Context(), "cp", "-a", snapshot, dir).Run())
	start()
	active, _ := w.settled()
	active.verify(m)
}

func TestFullDisks(t *testing.T) {
	w := newWorld(t)
	for _, a := range w.agents {
		must(t, os.MkdirAll(w.Data(a.name), 0o700))
		if err := syscall.Mount("tmpfs", w.Data(a.name), "tmpfs", 0, "size=32m,mode=0700"); err != nil {
			t.Skipf("a small disk cannot be mounted here: %v", err)
		}
		t.Cleanup(func() { must(t, syscall.Unmount(w.Data(a.name), syscall.MNT_DETACH)) })
	}
	first, second := w.raise()
	w.withoutFailures(func() {
		free := second.fill()
		kept := first.enrolled()
		w.finds("standby-stale", "its disk is full")
		free()
		w.settled()

		refused := newMachine(fixture.Must(first.mint(t.Context())))
		free = first.fill()
		if first.enroll(t.Context(), refused) == nil {
			t.Error("an agent with a full disk has enrolled a machine")
		}
		w.finds("agent-disk-failing", "full")
		second.takeOver("'hanse agent promote'", func() { second.run("agent promote") })
		must(t, second.admit(refused))
		second.verify(kept, refused)
		free()
		w.settled()
	})
}

// fill uses up the agent's disk, and returns the function that frees it.
func (a *agent) fill() func() {
	f := fixture.Must(os.Create(filepath.Join(a.Data(a.name), "filler")))
	_, _ = f.Write(make([]byte, 32<<20)) // It ends with the disk.
	must(a.t, f.Close())
	return func() { must(a.t, os.Remove(f.Name())) }
}

// The nodes would refuse this standby after a takeover.
func TestAStandbyOfTheLastReleaseIsUnfitAfterTheCommit(t *testing.T) {
	w := newWorld(t)
	w.agents[1].binary = filepath.Join(t.TempDir(), "hanse")
	_, err := suite.BuildRelease(t.Context(), w.agents[1].binary)
	must(t, err)
	w.raise()
	suite.Eventually(t, "the finding", func() error {
		out, _ := w.Run(t.Context(), "check", "--only", "standby-unfit", "-o", "json")
		if !strings.Contains(out, "which the nodes refuse") {
			return fmt.Errorf("hanse check prints %s", out)
		}
		return nil
	})
}

// Each of the two builds takes over with what the other has sent it.
func TestPairWithTheLastRelease(t *testing.T) {
	released := filepath.Join(t.TempDir(), "hanse")
	_, err := suite.BuildRelease(t.Context(), released)
	must(t, err)
	w := newWorld(t)
	w.agents[0].binary = released
	active, standby := w.raise()
	for range 2 {
		kept, revoked := active.enrolled(), active.enrolled()
		must(t, active.revoke(t.Context(), revoked))
		standby.takeOver("SIGKILL", active.kill)
		standby.verify(kept, revoked)
		active.start()
		active, standby = w.settled()
	}
}

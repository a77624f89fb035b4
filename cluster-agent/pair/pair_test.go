package pair

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/cluster-agent/store/storetest"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/run"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

type federation struct {
	mu    sync.Mutex
	lease model.AgentLease
}

func (f *federation) swap(_ context.Context, _ []string, next model.AgentLease) (model.AgentLease, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if next.Revision > f.lease.Revision {
		f.lease = next
	}
	return f.lease, nil
}

// agent is a Pair whose work is to tell each client its address.
type agent struct {
	*Pair
	t        *testing.T
	dir      string
	listener net.Listener
	stop     func()
}

func (f *federation) agent(t *testing.T, dir string) *agent {
	l, nothing := fixture.Listen(t), func() error { return nil }
	return &agent{t: t, dir: dir, listener: l, Pair: fixture.Must(Open(Config{
		Store: fixture.Must(store.Open(dir)), Address: l.Addr().String(), Cluster: "eu", Swap: f.swap,
		ExpireTokens: nothing, Room: nothing, Clock: clock.Real{}, Logger: slog.New(slog.DiscardHandler),
	}))}
}

func (a *agent) start() *agent {
	a.stop = fixture.Start(context.Background(), a.t, func(ctx context.Context) error {
		for {
			if err := a.Run(ctx, a.listener, a.work, func() {}); !errors.Is(err, ErrRoleChanged) {
				return err
			}
			a.listener = fixture.Must(new(net.ListenConfig).Listen(ctx, "tcp", a.cfg.Address))
		}
	})
	return a
}

func (a *agent) work(ctx context.Context, _ Role, l net.Listener) error {
	context.AfterFunc(ctx, func() { _ = l.Close() })
	return run.Group(ctx, func(context.Context) error {
		for {
			conn, err := l.Accept()
			if err != nil {
				return err
			}
			_, _ = io.ReadFull(conn, make([]byte, 1))
			_, _ = io.WriteString(conn, a.cfg.Address)
			_ = conn.Close()
		}
	})
}

func (a *agent) reached() string {
	conn, err := new(net.Dialer).DialContext(a.t.Context(), "tcp", a.cfg.Address)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = conn.Close() }()
	_, _ = conn.Write([]byte{0x16})
	said, _ := io.ReadAll(conn)
	return string(said)
}

func (a *agent) write(name, text string) { must(a.t, a.cfg.Store.WriteBytes(name, []byte(text))) }

func (a *agent) read(name string) string {
	data, _ := a.cfg.Store.Read(name)
	return string(data)
}

func (a *agent) awaitCurrent() {
	fixture.Until(a.t, "the standby is current", func() bool { return a.Status().Current })
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func fails(t *testing.T, err error, says string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), says) {
		t.Errorf("got %v, want an error that says %q", err, says)
	}
}

func (f *federation) pair(t *testing.T) (first, second *agent) {
	first, second = f.agent(t, storetest.Directory(t, store.Replicated)).start(), f.agent(t, t.TempDir())
	must(t, second.Enroll(t.Context(), fixture.Must(first.Invite())))
	second.start().awaitCurrent()
	return first, second
}

func TestCommitMirrorsFilesAndAStandbyForwards(t *testing.T) {
	t.Parallel()
	first, second := new(federation).pair(t)
	storetest.Plant(t, second.dir, "notes", []byte("the operator's"))
	const journaled = "site/recent/web-1.json"
	storetest.Expect(t, second.cfg.Store, journaled, 1)
	must(t, first.cfg.Store.Remove(journaled))
	must(t, first.Commit())
	sameKey := second.read(store.PairKeyFile) == first.read(store.PairKeyFile)
	if second.read(journaled) != "" || second.read("notes") == "" || sameKey {
		t.Error("the standby must lose mirrored files, and keep its own")
	}
	fixture.Until(t, "the standby forwards", func() bool { return second.reached() == first.cfg.Address })

	must(t, second.Promote(t.Context(), false))
	fixture.Until(t, "the roles are swapped", func() bool { return first.reached() == second.cfg.Address })
	fails(t, first.Commit(), "not the active one")
}

func TestOnlyTheInvitedAgentGetsFiles(t *testing.T) {
	t.Parallel()
	f := new(federation)
	first, second := f.pair(t)
	third, earlier := f.agent(t, t.TempDir()), fixture.Must(first.Invite())
	invitation := fixture.Must(first.Invite())
	fails(t, third.Enroll(t.Context(), earlier), "used up, expired or replaced")
	misdirected := invitation
	misdirected.Addresses = []string{second.cfg.Address}
	fails(t, f.agent(t, t.TempDir()).Enroll(t.Context(), misdirected), errOtherKey.Error())
	_, err := third.call(t.Context(), destination{second.keeper.record().Self, second.cfg.Address}, "/v1/mirror",
		message{Files: store.Manifest{"ca.pem": "x"}}, enrolTimeout)
	fails(t, err, "does not know this agent")

	for range 2 { // The first response may be lost.
		must(t, third.Enroll(t.Context(), invitation))
	}
	fails(t, f.agent(t, t.TempDir()).Enroll(t.Context(), invitation), "used up")
	third.start().awaitCurrent()
	first.write("epoch", "2")
	must(t, first.Commit())
	if second.read("epoch") != "1" || third.read("epoch") != "2" {
		t.Error("the file must reach the new standby only")
	}
	fails(t, second.Promote(t.Context(), true), "has removed or replaced it")

	must(t, first.RemoveStandby(t.Context()))
	fails(t, third.Promote(t.Context(), true), "has removed or replaced it")
	if first.Status() != nil || len(first.Addresses()) != 1 {
		t.Errorf("after the removal: %+v, %v", first.Status(), first.Addresses())
	}
}

func TestARestoredAgentNeedsForce(t *testing.T) {
	t.Parallel()
	f, dir := new(federation), t.TempDir()
	first, _ := f.pair(t)
	must(t, os.WriteFile(filepath.Join(dir, store.PairFile), []byte(first.read(store.PairFile)), 0o600))
	restored := f.agent(t, dir)
	if s := restored.Status(); s.Active || !strings.Contains(s.Problem, "promote --force") {
		t.Errorf("its status is %+v", s)
	}
	fails(t, restored.Promote(t.Context(), false), "--force")
	must(t, restored.Promote(t.Context(), true))
	restored.start()
	fixture.Until(t, "it is the only agent", func() bool { return restored.Status() == nil })
}

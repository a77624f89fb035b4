package publish

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/run"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const patience = 20 * time.Second

// fakeCache reports every call in words.
type fakeCache struct{ calls chan string }

func (c fakeCache) SetAll(sets map[string]resource.Layers) {
	for _, class := range slices.Sorted(maps.Keys(sets)) {
		c.calls <- fmt.Sprintf("set %s %s", class,
			strings.TrimPrefix(sets[class].Of(resource.ListenerType)[0].Name, "upstream|:"))
	}
}

// site returns a snapshot whose workloads have one listener each. Its port is the version, but always 1 for "idle".
func site(version string) *snapshot.Snapshot {
	s := &snapshot.Snapshot{Federation: version, Services: []*snapshot.ServicePort{{SNI: "db", Plain: true}}}
	for _, id := range []string{"a", "b", "idle", "late", "w", "z"} {
		w := &snapshot.Workload{Workload: model.Workload{ID: id}, Calls: []snapshot.Call{{Bind: ":" + version, SNI: "db"}}}
		if s.Workloads = append(s.Workloads, w); id == "idle" {
			w.Calls[0].Bind = ":1"
		}
	}
	return s
}

// digestOf returns the digest of a set of that site.
func digestOf(version string) string {
	set, _ := xds.Generate(site(version), xds.Target{Workload: "w"})
	return set.Digest()
}
func (c fakeCache) Drop(class string) { c.calls <- "drop " + class }

// rig is a publisher on a fake clock, whose snapshot has a version that the test sets.
type rig struct {
	t     *testing.T
	p     *Publisher
	clock *clock.Fake
	calls chan string

	mu      sync.Mutex
	version string
	index   uint64
	// built announces each Build, and sent the calls of Config.Sent.
	built, sent chan struct{}
}

func start(t *testing.T) *rig {
	t.Helper()
	r := &rig{
		t: t, clock: clock.NewFake(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)), calls: make(chan string, 100),
		built: make(chan struct{}, 100), sent: make(chan struct{}, 1),
	}
	r.p = New(Config{
		Build: r.build, Cache: fakeCache{r.calls}, Sent: func() { run.Signal(r.sent) }, Clock: r.clock,
		Logger: slog.New(slog.NewTextHandler(io.Discard, nil)),
	})
	fixture.Run(context.Background(), t, r.p.Run)
	return r
}

func (r *rig) build() *snapshot.Snapshot {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.built <- struct{}{}
	if r.version == "" {
		return nil
	}
	s := site(r.version)
	s.Index = r.index
	return s
}

// change sets what the next Build finds and kicks.
func (r *rig) change(version string) {
	r.mu.Lock()
	r.version = version
	r.mu.Unlock()
	r.p.Kick()
}

// at is change with the index of the state that is built from; it returns when the publisher has derived from it.
func (r *rig) at(index uint64, version string) {
	r.t.Helper()
	r.mu.Lock()
	r.index = index
	r.mu.Unlock()
	r.change(version)
	fixture.Until(r.t, fmt.Sprint("the publisher derives from index ", index), func() bool {
		r.clock.Advance(limit)
		return r.p.Derived() == index
	})
}

// await receives from c, rolling the clock forward so that whatever the publisher waits for becomes due.
func await[T any](r *rig, c <-chan T) T {
	r.t.Helper()
	fixture.Until(r.t, "the publisher acts", func() bool {
		if len(c) == 0 {
			r.clock.Advance(limit)
		}
		return len(c) > 0
	})
	return <-c
}

func (r *rig) expect(want ...string) {
	r.t.Helper()
	for _, w := range want {
		if got := await(r, r.calls); got != w {
			r.t.Fatalf("the cache was told %q, want %q", got, w)
		}
	}
}

// timers waits until the publisher waits for time to pass.
func (r *rig) timers() {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := r.clock.BlockUntil(ctx, 1); err != nil {
		r.t.Fatal(err)
	}
}

// arrives receives from the cache without moving the clock.
func (r *rig) arrives(want string) {
	r.t.Helper()
	got := fixture.Receive(r.t, r.calls, "the cache was told nothing, want %q", want)
	if got != want {
		r.t.Fatalf("the cache was told %q, want %q", got, want)
	}
}

func TestFirstChangeGoesAtOnceTheNextCoalesce(t *testing.T) {
	r := start(t)
	r.p.Watch("w")
	r.change("1")
	r.arrives("set w 1")
	r.change("2")
	r.timers()
	r.change("3")
	if len(r.calls) != 0 {
		t.Fatal("a change right after another was published without waiting")
	}
	r.clock.Advance(limit)
	r.arrives("set w 3")
}

func TestOnlyWatchedClassesAreGenerated(t *testing.T) {
	r := start(t)
	r.change("1")
	await(r, r.built)
	r.p.Watch("b")
	r.expect("set b 1")
	r.p.Watch("b")
	r.p.Watch("a")
	r.expect("set a 1")
	r.change("2")
	r.expect("set a 2", "set b 2")
	r.p.Unwatch("b")
	r.p.Unwatch("a")
	r.expect("drop a")
	r.change("3")
	r.expect("set b 3")
	r.p.Unwatch("b")
	r.p.Unwatch("b")
	r.expect("drop b")
	if len(r.calls) != 0 {
		t.Fatalf("the cache was also told %q", <-r.calls)
	}
}

func TestSameSnapshotIsNotPublishedAgain(t *testing.T) {
	r := start(t)
	r.p.Watch("w")
	r.change("1")
	r.expect("set w 1")
	await(r, r.built)
	r.change("1")
	await(r, r.built)
	r.change("2")
	r.expect("set w 2")
}

// TestWhichStateASetFollowsFrom: a state that changes nothing for a class counts for the set that it has.
func TestWhichStateASetFollowsFrom(t *testing.T) {
	r := start(t)
	follows := func(class, version string, want uint64, known bool) {
		t.Helper()
		if got, ok := r.p.Acknowledged(class, digestOf(version)); got != want || ok != known {
			t.Errorf("%s with set %s follows index %d (%v), want %d (%v)", class, version, got, ok, want, known)
		}
	}
	r.p.Watch("w")
	r.p.Watch("idle")
	r.at(5, "1")
	follows("w", "1", 5, true)
	follows("w", "2", 0, false)
	follows("nobody", "1", 0, false)
	r.at(6, "1")
	follows("w", "1", 6, true)
	r.at(8, "2")
	follows("w", "1", 6, true)
	follows("w", "2", 8, true)
	follows("idle", "1", 8, true)
	if r.p.Newest("w", digestOf("1")) || !r.p.Newest("w", digestOf("2")) || !r.p.Newest("idle", digestOf("1")) || r.p.Newest("nobody", digestOf("1")) {
		t.Error("which set is the newest is not known")
	}
	// A federation that was restored counts anew.
	r.at(3, "3")
	follows("w", "3", 3, true)
	follows("w", "2", 0, false)
	follows("idle", "1", 3, true)
	// Who comes later has what there is.
	for len(r.calls) > 0 {
		<-r.calls
	}
	r.p.Watch("late")
	r.expect("set late 3")
	r.at(4, "3")
	follows("late", "3", 4, true)
	r.p.Unwatch("w")
	follows("w", "3", 0, false)
}

func TestWhenAChangeCameToAClient(t *testing.T) {
	r := start(t)
	r.p.Watch("w")
	r.at(5, "1")
	begun := r.clock.Now()
	r.clock.Advance(time.Second)
	r.at(6, "2")
	derived := r.p.DerivedAt(6)
	if given, accepted := r.p.Course("w", 6); !given.After(begun) || given.After(derived) || !accepted.IsZero() {
		t.Errorf("begun at %v, given at %v, derived at %v, accepted at %v", begun, given, derived, accepted)
	}
	r.clock.Advance(time.Second)
	r.p.Accepted("nobody", "1")
	r.p.Accepted("w", digestOf("2"))
	if _, accepted := r.p.Course("w", 6); !accepted.Equal(r.clock.Now()) {
		t.Errorf("accepted at %v, not now", accepted)
	}
	if !r.p.DerivedAt(7).IsZero() {
		t.Error("something was derived from a state that there is not yet")
	}
}

func TestIncompleteInputsPublishNothing(t *testing.T) {
	r := start(t)
	r.p.Watch("w")
	r.change("1")
	r.expect("set w 1")
	await(r, r.built)
	first := r.p.Current()
	r.change("")
	await(r, r.built)
	r.change("2")
	r.expect("set w 2")
	if first.Federation != "1" || r.p.Current().Federation != "2" {
		t.Fatalf("current snapshots were %s and %s, want 1 and 2", first.Federation, r.p.Current().Federation)
	}
}

func TestUnknownTargetKeepsWhatItHas(t *testing.T) {
	r := start(t)
	r.p.Watch("stranger")
	r.p.Watch("z")
	r.change("1")
	r.expect("set z 1")
	if got := r.p.Problems("stranger"); len(got) != 1 || got[0].Subject != "workload stranger" {
		t.Fatalf("problems are %v, want that the target is unknown", got)
	}
	if got := r.p.Problems("nobody"); got != nil {
		t.Fatalf("problems of a class that nobody watches are %v", got)
	}
}

func TestRevisionGrowsWithEachSnapshotAndClass(t *testing.T) {
	r := start(t)
	r.p.Watch("z")
	r.change("1")
	r.expect("set z 1")
	first := r.p.Revision()
	r.p.Watch("idle")
	if r.expect("set idle 1"); first == 0 || r.p.Revision() <= first {
		t.Errorf("the revision is %d after a snapshot, and %d after a new class", first, r.p.Revision())
	}
}

func TestAClassThatIsUnchangedKeepsWhatItHas(t *testing.T) {
	r := start(t)
	r.p.Watch("idle")
	r.p.Watch("z")
	r.change("1")
	r.expect("set idle 1", "set z 1")
	r.change("2")
	r.expect("set z 2")
	// Its next first stream is served again.
	r.p.Unwatch("idle")
	r.p.Watch("idle")
	r.expect("drop idle", "set idle 1")
}

func TestSentFollowsADelivery(t *testing.T) {
	r := start(t)
	r.p.Watch("w")
	r.change("1")
	r.expect("set w 1")
	await(r, r.sent)
}

func TestAClientLagsFromTheFirstSetThatItLacks(t *testing.T) {
	r := start(t)
	expect := func(what string, from, to time.Time, want bool) {
		t.Helper()
		if got := r.p.Lagging(from, to); got != want {
			t.Errorf("%s: lagging is %v", what, got)
		}
	}
	began := r.clock.Now()
	r.p.Watch("w")
	r.at(1, "1")
	expect("before its first acceptance", began, r.clock.Now(), false)
	r.p.Accepted("w", digestOf("1"))
	r.clock.Advance(time.Second)
	r.at(2, "2")
	second := r.clock.Now()
	r.clock.Advance(time.Second)
	r.at(3, "3")
	expect("without the second set", began, second, true)
	expect("since before the period", second, r.clock.Now(), false)
	r.p.Accepted("w", digestOf("2"))
	expect("without a later set", began, second, false)
	r.p.Accepted("w", digestOf("3"))
	expect("with all sets", began, r.clock.Now(), false)
}

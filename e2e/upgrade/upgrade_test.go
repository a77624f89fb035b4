//go:build e2e

package upgrade

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
)

const (
	// between is how long calls go on before the next process is replaced, after how long when all are: an agent withdraws a workload whose proxy
	// stays away after 10 s, and its verdicts on gateways count for others as long.
	between, after = time.Second, 12 * time.Second
)

// failuresShown is how many failed calls are shown; all are counted.
const failuresShown = 20

// failed holds the failed checks, which are printed again below the logs of all processes.
var failed []string

func TestMain(m *testing.M) {
	if !suite.IsApp() {
		suite.Isolate(m, buildRelease)
	} else if err := runApp(os.Args[2:]); err != nil {
		fmt.Fprintln(os.Stderr, "upgrade:", err)
		os.Exit(1)
	}
	for _, text := range failed {
		fmt.Println("failed:", text)
	}
}

// summary is what a run did.
type summary struct {
	replaced, compared, printed, written int
	sessions, cut                        int
	restarts                             restarts
}

// restarts are what it takes to start Envoys anew.
type restarts struct {
	envoys int
	// slowest is the longest time until one had drained, ended, and was ready again.
	slowest time.Duration
	// sessions went through them, and cut did not outlive it.
	sessions, cut int
}

// TestUpgrade replaces a federation of the release with the present build, process by process, under calls. Then it goes back to the release, which must find all
// that it had and all that was written since, forward again, and commits.
func TestUpgrade(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	w := raised(t, ctx)
	before, err := w.settled(ctx)
	must(t, err)
	faults, err := w.faults(ctx, w.released)
	must(t, err)
	d, err := w.begin(ctx)
	must(t, err)
	sum := summary{compared: before.size(), sessions: d.sessions.open}

	callerKey := filepath.Join(w.Data(w.caller().name), "key.pem")
	firstKey, err := os.ReadFile(callerKey)
	must(t, err)
	members, err := w.order(ctx)
	must(t, err)
	var outdated []string
	for some := range slices.Chunk(members, len(sites)) {
		sum.replaced += replaceAll(t, ctx, w, w.Hanse, some)
		outdated, err = w.outdated(members[:sum.replaced])
		must(t, err)
		check(t, "what 'hanse check' finds among mixed releases", w.finds(ctx, faults, outdated))
	}
	time.Sleep(after)
	check(t, "what was there before the upgrade", w.awaitAll(ctx, before))
	if renewed, err := os.ReadFile(callerKey); err != nil || bytes.Equal(renewed, firstKey) {
		t.Errorf("the upgraded proxy has not renewed its key, so the rollback would not meet a new one: %v", err)
	}
	// Who was upgraded last goes back first.
	slices.Reverse(members)
	sum.replaced += replaceAll(t, ctx, w, w.released, members)
	time.Sleep(after)
	check(t, "what the release finds again", w.awaitAll(ctx, before))
	slices.Reverse(members)
	members = slices.DeleteFunc(members, func(m *member) bool { return m.name == lateAgent })
	sum.replaced += replaceAll(t, ctx, w, w.Hanse, members)
	check(t, "the commit", w.commit(ctx))
	time.Sleep(after)
	sum.written, err = d.endWriter()
	check(t, "the released Go client", err)
	check(t, "what was there before", w.awaitAll(ctx, before))
	check(t, "what 'hanse check' finds", w.finds(ctx, faults, outdated))
	check(t, "the Envoys of the release", w.follow(ctx, refusals+"|"+replacements))
	for _, cut := range d.sessions.close() {
		sum.cut++
		t.Error("cut: " + cut)
	}
	sum.printed = useClients(t, ctx, w, d)
	// That has spent tokens and rewritten a policy.
	before, err = w.settled(ctx)
	must(t, err)

	sum.restarts = restartEnvoys(t, ctx, w, d, before)
	check(t, "what 'hanse check' finds after the restarts", w.finds(ctx, faults, nil))
	check(t, "the restarted Envoys", w.follow(ctx, refusals))
	judge(t, d, sum)
}

// replaceAll has members go on with another binary, one after the other, and returns how many.
func replaceAll(t *testing.T, ctx context.Context, w *world, binary string, members []*member) int {
	t.Helper()
	for _, m := range members {
		start := time.Now()
		check(t, m.name, w.replace(ctx, binary, m))
		t.Logf("%s runs %s after %s", m.name, filepath.Base(binary), time.Since(start).Round(10*time.Millisecond))
		time.Sleep(between)
	}
	return len(members)
}

// useClients does with the released command line, and with the tokens that the release has made, what people do.
func useClients(t *testing.T, ctx context.Context, w *world, d *during) (compared int) {
	t.Helper()
	compared, err := w.compareClients(ctx)
	check(t, "what the command lines print", err)
	check(t, "exit codes", w.checkCodes(ctx))
	check(t, "credentials", w.checkCredentials(ctx))
	check(t, "tokens of the release", w.spendTokens(ctx))
	check(t, "a policy by the released command line", w.Using(w.released).Apply(ctx, shopVia("ap, us"), "--set", "shop"))
	check(t, "its effect", d.awaitRegion(ctx, "ap"))
	check(t, "the policy as it was", w.Using(w.released).Apply(ctx, shop, "--set", "shop"))
	check(t, "its effect", d.awaitRegion(ctx, "us"))
	return compared
}

// restartEnvoys has all Envoys take the present settings, or another version of Envoy, which they do when they are started anew: never all of a kind at once,
// the next ones when the first are back, and the callers' own when no calls are made.
func restartEnvoys(t *testing.T, ctx context.Context, w *world, d *during, before inventory) (done restarts) {
	t.Helper()
	through, err := openSessions(ctx, w.caller())
	must(t, err)
	done.sessions = through.open
	for _, some := range [][]string{
		{"gw-us-1", "cart-us-1", "gw-ap", "gw-eu"},
		{"gw-us-2", "cart-us-2", "cart-ap", drainedProxy},
		{w.caller().name},
	} {
		if some[0] == w.caller().name {
			d.endCalls()
			done.cut = len(through.close())
		}
		start := time.Now()
		check(t, "a restart", w.restartAll(ctx, some...))
		done.slowest = max(done.slowest, time.Since(start))
		check(t, "what was there before the restart", w.awaitAll(ctx, before))
		done.envoys += len(some)
	}
	again, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	makeCalls(again, d.places, &d.record)
	return done
}

// raised is a federation of the release, with a node in each site.
func raised(t *testing.T, ctx context.Context) *world {
	t.Helper()
	w := prepared(t)
	must(t, w.raise(ctx, sites))
	return w
}

// prepared is a world in which nothing runs yet.
func prepared(t *testing.T) *world {
	t.Helper()
	w, err := newWorld()
	must(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(w.LastOutput())
		}
		w.Processes.Close()
	})
	return w
}

// judge shows what failed, and sums up.
func judge(t *testing.T, d *during, sum summary) {
	t.Helper()
	all := d.record.Between(time.Unix(0, 0), 0, nil)
	shown := 0
	for _, o := range d.record.Troubled(time.Time{}) {
		if o.Err != "" && shown < failuresShown {
			t.Errorf("a call failed at %s after %s (kept connection %v, POST %v): %s",
				o.Due.Format("15:04:05.000"), o.Latency.Round(time.Millisecond), o.Kept, o.Post, o.Err)
			shown++
		}
	}
	t.Logf("summary: %d calls, %d failed, %d slow; %d processes replaced; %d objects and %d answers of the command line compared; "+
		"%d of %d sessions kept; %d writes by the released Go client",
		all.Calls, all.Failed, all.Slow, sum.replaced, sum.compared, sum.printed, sum.sessions-sum.cut, sum.sessions, sum.written)
	t.Logf("%d Envoys started anew: each within %s; %d of %d sessions kept", sum.restarts.envoys, sum.restarts.slowest.Round(100*time.Millisecond),
		sum.restarts.sessions-sum.restarts.cut, sum.restarts.sessions)
}

var must = suite.Must

func check(t *testing.T, what string, err error) {
	t.Helper()
	if err != nil {
		t.Errorf("%s: %v", what, err)
		failed = append(failed, fmt.Sprintf("%s: %.300v", what, err))
	}
}

//go:build e2e

package matrix

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
)

// The variables of this suite.
const writeVariable = "HANSE_MATRIX_WRITE"

func TestMain(m *testing.M) {
	if len(os.Args) != 6 || os.Args[1] != "load" {
		suite.Isolate(m, nil)
	} else if err := runLoad(os.Args[2], os.Args[3], os.Args[4], os.Args[5]); err != nil {
		fmt.Fprintln(os.Stderr, "matrix:", err)
		os.Exit(1)
	}
}

// TestMatrix breaks everything in turn, in each pass. -run TestMatrix/./PART_OF_A_NAME runs some rows alone.
func TestMatrix(t *testing.T) {
	ctx := t.Context()
	w, err := newWorld(suite.Dir())
	if err != nil {
		t.Fatal(err)
	}
	defer w.Processes.Close()
	if err := w.raise(ctx); err != nil {
		t.Fatal(err)
	}
	result := Result{Rate: rate(), RoundTrips: map[string]int64{}, Idle: map[string]float64{}}
	for pair, rtt := range roundTrips {
		result.RoundTrips[pair[0]+"-"+pair[1]] = rtt.Milliseconds()
	}
	for _, protocol := range Protocols {
		t.Run(protocol, func(t *testing.T) { w.pass(t, protocol, &result) })
	}
	result.Lost = w.net.Lost()
	t.Logf("the network lost %d frames without being told to", result.Lost)
	if err := write(result); err != nil {
		t.Error(err)
	}
}

// pass runs the rows under the requests of one protocol.
func (w *world) pass(t *testing.T, protocol string, result *Result) {
	ctx := t.Context()
	if err := w.makeCalls(protocol); err != nil {
		t.Fatal(err)
	}
	if err := w.awaitSteady(ctx); err != nil {
		t.Fatal(err)
	}
	share := idle(5 * time.Second)
	result.Idle[protocol] = share
	t.Logf("everything runs; %.0f %% of the processors are idle under load", 100*share)
	for _, r := range rows() {
		t.Run(r.name, func(t *testing.T) {
			got, err := w.run(ctx, r)
			if err != nil {
				t.Fatal(err)
			}
			result.add(got)
			report(t, got)
		})
	}
}

func report(t *testing.T, r RowResult) {
	for _, c := range r.Calls {
		t.Log(c.Protocol, strings.TrimSpace(line("", c)), c.Sample)
		t.Log(" before", c.Before, "during", c.During, fmt.Sprintf("worst %.2f", c.Worst))
		if c.Kept != nil {
			t.Log("  kept:", strings.TrimSpace(line("", *c.Kept)), c.Kept.Sample)
		}
	}
	t.Logf("sessions: %+v; steady %.1f s after the end", r.Sessions, r.Steady)
	for _, b := range r.Broken {
		t.Error(b)
	}
}

// write writes the result as JSON and, when asked for a whole run, as the table of a Markdown file.
func write(r Result) error {
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	if path := os.Getenv("HANSE_MATRIX_JSON"); path != "" {
		if err := os.WriteFile(path, data, 0o644); err != nil {
			return err
		}
	}
	path := os.Getenv(writeVariable)
	if path == "" || !r.whole(len(rows())) {
		return nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if text, err = Replace(text, Table(r)); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return os.WriteFile(path, text, 0o644)
}

// idle measures which share of the processors' time is idle.
func idle(span time.Duration) float64 {
	idle0, all0 := processors()
	time.Sleep(span)
	idle1, all1 := processors()
	return (idle1 - idle0) / max(1, all1-all0)
}

// processors reads idle and total time from the first line of /proc/stat.
func processors() (idle, all float64) {
	data, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, 0
	}
	first, _, _ := strings.Cut(string(data), "\n")
	for i, field := range strings.Fields(first)[1:] {
		v, _ := strconv.ParseFloat(field, 64)
		all += v
		if i == 3 {
			idle = v
		}
	}
	return idle, all
}

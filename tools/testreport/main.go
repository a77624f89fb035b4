// Command testreport reads the output of "go test -json". It prints each package as it ends and those that are still running, and repeats the
// failures at the end. It appends skipped tests to the file that HANSE_SKIPS names.
package main

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"time"
)

// repeatedLines is the number of a failed test's last lines that are repeated at the end. Half of them hold the whole
// tail of one process's log, whose last line may be the reason for its exit.
const repeatedLines = 32

type report struct {
	out, skips io.Writer
	verbose    bool
	// slow is the duration from which a passed test gets a line.
	slow time.Duration

	// output has the lines of each running test and package.
	output   map[string][]string
	counts   map[string]int
	failures []string
}

func main() {
	r := &report{out: os.Stdout, skips: io.Discard, output: map[string][]string{}, counts: map[string]int{}}
	flag.BoolVar(&r.verbose, "v", false, "print all output")
	flag.DurationVar(&r.slow, "slow", 10*time.Second, "name the tests that take this long")
	flag.Parse()
	if path := os.Getenv("HANSE_SKIPS"); path != "" {
		var err error
		if r.skips, err = os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644); err != nil {
			fmt.Fprintln(os.Stderr, "testreport:", err)
			os.Exit(1)
		}
	}
	var mu sync.Mutex
	go func() {
		for range time.Tick(30 * time.Second) {
			mu.Lock()
			r.progress()
			mu.Unlock()
		}
	}()
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		mu.Lock()
		r.add(lines.Bytes())
		mu.Unlock()
	}
	mu.Lock()
	os.Exit(r.end())
}

func (r *report) add(line []byte) {
	var e struct {
		Action, Package, Test, Output string
		Elapsed                       float64
	}
	if json.Unmarshal(line, &e) != nil {
		fmt.Fprintf(r.out, "%s\n", line)
		return
	}
	name := strings.TrimSpace(strings.TrimPrefix(e.Package, "github.com/hanse-mesh/hanse/") + " " + e.Test)
	switch e.Action {
	case "start", "run":
		r.output[name] = nil
	case "build-output":
		r.failures = append(r.failures, e.Output)
	case "output":
		if r.verbose {
			fmt.Fprint(r.out, e.Output)
		}
		if !strings.HasPrefix(e.Output, "=== ") && !strings.HasPrefix(strings.TrimSpace(e.Output), "--- SKIP") {
			r.output[name] = append(r.output[name], e.Output)
		}
	case "fail":
		// A panic or timeout ends a package without a result for its tests.
		for _, test := range slices.Sorted(maps.Keys(r.output)) {
			if strings.HasPrefix(test, name+" ") && len(r.output[test]) > 0 {
				r.fail(test)
			}
		}
		r.fail(name)
	case "skip":
		if e.Test != "" {
			fmt.Fprintf(r.skips, "%s: %s\n", name, strings.Join(strings.Fields(strings.Join(r.output[name], "")), " "))
		}
		delete(r.output, name)
	case "pass":
		if !r.verbose && (e.Test == "" || e.Elapsed >= r.slow.Seconds()) {
			fmt.Fprintf(r.out, "ok %6.1fs %s\n", e.Elapsed, name)
		}
		delete(r.output, name)
	}
	if e.Test != "" {
		r.counts[e.Action]++
	}
}

func (r *report) fail(name string) {
	lines := r.output[name]
	if delete(r.output, name); !r.verbose {
		fmt.Fprintf(r.out, "FAIL %s\n%s", name, strings.Join(lines, ""))
	}
	// The cause precedes the stacks of a panic, and the logs of processes ("--- NAME.log").
	if i := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, "panic: ") || strings.HasSuffix(l, ".log\n") }); i >= 0 {
		lines = lines[:min(len(lines), i+repeatedLines/2)]
	}
	r.failures = append(append(r.failures, "FAIL "+name+"\n"), lines[max(0, len(lines)-repeatedLines):]...)
}

func (r *report) progress() {
	packages := slices.DeleteFunc(slices.Sorted(maps.Keys(r.output)), func(name string) bool { return strings.Contains(name, " ") })
	if !r.verbose {
		fmt.Fprintf(r.out, "... %d passed, %d failed; running %v\n", r.counts["pass"], r.counts["fail"], packages)
	}
}

// end prints the totals and returns the exit code. A run without tests fails, because a renamed test would otherwise vanish from CI unnoticed.
func (r *report) end() int {
	fmt.Fprintf(r.out, "%d passed, %d failed, %d skipped\n", r.counts["pass"], r.counts["fail"], r.counts["skip"])
	if r.counts["run"] == 0 {
		r.failures = append(r.failures, "FAIL no test has run\n")
	}
	if !slices.ContainsFunc(r.failures, func(line string) bool { return strings.HasPrefix(line, "FAIL ") }) {
		return 0
	}
	fmt.Fprint(r.out, "Failures:\n", strings.Join(r.failures, ""))
	return 1
}

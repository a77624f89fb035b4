// Command demo owns the story that "make demo" tells: three regions on one machine, as real processes with real Envoys, that call each
// other by name, lose workloads, a region and their whole control plane, and go on. It uses hanse as its users do: by its command
// line, its configuration and its tokens.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/hanse-mesh/hanse/deploy/sample"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

func main() {
	if suite.IsApp() {
		if err := sample.Run(context.Background(), os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, "demo app:", err)
			os.Exit(1)
		}
		return
	}
	var o options
	flag.StringVar(&o.hanse, "hanse", "bin/hanse", "the hanse binary")
	flag.StringVar(&o.envoy, "envoy", "", "the Envoy binary (default: HANSE_ENVOY)")
	flag.BoolVar(&o.keep, "keep", false, "leave everything running after the last step, until Ctrl-C")
	flag.BoolVar(&o.dev, "dev", false, "instead of the story, keep three regions running, and replace their processes whenever the hanse binary is built anew")
	flag.BoolVar(&o.bench, "bench", false, "instead of the story, measure how fast a change travels between regions")
	flag.IntVar(&o.changes, "changes", 500, "how many changes each part of -bench makes")
	flag.StringVar(&o.dir, "dir", "", "folder for data and logs (default: a new one under the temporary folder)")
	flag.Usage = func() {
		fmt.Fprint(flag.CommandLine.Output(), `Starts three regions on this machine, and injects faults under load.
Exit codes: 0 all passed, 1 something failed, 2 wrong usage, 75 this machine is too busy to tell.

`)
		flag.PrintDefaults()
	}
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	code := run(ctx, o)
	stop()
	os.Exit(code)
}

// options are the command line's.
type options struct {
	hanse, envoy, dir string
	keep, dev, bench  bool
	changes           int
}

// run returns the exit code. The last line that it prints is the score.
func run(ctx context.Context, o options) int {
	w, err := prepare(o.hanse, o.envoy, o.dir)
	if err != nil {
		fmt.Fprintln(os.Stderr, "demo:", err)
		return 1
	}
	s := &story{world: w, began: time.Now(), interrupted: ctx.Done(), machine: measureMachine()}
	go s.machine.watch(ctx)
	interrupted := !s.play(ctx, o)
	if interrupted {
		fmt.Println("\ninterrupted: ending all processes")
	}
	s.cleanUp(ctx)
	fmt.Println(s.score())
	if interrupted {
		return 1
	}
	return s.exitCode()
}

// play does what the options say, and reports false when it was interrupted. Where everything is left running, Ctrl-C is how that is meant to end.
func (s *story) play(ctx context.Context, o options) bool {
	switch {
	case o.dev:
		return s.develop(ctx)
	case o.bench:
		s.benchmark(ctx, o.changes)
	default:
		s.introduce()
		s.tell(ctx)
	}
	if ctx.Err() != nil {
		return false
	}
	if o.keep {
		s.lookAround(ctx)
		<-ctx.Done()
	}
	return true
}

func prepare(hanse, envoy, dir string) (*world, error) {
	_, err := os.Stat(hanse)
	if err != nil {
		return nil, fmt.Errorf("no hanse binary: run make build: %w", err)
	}
	if envoy == "" {
		envoy = os.Getenv("HANSE_ENVOY")
	}
	if envoy == "" {
		return nil, fmt.Errorf("no Envoy: run this by make demo, or give -envoy PATH")
	}
	if dir == "" {
		// A short path: Unix sockets live below it, and their paths are limited to 107 bytes.
		if dir, err = os.MkdirTemp("", "hanse-demo-"); err != nil {
			return nil, err
		}
	}
	return newWorld(hanse, envoy, dir)
}

// cleanUp ends all processes, and removes data and logs unless something failed.
func (s *story) cleanUp(ctx context.Context) {
	forced := s.Processes.Close()
	if left := fleet.Descendants(os.Getpid()); len(left) > 0 {
		fmt.Printf("  processes left behind: %v\n", left)
		s.failed++
	}
	if forced > 0 && ctx.Err() == nil {
		fmt.Printf("  (%d processes had to be killed at the end)\n", forced)
	}
	if s.failed+s.unclear > 0 {
		fmt.Printf("  logs are in %s\n", s.Logs())
		return
	}
	_ = os.RemoveAll(s.Dir)
}

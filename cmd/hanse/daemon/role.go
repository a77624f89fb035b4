// Package daemon owns what roles and commands have in common on the command line: flags that are variables and keys of a file, too, addresses to
// listen on and to be reached at, and how a role runs until it is told to stop.
package daemon

import (
	"context"
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/internal/connect"
)

// Run checks a role's flags and runs the role until it fails or the command's context is cancelled.
func Run(cmd *cobra.Command, validate func() error, log LogOptions, role func(context.Context, *slog.Logger) error) error {
	if err := validate(); err != nil {
		return err
	}
	logger, err := log.logger()
	if err != nil {
		return err
	}
	// The variable may be meant for other programs, so it must not keep a role from starting.
	if err := connect.CheckEnvironment(); err != nil {
		logger.Error("no HTTP proxy is used", "error", err)
	}
	abortOnCrash()
	return runUntilCancelled(cmd.Context(), func(ctx context.Context) error { return role(ctx, logger) })
}

// runUntilCancelled runs a role. After ctx is cancelled it returns nil, whatever error the role was stopped with.
func runUntilCancelled(ctx context.Context, role func(context.Context) error) error {
	if err := role(ctx); ctx.Err() == nil {
		return err
	}
	return nil
}

// garbageShare is the GOGC value of roles beside workloads: the garbage collector runs when the heap has grown by so many percent.
const garbageShare = 50

// SpareMemory makes the garbage collector run earlier than Go's default of 100 %, for roles that share a machine with users' workloads. It costs a
// few percent of the role's processor time. GOGC in the environment wins.
func SpareMemory() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(garbageShare)
	}
}

// UseOneCore limits Go's scheduler to one thread, for a role that mostly waits. With more, each timer also wakes an idle one to look for work. GOMAXPROCS in the
// environment wins.
func UseOneCore() {
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(1)
	}
}

// PaceCollector lets a small heap grow by garbage bytes between collections, but at most to four times its size; a larger one doubles, as by default. With
// the default, a node under writes spends a sixth of its CPU time collecting. It runs again after each collection. GOGC in the environment wins.
func PaceCollector(garbage uint64) { pace{garbage, 100, 300}.keep() }

// SpareMemoryAtScale is SpareMemory for a role whose heap grows with its clients. Garbage leaves holes between their objects, which cannot be returned to the
// system, so a large heap may grow by only a quarter between collections.
func SpareMemoryAtScale() { pace{16 << 20, 25, garbageShare}.keep() }

// pace is the number of bytes by which the heap may grow between collections, within two percentages of its live size.
type pace struct{ garbage, least, most uint64 }

func (p pace) percent(live uint64) int { return int(min(p.most, max(p.least, 100*p.garbage/(1+live)))) }

// keep sets the pace now and after each collection.
func (p pace) keep() {
	if os.Getenv("GOGC") == "" {
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(live)
		debug.SetGCPercent(p.percent(live[0].Value.Uint64()))
		runtime.AddCleanup(new(*byte), pace.keep, p)
	}
}

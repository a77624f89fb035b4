package agent

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/process"
)

// leastRoom is the free space below which an agent's disk counts as full: every file is replaced by writing a second one.
const leastRoom = 16 << 20

// diskProblems reports a full or read-only disk before a write has failed, which in a quiet site may be the next
// enrolment.
func (e *environment) diskProblems() []model.SiteProblem {
	text := "the disk with its agent's data directory is full or nearly full"
	if err := unix.Access(e.opts.DataDir, unix.W_OK); err != nil {
		text = "its agent's data directory is not writable: " + err.Error()
	} else if !process.RoomFor(e.opts.DataDir).Below(leastRoom) {
		return nil
	}
	return []model.SiteProblem{e.clusterProblem(model.ProblemDiskFailing, text)}
}

// damageInterval is the interval at which the store is checked for damage.
const damageInterval = 2 * time.Second

// watchFiles reports damaged files. It is a loop of its own, so that the site's status never waits for the disk.
func (e *environment) watchFiles(ctx context.Context) error {
	to := e.known.Source("files", model.SiteProblem{})
	for {
		to.Set(e.damageProblems())
		if err := clock.Sleep(ctx, e.clock, damageInterval); err != nil {
			return err
		}
	}
}

func (e *environment) damageProblems() []model.SiteProblem {
	const place = "in its active agent's data directory, "
	var out []model.SiteProblem
	if err := e.files.Damage(^store.Cache).Err(); err != nil {
		out = append(out, e.clusterProblem(model.ProblemFilesDamaged, place+err.Error()))
	}
	if err := e.files.Damage(store.Cache).Err(); err != nil {
		const effect = "; the agent can start without that, and does not copy it until it has written it again"
		out = append(out, e.clusterProblem(model.ProblemStoredFile, place+err.Error()+effect))
	}
	return out
}

// withRestoreAdvice adds the remedy to the error of an agent whose identity is damaged.
func withRestoreAdvice(err error, files *store.Store) error {
	if err == nil || !files.Has(store.MemberFile) {
		return err
	}
	damage := cmp.Or(files.Damage(store.Identity).Err(), files.Require(store.AgentKeyFile, store.AgentChainFile))
	if damage == nil {
		return err
	}
	return fmt.Errorf("%w; %w: restore that from a backup", err, damage)
}

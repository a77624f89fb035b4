package agent

import (
	"golang.org/x/sys/unix"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/process"
)

// leastRoom is the free space below which an agent's disk counts as full: every file is replaced by writing a second one.
const leastRoom = 16 << 20

// diskProblems reports a full or read-only disk before a write has failed, which in a quiet site may be the next enrolment.
func (a *agentParts) diskProblems() []model.SiteProblem {
	text := "the disk with its agent's data directory is full or nearly full"
	if err := unix.Access(a.opts.DataDir, unix.W_OK); err != nil {
		text = "its agent's data directory is not writable: " + err.Error()
	} else if !process.RoomFor(a.opts.DataDir).Below(leastRoom) {
		return nil
	}
	return []model.SiteProblem{{Code: model.ProblemDiskFailing, Subject: model.ClusterSubject(a.member.Cluster), Text: text}}
}

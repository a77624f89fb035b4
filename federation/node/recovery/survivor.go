package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/backup"
	"github.com/hanse-mesh/hanse/federation/consensus"
	"github.com/hanse-mesh/hanse/federation/node"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/trust/bundle"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// Options are the settings of a recovery.
type Options struct {
	// Name, if set, must be that of the node in DataDir.
	DataDir, Name string
	// FromCopy says that DataDir was restored from a copy.
	DryRun, FromCopy bool
	node.Access
	Clock clock.Clock
}

// Survivor is a stopped node from which the federation is recovered: Open, Check, Recover, and Close.
type Survivor struct {
	Options
	Others Others
	Report Report

	own node.Identity
	// copied is the directory of a dry run's copy; empty without one.
	copied string
	log    *consensus.Survivor
	self   model.Node
}

// The values of Report.Action.
const (
	Recovered = "recovered"
	// Unchanged means that the node is the only one already.
	Unchanged = "unchanged"
	// Tried is the result of a dry run.
	Tried = "none"
)

// Report is the output of "server recover".
type Report struct {
	Node       string `json:"node"`
	Federation string `json:"federation"`
	// Role is the node's before the recovery.
	Role string `json:"role"`
	// Term and Index are those of the last entry on this disk, LastEntryAt its time.
	Term        uint64    `json:"term"`
	Index       uint64    `json:"index"`
	LastEntryAt time.Time `json:"lastEntryAt,omitzero"`
	Clusters    []string  `json:"clusters"`
	Policies    int       `json:"policies"`
	// Removed are the nodes that must join anew.
	Removed []LostNode `json:"removed"`
	// Access is everything in the node's state that lets somebody in.
	Access []backup.Grant `json:"access"`
	Action string         `json:"action"`
	DryRun bool           `json:"dryRun"`
}

// Open reads the node's state into a report.
func Open(o Options) (*Survivor, error) {
	s := &Survivor{Options: o}
	err := s.open()
	if err == nil {
		err = s.describe()
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

var errNoCopy = errors.New("copy the log for the dry run (set TMPDIR to use another directory)")

// open locks the node's folder and reads its log; in a dry run, that of a copy.
func (s *Survivor) open() error {
	if _, err := os.Stat(filepath.Join(s.DataDir, node.NodeFile)); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("--data-dir %s contains no federation node: specify the data directory of a surviving node (is its volume mounted?)", s.DataDir)
	}
	if err := process.OpenDataDir(s.DataDir); err != nil {
		return err
	}
	var err error
	if s.own, err = node.ReadIdentity(s.DataDir); err == nil && s.Name != "" {
		s.own, err = node.LoadIdentity(s.DataDir, s.Name)
	}
	if err != nil {
		return err
	}
	if err := node.CheckKey(s.DataDir); err != nil {
		return fmt.Errorf("nothing has changed, because this node could not start: %w. Recover another node", err)
	}
	dir := s.DataDir
	if s.DryRun {
		if s.copied, err = os.MkdirTemp("", "hanse-recover-"); err != nil {
			return fmt.Errorf("%w: %w", errNoCopy, err)
		}
		dir = s.copied
		if err := copyLog(dir, s.DataDir); err != nil {
			return fmt.Errorf("%w: %w", errNoCopy, err)
		}
	}
	s.log, err = consensus.OpenSurvivor(consensus.StoppedNode{
		Dir: filepath.Join(dir, node.RaftFolder), Mark: filepath.Join(dir, node.MarkFile), Name: s.own.Name, Federation: s.own.Federation,
		BundleRule: bundle.Accept, Logger: slog.New(slog.DiscardHandler),
	})
	return err
}

// Close releases the log, and removes the copy of a dry run.
func (s *Survivor) Close() error {
	var errs []error
	if s.log != nil {
		errs = append(errs, s.log.Close())
	}
	if s.copied != "" {
		errs = append(errs, os.RemoveAll(s.copied))
	}
	return errors.Join(errs...)
}

// describe fills the report with what the log holds.
func (s *Survivor) describe() error {
	held := s.log.Held()
	v := held.View
	self, known := v.Nodes[s.own.Name]
	if !known {
		return fmt.Errorf("node %s is not a member according to its own log: it was removed from the federation, or has not received its state yet. Recover another node", s.own.Name)
	}
	s.self = self
	s.Report = Report{
		Node: self.Name, Federation: v.Federation, Role: self.Role(), Term: held.Term, Index: held.Index, LastEntryAt: held.At.UTC(),
		Clusters: []string{}, DryRun: s.DryRun,
	}
	if held.At.IsZero() {
		s.Report.LastEntryAt = time.Time{}
	}
	for _, c := range v.ClusterList() {
		s.Report.Clusters = append(s.Report.Clusters, string(c.Name))
	}
	for _, k := range policy.Kinds() {
		s.Report.Policies += len(v.Names(string(k)))
	}
	rest := slices.DeleteFunc(v.NodeList(), func(n model.Node) bool { return n.Name == self.Name })
	// A node that has not got its vote is no part of a quorum.
	votes := func(name string) bool {
		return slices.ContainsFunc(held.Peers, func(p consensus.Peer) bool { return p.Name == name && p.Voter })
	}
	s.Others = newOthers(rest, s.own.GroupAt(s.log.Covered()), advice{
		elsewhere: fmt.Sprintf("join node %s as a new node ('hanse token create node', then an empty --data-dir and --join TOKEN), and keep its old directory, "+
			"which may hold changes that the recovered node lacks", self.Name),
		whole: fmt.Sprintf("start this node as before or, if its disk is damaged, remove it ('hanse node remove %s') and join it as a new node", self.Name),
		unled: "start this node as before",
	})
	// A copy has forgotten what it acknowledged, and so is no part of a majority that could simply be started.
	if votes(self.Name) && !s.FromCopy {
		s.Others.self = self.Name
	}
	for i, n := range s.Others.Lost {
		s.Others.Lost[i].pending = !votes(n.Name)
	}
	s.Report.Removed = s.Others.Lost
	// Only a node that is alone is known to have every change.
	complete := !s.FromCopy && len(rest) == 0 && !self.Replica && len(held.Peers) == 1
	if complete && len(s.Revoke) == 0 {
		s.Report.Action = Unchanged
	}
	var err error
	s.Report.Access, err = Grants(v, s.Access, !complete)
	return err
}

// Check fails if the federation needs no recovery. It asks the other nodes with a new certificate, because that on the disk may have expired.
func (s *Survivor) Check(ctx context.Context, progress io.Writer) error {
	issuing, err := node.OpenIssuing(s.DataDir)
	if err != nil {
		return err
	}
	source := identity.NewSource(s.Clock)
	if err := source.Recall(filepath.Join(s.DataDir, node.AuthoritiesFile)); err != nil {
		return err
	}
	dial, err := Dialer(issuing.Authority(), s.own.Federation, s.own.Name, source)
	if err != nil {
		return err
	}
	return s.Others.ask(ctx, progress, asking{self: s.own.Name, root: s.log.Held().View.Root, dial: dial})
}

// Recover writes down which Raft group begins, and then changes the log. In a dry run, the log is a copy.
func (s *Survivor) Recover() error {
	next := s.own
	next.Group = s.own.GroupAt(s.log.Covered())
	now := time.Now()
	first := state.AfterLoss(s.log.Held().Index, now)
	next.Recovery = &node.Recovery{Group: node.NewGroup(state.Generation(first), now), Index: first}
	if !s.DryRun {
		if err := node.SaveIdentity(s.DataDir, next); err != nil {
			return fmt.Errorf("nothing has changed: %w", err)
		}
	}
	actor := model.Actor{Name: operatorAt(s.own.Name), Credential: "hanse server recover"}
	err := s.log.Recover(s.self.RaftAddress, first, func(v *state.View, index uint64) (*state.View, error) {
		return v.Recovered(s.own.Name, index, now, actor, backup.Revoked(s.Report.Access)...)
	})
	s.Report.Action = Recovered
	if s.DryRun {
		s.Report.Action = Tried
	}
	return err
}

// operatorAt names, for the audit log, who runs a command on a node's machine.
func operatorAt(node string) string {
	name := "unknown"
	if u, err := user.Current(); err == nil {
		name = u.Username
	}
	return name + "@" + node
}

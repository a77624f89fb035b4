package recovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/backup"
	"github.com/hanse-mesh/hanse/federation/consensus"
	"github.com/hanse-mesh/hanse/federation/node"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// FirstNode is the new first node of a federation whose nodes are all lost: NewFirstNode, Check, and Make.
type FirstNode struct {
	// Former are the nodes in the backup. Check sets it.
	Former Others
	Access []backup.Grant

	dir     string
	own     model.Node
	issuing *ca.Authority
	backup  backup.Backup
}

// Refounded is the output of a restore that makes a first node. In a dry run it has no tokens.
type Refounded struct {
	Federation  string        `json:"federation"`
	SavedAt     time.Time     `json:"savedAt"`
	Counts      backup.Counts `json:"counts"`
	Address     string        `json:"address"`
	RESTAddress string        `json:"restAddress"`
	NodeTokens  []string      `json:"nodeTokens"`
	// Removed are the former nodes.
	Removed []LostNode `json:"removed"`
	// Access is everything in the backup that lets somebody in.
	Access []backup.Grant `json:"access"`
	DryRun bool           `json:"dryRun"`
}

// NewFirstNode checks the root key, the data directory and the grants to revoke. It writes nothing.
func NewFirstNode(
	dir string, own model.Node, b backup.Backup, rootKeyFile string, choice node.Access,
) (*FirstNode, error) {
	root, err := node.RootKeyFor(&b, rootKeyFile)
	if err != nil {
		return nil, err
	}
	issuing, err := node.NewIssuingCA(own.Name, root.Authority, time.Now())
	if err != nil {
		return nil, err
	}
	return newFirstNode(dir, own, b, issuing, choice)
}

func newFirstNode(
	dir string, own model.Node, b backup.Backup, issuing *ca.Authority, choice node.Access,
) (*FirstNode, error) {
	if err := emptyFolder(dir); err != nil {
		return nil, err
	}
	access, err := Grants(b.View, choice, true)
	return &FirstNode{Access: access, dir: dir, own: own, issuing: issuing, backup: b}, err
}

// Check asks the nodes that the backup knows, by a certificate that the root makes for the occasion, and refuses if the federation lives.
func (f *FirstNode) Check(ctx context.Context, progress io.Writer, c clock.Clock) error {
	const restoreInto = "restore into it, without --root-key-file"
	f.Former = newOthers(f.backup.View.NodeList(), node.NewGroup(state.Generation(f.backup.Index), time.Now()), advice{
		elsewhere: "to make this machine a node, join it to that federation ('hanse token create node'); to restore the backup into it, omit --root-key-file",
		whole:     restoreInto,
		unled:     "check their logs for why they have no leader, then " + restoreInto,
	})
	dial, err := Dialer(f.issuing, f.backup.Federation, f.own.Name, identity.NewSource(c))
	if err != nil {
		return err
	}
	return f.Former.ask(ctx, progress, asking{self: f.own.Name, root: f.issuing.Root(), dial: dial})
}

// Make writes the node into its empty data directory, unless this is a dry run. If it fails, the directory is empty
// again.
func (f *FirstNode) Make(now time.Time, dryRun bool) (Refounded, error) {
	texts, kept, err := node.NewFirstTokens(f.backup.Federation, f.issuing.Root(), f.own, now)
	if err != nil {
		return Refounded{}, err
	}
	made, err := f.makeWith(kept, now, dryRun)
	if !dryRun {
		made.NodeTokens = texts
	}
	return made, err
}

// makeWith is Make with the given tokens for further nodes.
func (f *FirstNode) makeWith(kept []node.FoundingToken, now time.Time, dryRun bool) (Refounded, error) {
	b := f.backup
	made := Refounded{
		Federation: b.Federation, SavedAt: b.SavedAt, Counts: b.Counts, Address: f.own.GRPCAddress, RESTAddress: f.own.RESTAddress,
		NodeTokens: []string{}, Removed: f.Former.Lost, Access: f.Access, DryRun: dryRun,
	}
	var tokens []model.Token
	for _, t := range kept {
		tokens = append(tokens, t.Model())
	}
	v, err := b.View.Refound(f.own, tokens, model.Actor{Name: operatorAt(f.own.Name), Credential: "root key"}, now, backup.Revoked(f.Access)...)
	if err != nil || dryRun {
		return made, err
	}
	return made, f.write(f.dir, v, now)
}

func (f *FirstNode) write(dir string, v *state.View, now time.Time) error {
	if err := process.OpenDataDir(dir); err != nil {
		return err
	}
	// Another command may have made a node there while the operator was asked.
	if err := emptyFolder(dir); err != nil {
		return err
	}
	err := plant(dir, f.own, v)
	if err == nil {
		err = foundAgain(dir, v, f.own, f.issuing, now)
	}
	if err != nil {
		err = errors.Join(err, node.ClearDir(dir))
	}
	return err
}

// foundAgain makes the node's identity, in a Raft group of its own: lost nodes that come back are no members of it.
func foundAgain(dir string, v *state.View, own model.Node, issuing *ca.Authority, now time.Time) error {
	id, err := node.FoundWith(dir, own, issuing, now)
	if err != nil {
		return err
	}
	id.Group = node.NewGroup(state.Generation(v.Index), now)
	return node.SaveIdentity(dir, id)
}

func plant(dir string, own model.Node, v *state.View) error {
	return consensus.Plant(consensus.Seed{
		Dir: filepath.Join(dir, node.RaftFolder), Mark: filepath.Join(dir, node.MarkFile), Name: own.Name, Address: own.RaftAddress, State: v,
		Logger: slog.New(slog.DiscardHandler), Now: time.Now,
	})
}

// emptyFolder refuses a folder that holds anything: the data of a node or an agent, or what an interrupted restore has left.
func emptyFolder(dir string) error {
	held, err := node.DirContent(dir)
	if slices.Contains(held, node.NodeFile) {
		return fmt.Errorf("--data-dir %s is not empty: it belongs to a node. If that node has lost quorum, 'hanse server recover' loses less data than a backup. To restore "+
			"into a running federation, omit --root-key-file. Otherwise choose an empty directory", dir)
	}
	if err == nil && len(held) > 0 {
		err = fmt.Errorf("--data-dir %s is not empty (%s): choose an empty directory, or empty it if an earlier restore was interrupted. To restore into a running federation, omit --root-key-file", dir, model.Few(held, 3))
	}
	return err
}

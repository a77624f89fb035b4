package recovery

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/x509"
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

	dir    string
	own    model.Node
	root   *ca.Authority
	backup backup.Backup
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
func NewFirstNode(dir string, own model.Node, b backup.Backup, rootKeyFile string, revoke []string) (f *FirstNode, err error) {
	f = &FirstNode{dir: dir, own: own, backup: b}
	if f.root, err = RootOf(rootKeyFile, &f.backup); err != nil {
		return nil, err
	}
	if err := emptyFolder(dir); err != nil {
		return nil, err
	}
	f.Access, err = Grants(f.backup.View, revoke, true)
	return f, err
}

// Check asks the nodes that the backup knows, by a certificate that the root makes for the occasion, and refuses if the federation lives.
func (f *FirstNode) Check(ctx context.Context, progress io.Writer, c clock.Clock) error {
	const restoreInto = "restore into it, without --root-key-file"
	f.Former = newOthers(f.backup.View.NodeList(), node.NewGroup(state.Generation(f.backup.Index), time.Now()), advice{
		elsewhere: "to make this machine a node, join it to that federation ('hanse token create node'); to restore the backup into it, omit --root-key-file",
		whole:     restoreInto,
		unled:     "check their logs for why they have no leader, then " + restoreInto,
	})
	// Nodes believe a CA that the root has certified lately, but no certificate of the root itself.
	issuing, err := f.root.Subordinate(time.Hour, time.Now())
	if err != nil {
		return err
	}
	dial, err := Dialer(issuing, f.backup.Federation, f.own.Name, identity.NewSource(c))
	if err != nil {
		return err
	}
	return f.Former.ask(ctx, progress, asking{self: f.own.Name, root: f.root.Root(), dial: dial})
}

// RootOf reads the root key, which must be that of the backup's federation. If the root has replaced that of the backup since, the backup comes under it.
func RootOf(path string, b *backup.Backup) (*ca.Authority, error) {
	root, err := node.ReadRootKey(path)
	if err != nil {
		return nil, fmt.Errorf("--root-key-file: %w", err)
	}
	is := func(der []byte) func([]byte) bool { return func(other []byte) bool { return bytes.Equal(der, other) } }
	switch {
	case bytes.Equal(root.Root(), b.Root):
	case slices.ContainsFunc(root.Replaced, is(b.Root)):
		if b.View, err = b.View.Under(root.Roots()); err != nil {
			return nil, fmt.Errorf("--root-key-file %s: %w", path, err)
		}
	case slices.ContainsFunc(b.View.FormerRoots, is(root.Root())):
		return nil, fmt.Errorf("--root-key-file %s contains the key of a root that was replaced before the backup was taken: use the file that 'hanse ca renew --new-root-key-file' wrote", path)
	default:
		return nil, fmt.Errorf("--root-key-file %s does not match the backup, which needs the root key of federation %s whose certificate%s has SHA-256 %x. That key was "+
			"written by 'hanse server init' or 'hanse ca renew --new-root-key-file'", path, b.Federation, madeAt(b.Root), sha256.Sum256(b.Root))
	}
	return root.Authority, nil
}

// madeAt returns a certificate's date for a message; empty if it cannot be parsed.
func madeAt(der []byte) string {
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return ""
	}
	return " of " + c.NotBefore.Add(ca.Skew).UTC().Format(time.DateOnly)
}

// Make writes the node into its empty data directory, unless this is a dry run. If it fails, the directory is empty again.
func (f *FirstNode) Make(now time.Time, dryRun bool) (Refounded, error) {
	b := f.backup
	made := Refounded{
		Federation: b.Federation, SavedAt: b.SavedAt, Counts: b.Counts, Address: f.own.GRPCAddress, RESTAddress: f.own.RESTAddress,
		NodeTokens: []string{}, Removed: f.Former.Lost, Access: f.Access, DryRun: dryRun,
	}
	texts, kept, err := node.NewFirstTokens(b.Federation, f.root.Root(), f.own, now)
	if err != nil {
		return made, err
	}
	var tokens []model.Token
	for _, t := range kept {
		tokens = append(tokens, t.Model())
	}
	v, err := b.View.Refound(f.own, tokens, model.Actor{Name: operatorAt(f.own.Name), Credential: "root key"}, now, backup.Revoked(f.Access)...)
	if err != nil || dryRun {
		return made, err
	}
	made.NodeTokens = texts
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
		err = foundAgain(dir, v, f.own, f.root, node.NewGroup(state.Generation(v.Index), now), now)
	}
	if err != nil {
		err = errors.Join(err, node.ClearDir(dir))
	}
	return err
}

// foundAgain makes the node's identity, in a Raft group of its own: lost nodes that come back are no members of it.
func foundAgain(dir string, v *state.View, own model.Node, root *ca.Authority, group node.Group, now time.Time) error {
	if err := node.Found(dir, v.Federation, own, root, now); err != nil {
		return err
	}
	id, err := node.LoadIdentity(dir, own.Name)
	if err != nil {
		return err
	}
	id.Group, id.SharedPort = group, node.SharesPorts(v.CommandVersion())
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

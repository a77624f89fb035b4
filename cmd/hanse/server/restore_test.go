package server

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/federation/backup"
	"github.com/hanse-mesh/hanse/federation/node"
	"github.com/hanse-mesh/hanse/federation/node/recovery"
	"github.com/hanse-mesh/hanse/federation/server"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/internal/endpoint"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/freeport"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/process/processtest"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/rpc"
)

// lostFederation returns a backup of a federation, and the file of its root key. Its node was at the address.
func lostFederation(t *testing.T, address string) (backup.Backup, string) {
	t.Helper()
	root, err := ca.NewRoot(ca.RootOptions{TrustDomain: "example.org", Now: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "root.key")
	text := append(fixture.KeyPEM(root.Signer()), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Root()})...)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	s := state.New(nil)
	r := s.Apply(1, state.Entry{Version: 1, At: time.Now(), Command: state.InitFederation{
		Name: "example.org", Root: root.Root(),
		Node: model.Node{
			Name: "old", GRPCAddress: address, RaftAddress: "old:2", CommandMax: model.CurrentVersion,
		},
		OperatorToken: model.Token{ID: "op", Kind: model.TokenOperator, SecretHash: make([]byte, 32)},
	}})
	if r.Err != nil {
		t.Fatal(r.Err)
	}
	var file bytes.Buffer
	if _, err := backup.Write(&file, s.View(), backup.Origin{Node: "old", At: time.Now()}); err != nil {
		t.Fatal(err)
	}
	b, err := backup.Read(&file)
	if err != nil {
		t.Fatal(err)
	}
	return b, path
}

func optionsIn(dir string) server.Options {
	local := func(port string) endpoint.Endpoint { return endpoint.Endpoint{Listen: "127.0.0.1:" + port} }
	return server.Options{
		DataDir: dir, Name: "new", Region: "eu", GRPC: local("7700"), REST: local("7701"), Raft: local("7702"),
		Gossip: local("7703"),
	}
}

// refound makes a new first node as Run does, without asking anybody.
func refound(opts server.Options, key string, b backup.Backup, now time.Time) (recovery.Refounded, error) {
	own, err := opts.Node()
	if err != nil {
		return recovery.Refounded{}, err
	}
	first, err := recovery.NewFirstNode(opts.DataDir, own, b, key, node.Access{})
	if err != nil {
		return recovery.Refounded{}, err
	}
	return first.Make(now, false)
}

// formerNode answers what a node of the federation with a root says, until stop is called.
func formerNode(t *testing.T, l net.Listener, rootKey string, says *hansev1.GetProgressResponse) (stop func()) {
	t.Helper()
	root, err := node.ReadRootKey(rootKey)
	if err != nil {
		t.Fatal(err)
	}
	issuing, err := root.Successor(time.Hour, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	source := identity.NewSource(command.MachineClock())
	if _, err := recovery.Dialer(issuing, "example.org", "old", source); err != nil {
		t.Fatal(err)
	}
	s := rpc.NewServer(source.ServerTLS(identity.ServerOptions{RequireClient: true}), rpc.Members, func(r grpc.ServiceRegistrar) {
		hansev1.RegisterNodeServiceServer(r, toldProgress{says: says})
	})
	stop = fixture.Start(context.Background(), t, func(ctx context.Context) error { return s.Serve(ctx, l) })
	return stop
}

type toldProgress struct {
	hansev1.UnimplementedNodeServiceServer
	says *hansev1.GetProgressResponse
}

func (p toldProgress) GetProgress(context.Context, *hansev1.GetProgressRequest) (*hansev1.GetProgressResponse, error) {
	return p.says, nil
}

// A backup makes no second federation while the first one lives. A dry run says the same, and changes nothing.
func TestAFederationThatLivesIsNotFoundedAgain(t *testing.T) {
	for name, c := range map[string]struct {
		answers *hansev1.GetProgressResponse
		says    string
	}{
		"it has a leader":               {&hansev1.GetProgressResponse{Leader: "old"}, "still has a quorum"},
		"its majority is there":         {&hansev1.GetProgressResponse{}, "a quorum is still available"},
		"it was recovered since":        {&hansev1.GetProgressResponse{Group: "1-5-x"}, "was already recovered on node old"},
		"nobody listens at its address": {nil, ""},
	} {
		t.Run(name, func(t *testing.T) {
			l := fixture.ListenAt(t, "tcp", freeport.Address())
			b, key := lostFederation(t, l.Addr().String())
			if c.answers == nil {
				_ = l.Close()
			} else {
				formerNode(t, l, key, c.answers)
			}
			dir := filepath.Join(t.TempDir(), "new")
			for _, dryRun := range []bool{true, false} {
				var r Refounding
				cmd := &cobra.Command{}
				r.Bind(cmd)
				cmd.SetContext(t.Context())
				cmd.SetOut(io.Discard)
				cmd.SetErr(io.Discard)
				own := optionsIn(dir)
				own.Backups, own.SnapshotEntries, own.Limits = r.opts.Backups, r.opts.SnapshotEntries, r.opts.Limits
				r.opts.Options, r.rootKey, r.consent.othersGone = own, key, true
				err := r.Run(cmd, output.Output{Format: output.FormatTable}, b, dryRun, true, nil)
				if (err != nil) != (c.says != "") || err != nil && !strings.Contains(err.Error(), c.says) {
					t.Errorf("dry run %t: %v", dryRun, err)
				}
				if _, err := node.LoadIdentity(dir, "new"); (err == nil) != (c.says == "" && !dryRun) {
					t.Errorf("dry run %t: there is a node: %t", dryRun, err == nil)
				}
			}
			if c.says == "" {
				process.UnlockDataDir()
			}
		})
	}
}

func TestANewFirstNodeIsWhole(t *testing.T) {
	b, key := lostFederation(t, "old:1")
	dir := filepath.Join(t.TempDir(), "new")
	made, err := refound(optionsIn(dir), key, b, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	defer process.UnlockDataDir()
	own, err := node.LoadIdentity(dir, "new")
	if err != nil || own.Federation != "example.org" || len(made.NodeTokens) != node.FirstTokens {
		t.Errorf("%+v, %+v: %v", own, made, err)
	}
	if issuing, err := node.OpenIssuing(dir); err != nil || !bytes.Equal(issuing.Authority().Root(), b.Root) {
		t.Errorf("its issuing CA is not certified by the root: %v", err)
	}
}

// A backup outlives the replacement of the root: the new root's key founds the federation anew, under the new root.
func TestABackupFromBeforeTheRootWasReplaced(t *testing.T) {
	b, oldKey := lostFederation(t, "old:1")
	old, err := node.ReadRootKey(oldKey)
	if err != nil {
		t.Fatal(err)
	}
	next, err := ca.NewRoot(ca.RootOptions{TrustDomain: "example.org", Now: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	replaced, err := node.CertifyAll(old.Authority, next, b.View.Roots(), nil, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	save := func(name string, k node.RootKey) string {
		text, err := k.Text()
		path := filepath.Join(t.TempDir(), name)
		if err := errors.Join(err, os.WriteFile(path, text, 0o600)); err != nil {
			t.Fatal(err)
		}
		return path
	}
	newKey := save("next.key", node.RootKey{Authority: next, Replaced: replaced.Roots[1:]})
	dir := filepath.Join(t.TempDir(), "new")
	if _, err := refound(optionsIn(dir), newKey, b, time.Now()); err != nil {
		t.Fatal(err)
	}
	process.UnlockDataDir()
	if issuing, err := node.OpenIssuing(dir); err != nil || !bytes.Equal(issuing.Authority().Root(), next.Root()) {
		t.Errorf("its issuing CA is not certified by the new root: %v", err)
	}
	since := b
	if _, err := node.RootKeyFor(&since, newKey); err != nil || !bytes.Equal(since.View.Root, next.Root()) ||
		!slices.EqualFunc(since.View.Roots(), replaced.Roots, bytes.Equal) {
		t.Errorf("the state is not under the new root: %v", err)
	}
	since.Root = next.Root()
	if _, err := node.RootKeyFor(&since, oldKey); err == nil ||
		!strings.Contains(err.Error(), "replaced before the backup was taken") {
		t.Errorf("the old root's key for a later backup: %v", err)
	}
	if _, err := node.RootKeyFor(&b, save("unproven.key", node.RootKey{Authority: next})); err == nil ||
		!strings.Contains(err.Error(), "SHA-256") {
		t.Errorf("a key of which nothing proves that it succeeds the old one: %v", err)
	}
}

// What cannot be restored is refused before anything is written, and nothing that was there is lost.
func TestARestoreThatCannotBe(t *testing.T) {
	b, key := lostFederation(t, "old:1")
	_, foreign := lostFederation(t, "old:1")
	half := processtest.WriteFile(t, "half.key", "no key")
	taken := t.TempDir()
	if err := os.WriteFile(filepath.Join(taken, node.NodeFile), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	logOnly := t.TempDir()
	if err := os.Mkdir(filepath.Join(logOnly, node.RaftFolder), 0o700); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		opts      server.Options
		key, says string
	}{
		"another root key":         {optionsIn(filepath.Join(t.TempDir(), "x")), foreign, "does not match the backup"},
		"no root key":              {optionsIn(filepath.Join(t.TempDir(), "x")), half, "private key and certificate"},
		"a missing file":           {optionsIn(filepath.Join(t.TempDir(), "x")), half + "2", "no such file"},
		"a node's folder":          {optionsIn(taken), key, "is not empty"},
		"a folder with a lost log": {optionsIn(logOnly), key, "is not empty"},
	} {
		before, _ := os.ReadDir(c.opts.DataDir)
		if _, err := refound(c.opts, c.key, b, time.Now()); err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v", name, err)
		}
		if after, _ := os.ReadDir(c.opts.DataDir); len(after) != len(before) {
			t.Errorf("%s: the folder has %v", name, after)
		}
	}
}

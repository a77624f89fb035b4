package agent

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

func TestABackupIsJudgedByThePresentState(t *testing.T) {
	made := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	record := func() backupRecord {
		return backupRecord{At: made, AgentKey: "key", Roots: []string{"old", "new"}, Expiry: made.Add(model.AgentTTL), Machines: []string{"a", "b"}}
	}
	for name, c := range map[string]struct {
		change func(*backupRecord)
		code   model.ProblemCode
		says   string
	}{
		"a rotation ends":      {change: func(r *backupRecord) { r.Roots = []string{"new"} }},
		"a machine is revoked": {change: func(r *backupRecord) { r.Machines = []string{"b"} }},
		"the last day":         {change: func(r *backupRecord) { r.At = r.Expiry.Add(model.AgentGrace) }},
		"a rotation begins":    {func(r *backupRecord) { r.Roots = []string{"new", "newer"} }, model.ProblemBackupUnusable, "key of the CA"},
		"another agent key":    {func(r *backupRecord) { r.AgentKey = "next" }, model.ProblemBackupUnusable, "former key"},
		"too late":             {func(r *backupRecord) { r.At = r.Expiry.Add(model.AgentGrace + time.Second) }, model.ProblemBackupUnusable, "join token"},
		"new machines":         {func(r *backupRecord) { r.Machines = []string{"d", "a", "c"} }, model.ProblemBackupOutdated, "new tokens: c, d"},
	} {
		present := record()
		c.change(&present)
		got := append(record().problems(present, "eu"), model.SiteProblem{})[0]
		if got.Code != c.code || !strings.Contains(got.Text, c.says) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestAnArchiveFollowsLinksAndHasItsOwnRecord(t *testing.T) {
	dir, elsewhere := filepath.Join(t.TempDir(), "agent"), t.TempDir()
	write := func(dir, name string) error { return os.WriteFile(filepath.Join(dir, name), []byte(name), 0o600) }
	for _, err := range []error{
		os.Mkdir(dir, 0o700), write(dir, site.MemberFile), write(dir, site.BackupFile), write(elsewhere, "tokens.json"),
		os.Symlink(elsewhere, filepath.Join(dir, site.SiteFolder)), syscall.Mkfifo(filepath.Join(dir, "pipe"), 0o600),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	got, files := map[string]string{}, tar.NewReader(fixture.Must(gzip.NewReader(bytes.NewReader(fixture.Must(archive(dir+"/", []byte("record")))))))
	for header, err := files.Next(); err == nil; header, err = files.Next() {
		if got[header.Name] = string(fixture.Must(io.ReadAll(files))); header.Typeflag == tar.TypeReg && header.Mode != 0o600 {
			t.Errorf("%s has the mode %o", header.Name, header.Mode)
		}
	}
	want := map[string]string{"agent/": "", "agent/member.json": "member.json", "agent/backup.json": "record", "agent/site/": "", "agent/site/tokens.json": "tokens.json"}
	if !maps.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
}

package main

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/cluster-agent/agent"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/cluster-agent/site/coretest"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/process"
)

// hanse runs a command line and returns what it prints.
func hanse(t *testing.T, args ...string) (string, error) {
	t.Helper()
	root := newRootCommand()
	var out bytes.Buffer
	root.SetOut(&out)
	root.SetErr(&out)
	root.SetArgs(args)
	err := root.ExecuteContext(t.Context())
	return out.String(), err
}

// serveAgent offers a core on an admin socket and returns the data folder.
func serveAgent(t *testing.T, s *coretest.Core) string {
	t.Helper()
	return servePart(t, agent.Admin{Core: s.Core})
}

func servePart(t *testing.T, a agent.Admin) string {
	t.Helper()
	dir := fixture.ShortDir(t)
	serveSocket(t, filepath.Join(dir, process.AdminSocketName), a.Handler())
	return dir
}

func TestTrustListAndForget(t *testing.T) {
	own, us, asia := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2), sitetest.NewPeer(t, "asia", 3)
	s := coretest.New(t, t.TempDir(), own)
	for _, p := range []sitetest.Peer{own, us, asia} {
		if err := s.Introduce(p.Bundle(t), p.Name != own.Name, p.Name == asia.Name); err != nil {
			t.Fatal(err)
		}
	}
	dir := serveAgent(t, s)
	text, err := hanse(t, "trust", "list", "--data-dir", dir)
	if err != nil {
		t.Fatal(err)
	}
	var rows []string
	for line := range strings.Lines(text) {
		rows = append(rows, strings.Join(strings.Fields(line)[:3], " "))
	}
	want := "TRUST DOMAIN SEQUENCE|asia.example.org 1 sole|eu.example.org 1 direct|us.example.org 1 introduced"
	if strings.Join(rows, "|") != want {
		t.Errorf("listed:\n%s", text)
	}
	text, err = hanse(t, "trust", "list", "--data-dir", dir, "-o", "json")
	var held []site.BelievedBundle
	if err != nil || json.Unmarshal([]byte(text), &held) != nil || len(held) != 3 || len(held[0].Roots) != 1 || len(held[0].Roots[0]) != 64 {
		t.Errorf("as JSON: %v\n%s", err, text)
	}
	if _, err := hanse(t, "trust", "forget", us.TrustDomain, "--data-dir", dir); err != nil {
		t.Fatal(err)
	}
	if got := s.Believed(); len(got) != 2 {
		t.Errorf("still believed: %+v", got)
	}
	for _, domain := range []string{us.TrustDomain, own.TrustDomain, "a/b?c"} {
		if _, err := hanse(t, "trust", "forget", domain, "--data-dir", dir); process.CodeOf(err) != process.ExitFailure || !strings.Contains(err.Error(), domain) {
			t.Errorf("forget %s: %v", domain, err)
		}
	}
	if got := s.Believed(); len(got) != 2 {
		t.Errorf("a refused request has changed what is believed: %+v", got)
	}
}

func TestCommandsThatCannotBe(t *testing.T) {
	t.Setenv("HANSE_OPERATOR_TOKEN_FILE", filepath.Join(t.TempDir(), "none"))
	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"trust list --data-dir " + t.TempDir(), process.ExitUnavailable, "is the agent running"},
		{"proxy drain --data-dir " + t.TempDir(), process.ExitUnavailable, "is the proxy running"},
		{"trust forget", process.ExitUsage, "needs one argument"},
		{"trust forgt x", process.ExitUsage, `did you mean "forget"?`},
		{"tokn list", process.ExitUsage, `hanse has no command "tokn"`},
		{"token create cluster a b", process.ExitUsage, "takes one name"},
		{"agent stauts", process.ExitUsage, `hanse agent has no command "stauts"; did you mean "status"?`},
		{"proxy drian", process.ExitUsage, `did you mean "drain"?`},
		{"status --server 127.0.0.1", process.ExitUsage, "--server"},
		{"status --timeout 0s", process.ExitUsage, "--timeout"},
		{"status now", process.ExitUsage, "takes no arguments"},
		{"status --nonsense", process.ExitUsage, "unknown flag"},
		{"status", process.ExitUsage, "no operator token"},
		{"agent", process.ExitUsage, "--cluster"},
	} {
		_, err := hanse(t, strings.Fields(c.line)...)
		if process.CodeOf(err) != c.code || !strings.Contains(err.Error(), c.want) {
			t.Errorf("hanse %s: code %d, %v", c.line, process.CodeOf(err), err)
		}
	}
	for _, line := range []string{"", "trust", "token create", "--version", "help trust"} {
		if text, err := hanse(t, strings.Fields(line)...); err != nil || text == "" {
			t.Errorf("hanse %s: %v", line, err)
		}
	}
}

func TestWorkloadTokenNeedsAnAgent(t *testing.T) {
	_, err := hanse(t, "token", "create", "workload", "--gateway", "--data-dir", t.TempDir(), "--ttl", time.Hour.String())
	if process.CodeOf(err) != process.ExitUnavailable {
		t.Errorf("without an agent: %v", err)
	}
}

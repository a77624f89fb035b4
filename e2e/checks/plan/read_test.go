package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func write(t *testing.T, root string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		file := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestChangedFiles(t *testing.T) {
	root := t.TempDir()
	git := func(arguments string) {
		t.Helper()
		const settings = "-c user.name=test -c user.email=test@example.test -c commit.gpgsign=false "
		if _, err := output(root, exec.Command("git", strings.Fields(settings+arguments)...)); err != nil {
			t.Fatal(err)
		}
	}
	want := func(since, until string, want ...string) {
		t.Helper()
		_, got, err := changedFiles(root, since, until)
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("from %q to %q: got %q, %v, want %q", since, until, got, err, want)
		}
	}
	git("init")
	write(t, root, map[string]string{".gitignore": "ignored", "edited": "1", "old": "text"})
	git("add .")
	git("commit -m first")
	git("mv old new")
	git("commit -m second")
	want("", "", "new", "old")

	write(t, root, map[string]string{"edited": "2", "ignored": "", "un tracked ä": ""})
	want("", "", "edited", "un tracked ä")
	want("HEAD~", "", "edited", "new", "old", "un tracked ä")
	want("", "HEAD", "new", "old")
	if _, _, err := changedFiles(root, "absent", ""); err == nil || !strings.Contains(err.Error(), "bad revision") {
		t.Errorf("an unknown commit gives %v", err)
	}
}

func TestReadTree(t *testing.T) {
	root := t.TempDir()
	write(t, root, map[string]string{
		"go.mod":                   "module " + strings.TrimSuffix(module, "/") + "\ngo 1.27\n",
		"cmd/hanse/main.go":        "package main",
		"cmd/hanse/a_linux.go":     `package main; import _ "` + module + `node"`,
		"cmd/hanse/a_windows.go":   `package main; import _ "` + module + `chart"`,
		"chart/chart.go":           "package chart\nimport _ \"embed\"\n//go:embed all:files\nvar s string",
		"node/node.go":             "package node",
		"node/node_test.go":        `package node_test; import _ "` + module + `chart"`,
		"suite/with_a_tag_test.go": "//go:build e2e\n\npackage suite",
	})
	tree, err := readTree(root)
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(tree.CLI, "chart") || slices.Contains(tree.CLI, "node") {
		t.Errorf("the CLI has %q", tree.CLI)
	}
	if got := tree.Packages["chart"].Embeds; !slices.Equal(got, []string{"chart/files"}) {
		t.Errorf("chart embeds %q", got)
	}
	if node := tree.Packages["node"]; !node.Tested || !slices.Equal(node.TestImports, []string{"chart"}) {
		t.Errorf("node is %+v", node)
	}
	if suite, ok := tree.Packages["suite"]; !ok || suite.Tested {
		t.Errorf("suite is %+v, and listed: %t", suite, ok)
	}
}

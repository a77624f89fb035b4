package checks

import (
	"slices"
	"strings"
	"testing"
)

// small is a tree with the shapes that selection depends on. Its directories are real ones, so the table's rows apply.
var small = Tree{
	Packages: map[string]Package{
		"api/model":            {Tested: true},
		"federation/state":     {Tested: true, Imports: []string{"api/model"}},
		"federation/consensus": {Tested: true, Imports: []string{"federation/state", "sync"}},
		"federation/graph":     {Tested: true, TestImports: []string{"internal/recorded"}},
		"federation/overview":  {Tested: true, Imports: []string{"federation/graph", "federation/deleted"}},
		"internal/recorded":    {Embeds: []string{"internal/recorded/testdata"}},
		"deploy/helm":          {Tested: true, Embeds: []string{"deploy/helm/hanse"}, Imports: []string{"context"}},
		"deploy/install":       {Tested: true, Imports: []string{"deploy/helm"}},
		"cmd/hanse":            {Tested: true, Imports: []string{"federation/consensus", "deploy/install", "context"}},
		"e2e/suite":            {Imports: []string{"api/model"}},
		"e2e/trust":            {TestImports: []string{"e2e/suite"}},
	},
	CLI: []string{"cmd/hanse", "deploy/helm", "deploy/install", "api/model"},
}

// packagesOf returns the packages of the first command with a prefix.
func packagesOf(p Plan, prefix string) string {
	for _, command := range p.Commands {
		if _, list, ok := strings.Cut(command, " PACKAGES="); ok && strings.HasPrefix(command, prefix) {
			return strings.ReplaceAll(strings.Trim(list, "'"), "./", "")
		}
	}
	return ""
}

func TestPackagesAreSelectedByWhatTheyDependOn(t *testing.T) {
	for name, c := range map[string]struct{ file, tested, raced, linted string }{
		"source": {
			file:   "federation/state/state.go",
			tested: "api/model cmd/hanse federation/consensus federation/state",
			raced:  "cmd/hanse federation/consensus",
			linted: "cmd/hanse federation/consensus federation/state",
		},
		"test": {
			file:   "deploy/helm/chart_test.go",
			tested: "deploy/helm",
			linted: "deploy/helm",
		},
		"test data": {
			file:   "deploy/helm/testdata/main.go",
			tested: "deploy/helm",
			linted: "deploy/helm",
		},
		"embedded file": {
			file:   "deploy/helm/hanse/templates/agent.yaml",
			tested: "cmd/hanse deploy/helm deploy/install",
			raced:  "cmd/hanse",
			linted: "cmd/hanse deploy/helm deploy/install",
		},
		"embedded data that only one package's tests import": {
			file:   "internal/recorded/testdata/5/raft.db",
			tested: "federation/graph",
		},
		"deleted package": {
			file:   "federation/deleted/deleted.go",
			tested: "api/model federation/overview",
			linted: "federation/overview",
		},
		"page that a test opens": {
			file:   "docs/operations/platforms.md",
			tested: "deploy/install",
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := Select(small, []string{c.file})
			for prefix, want := range map[string]string{
				"make test ":          c.tested,
				"make test-scenarios": c.tested,
				"make race":           c.raced,
				"make verify":         c.linted,
			} {
				if got := packagesOf(p, prefix); got != want {
					t.Errorf("%s gets %q, want %q", prefix, got, want)
				}
			}
		})
	}
}

func TestCommandsAreSelectedByPaths(t *testing.T) {
	for _, c := range []struct {
		file, command string
		want          bool
	}{
		{file: "federation/consensus/raft.go", command: "SUITE=robustness", want: true},
		{file: "federation/consensus/raft_test.go", command: "SUITE=robustness", want: false},
		{file: "e2e/trust/svid_test.go", command: "SUITE=trust", want: true},
		{file: "e2e/suite/wait.go", command: "SUITE=trust", want: true},
		{file: "e2e/suite/wait_test.go", command: "SUITE=trust", want: false},
		{file: "api/model/member.go", command: "SUITE=trust", want: false},
		{file: "api/model/member.go", command: "make cross", want: true},
		{file: "federation/consensus/raft.go", command: "make cross", want: false},
		{file: "federation/consensus/raft.go", command: "released-commands", want: true},
		{file: "federation/graph/graph.go", command: "released-commands", want: false},
		{file: "deploy/helm/hanse/values.yaml", command: "SUITE=kube", want: true},
		{file: "deploy/helm/hanse/values.yaml", command: "chart", want: true},
		{file: "README.md", command: "TestDocument|", want: true},
		{file: "README.md", command: "make ", want: false},
		{file: ".golangci.yml", command: "make verify PARTS='lint'", want: true},
		{file: "LICENSE", command: " ", want: false},
	} {
		commands := Select(small, []string{c.file}).Commands
		if strings.Contains(strings.Join(commands, "\n"), c.command) != c.want {
			t.Errorf("%s: want %q selected: %t, got %q", c.file, c.command, c.want, commands)
		}
	}
}

func TestNewLinterSettingsApplyToAllPackages(t *testing.T) {
	p := Select(small, []string{".golangci.yml", "api/model/member_test.go"})
	if got := packagesOf(p, "make verify"); got != "" {
		t.Errorf("only %s are linted", got)
	}
}

func TestAnUnknownPathSelectsEverything(t *testing.T) {
	for _, file := range []string{"Makefile", "go.mod", ".ci/run", "deploy/scripts/test.sh", "new/thing.txt"} {
		p := Select(small, []string{"README.md", file})
		for _, stage := range stages {
			commands, err := Stage(stage)
			if err != nil {
				t.Fatal(err)
			}
			for _, command := range commands {
				if !slices.Contains(p.Commands, command) {
					t.Errorf("%s does not select %s", file, command)
				}
			}
		}
		notes := strings.Join(p.Notes, "\n")
		if strings.Contains(notes, "Left out") || !strings.Contains(notes, "knows: "+file+"\n") {
			t.Errorf("%s: the notes are\n%s", file, notes)
		}
	}
}

func TestThePlanSaysWhatItLeavesOut(t *testing.T) {
	notes := strings.Join(Select(small, []string{"federation/consensus/raft.go"}).Notes, "\n")
	for _, want := range []string{
		"make verify: wire, chart",
		"make test: 5 of 8 packages",
		"other targets: cross",
		"e2e-kube\n",
		"in full: e2e-nodes, e2e-robustness",
	} {
		if !strings.Contains(notes, want) {
			t.Errorf("the notes lack %q:\n%s", want, notes)
		}
	}
}

func TestLongSelectsByItsArguments(t *testing.T) {
	got, err := Long("^sim|kube CLUSTERS")
	if want := []string{"make sim", "make e2e SUITE=kube CLUSTERS=3"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
	if _, err := Long("nothing"); err == nil || !strings.Contains(err.Error(), "make sim") {
		t.Errorf("the error must list the suites: %v", err)
	}
}

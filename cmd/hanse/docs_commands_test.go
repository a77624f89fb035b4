package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/process"
)

// elsewhere are the programs in the documentation's commands that no test here runs, each with the reason. Their lines are parsed.
var elsewhere = map[string]string{
	"apt-get":    "installs packages of the machine",
	"micromamba": "installs packages of the machine",
	"curl":       "needs a running proxy or node",
	"echo":       "writes settings of the machine",
	"export":     "sets a variable of the shell",
	"for":        "begins a loop, whose commands have their own lines",
	"do":         "continues that loop",
	"done":       "ends it",
	"sed":        "fills in a file for kubectl",
	"mv":         "needs an offline disk",
	"git":        "needs changes in a clone",
	"go":         "is what runs this test",
	"helm":       "needs a Kubernetes cluster",
	"install":    "needs a proxy's files; a suite runs it: e2e/trust/peers_files_test.go",
	"psql":       "needs a database; the same suite runs it",
	"kind":       "needs a container runtime",
	"kubectl":    "needs a Kubernetes cluster",
	"openssl":    "needs the files that a certificate's command has made",
	"make":       "targets are run by continuous integration; here they must exist",
	"systemctl":  "needs systemd",
	"tar":        "packs folders of machines; a suite runs it: e2e/running_test.go",
}

// Every command in the documentation is run or accounted for: those of hanse must be good usage, 'hanse apply' must succeed.
func TestDocumentedCommands(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	makefile, err := os.ReadFile(filepath.Join("..", "..", "Makefile"))
	if err != nil {
		t.Fatal(err)
	}
	for _, page := range docPages(t) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		if filepath.Base(page) == "commands.md" {
			continue // TestExamplesAreGoodUsage runs its examples.
		}
		t.Run(filepath.Base(page), func(t *testing.T) {
			blocks := fencedBlocks(t, string(text))
			if !slices.ContainsFunc(blocks, func(b fencedBlock) bool { return b.language == "sh" || b.language == "yaml" }) {
				return
			}
			// The session changes the working directory.
			path := fixture.Must(filepath.Abs(page))
			s := newSession(t)
			s.prepare()
			comparePage(t, path, string(text), s.playPage(string(text), blocks, string(makefile)))
		})
	}
}

// fencedBlock is a block between ``` marks.
type fencedBlock struct {
	language, text string
	line           int
	// offset is the position of text in the page.
	offset int
}

var fence = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")

func fencedBlocks(t *testing.T, page string) []fencedBlock {
	var out []fencedBlock
	for _, at := range fence.FindAllStringSubmatchIndex(page, -1) {
		b := fencedBlock{
			language: page[at[2]:at[3]],
			text:     page[at[4]:at[5]],
			line:     1 + strings.Count(page[:at[0]], "\n"),
			offset:   at[4],
		}
		if b.language == "" || b.language != "sh" && regexp.MustCompile(`(?m)^hanse `).MatchString(b.text) {
			t.Errorf("line %d: a block of commands is marked sh, other text is marked text, yaml, go …", b.line)
		}
		out = append(out, b)
	}
	return out
}

var (
	fileTitle  = regexp.MustCompile(`^# ([\w.-]+\.yaml)\n`)
	assignment = regexp.MustCompile(`^(\w+)=(\S+)$`)
	heredoc    = regexp.MustCompile(`(?s)<<'?(\w+)'?\n(.*?\n)(\w+)\n`)
	makeTarget = regexp.MustCompile(`\bmake ([a-z][a-z0-9-]*)`)
)

// document runs a block of shell commands, and writes a YAML block whose first line is "# NAME.yaml" to a file of that name.
// It returns the results of the hanse commands.
func (s *session) document(b fencedBlock, makefile string) (results []invoked) {
	s.t.Helper()
	if b.language == "yaml" {
		if err := yaml.Unmarshal([]byte(b.text), new(any)); err != nil {
			s.t.Errorf("line %d: %v", b.line, err)
		}
	}
	if title := fileTitle.FindStringSubmatch(b.text); b.language == "yaml" && title != nil {
		if err := os.WriteFile(title[1], []byte(b.text), 0o600); err != nil {
			s.t.Fatal(err)
		}
	}
	if b.language != "sh" {
		return nil
	}
	if out, err := exec.Command("bash", "-n", "-c", b.text).CombinedOutput(); err != nil {
		s.t.Errorf("line %d: %s", b.line, out)
	}
	text := heredoc.ReplaceAllStringFunc(b.text, func(doc string) string {
		file := fmt.Sprintf("heredoc-%d.yaml", len(doc))
		if err := os.WriteFile(file, []byte(heredoc.FindStringSubmatch(doc)[2]), 0o600); err != nil {
			s.t.Fatal(err)
		}
		return "< " + file + "\n"
	})
	variables := map[string]string{}
	for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", " ")) {
		line = regexp.MustCompile(`((^|\s)#.*| &)$`).ReplaceAllString(strings.TrimSpace(line), "")
		if a := assignment.FindStringSubmatch(line); a != nil {
			variables[a[1]] = a[2]
			continue
		}
		for name, value := range variables {
			line = strings.ReplaceAll(line, "$"+name, value)
		}
		for _, target := range makeTarget.FindAllStringSubmatch(line, -1) {
			if !strings.Contains(makefile, "\n"+target[1]+":") {
				s.t.Errorf("line %d: the Makefile has no target %s", b.line, target[1])
			}
		}
		results = append(results, s.documented(b, line)...)
	}
	return results
}

// documented runs the commands of hanse in a line.
func (s *session) documented(b fencedBlock, line string) (results []invoked) {
	s.t.Helper()
	for _, part := range regexp.MustCompile(`\|\|?|&&|;`).Split(line, -1) {
		words := strings.Fields(part)
		for len(words) > 0 && strings.Contains(words[0], "=") {
			words = words[1:]
		}
		switch {
		case len(words) == 0:
		case words[0] == "hanse" || words[0] == "bin/hanse":
			for _, command := range exampleCommands(strings.Replace(part, "bin/hanse", "hanse", 1)) {
				did := s.try(s.concrete(command))
				results = append(results, did)
				if did.failure != nil && strings.Contains(did.failure.Error(), "there is no terminal") {
					continue // People have one.
				}
				if code := process.CodeOf(did.failure); code == process.ExitUsage || code != process.ExitOK && strings.HasPrefix(command, "hanse apply") {
					s.t.Errorf("line %d: %s: exit code %d: %v", b.line, command, code, did.failure)
				}
			}
		case elsewhere[words[0]] == "":
			s.t.Errorf("line %d: %q is neither run nor in the list of programs that run elsewhere", b.line, words[0])
		}
	}
	return results
}

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	// notInAnchor matches the characters that GitHub leaves out of a heading's anchor.
	notInAnchor = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// Every link within the repository leads to a file and a heading, and the index leads to every page.
func TestDocumentationLinks(t *testing.T) {
	anchors := map[string]map[string]bool{}
	for _, page := range docPages(t) {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range link.FindAllStringSubmatch(fence.ReplaceAllString(string(text), ""), -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(m[1], "#")
			target := filepath.Join(filepath.Dir(page), file)
			if file == "" {
				target = page
			}
			there, err := os.ReadFile(target)
			if info, statErr := os.Stat(target); statErr == nil && info.IsDir() {
				continue
			}
			if anchor != "" && anchors[target] == nil {
				anchors[target] = anchorsOf(string(there))
			}
			if err != nil || anchor != "" && !anchors[target][anchor] {
				t.Errorf("%s: the link %s leads nowhere", page, m[1])
			}
		}
	}
	const index = "docs/README.md"
	listed := readSource(t, index)
	for _, page := range docPages(t)[1:] {
		name := pageName(page)
		if path, _ := filepath.Rel("docs", name); name != index && !strings.Contains(listed, "]("+path+")") {
			t.Errorf("%s does not lead to %s", index, name)
		}
	}
}

// anchorsOf returns the names that GitHub gives to a page's headings.
func anchorsOf(page string) map[string]bool {
	anchors := map[string]bool{}
	for _, m := range heading.FindAllStringSubmatch(fence.ReplaceAllString(page, ""), -1) {
		name := notInAnchor.ReplaceAllString(strings.ToLower(m[1]), "")
		anchors[strings.ReplaceAll(name, " ", "-")] = true
	}
	return anchors
}

//go:build e2ekube

package kube

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// pageBlock returns the lines of the first block in a language under a heading of the manual's page on recovery.
func pageBlock(t *testing.T, heading, language string) []string {
	t.Helper()
	rest := fromManual(t, "operations/recovery-kubernetes.md", "(?s)\n## "+regexp.QuoteMeta(heading)+"\n(.*)")
	section, _, _ := strings.Cut(rest, "\n## ")
	_, block, found := strings.Cut(section, "```"+language+"\n")
	if !found {
		t.Fatalf("the section %q has no %s block", heading, language)
	}
	block, _, _ = strings.Cut(block, "\n```")
	return strings.Split(block, "\n")
}

// pageCommand returns the arguments of the hanse command under a heading of the page, for these clusters.
func (r *recovery) pageCommand(t *testing.T, heading string) []string {
	lines := pageBlock(t, heading, "sh")
	if len(lines) > 2 {
		t.Fatalf("%q takes %d commands", heading, len(lines))
	}
	keys := fixture.Must(filepath.Glob(filepath.Join(world.lab.Dir, lab.FederationSite, ".config/hanse/*/root.key")))
	line := strings.NewReplacer(
		"eu,us,ap", r.firstName+"="+r.contexts,
		"eu2,us,ap", r.firstName+"b="+r.contexts,
		"--lost eu", "--lost "+r.firstName,
		"root.key", keys[0],
		"federation.snapshot", r.snapshot(),
		"balancers.yaml", filepath.Join(r.files, "balancers.yaml"),
		"registry.example.org/hanse:1", lab.HanseImage,
	).Replace(lines[len(lines)-1])
	// The test's own requests take the place of the self-test.
	return append(strings.Fields(line)[1:], "--skip-checks")
}

var (
	// pageNames replaces the lab's names with those of the page.
	pageNames = strings.NewReplacer("c1", "eu", "c2", "us", "c3", "ap", "lab.test", "example.org")
	// digits matches the parts of addresses, times and log indexes, which differ between runs.
	digits = regexp.MustCompile(`[0-9]+`)
)

// checkPageOutput checks that the output contains each line that the page shows under a heading.
func checkPageOutput(t *testing.T, heading, output string) {
	t.Helper()
	printed := digits.ReplaceAllString(pageNames.Replace(output), "0")
	for _, line := range pageBlock(t, heading, "text") {
		if !strings.Contains(printed, digits.ReplaceAllString(line, "0")+"\n") {
			t.Errorf("the section %q shows a line that was not printed: %s", heading, line)
		}
	}
}

//go:build e2ekube

package kube

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/e2e/load"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

// startAddOn runs a command on the first cluster's node until the test ends.
func (s *stage) startAddOn(t *testing.T, name string, command ...string) lab.AddOn {
	addOn, err := s.first.StartAddOn(name, command...)
	must(t, err)
	t.Cleanup(func() { must(t, addOn.Stop(world.ctx)) })
	return addOn
}

// curlOnNode returns the response of a server on the first cluster's node, once that has started.
func (s *stage) curlOnNode(t *testing.T, args ...string) (body string) {
	s.await(t, func() (err error) {
		body, err = s.first.Nodes[0].Run(s.ctx, "curl -sSf --noproxy '*' '"+strings.Join(args, "' '")+"'")
		return err
	})
	return body
}

// installedProgram returns the path of a program on the PATH.
func installedProgram(t *testing.T, name string) string {
	path, err := exec.LookPath(name)
	must(t, err)
	return path
}

// addOnFile writes a temporary file, and returns its path, which is the same on the nodes.
func addOnFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// fromManual returns the first group of a pattern's first match in a page of the manual.
func fromManual(t *testing.T, page, pattern string) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	must(t, err)
	match := regexp.MustCompile(pattern).FindSubmatch(text)
	must(t, suite.Expect(match != nil, "%s has nothing that matches %q", page, pattern))
	return string(match[1])
}

// guideExample returns the first YAML block of a guide that contains a text.
func guideExample(t *testing.T, guide, text string) string {
	return "---\n" + fromManual(t, "guides/"+guide, "```yaml\n([^`]*"+regexp.QuoteMeta(text)+"[^`]*)```")
}

// startCounting starts a pod that sends GETs and POSTs to an address, on new and on reused connections.
func (s *stage) startCounting(t *testing.T, client app, address string) calling {
	client.script = "exec /sample load --rate=8 --timeout=30s --for=1h --address=" + address
	s.run(t, client.pod(), client.name)
	return calling{stage: s, from: s.first, pod: client.name}
}

// countSince sums up the client's requests since a time, once there are at least 40.
func (c calling) countSince(t *testing.T, start time.Time) (counted load.Window) {
	c.await(t, func() error {
		record, err := c.soFar(c.ctx)
		if err != nil {
			return err
		}
		counted = record.Between(start, 0, nil)
		return suite.Expect(counted.Calls >= 40, "%s has sent %d requests", c.pod, counted.Calls)
	})
	return counted
}

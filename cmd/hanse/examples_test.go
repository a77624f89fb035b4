package main

import (
	"bytes"
	"context"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/trust/token"
)

// everyCommand lists a command and all below it, except for the help.
func everyCommand(cmd *cobra.Command) []*cobra.Command {
	out := []*cobra.Command{cmd}
	for _, c := range cmd.Commands() {
		if c.Name() != "help" && !c.Hidden {
			out = append(out, everyCommand(c)...)
		}
	}
	return out
}

// groups reports whether a command only groups others.
func groups(cmd *cobra.Command) bool {
	return cmd.HasSubCommands() && !strings.Contains(cmd.UseLine(), "[flags]")
}

func TestEveryCommandShowsAnExample(t *testing.T) {
	for _, cmd := range everyCommand(newRootCommand()) {
		if cmd.Short == "" {
			t.Errorf("%s says nothing of itself", cmd.CommandPath())
		}
		if !groups(cmd) && !strings.Contains(cmd.Example, cmd.CommandPath()) {
			t.Errorf("%s shows no example of itself", cmd.CommandPath())
		}
	}
}

// All examples in help texts are run. They may find nothing, or no server, but must not be wrong usage.
func TestExamplesAreGoodUsage(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	for _, cmd := range everyCommand(newRootCommand()) {
		if cmd.Example == "" {
			continue
		}
		t.Run(strings.ReplaceAll(cmd.CommandPath(), " ", "_"), func(t *testing.T) {
			s := newSession(t)
			s.prepare()
			for line := range strings.Lines(strings.ReplaceAll(cmd.Example, "\\\n", " ")) {
				for _, command := range exampleCommands(line) {
					if did := s.try(s.concrete(command)); process.CodeOf(did.failure) == process.ExitUsage {
						t.Errorf("%s: %v", command, did.failure)
					}
				}
			}
		})
	}
}

// exampleCommands returns the commands of hanse in a line of shell. A command that reads from a pipe gets the file that is printed into the pipe.
func exampleCommands(line string) []string {
	line, _, _ = strings.Cut(line, "   #")
	var out []string
	input := ""
	for _, part := range regexp.MustCompile(`\||&&`).Split(line, -1) {
		part = strings.TrimSpace(part)
		if file, ok := strings.CutPrefix(part, "cat "); ok {
			input = " < " + file
		}
		_, command, found := strings.Cut(" "+part, " hanse ")
		if !found {
			continue
		}
		command, _, _ = strings.Cut("hanse "+command, " > ")
		out = append(out, command+input)
	}
	return out
}

// prepare makes the files that the examples need: credentials and a context.
func (s *session) prepare() {
	write := func(name, text string) {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			s.t.Fatal(err)
		}
	}
	operator := s.text(model.TokenOperator)
	write("operator.token", operator)
	write(filepath.Join(s.home, "production.token"), operator)
	write("ingresses.yaml",
		"{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: shop}, spec: {ingressClassName: nginx}}")
	write("controller.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: ingress-nginx-controller}}")
	write("istio.yaml", "{apiVersion: security.istio.io/v1, kind: AuthorizationPolicy, metadata: {name: closed}, spec: {}}")
	write("eu.token", s.text(model.TokenCluster))
	write("eu.kubeconfig", "{apiVersion: v1, kind: Config, current-context: c, clusters: [{name: c, cluster: {server: 'http://127.0.0.1:1'}}], "+
		"users: [{name: u}], contexts: [{name: c, context: {cluster: c, user: u}}]}")
	alice := sitetest.NewPeer(s.t, "alice", 1)
	write("alice.key", string(fixture.KeyPEM(alice.Authority.Signer())))
	write("alice.pem", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: alice.Authority.Root()})))
	safe := filepath.Join(s.home, "safe")
	if err := os.MkdirAll(safe, 0o700); err != nil {
		s.t.Fatal(err)
	}
	saveRoot(s.t, newRoot(s.t), filepath.Join(safe, "hanse-root.key"), func(text string) []byte { return []byte(text) })
	held := client.Contexts{Contexts: map[string]client.ContextSpec{"production": {Socket: s.socket}}}
	if err := held.Save(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *session) text(kind model.TokenKind) string {
	made, err := token.New(kind, bytes.NewReader(bytes.Repeat([]byte{99}, 39)), "acme", bytes.Repeat([]byte{7}, 32), []string{"127.0.0.1:1"})
	if err != nil {
		s.t.Fatal(err)
	}
	return made.String()
}

var shortToken = regexp.MustCompile(`hanse-(cluster|node|operator|workload)-1\.…`)

// concrete replaces placeholders in an example, and paths that a test must not use.
func (s *session) concrete(command string) string {
	command = shortToken.ReplaceAllStringFunc(command, func(short string) string {
		return s.text(model.TokenKind(shortToken.FindStringSubmatch(short)[1]))
	})
	command = strings.ReplaceAll(command, "~/", s.home+"/")
	command = strings.ReplaceAll(command, "/media/safe", filepath.Join(s.home, "safe"))
	return strings.ReplaceAll(command, "/var/lib/hanse", filepath.Join(s.home, "lib"))
}

// try runs a command that may go on for ever: one that follows is interrupted when it has said something, one that waits or runs a role
// before it begins.
func (s *session) try(command string) invoked {
	ctx, interrupt := context.WithCancel(s.t.Context())
	defer interrupt()
	if lasts(words(s.t, command)[1:]) {
		interrupt()
	}
	s.said = interrupt
	// A command that waits for its own timeout would pass, minutes later.
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	did := s.run(ctx, command)
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		s.t.Errorf("%s does not end: add it to the function lasts", command)
	}
	if errors.Is(did.failure, context.Canceled) {
		did.failure = nil
	}
	return did
}

// lasts reports whether a command would not end by itself here: it runs a role, or waits for proxies, nodes or agents.
func lasts(args []string) bool {
	root := newRootCommand()
	cmd, rest, err := root.Find(args)
	if err != nil {
		return false
	}
	switch cmd.CommandPath() {
	case "hanse server", "hanse agent", "hanse proxy", "hanse dns", "hanse ingress-controller", "hanse demo", "hanse wait",
		"hanse demo app", "hanse keys rotate gossip", "hanse keys rotate node", "hanse keys rotate cluster":
		return true
	case "hanse capture pod", "hanse capture node", "hanse capture vm":
		return true // They would change this machine's network.
	case "hanse login":
		return true // It would contact the example's host, and wait for a person.
	case "hanse apply":
		return slices.Contains(rest, "--verify")
	}
	return false
}

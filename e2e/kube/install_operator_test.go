//go:build e2ekube

package kube

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/process"
)

// operator runs hanse on a machine that has only a kubeconfig.
type operator struct {
	t    *testing.T
	ctx  context.Context
	home string
}

// newOperator prepares three clusters without Hanse as a cloud would: with volumes, public load balancers, and a firewall.
func newOperator(t *testing.T) *operator {
	if world.lab == nil || world.lab.Federation != nil || len(world.members) != 3 {
		t.Skip("'make e2e-install' runs this test")
	}
	ctx, cancel := context.WithTimeout(world.ctx, time.Hour)
	t.Cleanup(cancel)
	for _, m := range world.members {
		must(t, m.ProvideVolumes(ctx), m.RouteBalancers(ctx), m.AdmitOnly(ctx, 443))
	}
	// A port without a listener would reset the connection; the firewall lets it time out.
	const timedOut = 124
	probe := world.members[0].Command(ctx, "timeout", "1", "bash", "-c", fmt.Sprintf("</dev/tcp/%s/7700", world.members[1].Addresses.WAN4))
	if err := probe.Run(); probe.ProcessState.ExitCode() != timedOut {
		t.Fatalf("the firewall does not drop port 7700: %v", err)
	}
	return &operator{t, ctx, t.TempDir()}
}

// in returns the same operator for a subtest.
func (o *operator) in(t *testing.T) *operator { return &operator{t, o.ctx, o.home} }

// file writes a file and returns its path.
func (o *operator) file(name, text string) string {
	path := filepath.Join(o.home, name)
	must(o.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// run returns a command's output, and logs the progress of installations. It presses Ctrl-C at the first line that contains interruptAt, unless that is empty.
func (o *operator) run(interruptAt string, args ...string) (string, error) {
	o.t.Helper()
	cmd := exec.CommandContext(o.ctx, os.Getenv("HANSE_BINARY"), args...)
	cmd.Env = []string{"HOME=" + o.home, "KUBECONFIG=" + world.lab.KubeconfigFile()}
	pipe, err := cmd.StdoutPipe()
	must(o.t, err)
	cmd.Stderr = cmd.Stdout
	must(o.t, cmd.Start())
	var out strings.Builder
	began := time.Now()
	for lines := bufio.NewScanner(pipe); lines.Scan(); {
		fmt.Fprintln(&out, lines.Text())
		if strings.HasSuffix(args[0], "install") || args[0] == "recover" {
			o.t.Logf("%3.0f s %s", time.Since(began).Seconds(), lines.Text())
		}
		if interruptAt != "" && strings.Contains(lines.Text(), interruptAt) {
			must(o.t, cmd.Process.Signal(os.Interrupt))
			interruptAt = ""
		}
	}
	if err := cmd.Wait(); err != nil {
		return out.String(), fmt.Errorf("hanse %s: %w\n%s", strings.Join(args, " "), err, out.String())
	}
	return out.String(), nil
}

// says runs a command that must succeed and print a text.
func (o *operator) says(text string, args ...string) string {
	o.t.Helper()
	out, err := o.run("", args...)
	if err != nil || !strings.Contains(out, text) {
		o.t.Fatalf("want %q, got %v\n%s", text, err, out)
	}
	return out
}

// fails runs a command that must fail and print a text.
func (o *operator) fails(text string, args ...string) string {
	o.t.Helper()
	out, err := o.run("", args...)
	if err == nil || !strings.Contains(out, text) {
		o.t.Fatalf("want a failure with %q, got %v\n%s", text, err, out)
	}
	return out
}

// interrupts runs a command until it prints a text, and presses Ctrl-C.
func (o *operator) interrupts(text string, args ...string) string {
	o.t.Helper()
	out, err := o.run(text, args...)
	if suite.ExitCode(err) != process.ExitInterrupted {
		o.t.Fatalf("interrupted at %q: %v\n%s", text, err, out)
	}
	return out
}

// eventually repeats a command until it succeeds.
func (o *operator) eventually(args ...string) {
	o.t.Helper()
	must(o.t, suite.Wait(o.ctx, func(context.Context) error {
		_, err := o.run("", args...)
		return err
	}))
}

// decode runs a command that must succeed, and reads its JSON output.
func (o *operator) decode(into any, args ...string) {
	o.t.Helper()
	out := o.says("", append(args, "-o", "json")...)
	must(o.t, json.NewDecoder(strings.NewReader(out[max(0, strings.Index(out, "{")):])).Decode(into))
}

// status asks the federation through the saved context.
func (o *operator) status() (s rest.Status) {
	o.t.Helper()
	o.decode(&s, "status")
	return s
}

// hasRoles checks the federation's nodes, each as "NAME ROLE".
func (o *operator) hasRoles(want ...string) {
	o.t.Helper()
	var got []string
	for _, n := range o.status().Nodes {
		got = append(got, n.Name+" "+n.Role())
	}
	if !slices.Equal(got, want) {
		o.t.Fatalf("the nodes are %q, want %q", got, want)
	}
}

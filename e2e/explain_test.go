//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/gateway/explain"
)

// hanse runs an operator's command against one node and returns its output and exit code.
func (f *federation) hanse(n *node, args ...string) (string, int) {
	f.t.Helper()
	cmd := exec.Command(f.binary, append(args, "--operator-token-file", f.operatorFile, "--server", n.rest)...)
	cmd.Env = environment(f.t)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		f.t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// newProxy starts a proxy of a site with a real Envoy.
func (s *site) newProxy(t *testing.T, name string, args ...string) *process {
	t.Helper()
	token, err := s.run("token", "create", "workload", "--namespace", "shop", "--service-account", name, "--service", "pay")
	suite.Must(t, err)
	a := ports.Addresses(2)
	_, inbound, _ := strings.Cut(a[1], ":")
	dir := filepath.Join(s.f.dir, name)
	// Envoys outlive their proxies.
	t.Cleanup(func() { _ = syscall.Kill(s.f.envoyOf(name), syscall.SIGKILL) })
	return spawn(t, dir+".log", append([]string{
		s.f.binary, "proxy", "--data-dir", dir, "--name", name, "--token", token, "--envoy", os.Getenv("HANSE_ENVOY"), "--concurrency", "1",
		"--locality", "r1", "--address", "127.0.0.1", "--inbound-port", inbound, "--health-listen", a[0],
	}, args...)...)
}

// TestWaitAndExplain asks at a node that the agent is not connected to, with real Envoys: who follows a change, and why calls go where they go.
// A frozen Envoy follows nothing, and says so by name.
func TestWaitAndExplain(t *testing.T) {
	ctx := suite.Context(t)
	f := newFederation(t, ctx, 2, nil)
	home, other := f.nodes[0], f.nodes[1]
	eu := f.newSite(t, "eu", filepath.Join(f.dir, "eu"), f.newToken(ctx, home, rest.NewToken{Kind: model.TokenCluster, Cluster: "eu", ExportNamespaces: []string{"shop"}}))
	suite.Must(t, local.WaitReady(ctx, suite.Timeout, eu.health))
	a := ports.Addresses(2)
	pay := eu.newProxy(t, "pay-1", "--service", "pay", "--export", "--port", "name=http,number=80,protocol=http,target="+a[0])
	eu.newProxy(t, "web-1", "--upstream", "service=pay.shop,bind="+a[1])
	suite.Eventually(t, "two proxies follow", func() error {
		var got rest.Acknowledgement
		out, code := f.hanse(other, "wait", "-o", "json", "--timeout", "1s")
		if err := json.Unmarshal([]byte(out), &got); code != exitOK || err != nil || len(got.Clusters) != 1 || got.Clusters[0].Proxies != 2 {
			return fmt.Errorf("exit code %d, %v: %s", code, err, out)
		}
		return nil
	})
	f.change(ctx, home, http.MethodPut, "/v1/export-rules/shop", map[string]any{
		"spec": policy.ExportRuleSpec{From: []string{policy.Any}, Namespaces: []string{"shop"}, To: []string{policy.Any}},
	})
	const acknowledged = "acknowledged by all 2 connected proxies of 1 cluster"
	if out, code := f.hanse(other, "wait", "--timeout", "30s"); code != exitOK || !strings.Contains(out, acknowledged) {
		t.Errorf("wait: exit code %d: %s", code, out)
	}
	f.explained(other, eu)

	frozen := f.envoyOf("pay-1")
	if err := syscall.Kill(frozen, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	// The rule lets a new member in: those who serve must admit one trust domain more, and nothing changes for who only calls.
	newMember(t, ctx, f, "us", home)
	out, code := f.hanse(other, "wait", "--cluster", "eu", "--timeout", "3s")
	if code != exitDifferences || !strings.Contains(out, "pay-1") || strings.Contains(out, "web-1") {
		t.Errorf("while an Envoy is frozen: exit code %d: %s", code, out)
	}
	if err := syscall.Kill(frozen, syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	if out, code := f.hanse(other, "wait", "--cluster", "eu", "--timeout", "30s"); code != exitOK {
		t.Errorf("after it went on: exit code %d: %s", code, out)
	}
	out, code = f.hanse(other, "wait", "--timeout", "2s")
	if code != exitDifferences || !strings.Contains(out, "the agent of cluster us is not connected to any reachable node") || strings.Contains(out, "pay-1") {
		t.Errorf("with a member whose agent never came: exit code %d: %s", code, out)
	}

	// The Envoy of a killed proxy goes on serving, and misses the change.
	pay.kill()
	newMember(t, ctx, f, "ap", home)
	out, code = f.hanse(other, "wait", "--cluster", "eu", "--timeout", "1s")
	if code != exitDifferences || !strings.Contains(out, "pay-1") || !strings.Contains(out, "disconnected") {
		t.Errorf("with a killed proxy: exit code %d: %s", code, out)
	}
}

// change has a node write something.
func (f *federation) change(ctx context.Context, n *node, method, path string, in any) {
	f.t.Helper()
	if r, err := n.api.do(ctx, method, path, in); err != nil || r.status >= 300 {
		f.t.Fatalf("%s %s: %v, status %d: %s", method, path, err, r.status, r.body)
	}
}

// envoyOf is the process of a proxy's Envoy.
func (f *federation) envoyOf(name string) int {
	f.t.Helper()
	pid, err := commands(f.binary, f.dir).EnvoyPID(name)
	suite.Must(f.t, err)
	return pid
}

// explained checks what both the federation and the agent itself say of the one service.
func (f *federation) explained(n *node, eu *site) {
	f.t.Helper()
	here, err := eu.run("agent", "explain", "web-1", "shop/pay", "-o", "json")
	suite.Must(f.t, err)
	there, code := f.hanse(n, "explain", "eu/web-1", "shop/pay", "-o", "json")
	if code != exitOK {
		f.t.Fatalf("explain: exit code %d: %s", code, there)
	}
	for _, text := range []string{here, there} {
		var e explain.Explanation
		if err := json.Unmarshal([]byte(text), &e); err != nil {
			f.t.Fatalf("%v: %s", err, text)
		}
		if len(e.Priorities) == 0 || e.InForce == nil || e.InForce.Acknowledged < e.InForce.Derived || !e.InForce.Newest || e.Index == 0 {
			f.t.Errorf("explained: %s", text)
		}
	}
}

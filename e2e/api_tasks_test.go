//go:build e2e

package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/token"
)

// apiPage runs the curl commands of the API's reference against a node.
type apiPage struct {
	t              *testing.T
	text, dir, api string
}

func openAPIPage(t *testing.T, f *local.Federation, node *local.Node) apiPage {
	text := string(fixture.Must(os.ReadFile("../docs/reference/api.md")))
	p := apiPage{t: t, text: text, dir: t.TempDir(), api: "https://" + node.REST}
	ca := fixture.Must(f.Run(t.Context(), "context", "ca"))
	suite.Must(t, os.WriteFile(filepath.Join(p.dir, "hanse-ca.pem"), []byte(ca), 0o600))
	p.text = strings.ReplaceAll(p.text, "~/.config/hanse/operator.token", f.OperatorTokenFile())
	for _, setting := range []string{"cacert =", "header =", "oauth2-bearer ="} {
		suite.Must(t, p.command(setting, "").Run())
	}
	return p
}

// command returns the page's first line that contains a text, with further flags.
func (p apiPage) command(text, flags string) *exec.Cmd {
	for line := range strings.SplitSeq(p.text, "\n") {
		if strings.Contains(line, text) {
			cmd := exec.CommandContext(p.t.Context(), "sh", "-c", "exec "+line+" "+flags)
			cmd.Dir = p.dir
			cmd.Env = []string{"API=" + p.api, "PATH=" + os.Getenv("PATH")}
			return cmd
		}
	}
	p.t.Fatalf("the page has no line with %q", text)
	return nil
}

// request runs the command for a path, and returns the token in its response, if any.
func (p apiPage) request(path, flags string) string {
	out, err := p.command("$API"+path, "-sS --fail-with-body "+flags).CombinedOutput()
	if err != nil {
		p.t.Fatalf("%s: %v: %s", path, err, out)
	}
	var response struct{ Text string }
	suite.Must(p.t, json.Unmarshal(out, &response))
	return response.Text
}

// watch starts the page's watch, and returns a function that waits for an event with a text.
func (p apiPage) watch() func(text string) {
	cmd := p.command("$API/v1/watch", fmt.Sprint("-s --max-time ", suite.Timeout.Seconds()))
	events := bufio.NewScanner(fixture.Must(cmd.StdoutPipe()))
	suite.Must(p.t, cmd.Start())
	p.t.Cleanup(func() { _ = cmd.Wait() })
	return func(text string) {
		for events.Scan() {
			if strings.Contains(events.Text(), text) {
				return
			}
		}
		p.t.Fatalf("the watch has ended without %s", text)
	}
}

func TestAVMIsRegisteredByTheAPIAlone(t *testing.T) {
	ctx, f := suite.Context(t), suite.Federation(t, "api.test")
	node, eu := f.NewNode("node", "eu"), f.NewSite("eu")
	suite.Must(t, f.RaiseNodes(ctx, node))
	page := openAPIPage(t, f, node)
	suite.Must(t, f.StartAgent(eu, page.request("/v1/tokens", ""), "--enrolment-namespaces", "shop"))
	suite.Eventually(t, "the agent is connected", func() error {
		return page.command("$API/v1/workload-tokens", "--fail").Run()
	})
	page.request("/v1/clusters/eu", "")
	page.request("/v1/export-rules", "")
	page.request("/v1/failover-policies", "")

	const key = "-H 'Idempotency-Key: 0123456789abcdef'"
	cart := f.Define(&local.Workload{Name: "cart-1", Site: "eu", Namespace: "shop", Service: "cart", Export: true})
	cart.Token = page.request("/v1/workload-tokens", key)
	if page.request("/v1/workload-tokens", key) != cart.Token {
		t.Error("a repeated request has returned another token")
	}
	audit := fixture.Must(f.Run(ctx, "get", "audit", "-o", "json"))
	made := fixture.Must(token.Parse(cart.Token))
	if !strings.Contains(audit, "eu/token:"+made.ID) || strings.Contains(audit, made.Secret) {
		t.Errorf("the audit log must name the token without its secret: %s", audit)
	}

	suite.Must(t, f.StartWorkloadApp(cart), f.StartWorkloadProxy(cart), f.Await(ctx, cart.Name, cart.Health))
	page.request("/v1/workloads/eu/cart-1", "")
	await := page.watch()
	await(`"ready":1,"total":1}}`)
	f.Processes.Kill(cart.AppName())
	await(`"ready":0,"total":1}}`)
}

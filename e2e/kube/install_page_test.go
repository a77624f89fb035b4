//go:build e2ekube

package kube

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// pageStep matches a block of commands, and the block of output that follows it directly, if there is one.
var pageStep = regexp.MustCompile("```sh\n([^`]*)```\n(?:\n```text\n([^`]*)```)?")

// pageReader is an operator who types the page's commands into a shell.
type pageReader struct {
	*operator
	kubeconfig string
}

func (r pageReader) shell(ctx context.Context, script string) (string, error) {
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Dir = "../.."
	cmd.Env = []string{
		"HOME=" + r.home, "KUBECONFIG=" + r.kubeconfig,
		"PATH=" + filepath.Dir(os.Getenv("HANSE_BINARY")) + ":" + os.Getenv("PATH"),
	}
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s%w: %s", script, err, out)
	}
	return string(out), err
}

// once runs a script, and returns its output.
func (r pageReader) once(t *testing.T, script string) string {
	t.Helper()
	out, err := r.shell(r.ctx, script)
	must(t, err)
	t.Logf("%s\n%s", script, out)
	return out
}

// until repeats a script until its output matches a regular expression.
func (r pageReader) until(t *testing.T, script, pattern string) {
	t.Helper()
	want := regexp.MustCompile(pattern)
	must(t, suite.Wait(r.ctx, func(ctx context.Context) error {
		out, err := r.shell(ctx, script)
		if err != nil {
			return err
		}
		return suite.Expect(want.MatchString(out), "%s does not print %q, but:\n%s", script, pattern, out)
	}))
}

// webLog prints the results of the sample's requests in us.
const webLog = "kubectl --context us --namespace shop logs deployment/web --container web"

// The page for Kubernetes works as written, from the installation to the backup. A block that shows output is repeated
// until it prints that, as a reader would do.
func TestInstallByTheStartPage(t *testing.T) {
	o := newOperator(t)
	r := pageReader{o, o.file("kubeconfig", string(fixture.Must(os.ReadFile(world.lab.KubeconfigFile()))))}
	for _, m := range world.members {
		r.once(t, "kubectl config rename-context "+m.Name+" "+pageNames.Replace(m.Name))
	}
	own := strings.NewReplacer("registry.example.org/hanse:1", lab.HanseImage, "/media/safe", t.TempDir(),
		"federation.snapshot", filepath.Join(o.home, "federation.snapshot"))
	steps := fromManual(t, "get-started/kubernetes.md", `(?s)\n## 2\. (.*)\n## Join another federation`)
	for _, step := range pageStep.FindAllStringSubmatch(steps, -1) {
		script, shown := own.Replace(step[1]), step[2]
		if shown == "" {
			r.once(t, script)
		} else {
			r.until(t, script, regexp.QuoteMeta(shown))
		}
		if strings.Contains(script, "--replicas 0") {
			r.until(t, webLog+" --tail 1", "payments in (eu|ap) responded")
		}
	}
	r.until(t, webLog+" --tail 1", "payments in us responded")
	// web may have started before payments.
	if _, served, _ := strings.Cut(r.once(t, webLog), " responded "); strings.Contains(served, "failed:") {
		t.Error("requests of web have failed")
	}

	const outsiderLog = "kubectl --context us logs outsider --tail 1"
	r.once(t, "kubectl --context us run outsider --image "+lab.HanseImage+" -- demo app --poll http://payments.shop")
	r.until(t, outsiderLog, "failed: .*403")
	r.once(t, "hanse delete authorizationpolicy/shop-only --yes")
	r.until(t, outsiderLog, "responded to a client without an identity")
	// The next test's installation would wait for the sample's sidecars.
	r.once(t, "for c in eu us ap; do kubectl --context $c delete namespace shop; done")
	r.once(t, "kubectl --context us delete pod outsider")
	r.once(t, "hanse uninstall --contexts eu,us,ap --yes")
}

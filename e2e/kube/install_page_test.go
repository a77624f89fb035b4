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

// The page for Kubernetes works as written, from the installation to the backup. A block that shows output is repeated
// until it prints that, as a reader would do.
func TestInstallByTheStartPage(t *testing.T) {
	o := newOperator(t)
	kubeconfig := o.file("kubeconfig", string(fixture.Must(os.ReadFile(world.lab.KubeconfigFile()))))
	shell := func(ctx context.Context, script string) (string, error) {
		cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", script)
		cmd.Dir = "../.."
		cmd.Env = []string{
			"HOME=" + o.home, "KUBECONFIG=" + kubeconfig,
			"PATH=" + filepath.Dir(os.Getenv("HANSE_BINARY")) + ":" + os.Getenv("PATH"),
		}
		out, err := cmd.CombinedOutput()
		if err != nil {
			err = fmt.Errorf("%s%w: %s", script, err, out)
		}
		return string(out), err
	}
	for _, m := range world.members {
		_, err := shell(o.ctx, "kubectl config rename-context "+m.Name+" "+pageNames.Replace(m.Name))
		must(t, err)
	}
	own := strings.NewReplacer("registry.example.org/hanse:1", lab.HanseImage, "/media/safe", t.TempDir(),
		"federation.snapshot", filepath.Join(o.home, "federation.snapshot"))
	steps := fromManual(t, "get-started/kubernetes.md", `(?s)\n## 2\. (.*)\n## Join another federation`)
	for _, step := range pageStep.FindAllStringSubmatch(steps, -1) {
		script, shown := own.Replace(step[1]), step[2]
		var out string
		run := func(ctx context.Context) (err error) {
			if out, err = shell(ctx, script); err != nil {
				return err
			}
			return suite.Expect(strings.Contains(out, shown), "%sdoes not print %q, but:\n%s", script, shown, out)
		}
		if shown == "" {
			must(t, run(o.ctx))
		} else {
			must(t, suite.Wait(o.ctx, run))
		}
		t.Logf("%s%s", script, out)
	}
	_, err := shell(o.ctx, "hanse uninstall --contexts eu,us,ap --yes")
	must(t, err)
}

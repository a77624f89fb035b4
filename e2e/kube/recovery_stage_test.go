//go:build e2ekube

package kube

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// recovery is an installed federation in which each cluster exports a service.
type recovery struct {
	*stage
	// contexts is the value of --contexts, and firstName the first cluster's name in the federation.
	contexts, firstName string
	// files is the directory of the snapshot and of the page's files.
	files string
	// policies are the names of the ExportRules that were written before each loss.
	policies []string
	// output is what the commands of the current loss have printed. An interrupted run prints a part of it.
	output string
}

func newRecovery(t *testing.T) *recovery {
	if os.Getenv("HANSE_KUBE_INSTALL") == "" {
		t.Skip("'make e2e-recovery' runs this test")
	}
	s, err := newStage(world.ctx, world.members)
	must(t, err)
	t.Cleanup(s.close)
	var names []string
	for _, m := range s.members {
		names = append(names, m.Name)
	}
	r := &recovery{stage: s, contexts: strings.Join(names, ","), firstName: names[0], files: t.TempDir()}
	must(t, s.each(func(m *member) error { return s.crew(m, serviceOf(m)) }))
	r.awaitRequests(t)
	return r
}

func serviceOf(m *member) string { return "at-" + m.Name }

// stranger returns an operator who has only the kubeconfig.
func (r *recovery) stranger(t *testing.T) *operator {
	return &operator{t: t, ctx: r.ctx, home: t.TempDir()}
}

// colleague returns a stranger who has saved a context.
func (r *recovery) colleague(t *testing.T) *operator {
	o := r.stranger(t)
	o.says("kubeconfig", "context", "set", "lab", "--kube-contexts", r.contexts)
	return o
}

func (r *recovery) snapshot() string { return filepath.Join(r.files, "federation.snapshot") }

func (r *recovery) urlOf(m *member) string {
	return fmt.Sprintf("http://%s.%s.svc.clusterset.local/", serviceOf(m), r.namespace)
}

// get sends a request from a pod.
func (r *recovery) get(from *member, pod, url string) error {
	_, err := from.Exec(r.ctx, r.namespace, pod, "curl", "-sf", "-m", "5", url)
	return err
}

// awaitRequests waits until a pod in each cluster gets a response from each other cluster.
func (r *recovery) awaitRequests(t *testing.T) {
	must(t, r.each(func(from *member) error {
		return suite.Wait(r.ctx, func(context.Context) error {
			for _, to := range r.members {
				if err := r.get(from, "request", r.urlOf(to)); err != nil {
					return fmt.Errorf("from %s to %s: %w", from.Name, to.Name, err)
				}
			}
			return nil
		})
	}))
}

// underTraffic runs a function while each of some clusters sends requests to the next, the last one from a pod with
// a sidecar. No request may fail.
func (r *recovery) underTraffic(t *testing.T, clusters []*member, do func()) {
	var clients []calling
	for n, from := range clusters {
		pod := strings.Replace(callerPod, "TIMEOUT", "10s", 1)
		if n == len(clusters)-1 {
			pod = strings.Replace(pod, "NAMESPACE}", "NAMESPACE, labels: {hanse.dev/mesh: enabled}}", 1)
		}
		c, err := r.loadBy(r.ctx, pod, from, serviceOf(clusters[(n+1)%len(clusters)]), 5, time.Hour)
		must(t, err)
		clients = append(clients, c)
	}
	do()
	for _, c := range clients {
		sum := fixture.Must(c.soFar(r.ctx)).Between(c.began, 0, nil)
		t.Logf("requests from %s to %s: %s", c.from.Name, c.service, sum)
		if sum.Calls == 0 || sum.Failed > 0 {
			t.Errorf("requests from %s to %s have failed: %s", c.from.Name, c.service, sum)
		}
		must(t, c.from.Kube.CoreV1().Pods(r.namespace).Delete(r.ctx, c.pod, *metav1.NewDeleteOptions(0)))
	}
}

// writePolicy writes a policy that every recovery must keep.
func (r *recovery) writePolicy(o *operator) {
	name := fmt.Sprint("kept-", len(r.policies))
	o.says(name, "apply", "-f", o.file("rule.yaml", exportRule(name)))
	r.policies = append(r.policies, name)
}

// isWhole checks that three voters respond, that no policy is lost, and that requests pass between all clusters.
func (r *recovery) isWhole(t *testing.T, o *operator) {
	voters := 0
	status := o.status()
	for _, n := range status.Nodes {
		if !n.Replica && !n.Joining {
			voters++
		}
	}
	if voters != 3 || len(status.Clusters) != len(r.members) {
		t.Errorf("%d voters and %d members", voters, len(status.Clusters))
	}
	rules := strings.Fields(o.says("", "get", "exportrules"))
	for _, name := range r.policies {
		if !slices.Contains(rules, name) {
			t.Errorf("the policy %s is lost", name)
		}
	}
	r.awaitRequests(t)
}

// awaitAdvice waits until 'hanse check' fails with a text.
func (o *operator) awaitAdvice(text string) {
	o.t.Helper()
	must(o.t, suite.Wait(o.ctx, func(context.Context) error {
		out, err := o.run("", "check")
		return suite.Expect(err != nil && strings.Contains(out, text), "'hanse check' does not say %q:\n%s", text, out)
	}))
}

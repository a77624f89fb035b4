//go:build e2ekube

package kube

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/deploy/install"
	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/clock"
)

// Rendered files become a federation by Helm alone, with the founder last. Its seed stays in the cluster, and still founds nothing a second time.
// The clusters are not empty afterwards, so this test is the last.
func TestRenderedInstallation(t *testing.T) {
	o := newOperator(t)
	dir := filepath.Join(o.home, "rendered")
	var addresses []string
	for _, m := range world.members {
		addresses = append(addresses, fmt.Sprintf("%s-0=%s:443", m.Name, m.BalancerOf(systemNamespace, "hanse-server-0")))
	}
	o.says(anyOneLoss, "install", "--federation", "shop.test", "--contexts", allContexts, "--image", lab.HanseImage, "--render", dir, "--addresses", strings.Join(addresses, ","))
	for _, m := range []*member{world.members[2], world.members[1], world.members[0]} {
		secrets, err := os.ReadFile(filepath.Join(dir, m.Name+".secrets.yaml"))
		must(t, err, m.Apply(o.ctx, string(secrets)))
		helm := exec.CommandContext(o.ctx, os.Getenv("HANSE_HELM"), "install", "hanse", "../../deploy/helm/hanse", "--namespace", systemNamespace,
			"--values", filepath.Join(dir, m.Name+".values.yaml"), "--kubeconfig", m.KubeconfigFile())
		helm.Env = []string{"HOME=" + o.home}
		if out, err := helm.CombinedOutput(); err != nil {
			t.Fatalf("helm install in %s: %v\n%s", m.Name, err, out)
		}
		must(t, forwardNames(o.ctx, m))
	}
	for _, m := range world.members {
		must(t, m.AwaitDeployments(o.ctx, systemNamespace, "hanse-agent", "hanse-gateway", "hanse-egress", "hanse-dns"))
	}
	o.eventually("apply", "-f", o.file("rule.yaml", exportRule("everything")))
	s, err := newStage(o.ctx, world.members[1:])
	must(t, err)
	t.Cleanup(s.close)
	must(t, s.callEachOther())
	o.hasRoles("c1-0 voter", "c2-0 voter", "c3-0 voter")

	founder := world.members[0]
	must(t, emptyVolume(o.ctx, founder), awaitRefusal(o.ctx, founder, "the federation already exists"))
	must(t, disconnect(founder, true), awaitRefusal(o.ctx, founder, "the seed was already used"), disconnect(founder, false))

	o.eventually("node", "remove", "c1-0")
	var made struct{ Text string }
	o.decode(&made, "token", "create", "node")
	_, err = founder.Kube.CoreV1().Secrets(systemNamespace).Update(o.ctx,
		&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "hanse-server-join"}, StringData: map[string]string{"hanse-server-0": made.Text}}, metav1.UpdateOptions{})
	must(t, err, founder.Kube.CoreV1().Pods(systemNamespace).Delete(o.ctx, "hanse-server-0", metav1.DeleteOptions{}))
	o.eventually("describe", "exportrule", "everything", "--server", strings.TrimPrefix(addresses[0], "c1-0="))
}

// forwardNames adds the DNS rule that Helm leaves to the operator.
func forwardNames(ctx context.Context, m *member) error {
	i := install.New(install.Config{Objects: m.Dynamic, Cluster: m.Kube, Clock: clock.Real{}, Say: func(string, ...any) {}})
	rules, err := i.PlanForward(ctx)
	if err != nil {
		return err
	}
	server, err := i.NameServer(ctx)
	if err != nil {
		return err
	}
	return i.Forward(ctx, rules, server)
}

// awaitRefusal waits until a cluster's first node has exited with a text.
func awaitRefusal(ctx context.Context, m *member, text string) error {
	return suite.Wait(ctx, func(ctx context.Context) error {
		pod, err := m.Kube.CoreV1().Pods(systemNamespace).Get(ctx, "hanse-server-0", metav1.GetOptions{})
		if err != nil {
			return err
		}
		for _, c := range pod.Status.ContainerStatuses {
			if ended := c.LastTerminationState.Terminated; ended != nil && strings.Contains(ended.Message, text) {
				return nil
			}
		}
		return fmt.Errorf("the node has not exited with %q: %+v", text, pod.Status.ContainerStatuses)
	})
}

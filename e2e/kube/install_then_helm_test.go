//go:build e2ekube

package kube

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/deploy/install"
	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/clock"
)

const chartDir = "../../deploy/helm/hanse"

var allOrders = []string{"123", "132", "213", "231", "312", "321"}

// Rendered files become a federation by Helm alone. ORDERS lists the orders in which the clusters are installed, as in 123,321; "all" is all six. The
// seed stays in the first cluster, and still founds nothing a second time.
// The clusters are not empty afterwards, so this test gets a lab of its own.
func TestRenderedInstallation(t *testing.T) {
	o := newOperator(t)
	orders := strings.Split(cmp.Or(os.Getenv("ORDERS"), "213"), ",")
	if orders[0] == "all" {
		orders = allOrders
	}
	for n, order := range orders {
		if !slices.Contains(allOrders, order) {
			t.Fatalf("ORDERS: %q is not one of %q", order, allOrders)
		}
		if n > 0 {
			removeReleases(o)
		}
		o.home = t.TempDir()
		if !t.Run(order, func(t *testing.T) { installRendered(o.in(t), order) }) {
			return
		}
	}
	t.Run("cluster rebuilt", func(t *testing.T) { rebuildFounder(o.in(t)) })
}

// helm runs a command for Hanse's namespace in a cluster.
func (o *operator) helm(m *member, args ...string) {
	o.t.Helper()
	must(o.t, o.runHelm(m, args...))
}

func (o *operator) runHelm(m *member, args ...string) error {
	helm := exec.CommandContext(o.ctx, os.Getenv("HANSE_HELM"), append(args, "--namespace", systemNamespace, "--kubeconfig", m.KubeconfigFile())...)
	helm.Env = []string{"HOME=" + o.home}
	if out, err := helm.CombinedOutput(); err != nil {
		return fmt.Errorf("helm %s in %s: %w\n%s", args[0], m.Name, err, out)
	}
	return nil
}

func nodeAddress(m *member) string {
	return m.BalancerOf(systemNamespace, "hanse-server-0").String() + ":443"
}

// installRendered installs each release once the previous one's node runs, so that the order is also that of the nodes.
func installRendered(o *operator, order string) {
	t, dir := o.t, filepath.Join(o.home, "rendered")
	s, err := newStage(o.ctx, world.members[1:])
	must(t, err)
	defer s.close()
	for m, service := range map[*member]string{s.first: harbour, s.second: quay} {
		must(t, s.apply(m, strings.ReplaceAll(crewManifest, "SERVICE", service)), m.AwaitDeployments(s.ctx, s.namespace, service))
	}
	var addresses []string
	for _, m := range world.members {
		addresses = append(addresses, m.Name+"-0="+nodeAddress(m))
	}
	o.says(anyOneLoss, "install", "--federation", "shop.test", "--contexts", allContexts, "--image", lab.HanseImage, "--render", dir, "--addresses", strings.Join(addresses, ","))
	began := time.Now()
	var last time.Time
	for n, digit := range order {
		m := world.members[digit-'1']
		secrets, err := os.ReadFile(filepath.Join(dir, m.Name+".secrets.yaml"))
		last = time.Now()
		must(t, err, m.Apply(o.ctx, string(secrets)))
		o.helm(m, "install", "hanse", chartDir, "--values", filepath.Join(dir, m.Name+".values.yaml"))
		must(t, forwardNames(o.ctx, m))
		if n < len(order)-1 {
			must(t, awaitWaiting(o.ctx, m, "waiting for the"))
		}
	}
	o.eventually("apply", "-f", o.file("rule.yaml", exportRule("everything")))
	t.Logf("a write succeeded after %.0f s", time.Since(began).Seconds())
	must(t, s.exportNamed(s.first, harbour), s.exportNamed(s.second, quay))
	for _, m := range world.members {
		must(t, m.AwaitDeployments(o.ctx, systemNamespace, "hanse-agent", "hanse-gateway", "hanse-egress", "hanse-dns"))
	}
	must(t, s.callAgain())
	t.Logf("order %s: requests pass both ways %.0f s after the first release began, and %.0f s after the last", order, time.Since(began).Seconds(), time.Since(last).Seconds())
	must(t, suite.Wait(o.ctx, func(context.Context) error {
		out, err := o.run("", "get", "nodes")
		return errors.Join(err, suite.Expect(strings.Count(out, "voter") == 3, "the nodes are:\n%s", out))
	}))
}

// removeReleases empties the clusters for another installation.
func removeReleases(o *operator) {
	var all errgroup.Group
	for _, m := range world.members {
		o.helm(m, "uninstall", "hanse")
		all.Go(func() error { return errors.Join(dropNamespace(o.ctx, m), installerOf(m).Unforward(o.ctx)) })
	}
	must(o.t, all.Wait())
}

// dropNamespace deletes Hanse's namespace, without waiting for its pods to drain.
func dropNamespace(ctx context.Context, m *member) error {
	core := m.Kube.CoreV1()
	return suite.Wait(ctx, func(ctx context.Context) error {
		if err := core.Namespaces().Delete(ctx, systemNamespace, metav1.DeleteOptions{}); apierrors.IsNotFound(err) {
			return nil
		}
		err := core.Pods(systemNamespace).DeleteCollection(ctx, metav1.DeleteOptions{GracePeriodSeconds: new(int64(1))}, metav1.ListOptions{})
		return errors.Join(err, errors.New("the namespace still exists"))
	})
}

// rebuildFounder takes from the first cluster its volume and its record of the founding, while it is cut off from the others.
func rebuildFounder(o *operator) {
	t, founder := o.t, world.members[0]
	must(t, disconnect(founder, true), founder.Kube.CoreV1().ConfigMaps(systemNamespace).Delete(o.ctx, "hanse-founded", metav1.DeleteOptions{}))
	must(t, emptyVolume(o.ctx, founder, "hanse-server-0"),
		awaitWaiting(o.ctx, founder, "waiting for the nodes c2-0, c3-0"))
	must(t, disconnect(founder, false), awaitRefusal(o.ctx, founder, "the federation already exists"))

	o.eventually("node", "remove", "c1-0")
	var made struct{ Text string }
	o.decode(&made, "token", "create", "node")
	_, err := founder.Kube.CoreV1().Secrets(systemNamespace).Update(o.ctx,
		&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "hanse-server-join"}, StringData: map[string]string{"hanse-server-0": made.Text}}, metav1.UpdateOptions{})
	must(t, err, founder.Kube.CoreV1().Pods(systemNamespace).Delete(o.ctx, "hanse-server-0", metav1.DeleteOptions{}))
	o.eventually("describe", "exportrule", "everything", "--server", nodeAddress(founder))
}

func installerOf(m *member) *install.Installer {
	return install.New(install.Config{Objects: m.Dynamic, Cluster: m.Kube, Clock: clock.Real{}, Say: func(string, ...any) {}})
}

// forwardNames adds the DNS rule that Helm leaves to the operator.
func forwardNames(ctx context.Context, m *member) error {
	i := installerOf(m)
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

// awaitWaiting waits until a cluster's first node gives a reason for not being ready.
func awaitWaiting(ctx context.Context, m *member, reason string) error {
	return suite.Wait(ctx, func(ctx context.Context) error {
		pod, err := m.Kube.CoreV1().Pods(systemNamespace).Get(ctx, "hanse-server-0", metav1.GetOptions{})
		if err != nil || pod.Status.PodIP == "" {
			return cmp.Or(err, errors.New("the node's pod has no address"))
		}
		said, err := m.Fetch(ctx, fmt.Sprintf("http://%s:7704/readyz", pod.Status.PodIP))
		return errors.Join(err, suite.Expect(strings.Contains(said, reason), "the node says %q", said))
	})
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

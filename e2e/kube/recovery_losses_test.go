//go:build e2ekube

package kube

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/hanse-mesh/hanse/deploy/image"
	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// nodePod is a federation node's pod in its cluster.
type nodePod struct {
	*member
	pod string
}

// nodePods returns the pods of all federation nodes. The first three are the voters.
func (r *recovery) nodePods() (out []nodePod) {
	for _, m := range r.members {
		for _, pod := range r.systemPods(m, metav1.ListOptions{LabelSelector: "app.kubernetes.io/component=server"}) {
			out = append(out, nodePod{member: m, pod: pod.Name})
		}
	}
	return out
}

func (r *recovery) systemPods(m *member, which metav1.ListOptions) []corev1.Pod {
	return fixture.Must(m.Kube.CoreV1().Pods(systemNamespace).List(r.ctx, which)).Items
}

func (r *recovery) loseVolumes(t *testing.T, nodes []nodePod) {
	for _, n := range nodes {
		must(t, emptyVolume(r.ctx, n.member, n.pod))
	}
}

func (r *recovery) loseVolume(t *testing.T, o *operator) {
	r.loseVolumes(t, r.nodePods()[:1])
	o.awaitAdvice("run 'hanse install'")
}

func (r *recovery) loseQuorum(t *testing.T, o *operator) {
	r.loseVolumes(t, r.nodePods()[:2])
	o.awaitAdvice("run 'hanse recover'")
}

func (r *recovery) loseAllNodes(t *testing.T, o *operator) {
	o.says("", "snapshot", "save", "--force", r.snapshot())
	r.loseVolumes(t, r.nodePods())
	o.awaitAdvice("no federation node is responding")
}

func (r *recovery) changeAddresses(t *testing.T, _ *operator) {
	for _, n := range r.nodePods() {
		must(t, n.Renumber(r.ctx, systemNamespace, n.pod))
	}
	// A cloud also ends the connections of the old load balancers.
	for _, n := range r.nodePods() {
		must(t, n.Kube.CoreV1().Pods(systemNamespace).Delete(r.ctx, n.pod, metav1.DeleteOptions{}))
	}
}

func (r *recovery) planBalancers(t *testing.T, _ *operator) {
	values := []byte("server: {loadBalancer: {port: 7700}}")
	must(t, os.WriteFile(filepath.Join(r.files, "balancers.yaml"), values, 0o600))
}

// deleteNamespace deletes hanse-system in the first cluster, and waits until the others have noticed.
func (r *recovery) deleteNamespace(t *testing.T, o *operator) {
	world.revoked.Store(true)
	core := r.first.Kube.CoreV1()
	must(t, core.Namespaces().Delete(r.ctx, systemNamespace, metav1.DeleteOptions{}))
	must(t, suite.Wait(r.ctx, func(ctx context.Context) error {
		killed := core.Pods(systemNamespace).DeleteCollection(ctx, *metav1.NewDeleteOptions(1), metav1.ListOptions{})
		_, err := core.Namespaces().Get(ctx, systemNamespace, metav1.GetOptions{})
		return errors.Join(killed, suite.Expect(apierrors.IsNotFound(err), "the namespace is not gone: %v", err))
	}))
	r.awaitSilence(t, o)
}

// awaitSilence waits until the federation misses the first cluster's agent and nodes.
func (r *recovery) awaitSilence(t *testing.T, o *operator) {
	must(t, suite.Wait(r.ctx, func(context.Context) error {
		status := o.status()
		return suite.Expect(status.Clusters[0].Feed.AgeSeconds > 10 && !status.Nodes[0].Alive, "%v", status.Problems)
	}))
}

// rebuildCluster also deletes the pods with sidecars, and Hanse's objects outside its namespace.
func (r *recovery) rebuildCluster(t *testing.T, o *operator) {
	meshed := metav1.ListOptions{LabelSelector: "hanse.dev/mesh=enabled"}
	must(t, r.first.Kube.CoreV1().Pods(r.namespace).DeleteCollection(r.ctx, *metav1.NewDeleteOptions(0), meshed))
	r.deleteNamespace(t, o)
	r.stranger(t).says("They run no federation", "uninstall", "--contexts", r.first.Name, "--yes")
}

// drainMachine evicts Hanse's pods from the machine of the first federation node, and gives up that node's volume.
func (r *recovery) drainMachine(t *testing.T, o *operator) {
	core := r.first.Kube.CoreV1()
	machine := r.systemPods(r.first, metav1.ListOptions{FieldSelector: "metadata.name=hanse-server-0"})[0].Spec.NodeName
	cordon := func(patch string) {
		fixture.Must(core.Nodes().Patch(r.ctx, machine, types.MergePatchType, []byte(patch), metav1.PatchOptions{}))
	}
	cordon(`{"spec":{"unschedulable":true}}`)
	t.Cleanup(func() { cordon(`{"spec":{"unschedulable":false}}`) })
	for _, pod := range r.systemPods(r.first, metav1.ListOptions{FieldSelector: "spec.nodeName=" + machine}) {
		eviction := &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Name: pod.Name, Namespace: systemNamespace}}
		// A disruption budget denies the eviction until the previous pod's replacement is ready.
		must(t, suite.Wait(r.ctx, func(ctx context.Context) error {
			return core.Pods(systemNamespace).EvictV1(ctx, eviction)
		}))
	}
	o.says("", "install", "--contexts", r.contexts, "--skip-checks")
	r.loseVolume(t, o)
}

// upgradeBadly tries an image without Envoy, which must not get beyond the first cluster's gateways. Then it leaves
// a second attempt unfinished.
func (r *recovery) upgradeBadly(t *testing.T, o *operator) {
	const bad = lab.HanseImage + "-without-envoy"
	must(t, r.each(func(m *member) error {
		return m.Import(r.ctx, image.WithoutEnvoy(bad, os.Getenv("HANSE_BINARY"), runtime.GOARCH))
	}))
	before := r.podUIDs()
	upgrade := []string{"install", "--contexts", r.contexts, "--image", bad}
	o.says("hanse-system/hanse-gateway", append(upgrade, "--dry-run")...)
	r.output += o.fails("was rolled back in c1,", upgrade...)
	if after := r.podUIDs(); after != before {
		t.Errorf("the failed upgrade has replaced pods:\n%s\n%s", before, after)
	}
	o.interrupts("hanse-gateway: ", upgrade...)
	r.startCaller(t, r.first, "after-the-upgrade", "hanse.dev/mesh: enabled")
}

func (r *recovery) podUIDs() string {
	var all []string
	for _, m := range r.members {
		for _, pod := range r.systemPods(m, metav1.ListOptions{}) {
			if pod.DeletionTimestamp == nil {
				all = append(all, pod.Name+"="+string(pod.UID))
			}
		}
	}
	return strings.Join(all, " ")
}

//go:build e2ekube

package kube

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// loss is a situation of docs/operations/recovery-kubernetes.md.
type loss struct {
	name, heading string
	cause         func(*recovery, *testing.T, *operator)
	// asks is set if the command needs a confirmation, and harmsFirst if the first cluster's traffic fails.
	asks, harmsFirst bool
	// interruptions are the lines of progress at which the command gets Ctrl-C, in one run each.
	interruptions []string
}

// losses follow each other in one federation.
var losses = []loss{
	{
		name: "lost volume", heading: "Lost volume", cause: (*recovery).loseVolume,
		interruptions: []string{"has lost its volume"},
	},
	{
		name: "lost quorum", heading: "Lost quorum", cause: (*recovery).loseQuorum, asks: true,
		interruptions: []string{"the volume of node", "these have access"},
	},
	{
		name: "all nodes lost", heading: "All nodes lost", cause: (*recovery).loseAllNodes, asks: true,
		interruptions: []string{"restoring the snapshot"},
	},
	{
		name: "changed addresses", heading: "Changed addresses", cause: (*recovery).changeAddresses,
		interruptions: []string{"waiting for a quorum"},
	},
	{
		name: "planned change", heading: "Planned change of load balancers", cause: (*recovery).planBalancers,
		interruptions: []string{"hanse-server: 0 of"},
	},
	{name: "bad image", heading: "Bad image", cause: (*recovery).upgradeBadly},
	{
		name: "deleted namespace", heading: "Deleted namespace or rebuilt cluster", cause: (*recovery).deleteNamespace,
		asks: true, harmsFirst: true, interruptions: []string{"removed the lost cluster"},
	},
	{
		name: "rebuilt cluster", heading: "Deleted namespace or rebuilt cluster", cause: (*recovery).rebuildCluster,
		asks: true, harmsFirst: true, interruptions: []string{"c1: hanse-agent: 2 of 2"},
	},
	{
		name: "drained node", heading: "Drained Kubernetes node", cause: (*recovery).drainMachine,
		interruptions: []string{"] Starting or"},
	},
	{
		name: "replaced cluster", heading: "Replaced cluster", cause: (*recovery).rebuildCluster,
		asks: true, harmsFirst: true, interruptions: []string{"removed the lost cluster"},
	},
}

// An operator who has only kubeconfigs repairs each loss with the page's command. INTERRUPT=0 saves time.
func TestRecovery(t *testing.T) {
	r := newRecovery(t)
	t.Run("access", r.checkAccess)
	for _, l := range losses {
		if !t.Run(l.name, func(t *testing.T) { r.play(t, l) }) {
			return
		}
	}
}

func (r *recovery) play(t *testing.T, l loss) {
	witness := r.colleague(t)
	witness.says("", "cluster", "label", r.firstName, "env=prod")
	r.writePolicy(witness)
	unharmed := r.members
	if l.harmsFirst {
		unharmed = r.members[1:]
	}
	r.underTraffic(t, unharmed, func() {
		r.output = ""
		l.cause(r, t, witness)
		o := r.stranger(t)
		command := r.pageCommand(t, l.heading)
		if l.asks {
			r.output += o.fails("Pass --yes", command...)
			command = append(command, "--yes")
		}
		if os.Getenv("INTERRUPT") != "0" {
			for _, line := range l.interruptions {
				r.output += r.stranger(t).interrupts(line, command...)
			}
		}
		began := time.Now()
		r.output += o.says("need 2 of 3 voters", command...)
		t.Logf("'hanse %s' took %.0f s", strings.Join(command, " "), time.Since(began).Seconds())
		checkPageOutput(t, l.heading, r.output)
		if slices.Contains(command, "--lost") {
			r.firstName += "b"
		} else {
			o.says("env=prod", "cluster", "list", "-o", "wide")
		}
		r.isWhole(t, o)
	})
}

// checkAccess checks that a token from a kubeconfig names the Kubernetes user, and that the agent's commands work.
func (r *recovery) checkAccess(t *testing.T) {
	o := r.colleague(t)
	o.says("kubernetes:", "whoami")
	o.says("", "apply", "-f", o.file("rule.yaml", exportRule("by-a-colleague")))
	o.says("kubernetes:", "get", "audit")
	o.says("agent of cluster c2", "agent", "status", "--kube-context", "c2")
	o.says(`"trustDomain"`, "trust", "list", "--kube-context", "c2", "-o", "json")
	o.fails("no member's bundle", "trust", "accept", "other.test", "--kube-context", "c2",
		"--fingerprint", strings.Repeat("ab", 32))
}

// An upgrade begins with one chosen cluster, and then goes past one that is down without restarting a needed voter.
func TestPartialUpgrade(t *testing.T) {
	r := newRecovery(t)
	o := r.colleague(t)
	const next = lab.HanseImage + "-next"
	must(t, r.each(func(m *member) error { return m.TagImage(r.ctx, lab.HanseImage, next) }))
	runs := func(m *member, component, want string) {
		t.Helper()
		which := metav1.ListOptions{LabelSelector: "app.kubernetes.io/component=" + component}
		for _, pod := range r.systemPods(m, which) {
			if got := pod.Spec.Containers[0].Image; got != want && pod.DeletionTimestamp == nil {
				t.Errorf("pod %s in %s runs %s, want %s", pod.Name, m.Name, got, want)
			}
		}
	}
	second, third := r.members[1], r.members[2]
	r.underTraffic(t, r.members[1:], func() {
		o.says("testing the new sidecars", "install", "--image", next, "--only", third.Name)
		runs(third, "server", next)
		runs(second, "agent", lab.HanseImage)

		must(t, disconnect(r.first, true), r.first.Freeze(r.ctx))
		defer func() { must(t, r.first.Thaw(r.ctx), disconnect(r.first, false)) }()
		r.awaitSilence(t, o)
		o.fails("some work was skipped", "install", "--image", next, "--skip-checks")
		runs(second, "agent", next)
		runs(second, "server", lab.HanseImage)
	})
	must(t, r.first.AwaitAPI(r.ctx))
	o.says("need 2 of 3 voters", "install", "--image", next, "--skip-checks")
	runs(second, "server", next)
	runs(r.first, "agent", next)
	r.isWhole(t, o)
}

// What 'hanse uninstall' says of the remaining sidecars is what their clients see.
func TestUninstallWithSidecars(t *testing.T) {
	r := newRecovery(t)
	o, m := r.colleague(t), r.members[0]
	pods := m.Kube.CoreV1().Pods(r.namespace)
	pod := fixture.Must(pods.Get(r.ctx, "request", metav1.GetOptions{}))
	pod.ObjectMeta = metav1.ObjectMeta{Name: "meshed", Labels: map[string]string{"hanse.dev/mesh": "enabled"}}
	fixture.Must(pods.Create(r.ctx, pod, metav1.CreateOptions{}))
	near := func() error { return r.get(m, "meshed", "http://"+serviceOf(m)+"/") }
	far := func() error { return r.get(m, "meshed", r.urlOf(r.members[1])) }
	suite.Until(t, func() error { return errors.Join(near(), far()) })

	o.fails("pods with sidecars still run in", "uninstall", "--contexts", r.contexts)
	o.says("other clusters fail at once", "uninstall", "--contexts", r.contexts, "--yes")
	must(t, near(), suite.Expect(far() != nil, "a request to the other cluster succeeds"))
	must(t, m.restart(r.ctx, r.namespace, serviceOf(m)))
	suite.Becomes(t, "requests fail once the server's pods are replaced", func() bool { return near() != nil })
}

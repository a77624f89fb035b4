//go:build e2ekube

package kube

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/wan"
)

const (
	allContexts = "c1,c2,c3"
	anyOneLoss  = "need 2 of 3 voters. Losing any one cluster leaves enough"
)

// One command makes three empty clusters a federation that tolerates the loss of one, with only TCP 443 open between them.
func TestInstallThree(t *testing.T) {
	o := newOperator(t)
	s, err := newStage(o.ctx, []*member{world.members[1], world.members[2], world.members[0]})
	must(t, err)
	t.Cleanup(s.close)
	steps := []struct {
		name string
		run  func(*testing.T, *operator, *stage)
	}{{"install", installToRequest}, {"cluster lost", loseFounder}, {"volume lost", loseFoundersVolume}, {"uninstall", uninstallAll}}
	for _, step := range steps {
		if !t.Run(step.name, func(t *testing.T) { step.run(t, o.in(t), s) }) {
			return
		}
	}
}

func installToRequest(t *testing.T, o *operator, s *stage) {
	for m, service := range map[*member]string{s.first: harbour, s.second: quay} {
		must(t, s.apply(m, strings.ReplaceAll(crewManifest, "SERVICE", service)), m.AwaitDeployments(s.ctx, s.namespace, service))
	}
	began := time.Now()
	o.says(anyOneLoss, "install", "--federation", "shop.test", "--contexts", allContexts, "--image", lab.HanseImage)
	t.Logf("the command took %.0f s", time.Since(began).Seconds())
	o.says("", "apply", "-f", o.file("rule.yaml", exportRule("everything")))
	must(t, s.exportNamed(s.first, harbour), s.exportNamed(s.second, quay), s.callAgain())
	t.Logf("requests pass both ways %.0f s after the command began", time.Since(began).Seconds())
	o.hasRoles("c1-0 voter", "c2-0 voter", "c3-0 voter")
	o.eventually("check")
	o.says("no problems found", "check", "--only", "label-unknown")
}

func exportRule(name string) string {
	return `{kind: ExportRule, name: ` + name + `, spec: {from: ["*"], namespaces: ["*"], to: ["*"]}}`
}

// loseFounder stops and disconnects the first cluster, whose node has led since the founding.
func loseFounder(t *testing.T, o *operator, s *stage) {
	const span = 40 * time.Second
	out, err := s.load(s.ctx, s.second, harbour, outageRate, span)
	must(t, err)
	in, err := s.load(s.ctx, s.first, quay, outageRate, span)
	must(t, err)
	t.Logf("the leader is %s", o.status().Leader)
	lost := world.members[0]
	must(t, disconnect(lost, true), lost.Freeze(s.ctx))
	defer func() { must(t, lost.Thaw(s.ctx), disconnect(lost, false)) }()
	began := time.Now()
	o.eventually("apply", "-f", o.file("rule.yaml", exportRule("after-the-loss")))
	t.Logf("a write succeeded %.1f s after the loss", time.Since(began).Seconds())
	must(t, s.answeredAll(out), s.answeredAll(in))
	t.Log(strings.Join(s.evidence, "\n"))
}

func disconnect(m *member, cut bool) (err error) {
	for _, other := range world.members {
		if other != m {
			err = errors.Join(err, world.lab.WAN.Set(m.Name, other.Name, wan.Conditions{Cut: cut}), world.lab.WAN.Set(other.Name, m.Name, wan.Conditions{Cut: cut}))
		}
	}
	return err
}

// loseFoundersVolume restarts the first node with an empty volume. It must wait, and come back only as a new node of the same federation.
func loseFoundersVolume(t *testing.T, o *operator, s *stage) {
	m := world.members[0]
	core := m.Kube.CoreV1()
	must(t, m.AwaitAPI(s.ctx), emptyVolume(s.ctx, m, "hanse-server-0"))
	must(t, suite.Wait(s.ctx, func(ctx context.Context) error {
		pod, err := core.Pods(systemNamespace).Get(ctx, "hanse-server-0", metav1.GetOptions{})
		if err != nil {
			return err
		}
		said, err := m.Fetch(ctx, fmt.Sprintf("http://%s:7704/readyz", pod.Status.PodIP))
		return errors.Join(err, suite.Expect(strings.Contains(said, "waiting for a node token"), "the node says %q", said))
	}))
	o.eventually("node", "remove", "c1-0")
	if out := o.says(anyOneLoss, "install", "--federation", "shop.test", "--contexts", allContexts); strings.Count(out, "all objects are up to date") != 3 {
		t.Error("a run without new settings changes objects")
	}
	o.says("after-the-loss", "get", "exportrules", "--server", o.status().Nodes[0].RESTAddress)
}

// emptyVolume replaces the pod of a federation node, and its volume.
func emptyVolume(ctx context.Context, m *member, pod string) error {
	core := m.Kube.CoreV1()
	return errors.Join(
		core.PersistentVolumeClaims(systemNamespace).Delete(ctx, "data-"+pod, metav1.DeleteOptions{}),
		core.Pods(systemNamespace).Delete(ctx, pod, metav1.DeleteOptions{}))
}

func uninstallAll(t *testing.T, o *operator, s *stage) {
	o.fails("Pass --yes", "uninstall", "--contexts", allContexts)
	o.hasRoles("c1-0 voter", "c2-0 voter", "c3-0 voter")
	o.says("CRDs are kept, because they have objects or another owner: serviceexports.multicluster.x-k8s.io.", "uninstall", "--contexts", allContexts, "--yes")
	for _, m := range world.members {
		must(t, purged(s.ctx, m))
	}
	o.says("there are no contexts", "context", "list")
	o.says("Hanse is not installed", "uninstall", "--contexts", allContexts)
}

// purged is clean, and also looks for Hanse's CRDs and for volumes.
func purged(ctx context.Context, m *member) error {
	return suite.Wait(ctx, func(ctx context.Context) error {
		volumes, err := m.Kube.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		_, policies := m.Kube.Discovery().ServerResourcesForGroupVersion("policy.hanse.dev/v1")
		return errors.Join(clean(ctx, m), suite.Expect(len(volumes.Items) == 0, "%s keeps a volume", m.Name),
			suite.Expect(apierrors.IsNotFound(policies), "%s keeps CRDs of policies: %v", m.Name, policies))
	})
}

// An installation in two clusters is interrupted at each step, gains a third cluster, is upgraded, and loses its first cluster again.
func TestInstallGrowth(t *testing.T) {
	o := newOperator(t)
	install := []string{"install", "--federation", "shop.test", "--contexts"}
	values := o.file("values.yaml", "{agent: {replicas: 1}, gateway: {replicas: 1, drainSeconds: 1}, egress: {replicas: 1, drainSeconds: 1}, dns: {replicas: 1}}")
	first := append(slices.Clone(install), "c1,c2", "--values", values, "--image", lab.HanseImage)
	for _, line := range []string{"] Creating load", "checking that image", "] Starting the", "hanse-server: 0 of 1", "] Starting or", "of 3 ready", "] Joining", "hanse-agent: "} {
		o.interrupts(line, first...)
	}
	o.says("Losing cluster c1 stops them", first...)
	o.hasRoles("c1-0 voter", "c1-1 voter", "c1-2 voter", "c2-0 replica")
	o.says("", "apply", "-f", o.file("rule.yaml", exportRule("from-the-start")))

	o.fails("also name the existing ones", append(install, "c3", "--image", lab.HanseImage)...)
	o.fails("cluster c2 runs node c2-0", append(install, "c1,c3")...)
	o.fails("cannot pull image", append(install, "c1,c2", "--image", "hanse:absent", "--values", o.file("never.yaml", "image: {pullPolicy: Never}"))...)
	o.fails("run 'hanse uninstall' instead", "cluster", "leave", "--kube-context", "c1", "--yes")
	o.says(anyOneLoss, append(install, "c3,c2,c1")...)
	o.hasRoles("c1-0 voter", "c1-1 replica", "c1-2 replica", "c2-0 voter", "c3-0 voter")

	const next = lab.HanseImage + "-next"
	for _, m := range world.members {
		must(t, m.TagImage(o.ctx, lab.HanseImage, next))
	}
	o.says(anyOneLoss, append(install, allContexts, "--image", next)...)
	must(t, upgradedInOrder(o.ctx, next))

	o.interrupts("stopping gateways", "uninstall", "--contexts", "c1", "--yes")
	o.says("Losing cluster c2 or cluster c3 stops them", "uninstall", "--contexts", "c1", "--yes")
	o.hasRoles("c2-0 voter", "c3-0 voter")
	o.says("from-the-start", "get", "exportrules")
	o.interrupts("removed objects created by the agent", "uninstall", "--contexts", allContexts, "--yes")
	o.says("The federation shop.test is deleted", "uninstall", "--contexts", allContexts, "--yes")
	for _, m := range world.members {
		must(t, purged(o.ctx, m))
	}
}

// upgradedInOrder checks that all pods run an image, that each cluster was finished before the next, and that the
// first values still apply in every cluster.
func upgradedInOrder(ctx context.Context, image string) error {
	var previousEnd time.Time
	for _, m := range world.members {
		var created []time.Time
		agents := 0
		pods, err := m.Kube.CoreV1().Pods(systemNamespace).List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		for _, pod := range pods.Items {
			if pod.DeletionTimestamp != nil {
				continue
			}
			if has := pod.Spec.Containers[0].Image; has != image {
				return fmt.Errorf("pod %s in %s runs %s", pod.Name, m.Name, has)
			}
			created = append(created, pod.CreationTimestamp.Time)
			if pod.Labels["app.kubernetes.io/component"] == "agent" {
				agents++
			}
		}
		if agents != 1 {
			return fmt.Errorf("%d agents in %s, want one", agents, m.Name)
		}
		if start := slices.MinFunc(created, time.Time.Compare); start.Before(previousEnd) {
			return fmt.Errorf("%s began at %s, before the previous cluster ended at %s", m.Name, start, previousEnd)
		}
		previousEnd = slices.MaxFunc(created, time.Time.Compare)
	}
	return nil
}

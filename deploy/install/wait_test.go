package install

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/hanse-mesh/hanse/deploy/helm"
)

// status sets how far a Deployment is.
func (l *lab) status(name string, updated, available int64) {
	o := l.Get("apps/v1", "deployments", helm.Namespace, name)
	o.SetGeneration(2)
	o.Object["status"] = map[string]any{"observedGeneration": int64(2), "replicas": updated, "updatedReplicas": updated, "availableReplicas": available}
	l.Put("apps/v1", "deployments", helm.Namespace, name, o.Object)
}

var deployments = map[string]int64{"hanse-agent": 2, "hanse-gateway": 2, "hanse-egress": 2, "hanse-dns": 2}

func TestWaitingSaysHowItGoes(t *testing.T) {
	l := newLab(t)
	p := l.install(t, values())
	l.said = nil
	l.Put("v1", "pods", helm.Namespace, "hanse-dns-1", map[string]any{"apiVersion": "v1", "kind": "Pod", "metadata": map[string]any{
		"labels": map[string]any{labelName: "hanse", "app.kubernetes.io/component": "dns"}},
		"status": map[string]any{"containerStatuses": []any{map[string]any{
			"name": "dns", "state": map[string]any{"waiting": map[string]any{"reason": "CreateContainerConfigError", "message": "no such Secret"}}}}}})
	ctx, stop := context.WithCancel(t.Context())
	l.paused = func() {
		switch l.pauses {
		default:
			stop()
		case 1:
			for name, n := range deployments {
				if name != "hanse-dns" {
					l.status(name, n, n)
				}
			}
		case 2:
			l.status("hanse-dns", 2, 1)
		case 3:
			l.status("hanse-dns", 2, 2)
		}
	}
	if err := l.Wait(ctx, p); err != nil {
		t.Fatal(err)
	}
	want := []string{
		"hanse-agent: 0 of 2 ready", "hanse-dns: 0 of 2 ready (hanse-dns-1: CreateContainerConfigError: no such Secret)", "hanse-egress: 0 of 2 ready",
		"hanse-gateway: 0 of 2 ready", "hanse-agent: 2 of 2 ready", "hanse-egress: 2 of 2 ready", "hanse-gateway: 2 of 2 ready",
		"hanse-dns: 1 of 2 ready (hanse-dns-1: CreateContainerConfigError: no such Secret)", "hanse-dns: 2 of 2 ready",
	}
	if !slices.Equal(l.said, want) {
		t.Errorf("said %q", l.said)
	}
}

// The kubelet tries again and again, and between two attempts it does not repeat the registry's answer: that is told once.
func TestAnImageThatIsNotThereIsNamedOnce(t *testing.T) {
	l := newLab(t)
	p := l.install(t, values())
	l.said = nil
	waits := func(reason, message string) {
		l.Put("v1", "pods", helm.Namespace, "hanse-agent-1", map[string]any{"apiVersion": "v1", "kind": "Pod", "metadata": map[string]any{
			"labels": map[string]any{labelName: "hanse", "app.kubernetes.io/component": "agent"}},
			"status": map[string]any{"containerStatuses": []any{map[string]any{
				"name": "agent", "image": "registry.test/hanse:v9", "state": map[string]any{"waiting": map[string]any{"reason": reason, "message": message}}}}}})
	}
	waits("ErrImagePull", "registry.test/hanse:v9: not found")
	ctx, end := context.WithCancelCause(t.Context())
	l.paused = func() {
		switch l.pauses {
		case 1:
			waits("ImagePullBackOff", "Back-off pulling image")
		case 2:
			waits("ErrImagePull", "registry.test/hanse:v9: not found")
		default:
			end(context.DeadlineExceeded)
		}
	}
	err := l.Wait(ctx, p)
	want := "hanse-agent: 0 of 2 ready (hanse-agent-1: the kubelet cannot pull image registry.test/hanse:v9: registry.test/hanse:v9: not found)"
	if len(l.said) != len(deployments) || !slices.Contains(l.said, want) || !strings.Contains(err.Error(), want) {
		t.Errorf("said %q, and in the end %v", l.said, err)
	}
}

// The containers of a pod whose Secret is missing are being made for ever: only the kubelet's events say why.
func TestWhatKeepsContainersFromBeingMadeIsTold(t *testing.T) {
	l := newLab(t)
	p := l.install(t, values())
	l.said = nil
	l.Put("v1", "pods", helm.Namespace, "hanse-agent-1", map[string]any{"apiVersion": "v1", "kind": "Pod", "metadata": map[string]any{
		"labels": map[string]any{labelName: "hanse", "app.kubernetes.io/component": "agent"}},
		"status": map[string]any{"containerStatuses": []any{map[string]any{"name": "agent", "state": map[string]any{"waiting": map[string]any{"reason": "ContainerCreating"}}}}}})
	for name, at := range map[string]string{"first": "2026-03-01T12:00:00Z", "last": "2026-03-01T12:01:00Z"} {
		l.Put("v1", "events", helm.Namespace, name, map[string]any{"apiVersion": "v1", "kind": "Event", "type": "Warning", "reason": "FailedMount", "message": name + ": no Secret", "lastTimestamp": at})
	}
	ctx, end := context.WithCancelCause(t.Context())
	l.paused = func() { end(context.DeadlineExceeded) }
	if err := l.Wait(ctx, p); !slices.Contains(l.said, "hanse-agent: 0 of 2 ready (hanse-agent-1: last: no Secret)") {
		t.Errorf("said %q, and in the end %v", l.said, err)
	}
}

func TestWaitingEnds(t *testing.T) {
	l := newLab(t)
	p := l.install(t, values())
	ctx, end := context.WithCancelCause(t.Context())
	l.paused = func() { end(context.DeadlineExceeded) }
	if err := l.Wait(ctx, p); !errors.Is(err, ErrLate) || !strings.Contains(err.Error(), "hanse-gateway: 0 of 2 ready") {
		t.Errorf("got %v", err)
	}
	ctx, interrupt := context.WithCancel(t.Context())
	l.paused = interrupt
	if err := l.Wait(ctx, p); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

// A rollout that the controller has not seen yet is not finished, whatever the status of the last one says.
func TestAnOldStatusIsNoProgress(t *testing.T) {
	l := newLab(t)
	p := l.install(t, values())
	for name, n := range deployments {
		l.status(name, n, n)
	}
	o := l.Get("apps/v1", "deployments", helm.Namespace, "hanse-dns")
	o.SetGeneration(3)
	l.Put("apps/v1", "deployments", helm.Namespace, "hanse-dns", o.Object)
	l.paused = func() { l.status("hanse-dns", 2, 2) }
	if err := l.Wait(t.Context(), p); err != nil || l.pauses != 1 {
		t.Errorf("%v after %d pauses", err, l.pauses)
	}
}

func TestAddresses(t *testing.T) {
	l := newLab(t)
	l.install(t, values())
	if got, awaited, err := l.Gateways(t.Context()); err != nil || len(got) != 0 || !awaited {
		t.Errorf("got %v, awaited: %v, %v", got, awaited, err)
	}
	o := l.Get("v1", "services", helm.Namespace, "hanse-gateway")
	o.Object["status"] = map[string]any{"loadBalancer": map[string]any{"ingress": []any{map[string]any{"ip": "192.0.2.1"}, map[string]any{"hostname": "lb.example.org"}}}}
	l.Put("v1", "services", helm.Namespace, "hanse-gateway", o.Object)
	if got, awaited, err := l.Gateways(t.Context()); err != nil || awaited || !slices.Equal(got, []string{"192.0.2.1", "lb.example.org"}) {
		t.Errorf("got %v, awaited: %v, %v", got, awaited, err)
	}
	o.Object["spec"], o.Object["status"] = map[string]any{"type": "NodePort"}, map[string]any{}
	l.Put("v1", "services", helm.Namespace, "hanse-gateway", o.Object)
	if got, awaited, err := l.Gateways(t.Context()); err != nil || awaited || len(got) != 0 {
		t.Errorf("got %v of nodes' ports, awaited: %v, %v", got, awaited, err)
	}
}

func TestLoadBalancersThatCloseIdleSessions(t *testing.T) {
	for address, want := range map[string]bool{
		"a1b2-123456789.eu-central-1.elb.amazonaws.com": true, "a1b2-0123456789abcdef.elb.eu-central-1.amazonaws.com": false, "192.0.2.1": false,
	} {
		if got := ClosesIdle(address); got != want {
			t.Errorf("%s: %t, want %t", address, got, want)
		}
	}
}

const oldCorefile = ".:53 {\n    reload\n    forward . /etc/resolv.conf\n}"

func (l *lab) setCorefile(text string) {
	l.Put("v1", "configmaps", dnsNamespace, dnsConfig, map[string]any{"apiVersion": "v1", "kind": "ConfigMap", "data": map[string]any{dnsKey: text}})
}

func (l *lab) corefileText() string {
	text, _, _ := unstructured.NestedString(l.Get("v1", "configmaps", dnsNamespace, dnsConfig).Object, "data", dnsKey)
	return text
}

func TestCoreDNSIsToldAndUntold(t *testing.T) {
	l := newLab(t)
	l.setCorefile(oldCorefile)
	for _, server := range []string{"10.96.0.11", "10.96.0.12"} {
		f, err := l.PlanForward(t.Context())
		if err != nil || !f.Changes() || f.Note != "" {
			t.Fatalf("%+v, %v", f, err)
		}
		if err := l.Forward(t.Context(), f, server); err != nil {
			t.Fatal(err)
		}
		want := oldCorefile + "\n" + blockBegin + strings.Replace(defaultBlock, "ADDRESS", server, 1) + blockEnd
		if text := l.corefileText(); text != want {
			t.Errorf("got\n%s", text)
		}
	}
	if err := l.Unforward(t.Context()); err != nil || l.corefileText() != oldCorefile+"\n" {
		t.Errorf("%v, got\n%s", err, l.corefileText())
	}
}

func TestCoreDNSIsLeftAloneWhereItMustBe(t *testing.T) {
	for name, c := range map[string]struct{ corefile, deny, note string }{
		"answers already":   {"clusterset.local:53 {\n forward . 10.0.0.1\n}\n", "", "already handles clusterset.local"},
		"only in a comment": {oldCorefile + " # clusterset.local\n", "", ""},
		"no Corefile":       {"", "", "no supported DNS server"},
		"may not read":      {oldCorefile, "get configmaps", "not allowed to read"},
		"does not reload":   {".:53 {\n}\n", "", "restart it"},
	} {
		l := newLab(t)
		if c.corefile != "" {
			l.setCorefile(c.corefile)
		}
		l.Deny(c.deny)
		f, err := l.PlanForward(t.Context())
		if err != nil || !strings.Contains(f.Note, c.note) || (c.note == "") != (f.Note == "") {
			t.Errorf("%s: %+v, %v", name, f, err)
		}
	}
	l := newLab(t)
	l.setCorefile(oldCorefile)
	l.Deny("update configmaps")
	if _, err := l.PlanForward(t.Context()); !errors.Is(err, ErrDenied) || !strings.Contains(err.Error(), "update configmaps coredns in kube-system") {
		t.Errorf("got %v", err)
	}
}

// A new pod that does not start is not counted as ready because those before it are.
func TestPodsFromBeforeAreCountedApart(t *testing.T) {
	l := newLab(t)
	p := l.install(t, values())
	o := l.Get("apps/v1", "deployments", helm.Namespace, "hanse-dns")
	o.SetGeneration(2)
	o.Object["status"] = map[string]any{"observedGeneration": int64(2), "replicas": int64(3), "updatedReplicas": int64(1), "availableReplicas": int64(2)}
	l.Put("apps/v1", "deployments", helm.Namespace, "hanse-dns", o.Object)
	ctx, end := context.WithCancelCause(t.Context())
	l.paused = func() { end(context.DeadlineExceeded) }
	if err := l.Wait(ctx, p); !errors.Is(err, ErrLate) || !strings.Contains(err.Error(), "hanse-dns: 0 of 2 ready, 2 old still running\n") {
		t.Errorf("got %v", err)
	}
}

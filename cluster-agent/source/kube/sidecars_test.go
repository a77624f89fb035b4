package kube

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes/fake"
	mcsfake "sigs.k8s.io/mcs-api/pkg/client/clientset/versioned/fake"

	"github.com/hanse-mesh/hanse/api/model"
)

func withSidecar(audience string, c corev1.Container) *corev1.Pod {
	p := podOf("shop", "cart-1", corev1.PodRunning, "10.1.0.5")
	c.VolumeMounts = []corev1.VolumeMount{{Name: "identity"}}
	p.Spec.Containers, p.Spec.InitContainers = []corev1.Container{{Args: []string{"app", "--service=other"}}}, []corev1.Container{c}
	p.Spec.Volumes = []corev1.Volume{{Name: "identity", VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{
		Sources: []corev1.VolumeProjection{{ServiceAccountToken: &corev1.ServiceAccountTokenProjection{Audience: audience}}},
	}}}}
	return p
}

func TestWhichServiceASidecarServes(t *testing.T) {
	variable := func(name string) []corev1.EnvVar { return []corev1.EnvVar{{Name: name, Value: "cart"}} }
	for name, c := range map[string]struct {
		container corev1.Container
		want      string
	}{
		"one argument":     {corev1.Container{Args: []string{"proxy", "--service-account-token=/t", "--service=cart"}}, "cart"},
		"two arguments":    {corev1.Container{Command: []string{"/hanse", "proxy"}, Args: []string{"--service", "cart"}}, "cart"},
		"a shell":          {corev1.Container{Command: []string{"sh", "-c", "exec hanse proxy --service 'cart'"}}, "cart"},
		"the environment":  {corev1.Container{Args: []string{"proxy"}, Env: variable("HANSE_SERVICE")}, "cart"},
		"a reference":      {corev1.Container{Args: []string{"proxy", "--service=$(APP)"}, Env: variable("APP")}, "cart"},
		"a mere caller":    {corev1.Container{Args: []string{"proxy", "--upstream=service=cart"}}, ""},
		"a flag cut short": {corev1.Container{Args: []string{"proxy", "--service"}}, ""},
	} {
		p := withSidecar(model.TokenAudience, c.container)
		for _, form := range []string{"whole", "stripped", "stripped twice"} {
			if got, ok := readSidecar(p); !ok || got.service != c.want {
				t.Errorf("%s, %s: %+v, %t", name, form, got, ok)
			}
			stripPod(p)
		}
	}
	if _, ok := readSidecar(withSidecar("vault", corev1.Container{Args: []string{"proxy", "--service=cart"}})); ok {
		t.Error("a container with a token for another audience is a sidecar")
	}
}

func TestAPodWithASidecarIsNeverPlain(t *testing.T) {
	x, k := newIndex("eu", model.SystemNamespace), model.ServiceKey{Namespace: "shop", Name: "cart"}
	all := []slice{{endpoints: []endpoint{{pod: "cart-1"}, {pod: "cart-2"}}}}
	for service, plain := range map[string]int{"cart": 1, "other": 2, "": 2} {
		x.sidecars.put(withSidecar(model.TokenAudience, corev1.Container{Args: []string{"proxy", "--service=" + service}}))
		if got := x.plainOnly(k, all)[0].endpoints; len(got) != plain || got[plain-1].pod != "cart-2" || all[0].endpoints[0].pod != "cart-1" {
			t.Errorf("with a sidecar for %q: %+v", service, got)
		}
	}
}

func TestAPodWithAProxyIsAsReadyAsTheKubeletSays(t *testing.T) {
	s := New(Config{Client: fake.NewClientset(), MCS: mcsfake.NewSimpleClientset(), WatchPods: true})
	cart := model.Pod{Namespace: "shop", Name: "cart-1"}
	if !s.Ready(cart) {
		t.Error("a pod is not ready before the first list")
	}
	clear(s.unseen)
	for _, status := range []corev1.ConditionStatus{corev1.ConditionTrue, corev1.ConditionFalse} {
		p := withSidecar(model.TokenAudience, corev1.Container{Args: []string{"proxy"}})
		p.Status.Conditions = []corev1.PodCondition{
			{Type: corev1.PodScheduled, Status: corev1.ConditionTrue}, {Type: corev1.PodReady, Status: status},
		}
		stripPod(p)
		s.index.sidecars.put(p)
		if got := s.Ready(cart); got != (status == corev1.ConditionTrue) {
			t.Errorf("with the condition %s: %t", status, got)
		}
	}
}

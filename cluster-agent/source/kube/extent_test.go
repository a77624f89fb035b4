package kube

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

func statefulPod(name, address string) *corev1.Pod {
	p := podOf("data", name, corev1.PodRunning, address)
	p.Spec.Subdomain = "postgres"
	strip(p)
	return p
}

func TestTheExtentOfTheMesh(t *testing.T) {
	x := newIndex("eu", "hanse-system")
	expect := func(when, want string) {
		t.Helper()
		if got := fmt.Sprint(*x.all().Capture.Extent); got != want {
			t.Errorf("%s: got %s, want %s", when, got, want)
		}
	}
	job, web := replica("report", "10.2.0.4", ""), serviceAt(reviews, "10.96.0.1")
	job.OwnerReferences[0].Kind, web.Spec.ExternalIPs = "Job", []string{"192.168.7.7"}
	x.namespaces.put(shopIn(capture.ModeEnabled))
	x.services.replace([]*corev1.Service{web, serviceAt(model.ServiceKey{Namespace: "data", Name: "primary"}, "10.96.0.2")})
	x.pods.replace([]*corev1.Pod{replica("reviews", "10.1.0.1", "1"), replica("front", "10.1.1.2", ""), statefulPod("postgres-0", "10.1.1.3"), job})
	expect("in an overlay", "{[10.1.0.0/16 10.2.0.0/16 10.96.0.0/16 192.168.7.0/24] [10.1.1.2 10.1.1.3 10.96.0.2]}")

	x.nodes.put(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Status: corev1.NodeStatus{Addresses: []corev1.NodeAddress{{Address: "10.1.200.1"}}}})
	const ranges = "[10.1.0.0/24 10.1.1.0/24 10.2.0.0/16 10.96.0.0/16 192.168.7.0/24]"
	expect("in the nodes' network", "{"+ranges+" [10.1.1.2 10.1.1.3 10.96.0.2]}")

	x.pods.put(replica("reviews", "10.1.1.3", "1"))
	expect("when a pod with a sidecar has taken an address", "{"+ranges+" [10.1.1.2 10.96.0.2]}")
}

// largeCluster has 10,000 pods of which half have sidecars, and some in StatefulSets.
func largeCluster(stateful int) *index {
	x := newIndex("eu", "hanse-system")
	for i := range 10_000 {
		x.pods.put(replica("front", fmt.Sprintf("10.1.%d.%d", i/250, i%250+1), []string{"", "1"}[i%2]))
	}
	for i := range stateful {
		x.pods.put(statefulPod(fmt.Sprint("postgres-", i), fmt.Sprintf("10.2.%d.%d", i/250, i%250+1)))
	}
	return x
}

func TestPodsOfALargeClusterDoNotChangeTheExtent(t *testing.T) {
	x := largeCluster(1)
	before := x.all().Capture.Extent
	if !slices.Equal(before.Unmeshed, []netip.Addr{netip.MustParseAddr("10.2.0.1")}) {
		t.Errorf("%d addresses are listed", len(before.Unmeshed))
	}
	x.pods.put(replica("front", "10.1.200.1", ""))
	x.pods.put(replica("front", "10.1.200.2", "1"))
	if x.next().Capture.Extent != before {
		t.Error("new pods cause an update of every sidecar")
	}
	x.pods.put(replica("front", "10.2.0.1", "1"))
	if got := x.next().Capture.Extent.Unmeshed; len(got) > 0 {
		t.Errorf("the address of a pod with a sidecar is listed: %v", got)
	}
	x.pods.put(replica("front", "10.3.0.1", "1"))
	if got := fmt.Sprint(x.next().Capture.Extent.Ranges); got != "[10.1.0.0/16 10.2.0.0/16 10.3.0.0/16]" {
		t.Errorf("with a pod in a new range: %s", got)
	}
	if got := len(largeCluster(3000).all().Capture.Extent.Unmeshed); got != capture.MaxBypassed {
		t.Errorf("%d addresses are listed", got)
	}
}

func BenchmarkNewPodOfALargeCluster(b *testing.B) {
	x, p := largeCluster(100), replica("front", "10.1.200.2", "1")
	x.all()
	for b.Loop() {
		x.pods.put(p)
		x.next()
		x.pods.dropAny(p)
		x.next()
	}
}

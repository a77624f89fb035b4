//go:build e2ekube

package kube

import (
	"net"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/e2e/kube/lab"
)

// A restarted kubelet reports all of its pods as unready until it has probed them. The client uses the imported
// service's address, because the cluster's own DNS server is among those pods.
func TestImportsOutlastAKubeletRestart(t *testing.T) {
	s := labStage(t, 5*time.Minute)
	must(t, s.callEachOther())
	imported, err := s.second.mcs.MulticlusterV1beta1().ServiceImports(s.namespace).
		Get(s.ctx, harbour, metav1.GetOptions{})
	must(t, err)
	address := net.JoinHostPort(imported.Spec.IPs[0], "80")
	client := strings.Replace(callerPod, "SERVICE.NAMESPACE.svc.clusterset.local:80", address, 1)
	requests, err := s.loadBy(s.ctx, client, s.second, harbour, outageRate, 25*time.Second)
	must(t, err)
	must(t, s.second.Restart(world.lab.Binaries, lab.Kubelet))
	must(t, s.answeredAll(requests))
	must(t, s.second.AwaitDeployments(s.ctx, systemNamespace, parts...))
}

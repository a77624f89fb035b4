package kube

import (
	"testing"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/hanse-mesh/hanse/cluster-agent/kube/netpol"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

func TestRolesInNetworkFlows(t *testing.T) {
	const component = "app.kubernetes.io/name=hanse,app.kubernetes.io/component="
	for _, c := range []struct {
		namespace, labels, skipped string
		hostNetwork                bool
		want                       netpol.Role
	}{
		{namespace: "shop", want: netpol.Sidecar},
		{namespace: "shop", skipped: "it runs on Windows", want: netpol.Plain},
		{namespace: "shop", labels: "hanse.dev/mesh=disabled", want: netpol.Plain},
		{namespace: "shop", labels: component + "ingress", want: netpol.Ingress},
		{namespace: "bank", labels: component + "agent", want: netpol.Plain},
		{namespace: "bank", labels: "hanse.dev/mesh=enabled", want: netpol.Sidecar},
		{namespace: "bank", labels: "hanse.dev/sidecar=v1", want: netpol.Sidecar},
		{namespace: "kube-system", labels: "hanse.dev/mesh=enabled", want: netpol.Plain},
		{namespace: "hanse-system", labels: component + "agent", hostNetwork: true, want: netpol.Agent},
		{namespace: "hanse-system", labels: component + "namespace-egress", want: netpol.Egress},
	} {
		x := newIndex("eu", "hanse-system")
		x.namespaces.put(shopIn(capture.ModeStrict))
		p := labelledPod(c.namespace, "", "10.1.0.1")
		p.Labels = fixture.Must(labels.ConvertSelectorToLabelsMap(c.labels))
		p.Annotations = map[string]string{capture.AnnotationSkipped: c.skipped}
		p.Spec.HostNetwork = c.hostNetwork
		x.putPod(p)
		if got := x.networkMembers(); len(got) != 1 || got[0].Role != c.want || got[0].HostNetwork != c.hostNetwork {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

package helm

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestRelays(t *testing.T) {
	for _, c := range []struct {
		gateway       map[string]any
		flag, service string
	}{
		{map[string]any{"relay": true}, "- --relay\n", "LoadBalancer"},
		{map[string]any{"relayVia": []any{"cloud", "edge"}}, "- --relay-via=cloud,edge\n", "ClusterIP"},
	} {
		objects, err := Render(Options{Values: map[string]any{"cluster": "eu", "region": "eu", "gateway": c.gateway}, KubeVersion: kubeVersion})
		if err != nil {
			t.Fatal(err)
		}
		if text := string(asText(t, objects)); strings.Count(text, "- --relay") != 1 || !strings.Contains(text, c.flag) {
			t.Errorf("%v: the flag %q is not the only one about relays", c.gateway, c.flag)
		}
		got := ""
		for _, o := range objects {
			if o.GetKind() == "Service" && o.GetName() == "hanse-gateway" {
				got, _, _ = unstructured.NestedString(o.Object, "spec", "type")
			}
		}
		if got != c.service {
			t.Errorf("%v: the Service is a %q, want %s", c.gateway, got, c.service)
		}
	}
}

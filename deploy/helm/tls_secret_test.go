package helm

import (
	"strings"
	"testing"
)

func TestNodesMountTheTLSSecret(t *testing.T) {
	for _, secret := range []string{"", "company-tls"} {
		given := values(t, "cluster")
		given["server"] = map[string]any{"enabled": true, "tlsSecret": secret}
		objects, err := Render(Options{Values: given, KubeVersion: kubeVersion})
		if err != nil {
			t.Fatal(err)
		}
		workloads(t, objects)
		got := strings.Join(strings.Fields(string(asText(t, objects))), " ")
		for _, part := range []string{
			"HANSE_REST_CERT value: /var/run/hanse/rest/tls.crt", "HANSE_REST_KEY value: /var/run/hanse/rest/tls.key",
			"mountPath: /var/run/hanse/rest name: rest", "optional: true secretName: company-tls",
		} {
			if strings.Contains(got, part) != (secret != "") {
				t.Errorf("with the Secret %q, %q is wrong", secret, part)
			}
		}
	}
}

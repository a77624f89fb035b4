package helm

import (
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

func TestUpstreamValues(t *testing.T) {
	for text, wanted := range map[string][]string{
		`{certManagerIssuer: ClusterIssuer/corp, ttl: 720h}`:               {"--cert-manager-issuer=ClusterIssuer/corp", "--upstream-ttl=720h", "certificaterequests"},
		`{vault: {address: "https://v", role: eu, caConfigMap: vault-ca}}`: {"--vault-role=eu", "audience: vault", "--vault-ca-file=", "name: vault-ca"},
		`{vault: {address: "https://v", tokenSecret: vault-token}}`:        {"--vault-token-file=", "name: vault-token"},
		`{vault: {address: "https://v"}}`:                                  {"either role or tokenSecret"},
		`{vault: {address: "https://v"}, certManagerIssuer: Issuer/a}`:     {"either vault.address or"},
	} {
		given := values(t, "cluster")
		if err := yaml.Unmarshal([]byte("agent: {upstream: "+text+"}"), &given); err != nil {
			t.Fatal(err)
		}
		objects, err := Render(Options{Values: given, KubeVersion: kubeVersion})
		workloads(t, objects)
		got := fmt.Sprint(string(asText(t, objects)), err)
		for _, want := range wanted {
			if !strings.Contains(got, want) {
				t.Errorf("%s: %q is missing (%v)", text, want, err)
			}
		}
	}
}

package install

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	networkingclient "k8s.io/client-go/kubernetes/typed/networking/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"github.com/hanse-mesh/hanse/cluster-agent/kube/netpol"
	"github.com/hanse-mesh/hanse/deploy/helm"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/kubeclient/kubetest"
)

// The agent may write the addresses of gateways and nothing else, and another installation keeps them.
func TestGatewayAddressesAtARealAPIServer(t *testing.T) {
	const guarded = "may only allow egress to single addresses"
	s := kubetest.Start(t)
	i := installerAt(t, s.Config, clock.Real{}, t.Logf)
	given := values()
	given["networkPolicy"] = map[string]any{"enabled": true, "namespaces": []any{"default"}}
	plan := func() Plan { return fixture.Must(i.Plan(t.Context(), fixture.Must(i.Look(t.Context())), given)) }
	fixture.Must(0, i.Apply(t.Context(), plan()))

	config := rest.CopyConfig(s.Config)
	config.Impersonate.UserName = "system:serviceaccount:" + helm.Namespace + ":agent"
	policies := networkingclient.NewForConfigOrDie(config).NetworkPolicies("default")
	patch := func(name, spec string, dryRun ...string) error {
		text := fixture.Must(yaml.YAMLToJSON([]byte("spec: {" + spec + "}")))
		_, err := policies.Patch(t.Context(), name, types.MergePatchType, text, metav1.PatchOptions{DryRun: dryRun})
		return err
	}
	for _, spec := range []string{
		"egress: [{}]",
		"egress: [{to: [{ipBlock: {cidr: 0.0.0.0/0}}]}]",
		"egress: [{to: [{ipBlock: {cidr: '2001:db8::/32'}}]}]",
		"egress: [{to: [{namespaceSelector: {}}]}]",
		"ingress: [{}]",
		"policyTypes: [Ingress]",
		"podSelector: {matchLabels: {app: web}}",
	} {
		s.Await(spec+" is denied", func() error {
			err := patch(netpol.GatewaysPolicy, spec, metav1.DryRunAll)
			if !strings.Contains(fmt.Sprint(err), guarded) {
				return fmt.Errorf("got %w", err)
			}
			return nil
		})
	}
	const addresses = "egress: [{to: [{ipBlock: {cidr: 192.0.2.1/32}}, {ipBlock: {cidr: '2001:db8::1/128'}}]}]"
	if patch("hanse", addresses) == nil {
		t.Error("the agent may change another policy")
	}
	fixture.Must(0, patch(netpol.GatewaysPolicy, addresses))
	if again := plan(); again.Changes() != 0 {
		t.Errorf("a second run would change %d objects", again.Changes())
	}
}

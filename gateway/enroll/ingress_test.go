package enroll

import (
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestOnlyAnIngressExcludesOlderAgents(t *testing.T) {
	for ingress, want := range map[*model.WorkloadIngress]uint32{nil: model.PreviousVersion, {Gateway: "public"}: 6} {
		if got := new(Client).registration(model.Workload{Ingress: ingress}, proxyState{}).GetRegistration().GetProtocolMin(); got != want {
			t.Errorf("%v needs protocol %d, want %d", ingress, got, want)
		}
	}
}

package agent

import (
	"cmp"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/gatewayapi"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// gatewayProxies returns the state of each Gateway's connected Envoys.
func (k *kubeSite) gatewayProxies(s *snapshot.Snapshot) map[model.ServiceKey]gatewayapi.Proxies {
	gateways, out := map[string]model.ServiceKey{}, map[model.ServiceKey]gatewayapi.Proxies{}
	for _, w := range s.Workloads {
		if w.Ingress != nil {
			gateways[w.ID] = w.IngressGateway()
		}
	}
	for _, r := range k.site.Reports() {
		gateway, serves := gateways[r.Workload]
		if !serves || !r.Connected {
			continue
		}
		p := out[gateway]
		if len(r.Nacks) > 0 {
			p.Rejection = cmp.Or(p.Rejection, r.Nacks[0].Reason)
		}
		p.Current = p.Current || r.Acknowledged != nil && k.serving.publisher.Newest(r.Workload, *r.Acknowledged)
		out[gateway] = p
	}
	return out
}

package snapshot

import (
	"fmt"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
)

func TestRemoteGatewaysListsEachAddressOfOtherClustersOnce(t *testing.T) {
	s := Build(Inputs{Cluster: "eu", Gateways: map[model.ClusterName][]route.GatewayPoint{
		"eu": {{Address: "192.0.2.1", Port: 443}},
		"us": {{Address: "2001:db8::2", Port: 443}, {Address: "192.0.2.2", Port: 443}},
		"ap": {{Address: "192.0.2.2", Port: 443, Relayed: true}},
	}})
	if got := fmt.Sprint(s.RemoteGateways); got != "[192.0.2.2:443 [2001:db8::2]:443]" {
		t.Errorf("got %s", got)
	}
}

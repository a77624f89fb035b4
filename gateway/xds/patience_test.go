package xds

import (
	"slices"
	"strings"
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
)

func TestOnlySlotsWithAnAlternativeStayEjectedLonger(t *testing.T) {
	for clusters, want := range map[string]bool{"beta gamma": true, "beta beta": false, "alpha beta gamma": false} {
		var priorities []route.Priority
		for _, c := range strings.Fields(clusters) {
			priorities = append(priorities, route.Priority{Groups: []route.Group{{Cluster: model.ClusterName(c), Sidecars: 2, Slots: 2}}})
		}
		sp := served(payments, httpPort(8080), []string{paymentsID}, priorities...)
		k := kinds{envoys: "trust", distant: remoteClusters(sp, sp.Assignments[0].Assignment, "alpha") > 1}
		if got := serviceCluster(sp, k).GetOutlierDetection().GetBaseEjectionTime().AsDuration(); (got == slotEjection) != want {
			t.Errorf("%s: %v", clusters, got)
		}
	}
}

func TestConnectionsOutlastAStallOnlyWithoutAnAlternative(t *testing.T) {
	for clusters, want := range map[string]bool{"beta": true, "beta beta": true, "beta gamma": false, "alpha beta": false, "alpha": false} {
		var priorities []route.Priority
		for _, c := range strings.Fields(clusters) {
			priorities = append(priorities, route.Priority{Groups: []route.Group{{Cluster: model.ClusterName(c)}}})
		}
		for _, lost := range []bool{false, true} {
			sp := served(payments, httpPort(8080), []string{paymentsID}, priorities...)
			k := kinds{envoys: "trust", check: "trust", lost: lost, patient: patient(sp, sp.Assignments[0].Assignment, "alpha")}
			waits := slices.ContainsFunc(serviceCluster(sp, k).GetUpstreamBindConfig().GetSocketOptions(), func(o *corev3.SocketOption) bool { return proto.Equal(o, userTimeout(stallLimit)) })
			sp.Port.Protocol = model.ProtocolTCP
			if keeps := !serviceCluster(sp, k).GetCloseConnectionsOnHostHealthFailure(); waits != want || keeps != want {
				t.Errorf("%s, lost %v: HTTP waits: %v, TCP stays open: %v", clusters, lost, waits, keeps)
			}
		}
	}
}

package xds

import (
	"slices"
	"strings"
	"testing"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	upstreamhttpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/upstreams/http/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// servedIn returns an HTTP port with a priority for each of some clusters.
func servedIn(clusters string) *snapshot.ServicePort {
	var priorities []route.Priority
	for c := range strings.FieldsSeq(clusters) {
		priorities = append(priorities, route.Priority{Groups: []route.Group{{Cluster: model.ClusterName(c), Sidecars: 2, Slots: 2}}})
	}
	return served(payments, httpPort(8080), []string{paymentsID}, priorities...)
}

func TestOnlySlotsWithAnAlternativeStayEjectedLonger(t *testing.T) {
	for clusters, want := range map[string]bool{"beta gamma": true, "beta beta": false, "alpha beta gamma": false} {
		sp := servedIn(clusters)
		k := kinds{envoys: "trust", distant: remoteClusters(sp, sp.Assignments[0].Assignment, "alpha") > 1}
		if got := serviceCluster(sp, k).GetOutlierDetection().GetBaseEjectionTime().AsDuration(); (got == slotEjection) != want {
			t.Errorf("%s: %v", clusters, got)
		}
	}
}

func TestStreamsAreLimitedWhereRequestsCouldFailOver(t *testing.T) {
	for own, want := range map[string]bool{"other.test": true, domainsOf([]string{paymentsID})[0]: false} {
		sp := servedIn("alpha beta")
		var options upstreamhttpv3.HttpProtocolOptions
		for _, packed := range serviceCluster(sp, kinds{envoys: "trust", exposed: exposed(sp, own)}).GetTypedExtensionProtocolOptions() {
			suite.Must(t, packed.UnmarshalTo(&options))
		}
		if got := options.GetExplicitHttpConfig().GetHttp2ProtocolOptions().GetMaxConcurrentStreams().GetValue(); (got == streamLimit) != want {
			t.Errorf("%s: %d streams", own, got)
		}
		for _, circuit := range []policy.TrafficCircuit{{MaxConnections: 1}, {MaxPending: 1}} {
			if sp.Traffic = (&policy.TrafficPolicySpec{Circuit: &circuit}); exposed(sp, own) {
				t.Errorf("%s: %+v would reject requests", own, circuit)
			}
		}
	}
}

func TestConnectionsOutlastAStallOnlyWithoutAnAlternative(t *testing.T) {
	for clusters, want := range map[string]bool{"beta": true, "beta beta": true, "beta gamma": false, "alpha beta": false, "alpha": false} {
		for _, lost := range []bool{false, true} {
			sp := servedIn(clusters)
			k := kinds{envoys: "trust", check: "trust", lost: lost, patient: patient(sp, remoteClusters(sp, sp.Assignments[0].Assignment, "alpha"))}
			waits := slices.ContainsFunc(serviceCluster(sp, k).GetUpstreamBindConfig().GetSocketOptions(), func(o *corev3.SocketOption) bool { return proto.Equal(o, userTimeout(stallLimit)) })
			sp.Port.Protocol = model.ProtocolTCP
			if keeps := !serviceCluster(sp, k).GetCloseConnectionsOnHostHealthFailure(); waits != want || keeps != want {
				t.Errorf("%s, lost %v: HTTP waits: %v, TCP stays open: %v", clusters, lost, waits, keeps)
			}
		}
	}
}

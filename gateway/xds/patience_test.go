package xds

import (
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	upstreamhttpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/upstreams/http/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/fixture"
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

// A handshake must fail first, or Envoy assigns the pending requests to the closed connection.
func TestLimitsOfAPartitionedConnection(t *testing.T) {
	const firstRetransmission = 450 * time.Millisecond
	for _, want := range []struct {
		clusters string
		protocol model.Protocol
		silence  time.Duration
		streams  uint32
	}{
		{"beta gamma", model.ProtocolHTTP, distantSilence, slotStreamLimit},
		{"beta gamma", model.ProtocolGRPC, silence, slotStreamLimit},
		{"alpha beta gamma", model.ProtocolHTTP, silence, streamLimit},
	} {
		sp := servedIn(want.clusters)
		sp.Port.Protocol = want.protocol
		k := kinds{envoys: "trust", distant: remoteClusters(sp, sp.Assignments[0].Assignment, "alpha") > 1}
		k.maxStreams = k.streamsFor(sp, "other.test")
		c := serviceCluster(sp, k)
		if !timesOutAfter(c, want.silence) || firstRetransmission+want.silence <= c.GetConnectTimeout().AsDuration() {
			t.Errorf("%+v: connect timeout %v, and %v", want, c.GetConnectTimeout().AsDuration(), c.GetUpstreamBindConfig())
		}
		if got := maxStreams(t, c); got != want.streams {
			t.Errorf("%+v: %d streams", want, got)
		}
	}
}

func maxStreams(t *testing.T, c *clusterv3.Cluster) uint32 {
	t.Helper()
	var options upstreamhttpv3.HttpProtocolOptions
	for _, packed := range c.GetTypedExtensionProtocolOptions() {
		suite.Must(t, packed.UnmarshalTo(&options))
	}
	return options.GetExplicitHttpConfig().GetHttp2ProtocolOptions().GetMaxConcurrentStreams().GetValue()
}

func timesOutAfter(c *clusterv3.Cluster, limit time.Duration) bool {
	return slices.ContainsFunc(c.GetUpstreamBindConfig().GetSocketOptions(), func(o *corev3.SocketOption) bool { return proto.Equal(o, userTimeout(limit)) })
}

func TestStreamsAreLimitedWhereRequestsCouldFailOver(t *testing.T) {
	for own, want := range map[string]bool{"other.test": true, domainsOf([]string{paymentsID})[0]: false} {
		sp := servedIn("alpha beta")
		k := kinds{envoys: "trust"}
		k.maxStreams = k.streamsFor(sp, own)
		if got := maxStreams(t, serviceCluster(sp, k)); (got == streamLimit) != want {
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
			waits := timesOutAfter(serviceCluster(sp, k), stallLimit)
			sp.Port.Protocol = model.ProtocolTCP
			if keeps := !serviceCluster(sp, k).GetCloseConnectionsOnHostHealthFailure(); waits != want || keeps != want {
				t.Errorf("%s, lost %v: HTTP waits: %v, TCP stays open: %v", clusters, lost, waits, keeps)
			}
		}
	}
}

// testUnchecked gives the TCP port two more gateways, which hang although the agent reports them healthy. Each can take two of a connection's five
// attempts, because a worker may retry before it hears of the ejection.
func testUnchecked(t *testing.T, f *federation) {
	if n := f.stat("gate", "connection_limit.probe.active_connections"); n > 0 {
		t.Errorf("the gateway has %d connections for health checks", n)
	}
	// A connection that came before the gateway listened has ejected it.
	f.awaitEjected(t, 0)
	gateways := &service(f.site, payments, 5432).Assignments[0].Assignment.Priorities[0].Groups[0].Endpoints
	working := (*gateways)[0]
	for range 2 {
		hung := working
		hung.Port = freePort(t)
		fixture.ListenAt(t, "tcp", loopback(hung.Port))
		*gateways = append(*gateways, hung)
	}
	f.push(f.site, "web")
	const cluster = "cluster.p_5432_payments_shop."
	eventually(t, "three gateways", func() error { return suite.Expect(f.stat("web", cluster+"membership_total") == 3, "not yet") })
	// An open connection makes the working gateway the busiest, so that Envoy prefers the others.
	for range 20 {
		session(t, loopback(f.tcp))
	}
	if f.stat("web", cluster+"upstream_cx_connect_timeout") == 0 {
		t.Error("no connection tried a gateway that hangs")
	}
	*gateways = []route.Endpoint{working}
	f.push(f.site, "web")
}

// awaitEjected waits until n gateways of the TCP port are ejected.
func (f *federation) awaitEjected(t *testing.T, n int) {
	t.Helper()
	eventually(t, "the ejected gateways", func() error {
		got := f.stat("web", "cluster.p_5432_payments_shop.outlier_detection.ejections_active")
		return suite.Expect(got == n, "%d, want %d", got, n)
	})
}

// testEjectedAlone stalls the only gateway of the TCP port until it is ejected. It must keep its connections, and get new ones.
func testEjectedAlone(t *testing.T, f *federation) {
	const cluster = "cluster.p_5432_payments_shop."
	eventually(t, "one gateway", func() error { return suite.Expect(f.stat("web", cluster+"membership_total") == 1, "not yet") })
	open, said := session(t, loopback(f.tcp))
	f.awaitEjected(t, 0)
	thaw := freeze(t, f.envoys["gate"])
	waiting, err := new(net.Dialer).DialContext(t.Context(), "tcp", loopback(f.tcp))
	suite.Must(t, err)
	f.awaitEjected(t, 1)
	thaw()
	_, err = waiting.Read(make([]byte, 1))
	suite.Must(t, err, waiting.Close(), echo(loopback(f.tcp)))
	// The ejection has taken as long as the connection's first deadline.
	suite.Must(t, open.SetDeadline(time.Now().Add(stallLimit)))
	talk(t, open, said)
}

func TestTimeoutsFollowTheMostDistantGateway(t *testing.T) {
	const slack = 2 * time.Second
	sp := servedIn("beta gamma")
	a := sp.Assignments[0].Assignment
	a.Priorities[1].Groups[0].Endpoints = []route.Endpoint{{Gateway: true, Slack: slack}, {Gateway: true}}
	k := kinds{envoys: "trust", check: "trust", slack: slackOf(a)}
	c := serviceCluster(sp, k)
	if c.GetConnectTimeout().AsDuration() != connectTimeout+slack || !timesOutAfter(c, silence+slack) {
		t.Errorf("connect timeout %v, and %v", c.GetConnectTimeout(), c.GetUpstreamBindConfig())
	}

	sp.Port.Protocol = model.ProtocolTCP
	if got := serviceCluster(sp, k).GetHealthChecks()[0].GetTimeout().AsDuration(); got != checkTimeout+slack {
		t.Errorf("health checks time out after %v", got)
	}
}

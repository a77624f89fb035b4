//go:build e2e

package cost

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discoveryv3 "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/overload"
)

const (
	gatewayPort = 7722
	// called is the number of other clusters whose services each cluster calls.
	called = 5
	// idleSpan is as long as a probe keeps its connection, and a little more.
	idleSpan = time.Minute + time.Second
)

var (
	servicePort = model.Port{Name: "http", Number: 80, Protocol: model.ProtocolHTTP}
	// lateService is the change whose arrival is timed. Every real cluster has a client that waits for it.
	lateService = model.ServiceKey{Namespace: "shop", Name: "late"}
)

func serviceOf(cluster string) model.ServiceKey {
	return model.ServiceKey{Namespace: "shop", Name: "in-" + cluster}
}

// TestClusters measures federations of three nodes in which every cluster imports a service from every other, and calls five of them. Some agents are real,
// and the others stand-ins. LARGE=1 adds 100 real agents and 1,000 clusters, which need an idle machine. The last release saturates two cores
// before 100 clusters.
func TestClusters(t *testing.T) {
	type federation struct{ size, real, callers int }
	federations := []federation{{10, 10, 10}, {30, 30, 30}, {100, 3, 3}}
	if os.Getenv("LARGE") != "" {
		// On two cores, the delays among a hundred callers make their probes fail.
		federations = append(federations, federation{100, 100, 10}, federation{1000, 3, 3})
	}
	for _, c := range federations {
		t.Run(fmt.Sprint(c.real, "of", c.size), func(t *testing.T) {
			compare(t, func(t trial) {
				if t.build == released && c.size > 30 {
					return
				}
				ctx, stop := context.WithCancel(t.Context())
				defer stop()
				f := &clusters{trial: t, size: c.size, real: c.real, callers: c.callers, name: fmt.Sprintf("%d clusters, %d real: ", c.size, c.real)}
				f.start(ctx)
				f.startMeters()
				f.measurePolicy(ctx, f.measureIdle(ctx))
				f.measureChange(ctx)
				if f.measureViews(ctx); c.size == 10 {
					f.measureLoss(ctx)
				}
			})
		})
	}
}

// clusters is a federation under measurement.
type clusters struct {
	trial
	// Of the real agents, only the callers call other clusters.
	size, real, callers int
	name                string
	nodes               []*local.Node
	operator            *http.Client
	// arrivals gets the time at which each cluster learns of lateService.
	arrivals chan time.Time
	// controlBytes counts the nodes' gRPC, which has agents' sessions and the catalog's replication, and membershipBytes Raft and memberlist.
	probeBytes, controlBytes, membershipBytes func() uint64
}

func (f *clusters) cluster(i int) (name, gateway string) {
	i %= f.size
	return fmt.Sprintf("prod-%04d", i), fmt.Sprintf("127.1.%d.%d", i/250, i%250+1)
}

func (f *clusters) arrival() func() { return sync.OnceFunc(func() { f.arrivals <- time.Now() }) }

func (f *clusters) start(ctx context.Context) {
	f.arrivals = make(chan time.Time, f.size)
	for i := range 3 {
		f.nodes = append(f.nodes, f.NewNode(fmt.Sprint("node-", i), "eu"))
	}
	f.must(f.RaiseNodes(ctx, f.nodes...))
	if f.real < f.size {
		f.export(ctx, "*")
	}
	f.operator = fixture.Must(suite.Operator(f.OperatorTokenFile()))
	f.operator.Timeout = time.Minute
	// Stand-ins stay connected only when all have joined, which saves the nodes most of the work.
	var standIns []*standIn
	for i := f.real; i < f.size; i++ {
		name, gateway := f.cluster(i)
		standIns = append(standIns, f.joinStandIn(ctx, f.operator, f.nodes[0], name, gateway))
	}
	for n, s := range standIns {
		i, watched := f.real+n, map[string]string{}
		for k := range called {
			name, gateway := f.cluster(i + 1 + k)
			watched[name] = gateway
		}
		_, gateway := f.cluster(i)
		full, arrived := s.records(f.trial, gateway, watched), f.arrival()
		go func() {
			for ctx.Err() == nil {
				// A session ends when the machine is overloaded, as during the start.
				_ = s.run(ctx, f.trial, f.nodes[i%len(f.nodes)], full, []byte(model.RecordKey(lateService)), arrived)
				suite.Sleep(ctx, time.Second)
			}
		}()
		suite.Sleep(ctx, 50*time.Millisecond)
	}
	f.joinReal(ctx)
	f.T.Log("all clusters have joined")
	for i := range f.real {
		f.attachReal(ctx, i)
	}
	if f.real == f.size {
		f.exportInSteps(ctx)
	}
	f.awaitGateways(ctx, 0)
	// Clients come last. On a busy machine their gateways would get handshakes instead of requests, which would keep it busy.
	for i := range f.real {
		f.attachClient(ctx, i)
		suite.Sleep(ctx, 100*time.Millisecond)
	}
	f.T.Log("the gateways are reached")
}

// joinReal starts the real agents, and waits until they trust all clusters. Each is stopped until all have joined, or it would work for every join.
func (f *clusters) joinReal(ctx context.Context) {
	var agents []string
	starter := f.Federation
	if f.real == f.size {
		// A hundred agents must not starve this process, which has all their gateways. With two threads each, they would spend both cores on waking them.
		starter = fixture.Must(suite.Wrapped(f.Federation, "yielding", "env GOMAXPROCS=1 nice -n 15"))
	}
	for i := range f.real {
		name, _ := f.cluster(i)
		site := f.NewSite(name)
		f.must(starter.Join(ctx, site), f.awaitTrust(ctx, site.AgentName(), f.size-f.real+i))
		f.Processes.Freeze(site.AgentName())
		agents = append(agents, site.AgentName())
	}
	for _, agent := range agents {
		f.Processes.Thaw(agent)
		f.must(f.awaitTrust(ctx, agent, f.size-1))
	}
}

func (f *clusters) awaitTrust(ctx context.Context, agent string, others int) error {
	return suite.Within(ctx, 5*time.Minute, func(context.Context) error {
		text, err := os.ReadFile(f.Federation.Log(agent))
		trusted := bytes.Count(text, []byte("trust domain introduced"))
		return errors.Join(err, suite.Expect(trusted >= others, "%s trusts %d clusters", agent, trusted))
	})
}

// export opens all services to some clusters.
func (f *clusters) export(ctx context.Context, to ...string) {
	f.must(f.Apply(ctx, fmt.Sprintf(`{kind: ExportRule, name: all, spec: {from: ["*"], namespaces: ["*"], to: ["%s"]}}`, strings.Join(to, `", "`))))
}

// exportInSteps opens them to a few real clusters at a time. The first handshakes of all at once would time out on one machine.
func (f *clusters) exportInSteps(ctx context.Context) {
	const step = 4
	var to []string
	for i := range f.real {
		name, _ := f.cluster(i)
		if to = append(to, name); len(to)%step == 0 {
			f.export(ctx, to...)
			f.awaitGateways(ctx, i)
		}
	}
	f.export(ctx, "*")
}

func (f *clusters) awaitGateways(ctx context.Context, i int) {
	f.must(suite.Within(ctx, 5*time.Minute, func(ctx context.Context) error {
		suite.Sleep(ctx, time.Second)
		reached := slices.DeleteFunc(f.findings(ctx, i), func(g model.GatewayFinding) bool { return g.Own != "good" })
		return suite.Expect(len(reached) == f.size-1, "%d gateways are reached", len(reached))
	}))
}

// attachReal gives an agent a gateway and a workload, which live in this process.
func (f *clusters) attachReal(ctx context.Context, i int) {
	name, address := f.cluster(i)
	gateway := f.attach(ctx, name, model.Workload{ID: "gateway", Namespace: model.SystemNamespace, InboundPort: gatewayPort, Gateway: &model.WorkloadGateway{
		Bind: fmt.Sprint(address, ":", gatewayPort), AdvertiseAddress: address, AdvertisePort: gatewayPort,
	}}, "--gateway")
	f.serveProbes(address, gateway.Identity)
	f.serve(ctx, name, serviceOf(name))
}

// attachClient gives an agent a workload that calls some other clusters, and waits for lateService.
func (f *clusters) attachClient(ctx context.Context, i int) {
	name, _ := f.cluster(i)
	upstreams := []model.Upstream{{Service: lateService, Bind: "127.0.0.1:9000"}}
	for k := 0; k < called && i < f.callers; k++ {
		other, _ := f.cluster(i + 1 + k)
		upstreams = append(upstreams, model.Upstream{Service: serviceOf(other), Bind: fmt.Sprint("127.0.0.1:", 9001+k)})
	}
	client, arrived := f.attach(ctx, name, model.Workload{ID: "client", Namespace: "shop", Upstreams: upstreams}, "--namespace", "shop"), f.arrival()
	go func() {
		for ctx.Err() == nil && awaitCluster(ctx, client, lateService.String()) != nil {
			suite.Sleep(ctx, time.Second)
		}
		arrived()
	}()
}

func (f *clusters) serve(ctx context.Context, site string, service model.ServiceKey) {
	f.attach(ctx, site, model.Workload{
		ID: service.Name, Service: service, Namespace: "shop", InboundPort: uint16(f.Ports.Port()), Export: true,
		Ports: []model.WorkloadPort{{Port: servicePort, Target: "127.0.0.1:8080"}},
	}, "--namespace", "shop", "--service", "*")
}

func (f *clusters) attach(ctx context.Context, site string, w model.Workload, flags ...string) *suite.Member {
	w.ServiceAccount, w.Address, w.Locality, w.Health.Ready = model.DefaultServiceAccount, "127.0.0.1", model.Locality{Region: site}, true
	members, err := suite.Attach(ctx, f.Federation, site, []model.Workload{w}, flags...)
	f.must(err)
	return members[0]
}

// awaitCluster returns when a workload's xDS stream has an Envoy cluster with a text in its name.
func awaitCluster(ctx context.Context, m *suite.Member, text string) error {
	conn, err := m.Connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	ctx = overload.WithBackoff(ctx)
	stream, err := discoveryv3.NewAggregatedDiscoveryServiceClient(conn).DeltaAggregatedResources(ctx)
	request := &discoveryv3.DeltaDiscoveryRequest{Node: &corev3.Node{Id: m.Workload.ID}, TypeUrl: "type.googleapis.com/" + string(proto.MessageName(&clusterv3.Cluster{}))}
	for err == nil {
		// An error of Send is also one of Recv.
		_ = stream.Send(request)
		var response *discoveryv3.DeltaDiscoveryResponse
		response, err = stream.Recv()
		if slices.ContainsFunc(response.GetResources(), func(r *discoveryv3.Resource) bool { return strings.Contains(r.GetName(), text) }) {
			return nil
		}
		request.ResponseNonce = response.GetNonce()
	}
	return err
}

// findings returns what a real agent knows of the others' gateways; nothing if it cannot be asked.
func (f *clusters) findings(ctx context.Context, i int) []model.GatewayFinding {
	name, _ := f.cluster(i)
	var list rest.List[model.GatewayFinding]
	text, _ := f.get(ctx, "/v1/agents/"+name+"/gateways")
	_ = json.Unmarshal([]byte(text), &list)
	return list.Items
}

func (f *clusters) get(ctx context.Context, path string) (string, error) {
	return suite.Get(ctx, f.operator, "https://"+f.nodes[0].REST+path)
}

func (f *clusters) startMeters() {
	var grpc, others []uint16
	port := func(address string) uint16 { return netip.MustParseAddrPort(address).Port() }
	for _, n := range f.nodes {
		grpc, others = append(grpc, port(n.GRPC)), append(others, port(n.Raft), port(n.Gossip))
	}
	f.probeBytes, f.controlBytes, f.membershipBytes = f.meter(gatewayPort), f.meter(grpc...), f.meter(others...)
}

// usage holds the costs of a federation for each second, as means over its clusters, calling agents and nodes.
type usage struct {
	probes, control, membership float64
	agent, node                 idleCost
}

func (f *clusters) usageOver(window time.Duration) (u usage) {
	var pids []int
	for _, n := range f.nodes {
		pids = append(pids, f.Processes.Pid(n.Name))
	}
	for i := range f.callers {
		name, _ := f.cluster(i)
		pids = append(pids, f.Processes.Pid((&local.Site{Name: name}).AgentName()))
	}
	began, probes, control, membership := time.Now(), f.probeBytes(), f.controlBytes(), f.membershipBytes()
	for i, c := range f.idleCosts(window, pids...) {
		mean, among := &u.agent, float64(f.callers)
		if i < len(f.nodes) {
			mean, among = &u.node, float64(len(f.nodes))
		}
		mean.millicores, mean.mebibytes = mean.millicores+c.millicores/among, mean.mebibytes+c.mebibytes/among
	}
	rate := func(bytes uint64, among int) float64 {
		return float64(bytes) / time.Since(began).Seconds() / float64(among)
	}
	u.probes, u.control, u.membership = rate(f.probeBytes()-probes, f.real), rate(f.controlBytes()-control, f.size), rate(f.membershipBytes()-membership, 1)
	return u
}

// measurePolicy measures what each of a series of policies adds to the idle usage.
func (f *clusters) measurePolicy(ctx context.Context, idle usage) {
	const policies, apart = 10, 2 * time.Second
	applied := make(chan error, 1)
	go func() {
		var err error
		for i, began := 0, time.Now(); i < policies && err == nil; i++ {
			suite.Sleep(ctx, time.Until(began.Add(time.Duration(i)*apart)))
			err = f.Apply(ctx, fmt.Sprintf(`{kind: FailoverPolicy, name: p%d, spec: {namespace: shop, services: [late], failover: [{from: r%[1]d, to: [other]}]}}`, i))
		}
		applied <- err
	}()
	u := f.usageOver(policies * apart)
	f.must(<-applied)
	each := func(with, without float64) float64 { return (with - without) * apart.Seconds() }
	f.record(f.name+"a new policy: bytes of one cluster; CPU time of an agent; of a node", "%.0f; %.0f ms; %.0f ms",
		each(u.control, idle.control), each(u.agent.millicores, idle.agent.millicores), each(u.node.millicores, idle.node.millicores))
}

func (f *clusters) measureIdle(ctx context.Context) usage {
	suite.Sleep(ctx, 25*time.Second)
	u := f.usageOver(idleSpan)
	f.record(f.name+"idle bytes a second of one cluster: probes + control plane", "%.0f + %.0f = %.0f", u.probes, u.control, u.probes+u.control)
	f.record(f.name+"idle bytes a second of Raft and memberlist, in all", "%.0f", u.membership)
	f.record(f.name+"idle agent", "%.1f millicores, %.0f MiB", u.agent.millicores, u.agent.mebibytes)
	f.record(f.name+"idle node", "%.1f millicores, %.0f MiB", u.node.millicores, u.node.mebibytes)
	verdicts, unreached := 0, 0
	for _, g := range f.findings(ctx, 0) {
		if verdicts += len(g.GoodFor) + len(g.BadFor); g.Own != "good" {
			unreached++
		}
	}
	f.record(f.name+"verdicts of others that an agent holds; gateways that it does not reach", "%d; %d", verdicts, unreached)
	return u
}

func (f *clusters) measureViews(ctx context.Context) {
	median := func(view func() (string, error)) int64 {
		var times []time.Duration
		for range 3 {
			began := time.Now()
			_, err := view()
			f.must(err)
			times = append(times, time.Since(began))
		}
		return slices.Sorted(slices.Values(times))[1].Milliseconds()
	}
	f.record(f.name+"`hanse status`; the data of the web UI's first screen", "%d ms; %d ms",
		median(func() (string, error) { return f.Federation.Run(ctx, "status") }), median(func() (string, error) { return f.get(ctx, "/v1/overview") }))
	// The queries that these views have started would compete for the machine.
	suite.Sleep(ctx, time.Duration(f.size)*40*time.Millisecond)
	began := time.Now()
	// Stand-ins have findings, so the command fails.
	text, err := f.Federation.Run(ctx, "check", "-o", "json")
	f.must(suite.Expect(strings.Contains(text, `"reachability"`), "check: %.500v", err))
	f.record(f.name+"`hanse check`; its findings about timeouts", "%d ms; %d", time.Since(began).Milliseconds(), strings.Count(text, "did not respond within"))
}

func (f *clusters) measureChange(ctx context.Context) {
	first, _ := f.cluster(0)
	f.serve(ctx, first, lateService)
	began, last := time.Now(), time.Time{}
	for n := range f.size {
		if last = fixture.Receive(f.T, f.arrivals, "only %d clusters have the new service", n); last.Before(began) {
			began = last
		}
	}
	f.record(f.name+"a new service is in the last cluster after", "%d ms", last.Sub(began).Milliseconds())
}

// measureLoss measures how soon the paths to watched gateways are degraded when they lose packets, with no delay and no client that could report it.
func (f *clusters) measureLoss(ctx context.Context) {
	f.dropOneIn(20, gatewayPort)
	began, degraded, watched := time.Now(), map[string]time.Duration{}, map[string]bool{}
	for len(degraded) <= len(watched)*9/10 && time.Since(began) < 2*time.Minute {
		for i := range f.callers {
			for _, g := range f.findings(ctx, i) {
				if path := fmt.Sprint(i, g.Address); !g.Unused && degraded[path] == 0 {
					if watched[path] = true; g.Degraded {
						degraded[path] = time.Since(began)
					}
				}
			}
		}
		suite.Sleep(ctx, 500*time.Millisecond)
	}
	times := slices.Sorted(maps.Values(degraded))
	f.must(suite.Expect(len(times) > len(watched)*9/10, "%d of %d paths are degraded", len(times), len(watched)))
	f.record(f.name+"with 5 % loss, half of the paths are degraded after; nine in ten", "%.1f s; %.1f s", times[len(watched)/2].Seconds(), times[len(watched)*9/10].Seconds())
}

//go:build e2e

package cost

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/xdsclient"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// The shape of the site that an agent serves: services of ten workloads, each of which has ten upstreams.
const workloadsOfService, upstreamsOfWorkload = 10, 10

// chartProxies is the number of proxies that the chart's memory limit is said to fit.
const chartProxies = 3000

// proxyCount returns the number in PROXIES, or a default. The last release needs two file descriptors for each proxy.
func proxyCount(t *testing.T, byDefault string) int {
	n, err := strconv.Atoi(cmp.Or(os.Getenv("PROXIES"), byDefault))
	suite.Must(t, err)
	return n
}

// TestIdleAgent measures an agent with proxies that are registered and follow their configuration.
func TestIdleAgent(t *testing.T) {
	proxies := proxyCount(t, "2000")
	for _, kind := range []string{"pods", "VMs"} {
		t.Run(kind, func(t *testing.T) { compare(t, func(t trial) { t.measureIdleAgent(proxies, kind) }) })
	}
}

func (t trial) measureIdleAgent(proxies int, kind string) {
	ctx, site := t.Context(), t.startOnlySite()
	if kind == "pods" {
		// This header is all that a sidecar's connection differs by. rpc.Mark would read the kernel's socket table for each of thousands.
		ctx = metadata.AppendToOutgoingContext(ctx, "hanse-ttl-required", "true")
	}
	agent := t.Processes.Pid(site.AgentName())
	alone := t.idleCosts(10*time.Second, agent)[0]
	clients := xdsClients(t.attachProxies(ctx, site, proxies))
	measure := func(ctx context.Context, a *xdsclient.Audience) error {
		if _, err := a.Await(ctx, time.Now()); err != nil {
			return err
		}
		suite.Sleep(ctx, 20*time.Second)
		used, n := t.idleCosts(idleWindow, agent)[0], float64(proxies)
		t.record(fmt.Sprintf("Idle agent with %d proxies of %s: millicores; wake-ups a second; MiB", proxies, kind), "%.1f; %.0f; %.0f", used.millicores, used.wakeUps, used.mebibytes)
		t.record("… for each 1,000 more "+kind+": millicores; MiB", "%.1f; %.0f", 1000*(used.millicores-alone.millicores)/n, 1000*(used.mebibytes-alone.mebibytes)/n)
		return nil
	}
	t.must(xdsclient.Connected(ctx, clients, upstreamsOfWorkload, measure))
}

// TestAgentRestart kills an agent. All its proxies reconnect at once, and get their whole configuration.
func TestAgentRestart(t *testing.T) {
	proxies := proxyCount(t, strconv.Itoa(chartProxies))
	for _, percent := range []int{100, 10} {
		t.Run(fmt.Sprintf("%d%%", percent), func(t *testing.T) { compare(t, func(t trial) { t.measureRestart(proxies, percent) }) })
	}
}

// measureRestart lets the new agent run for a percentage of the time.
func (t trial) measureRestart(proxies, percent int) {
	ctx, site := t.Context(), t.startOnlySite()
	clients := xdsClients(t.attachProxies(ctx, site, proxies))
	t.Processes.Kill(site.AgentName())
	// An agent gives the runtime nine tenths of its cgroup's limit, which is 512 MiB in the chart.
	site.Host.Env = []string{fmt.Sprintf("GOMEMLIMIT=%dMiB", 460*max(proxies, chartProxies)/chartProxies)}
	began := time.Now()
	t.must(t.StartAgent(site, ""))
	agent := t.Processes.Pid(site.AgentName())
	t.must(xdsclient.Connected(ctx, clients, upstreamsOfWorkload, func(ctx context.Context, a *xdsclient.Audience) error {
		go throttle(ctx, agent, percent)
		waiting, stop := context.WithTimeout(ctx, 150*time.Second)
		defer stop()
		_, err := a.Await(waiting, began)
		took := fmt.Sprintf("%.0f", time.Since(began).Seconds())
		if t.build == released && errors.Is(err, context.DeadlineExceeded) {
			took, err = "over "+took, nil
		}
		used, unread := fleet.CostOf(agent)
		log, unlogged := os.ReadFile(t.Log(site.AgentName()))
		t.record(fmt.Sprintf("Restart with %d proxies and %d %% of the time: seconds; CPU seconds; peak MiB; repeated registrations; workloads removed", proxies, percent),
			"%s; %.0f; %d; %d; %d", took, used.CPU.Seconds(), used.Peak>>20,
			max(0, bytes.Count(log, []byte("proxy attached"))-2*proxies), bytes.Count(log, []byte("workload removed")))
		return errors.Join(err, unread, unlogged)
	}))
}

// TestReconnectionsToAStarvedAgent pauses an agent until all its proxies have left, and resumes it with 200 millicores.
func TestReconnectionsToAStarvedAgent(t *testing.T) {
	proxies := proxyCount(t, strconv.Itoa(chartProxies))
	compare(t, func(t trial) {
		ctx, site := t.Context(), t.startOnlySite()
		members := t.attachProxies(ctx, site, proxies)
		t.Processes.Freeze(site.AgentName())
		suite.Becomes(t.T, "all proxies have left", func() bool { return attached(members) == 0 })
		fixture.LimitCPU(t.T, 200, t.Processes.Pid(site.AgentName()))
		t.Processes.Thaw(site.AgentName())
		t.measureReturn(site, members)
	})
}

// measureReturn waits until all proxies are registered and have their configuration.
func (t trial) measureReturn(site *local.Site, members []*suite.Member) {
	began := time.Now()
	await := func(ctx context.Context, a *xdsclient.Audience) error {
		ctx, stop := context.WithTimeout(ctx, 4*time.Minute)
		defer stop()
		if _, err := a.Await(ctx, began); err != nil {
			return err
		}
		return suite.Wait(ctx, func(context.Context) error {
			return suite.Expect(attached(members) == len(members), "%d proxies are registered", attached(members))
		})
	}
	err := xdsclient.Connected(t.Context(), xdsClients(members), upstreamsOfWorkload, await)
	log := fixture.Must(os.ReadFile(t.Log(site.AgentName())))
	removed := bytes.Count(log, []byte("workload removed"))
	t.record("Reconnections at 200 millicores: seconds; proxies back; registrations; workloads removed",
		"%.0f; %d; %d; %d", time.Since(began).Seconds(), attached(members),
		bytes.Count(log, []byte("proxy attached"))-len(members), removed)
	if t.build == present {
		t.must(err, suite.Expect(removed == 0, "%d healthy workloads were removed", removed))
	}
}

func attached(members []*suite.Member) (n int) {
	for _, m := range members {
		if m.Client.Attached() {
			n++
		}
	}
	return n
}

// throttle stops a process for all but a percentage of every 100 ms, as a CPU quota does.
func throttle(ctx context.Context, pid, percent int) {
	for percent < 100 && ctx.Err() == nil && syscall.Kill(pid, syscall.SIGSTOP) == nil {
		suite.Sleep(ctx, time.Duration(100-percent)*time.Millisecond)
		_ = syscall.Kill(pid, syscall.SIGCONT)
		suite.Sleep(ctx, time.Duration(percent)*time.Millisecond)
	}
}

// attachProxies registers workloads with simulated proxies.
func (t trial) attachProxies(ctx context.Context, site *local.Site, n int) []*suite.Member {
	service := func(i int) model.ServiceKey {
		return model.ServiceKey{Namespace: "shop", Name: fmt.Sprint("s-", i%(n/workloadsOfService))}
	}
	workloads := make([]model.Workload, n)
	for i := range workloads {
		// Nothing connects to these addresses: there is no Envoy.
		w := model.Workload{
			ID: fmt.Sprint("w-", i), Namespace: "shop", ServiceAccount: model.DefaultServiceAccount, Service: service(i), Address: "127.0.0.1", InboundPort: uint16(20_000 + i),
			Locality: model.Locality{Region: site.Region, Zone: "a"}, Health: model.WorkloadHealth{Ready: true},
			Ports: []model.WorkloadPort{{Port: model.Port{Name: "http", Number: 80, Protocol: model.ProtocolHTTP}, Target: "127.0.0.1:8080"}},
		}
		for j := range upstreamsOfWorkload {
			w.Upstreams = append(w.Upstreams, model.Upstream{Service: service(i + j + 1), Port: "http", Bind: fmt.Sprint("127.0.0.1:", 9000+j)})
		}
		workloads[i] = w
	}
	members, err := suite.Attach(ctx, t.Federation, site.Name, workloads, "--namespace", "shop", "--service",
		"*")
	t.must(err)
	return members
}

func xdsClients(members []*suite.Member) (clients []xdsclient.Client) {
	for _, m := range members {
		clients = append(clients, xdsclient.Client{Connect: m.Share, Reconnects: true})
	}
	return clients
}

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
	t.must(xdsclient.Connected(ctx, t.attachProxies(ctx, site, proxies), upstreamsOfWorkload, func(ctx context.Context, a *xdsclient.Audience) error {
		if _, err := a.Await(ctx, time.Now()); err != nil {
			return err
		}
		suite.Sleep(ctx, 20*time.Second)
		used, n := t.idleCosts(idleWindow, agent)[0], float64(proxies)
		t.record(fmt.Sprintf("Idle agent with %d proxies of %s: millicores; wake-ups a second; MiB", proxies, kind), "%.1f; %.0f; %.0f", used.millicores, used.wakeUps, used.mebibytes)
		t.record("… for each 1,000 more "+kind+": millicores; MiB", "%.1f; %.0f", 1000*(used.millicores-alone.millicores)/n, 1000*(used.mebibytes-alone.mebibytes)/n)
		return nil
	}))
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
	clients := t.attachProxies(ctx, site, proxies)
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

// throttle stops a process for all but a percentage of every 100 ms, as a CPU quota does.
func throttle(ctx context.Context, pid, percent int) {
	for percent < 100 && ctx.Err() == nil && syscall.Kill(pid, syscall.SIGSTOP) == nil {
		suite.Sleep(ctx, time.Duration(100-percent)*time.Millisecond)
		_ = syscall.Kill(pid, syscall.SIGCONT)
		suite.Sleep(ctx, time.Duration(percent)*time.Millisecond)
	}
}

// attachProxies registers workloads, and returns their xDS clients, which connect as the proxies of the trial's build do.
func (t trial) attachProxies(ctx context.Context, site *local.Site, n int) (clients []xdsclient.Client) {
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
	for _, m := range members {
		clients = append(clients, xdsclient.Client{Connect: m.Share, Reconnects: true})
	}
	return clients
}

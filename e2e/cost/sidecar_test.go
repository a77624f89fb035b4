//go:build e2e

package cost

import (
	"fmt"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// idleWindow is a multiple of the intervals of all frequent tasks.
const idleWindow = time.Minute

// TestIdleSidecar measures a proxy and its Envoy after one request to each of ten upstreams, beside an Envoy without any configuration.
func TestIdleSidecar(t *testing.T) {
	compare(t, func(t trial) {
		site := t.startOnlySite()
		web := t.startTenUpstreams(site)
		t.must(t.Start("empty", t.Envoy, "--concurrency", "1", "--disable-hot-restart", "--config-yaml", "{}"))
		for _, address := range web.Upstreams {
			suite.Eventually(t.T, "a request to "+address, func() error {
				_, err := suite.Get(t.Context(), &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}, "http://"+address)
				return err
			})
		}
		// Envoy closes an idle pooled connection after 40 s.
		suite.Sleep(t.Context(), 45*time.Second)
		pid, err := t.EnvoyPID(web.Name)
		t.must(err)
		sent := t.meter(netip.MustParseAddrPort(site.Listen).Port())
		used := t.idleCosts(idleWindow, t.Processes.Pid(web.Name), pid, t.Processes.Pid("empty"))
		proxy, envoy, empty := used[0], used[1], used[2]
		t.record("Idle sidecar after traffic, times an empty Envoy's CPU", "%.1f", (proxy.millicores+envoy.millicores)/empty.millicores)
		t.record("… millicores of proxy + Envoy; of the empty Envoy", "%.2f + %.2f; %.2f", proxy.millicores, envoy.millicores, empty.millicores)
		t.record("… wake-ups a second", "%.0f + %.0f; %.0f", proxy.wakeUps, envoy.wakeUps, empty.wakeUps)
		t.record("… anonymous memory, MiB", "%.1f + %.1f; %.1f", proxy.mebibytes, envoy.mebibytes, empty.mebibytes)
		serverEnvoy, err := t.EnvoyPID("s-0")
		t.must(err)
		server := t.idleCosts(time.Second, t.Processes.Pid("s-0"), serverEnvoy)
		t.record("… of a server's proxy + Envoy on a VM, MiB", "%.1f + %.1f", server[0].mebibytes, server[1].mebibytes)
		const proxies = 11
		t.record("Idle connection of a VM's proxy to its agent, telemetry included, B/s", "%.0f", float64(sent())/proxies/idleWindow.Seconds())
	})
}

// startTenUpstreams starts ten services of one workload each, and returns a client of them all.
func (t trial) startTenUpstreams(site *local.Site) *local.Workload {
	web := t.Define(&local.Workload{Name: "web", Site: site.Name, Namespace: "shop", Upstreams: map[string]string{}})
	var workloads []*local.Workload
	for i := range 10 {
		name := fmt.Sprint("s-", i)
		workloads = append(workloads, t.Define(&local.Workload{Name: name, Site: site.Name, Namespace: "shop", Service: name}))
		web.Upstreams[name+".shop:http"] = t.Ports.Address()
	}
	t.must(t.RaiseWorkloads(t.Context(), workloads...))
	var err error
	web.Token, err = t.WorkloadToken(t.Context(), site.Name, "--namespace", web.Namespace, "--service-account", "web")
	// The client runs as in a pod: with the injector's GOGC, and as hanse-proxy if its build has that.
	binary := t.Hanse
	if t.build == present {
		binary += "-proxy"
	}
	t.Setenv("GOGC", "25")
	t.must(err, t.Using(binary).RaiseWorkloads(t.Context(), web))
	return web
}

// startOnlySite starts a node and an agent.
func (t trial) startOnlySite() *local.Site {
	site := t.NewSite("eu")
	t.must(t.RaiseNodes(t.Context(), t.NewNode("node", "eu")))
	t.must(t.Join(t.Context(), site))
	return site
}

// idleCost is a process's use of the CPU during a window, and its anonymous memory at the end.
type idleCost struct{ millicores, wakeUps, mebibytes float64 }

// idleCosts measures processes during the same window.
func (t trial) idleCosts(window time.Duration, pids ...int) (out []idleCost) {
	read := func() (costs []fleet.Cost) {
		for _, pid := range pids {
			cost, err := fleet.CostOf(pid)
			t.must(err)
			costs = append(costs, cost)
		}
		return costs
	}
	before := read()
	suite.Sleep(t.Context(), window)
	for i, after := range read() {
		seconds := after.At.Sub(before[i].At).Seconds()
		out = append(out, idleCost{
			millicores: 1000 * (after.Running - before[i].Running).Seconds() / seconds,
			wakeUps:    float64(after.WakeUps-before[i].WakeUps) / seconds, mebibytes: float64(after.Anonymous) / (1 << 20),
		})
	}
	return out
}

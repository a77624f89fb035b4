package supervisor

import (
	"context"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/hanse-mesh/hanse/gateway/xds/resource"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/proxy"
	"github.com/hanse-mesh/hanse/proxy/tunnel"
)

const relaySocketName = "relay.sock"

var tunnelsDesc = process.MetricDesc("relay_tunnels", "tunnels through which a relay can reach a cluster", "cluster")

type tunnelMetrics struct{ relay *tunnel.Relay }

func (tunnelMetrics) Describe(out chan<- *prometheus.Desc) { out <- tunnelsDesc }

func (m tunnelMetrics) Collect(out chan<- prometheus.Metric) {
	for cluster, n := range m.relay.Tunnels() {
		out <- prometheus.MustNewConstMetric(tunnelsDesc, prometheus.GaugeValue, float64(n), string(cluster))
	}
}

// withTunnels extends a gateway's role by its end of tunnels, if it has one.
func (p *Supervisor) withTunnels(r role) role {
	switch g := p.workload.Gateway; {
	case g.Relay:
		relay, socket := &tunnel.Relay{Logger: p.logger}, filepath.Join(p.cfg.Dir, relaySocketName)
		relay.Credentials, relay.Clock = p.core.Identity.Get, p.clock
		p.core.SetRelaySocket(socket)
		p.registry.MustRegister(tunnelMetrics{relay})
		follow := p.followRelays("--relay", func(_ context.Context, t resource.RelayTable) { relay.Set(t) })
		r.drain = func() {
			relay.Leave()
			p.leave()
		}
		r.run = p.whileEnvoyRuns(func(ctx context.Context) error {
			l, err := process.ListenSocket(socket)
			if err != nil {
				return err
			}
			return run.Group(ctx, follow, func(ctx context.Context) error { return relay.Serve(ctx, l) })
		})
	case g.RelayVia != "":
		private := &tunnel.Private{Gateway: g.Bind, Proxies: p.cfg.Proxies, InRotation: p.inRotation, Problems: p.core.Topic("tunnel"), Logger: p.logger}
		private.Credentials, private.Clock = p.core.Identity.Get, p.clock
		follow := p.followRelays("--relay-via", private.Set)
		r.run = p.whileEnvoyRuns(func(ctx context.Context) error {
			defer private.Wait()
			return follow(ctx)
		})
	}
	return r
}

func (p *Supervisor) inRotation() bool {
	h, _ := p.core.Health()
	return h.Ready && !h.Draining
}

// whileEnvoyRuns lets a task outlast the proxy's other ones, so that it carries the connections that Envoy drains.
func (p *Supervisor) whileEnvoyRuns(task func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
		defer cancel()
		go func() {
			select {
			case <-p.ended:
				cancel()
			case <-ctx.Done():
			}
		}()
		return task(ctx)
	}
}

// followRelays returns the task that passes each new table of relays to set.
func (p *Supervisor) followRelays(
	flag string, set func(context.Context, resource.RelayTable),
) func(context.Context) error {
	changed := make(chan struct{}, 1)
	p.core.OnConfiguration(func(proxy.Configuration) { run.Signal(changed) })
	return func(ctx context.Context) error {
		for version := ""; ; {
			select {
			case <-ctx.Done():
				return nil
			case <-changed:
			}
			table, trouble := p.core.Relayed().Relays(), ""
			if table == nil {
				trouble = flag + " has no effect, because the cluster's agent has not confirmed it"
			} else if table.Version != version {
				if t := resource.ReadTable(table).Relays; t != nil {
					set(ctx, *t)
				}
				version = table.Version
			}
			p.core.SetProblem("relays", trouble)
		}
	}
}

// forwardProxied has the proxy carry Envoy's connections to the gateways that are reached only through an HTTP proxy, until stop is called.
func (p *Supervisor) forwardProxied() (stop func()) {
	f := &tunnel.Forwarder{Proxies: p.cfg.Proxies, Problems: p.core.Topic("http proxy"), Clock: p.clock}
	p.core.SetForwarder(f.Forward)
	return f.Close
}

package dns

import (
	"context"
	"log/slog"
	"net"
	"path/filepath"
	"strings"

	wire "github.com/miekg/dns"
	"github.com/spf13/pflag"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/dns/public"
	"github.com/hanse-mesh/hanse/cluster-agent/dns/serve"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/run"
)

// zoneOptions holds the flags of a name server for GlobalNames.
type zoneOptions struct {
	name, agent, dataDir string
	servers              []string
	rate                 uint32
}

func (o *zoneOptions) bind(f *pflag.FlagSet) {
	f.StringVar(&o.name, "zone", "", "serve the GlobalNames in this delegated zone instead of clusterset.local")
	f.StringSliceVar(&o.servers, "name-server", nil, "with --zone: host names of all the zone's name servers, as in the delegation")
	f.StringVar(&o.agent, "agent-health", "127.0.0.1:7711", "with --zone: host:port of the agent's --health-listen, which provides the answers")
	f.StringVar(&o.dataDir, "data-dir", "/var/lib/hanse/dns", "with --zone: directory for the last answers")
	f.Uint32Var(&o.rate, "rate-limit", 200, "with --zone: UDP responses per second for each /24 or /56 network; 0 is no limit")
}

func (o zoneOptions) validate() error {
	if (o.name == "") != (len(o.servers) == 0) {
		return process.UsageError("--zone and --name-server require each other")
	}
	if o.name == "" {
		return nil
	}
	if !isHostName(o.name) {
		return process.UsageError("--zone %q is not a domain name", o.name)
	}
	for _, server := range o.servers {
		if !isHostName(server) || wire.IsSubDomain(wire.Fqdn(o.name), wire.Fqdn(server)) {
			return process.UsageError("--name-server %q is not a host name outside the zone, such as ns1.example.org", server)
		}
	}
	if host, _, err := net.SplitHostPort(o.agent); err != nil || host == "" {
		return process.UsageError("--agent-health %q is not host:port", o.agent)
	}
	return nil
}

func isHostName(name string) bool {
	for label := range strings.SplitSeq(strings.ToLower(strings.TrimSuffix(name, ".")), ".") {
		if model.ValidateLabel("label", label) != nil {
			return false
		}
	}
	return net.ParseIP(name) == nil
}

// source returns the zone of GlobalNames.
func (o zoneOptions) source(logger *slog.Logger) (source, error) {
	if err := process.OpenDataDir(o.dataDir); err != nil {
		return nil, err
	}
	zone := &public.Server{
		Zone: o.name, NameServers: o.servers, Agent: o.agent, File: filepath.Join(o.dataDir, "zone.json"), Rate: o.rate, Clock: clock.Real{}, Logger: logger,
	}
	zone.Load()
	return func(cfg serve.Config) nameServer {
		cfg.Respond = zone.Respond
		return zoneServer{zone, serve.New(cfg)}
	}, nil
}

// zoneServer is a zone with its sockets.
type zoneServer struct {
	*public.Server
	sockets *serve.Server
}

func (s zoneServer) Run(ctx context.Context) error {
	return run.Group(ctx, s.Server.Run, s.sockets.RunSockets)
}

func (s zoneServer) Stats() serve.Stats {
	return serve.Stats{Connections: s.sockets.Stats().Connections, Failing: len(s.Notes())}
}

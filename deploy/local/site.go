package local

import (
	"context"
	"slices"
	"strings"
)

// Site is a member cluster of the federation without Kubernetes: an agent and a gateway.
type Site struct {
	Name string
	// Region is the one that is called as the site is; whoever wants another sets it before the site starts.
	Region string
	// Listen is where proxies reach the agent, Gateway where other sites reach this one.
	Listen, Health         string
	Gateway, GatewayHealth string
	// Host is the agent's.
	Host Host
}

// NewSite gives a site its ports.
func (f *Federation) NewSite(name string) *Site {
	a := f.Ports.Addresses(4)
	return &Site{Name: name, Region: name, Listen: a[0], Health: a[1], Gateway: a[2], GatewayHealth: a[3]}
}

// AgentName and GatewayName are the names of the site's processes.
func (s *Site) AgentName() string   { return agentName(s.Name) }
func (s *Site) GatewayName() string { return "gateway-" + s.Name }

func agentName(site string) string { return "agent-" + site }

// defaultZone is where a site's gateway runs, and its workloads unless they say otherwise.
func defaultZone(site string) string { return site + "-a" }

// JoinToken makes the token with which a site joins; it may export services of these namespaces.
func (f *Federation) JoinToken(ctx context.Context, site string, namespaces ...string) (string, error) {
	args := []string{"token", "create", "cluster", site}
	if len(namespaces) > 0 {
		args = append(args, "--export", strings.Join(namespaces, ","))
	}
	return f.Run(ctx, args...)
}

// Join starts the agent of a new site that may export the namespace shop, with further flags, and waits until it is ready.
func (f *Federation) Join(ctx context.Context, s *Site, flags ...string) error {
	token, err := f.JoinToken(ctx, s.Name, "shop")
	if err != nil {
		return err
	}
	if err := f.StartAgent(s, token, flags...); err != nil {
		return err
	}
	return f.On(s.Host).Await(ctx, s.AgentName(), s.Health)
}

// StartAgent starts a site's agent, with further flags; token is empty for a site that is a member already.
func (f *Federation) StartAgent(s *Site, token string, flags ...string) error {
	argv := []string{
		f.Hanse, "agent", "--data-dir", f.Data(s.AgentName()), "--cluster", s.Name, "--region", s.Region,
		"--listen", s.Listen, "--health-listen", s.Health,
	}
	if token != "" {
		argv = append(argv, "--token", token)
	}
	return f.On(s.Host).Start(s.AgentName(), append(argv, flags...)...)
}

// StartGateway starts a site's gateway, with a new token each time and with further flags.
func (f *Federation) StartGateway(ctx context.Context, s *Site, flags ...string) error {
	token, err := f.WorkloadToken(ctx, s.Name, "--gateway")
	if err != nil {
		return err
	}
	return f.StartProxy(s.GatewayName(), s.GatewayHealth, token,
		append([]string{"--gateway", "--gateway-listen", s.Gateway, "--locality", s.Region + "/" + defaultZone(s.Name)}, flags...)...)
}

// WorkloadToken has a site's agent make a token for a proxy.
func (f *Federation) WorkloadToken(ctx context.Context, site string, flags ...string) (string, error) {
	return f.Run(ctx, append([]string{"token", "create", "workload", "--data-dir", f.Data(agentName(site))}, flags...)...)
}

// StartProxy starts a proxy with its Envoy.
func (f *Federation) StartProxy(name, health, token string, flags ...string) error {
	return f.Start(name, slices.Concat([]string{
		f.Hanse, "proxy", "--data-dir", f.Data(name), "--name", name, "--token", token,
		"--envoy", f.Envoy, "--concurrency", "1", "--health-listen", health, "--address", f.host.address(),
	}, flags)...)
}

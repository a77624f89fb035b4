package proxy

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/envoy"
	"github.com/hanse-mesh/hanse/gateway/keypair"
	"github.com/hanse-mesh/hanse/gateway/xds"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// Configuration is Envoy's configuration: the agent's resources, and the workload's certificate with its key, which the agent never sees.
type Configuration struct {
	// Relayed are the agent's resources, and digest is theirs.
	Relayed     xds.Resources
	digest      string
	certificate *xds.Resource
	// clientSecrets are the certificates for external services and listeners, with their keys.
	clientSecrets []*xds.Resource
	// own are the resources that a capturing proxy makes itself.
	own xds.Resources
	// bootstrap is the version of the bootstrap configuration that Envoy was started with; 0 while unknown.
	bootstrap uint32
	// traced is true if Envoy was started with tracing.
	traced bool
	// minor is Envoy's minor release.
	minor int
	// ingress is the Gateway that Envoy serves, if any.
	ingress model.ServiceKey
	// inClusterName makes an egress gateway use the cluster's identity for all pods, whatever their addresses.
	inClusterName bool
	ports         *xds.OwnListeners
	windows       *xds.Windows
	zones         *xds.Zones
	roots         *xds.SharedRoots
	proxied       *xds.Proxied
	closures      xds.Closures
	// maxConnections is Envoy's limit for all listeners together.
	maxConnections uint64
}

func (c Configuration) complete() bool {
	return c.Relayed != nil && c.certificate != nil && c.bootstrap != 0
}

// Resources returns the resources to serve to Envoy.
func (c Configuration) Resources() xds.Resources {
	out := maps.Clone(c.Relayed)
	c.proxied.Apply(out)
	if c.inClusterName {
		xds.InClusterName(out)
	}
	secrets := append(slices.Concat(out[xds.SecretType], c.clientSecrets), c.certificate)
	slices.SortFunc(secrets, func(a, b *xds.Resource) int { return strings.Compare(a.Name, b.Name) })
	out[xds.SecretType] = secrets
	if c.bootstrap > 1 {
		// The agent does not know how Envoy was started, and Envoy rejects listeners whose socket options differ from those of its first ones.
		out[xds.ListenerType] = c.ports.Of(out[xds.ListenerType], xds.Started{
			Bootstrap: c.bootstrap, Minor: c.minor, Traced: c.traced, Ingress: c.ingress, MaxConnections: c.maxConnections,
		})
		c.zones.Apply(out, c.windows.Cluster)
	}
	if c.bootstrap >= xds.BootstrapWithLimits {
		c.windows.Apply(out)
	}
	for typeURL, list := range c.own {
		if typeURL == xds.ListenerType && c.bootstrap >= xds.BootstrapWithPacing {
			list = xds.Paced(list)
		}
		out[typeURL] = xds.Sorted(slices.Concat(out[typeURL], list))
	}
	out = xds.ForEnvoy(out, c.minor)
	c.roots.Apply(out)
	return c.closures.Apply(out)
}

// OnConfiguration subscribes to every complete configuration from now on. The subscriber runs with the state locked, and must not call its methods.
func (s *State) OnConfiguration(subscriber func(Configuration)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.subscribers = append(s.subscribers, subscriber)
}

func (s *State) change(edit func(*Configuration)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if edit(&s.current); !s.current.complete() {
		return
	}
	delete(s.unready, "configuration")
	for _, subscriber := range s.subscribers {
		subscriber(s.current)
	}
}

// SetRelayed takes a complete resource set from the agent, or from the cache of its last one.
func (s *State) SetRelayed(r xds.Resources) {
	digest := r.Digest()
	s.change(func(c *Configuration) { c.Relayed, c.digest = r, digest })
}

// SetSecret takes the SDS secret with the workload's certificate.
func (s *State) SetSecret(r *xds.Resource) {
	s.change(func(c *Configuration) { c.certificate = r })
}

// setCredentials makes Envoy's secret follow the workload's certificate.
func (s *State) setCredentials(c identity.Credentials) error {
	// The root is left out, because every peer has it.
	pair, err := keypair.Encode(c.Chain[:max(1, len(c.Chain)-1)], c.Key)
	if err == nil {
		s.SetSecret(xds.NewDefaultSecret(pair.Chain, pair.Key))
	}
	return err
}

// SetBootstrap records how Envoy was started: the version of its bootstrap configuration, whether it traces, and its release.
func (s *State) SetBootstrap(version uint32, traced bool, release string) {
	s.change(func(c *Configuration) {
		c.bootstrap, c.traced, c.minor = version, traced, envoy.Minor(release)
		// Another binary may accept what the last one rejected.
		clear(c.closures)
	})
}

// SetSite records where Envoy runs, and its limits of memory and connections. It must precede the first configuration.
func (s *State) SetSite(cluster model.ClusterName, region string, memory, maxConnections uint64) {
	s.change(func(c *Configuration) {
		c.windows.Cluster, c.windows.Region, c.windows.Memory, c.maxConnections = cluster, region, memory, maxConnections
	})
}

// Outdated reports whether Envoy was started by a release before the counters of outcomes. The agent gives it other listeners than a new one.
func (s *State) Outdated() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current.bootstrap != 0 && s.current.bootstrap < xds.BootstrapWithOutcomes
}

// Digest returns the digest of the agent's resource set that Envoy is offered; empty before there is one.
func (s *State) Digest() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.current.complete() {
		return ""
	}
	return s.current.digest
}

// Relayed returns the agent's last resource set; nil before there is one.
func (s *State) Relayed() xds.Resources {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current.Relayed
}

// Binds returns the addresses of Envoy's listeners.
func (s *State) Binds() []netip.AddrPort {
	s.mu.Lock()
	set, own := s.current.Relayed, s.current.own
	s.mu.Unlock()
	return append(set.Binds(), own.Binds()...)
}

// UseClusterIdentity sets whether an egress gateway ignores the addresses of pods. It reports whether that changes the identity of any requests.
func (s *State) UseClusterIdentity(on bool) bool {
	s.mu.Lock()
	unchanged, relayed := s.current.inClusterName == on, s.current.Relayed
	s.mu.Unlock()
	if !unchanged {
		s.change(func(c *Configuration) { c.inClusterName = on })
	}
	return on && relayed.KnowsCallers()
}

// Rejected closes what a rejected resource guards: see xds.Closures.
func (s *State) Rejected(name, version string, nack model.Nack) {
	if ref := (xds.Ref{TypeURL: nack.TypeURL, Name: name}); ref.Guard() {
		s.change(func(c *Configuration) { c.closures[ref] = xds.Closure{Version: version, Nack: nack} })
	}
}

// Reopen offers the rejected guards to Envoy again, because the cause may be gone.
func (s *State) Reopen() {
	s.change(func(c *Configuration) { clear(c.closures) })
}

// Closures returns the rejections of the guards that are closed.
func (s *State) Closures() []model.Nack {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current.closures.Nacks()
}

// Package interception owns the listeners that receive a capturing proxy's outbound connections.
//
// The capture listener hands each connection to the listener for its destination, if there is one, or forwards it by
// the entry for its host. Any other is a first connection: it waits for a cluster that Envoy requests on demand, by a
// name with the destination. The proxy makes these resources itself, because first connections must not depend on the
// agent.
package interception

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	networkinputsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/common_inputs/network/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/gateway/xds/passthrough"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// CaptureListener is the name of the listener at which captured outbound connections arrive.
const CaptureListener = "capture"

const firstFormat = resource.FirstPrefix + "%START_TIME(%Y%m%d%H%M)%|%DOWNSTREAM_LOCAL_ADDRESS%"

const firstLayout = "200601021504"

// resumeListener receives first connections again, once Envoy has accepted the listener for their destination. A busy
// worker thread may not have that listener yet. The connection then waits for a new cluster, named by resumeFormat: a
// worker applies updates in order, so it gets the listener first.
const resumeListener = "resume"

const resumeFormat = firstFormat + "|%START_TIME(%S%3f)%"

// ParseFirst returns the destination in the name of an on-demand cluster, and the end of the minute in which connections use that name.
func ParseFirst(name string) (to netip.AddrPort, until time.Time, ok bool) {
	stamp, address, _ := strings.Cut(strings.TrimPrefix(name, resource.FirstPrefix), "|")
	address, _, _ = strings.Cut(address, "|")
	minute, wrong := time.Parse(firstLayout, stamp)
	to, err := netip.ParseAddrPort(address)
	return to, minute.Add(time.Minute), wrong == nil && err == nil && to.Port() != 0 && to.Addr().Zone() == ""
}

// Interception makes the resources of a capturing proxy. It caches them, and is not safe for concurrent use.
type Interception struct {
	// Loopback are the addresses that the listeners bind.
	Loopback []netip.Addr
	// Pod is set for the sidecar of a pod.
	Pod bool
	// Servers is Table.Servers, for the next SetHosts.
	Servers uint64

	// chains are all that the capture listener has ever had: removing one would close its connections. There is one for each identity and Service of pods.
	chains    map[string]*listenerv3.FilterChain
	listeners []*resource.Resource
	shared    []*resource.Resource
	answers   map[string]onDemand
}

// SetHosts replaces the entries that hold for whole addresses, which are sorted.
func (i *Interception) SetHosts(hosts []resource.DirectoryEntry) {
	if i.chains == nil {
		i.chains = map[string]*listenerv3.FilterChain{
			conf.ClosedChain: {Name: conf.ClosedChain}, resource.FirstPrefix: waitingChain(firstFormat),
		}
	}
	made := map[string]bool{conf.ClosedChain: true}
	i.shared = nil
	for _, e := range hosts {
		if name := entryChain(e); !made[name] {
			i.shared, made[name] = append(i.shared, resource.Encode(name, passthrough.HostCluster(e, name))), true
			i.chains[name] = &listenerv3.FilterChain{
				Name: name,
				Filters: []*listenerv3.Filter{
					conf.AskFor(conf.OriginalPort),
					conf.TCPProxyFilter(passthrough.WithoutRetries(conf.TCPProxy(passthrough.Stat, name))),
				},
			}
		}
	}
	resume := i.listener(resumeListener, capture.ResumePort)
	resume.FilterChains = []*listenerv3.FilterChain{waitingChain(resumeFormat)}
	i.listeners = []*resource.Resource{i.capture(hosts), resource.Encode(resumeListener, resume)}
}

// listener returns a listener that hands each redirected connection to the listener for its original destination.
func (i *Interception) listener(name string, port uint16) *listenerv3.Listener {
	l := &listenerv3.Listener{
		Name: name, UseOriginalDst: wrapperspb.Bool(true), TrafficDirection: corev3.TrafficDirection_OUTBOUND, DrainType: listenerv3.Listener_MODIFY_ONLY,
		PerConnectionBufferLimitBytes: wrapperspb.UInt32(conf.ConnectionBuffer),
	}
	conf.BindAll(l, conf.TextsOf(i.Loopback), port)
	conf.Exclusive(l)
	return l
}

func (i *Interception) capture(hosts []resource.DirectoryEntry) *resource.Resource {
	l := i.listener(CaptureListener, capture.OutboundPort)
	if i.Pod {
		conf.LogRejected(l, model.RejectedUnreachable, conf.ResponseFlags("UF"))
	}
	for _, name := range slices.Sorted(maps.Keys(i.chains)) {
		// The first connection to a pod shares its chain with all other first connections.
		if name != passthrough.Stat && name != conf.ClosedChain {
			conf.Numbered(i.Servers, i.chains[name])
		}
		l.FilterChains = append(l.FilterChains, i.chains[name])
	}
	addresses, kinds := map[string][]netip.Addr{}, map[string]resource.DirectoryEntry{}
	for _, e := range hosts {
		kind := fmt.Sprint(entryChain(e), e.Except)
		addresses[kind], kinds[kind] = append(addresses[kind], e.Address.Addr()), e
	}
	var known []*conf.FieldRule
	for _, kind := range slices.Sorted(maps.Keys(kinds)) {
		among := conf.Among(slices.Compact(addresses[kind]))
		known = append(known, conf.AddressRule(&networkinputsv3.DestinationIPInput{}, among, chainByPort(kinds[kind])))
	}
	l.FilterChainMatcher = conf.FirstOf(known, conf.ChainNamed(resource.FirstPrefix))
	return resource.Encode(CaptureListener, l)
}

// Resources returns the listeners and clusters for the last SetHosts, and an on-demand cluster for each of the answers, by its name.
func (i *Interception) Resources(answers map[string]*resource.DirectoryEntry) resource.Set {
	clusters, made := slices.Clone(i.shared), make(map[string]onDemand, len(answers))
	for name, e := range answers {
		a := i.answers[name]
		if a.entry != e {
			a = onDemand{e, resource.Encode(name, onDemandCluster(*e, name))}
		}
		clusters, made[name] = append(clusters, a.cluster), a
	}
	i.answers = made
	return resource.Set{resource.ListenerType: i.listeners, resource.ClusterType: resource.Sorted(clusters)}
}

// onDemand is an on-demand cluster, with the entry that it was made for.
type onDemand struct {
	entry   *resource.DirectoryEntry
	cluster *resource.Resource
}

// waitingChain returns a filter chain whose connections wait for an on-demand cluster, with a name of the given format.
func waitingChain(format string) *listenerv3.FilterChain {
	return &listenerv3.FilterChain{
		Name: resource.FirstPrefix,
		Filters: []*listenerv3.Filter{
			conf.SetState("envoy.tcp_proxy.cluster", format), passthrough.Waiting(resource.FirstPrefix),
		},
	}
}

// chainByPort selects the filter chain for a connection to a host.
func chainByPort(e resource.DirectoryEntry) *conf.OnMatch {
	if len(e.Except) == 0 {
		return conf.ChainNamed(entryChain(e))
	}
	first := map[string]*conf.OnMatch{}
	for _, port := range e.Except {
		first[strconv.Itoa(int(port))] = conf.ChainNamed(resource.FirstPrefix)
	}
	return conf.Nested(conf.ExactMap(&networkinputsv3.DestinationPortInput{}, first, conf.ChainNamed(entryChain(e))))
}

// onDemandCluster returns an on-demand cluster. That for a listener leads the waiting connection back in, through the
// capture rules. A PROXY header on a Unix socket would need no rule, but Envoy drops a connection that is half-closed
// before a listener filter has read from it.
func onDemandCluster(e resource.DirectoryEntry, name string) *clusterv3.Cluster {
	if !e.Listener {
		return passthrough.EntryCluster(e, name)
	}
	to, _, _ := ParseFirst(name)
	return conf.WithTTL(passthrough.StaticCluster(name, conf.SocketAddress(to.Addr().String(), to.Port())),
		capture.ResumeTTL)
}

// ResumeCluster returns the on-demand cluster that leads a first connection back to the virtual IP at which it waits.
func ResumeCluster(name string, to netip.AddrPort) *resource.Resource {
	return resource.Encode(name, passthrough.StaticCluster(name, conf.SocketAddress(to.Addr().String(), to.Port())))
}

// entryChain returns the name of the filter chain and cluster that all hosts of the entry's kind and identity share.
func entryChain(e resource.DirectoryEntry) string {
	switch {
	case e.Closed:
		return conf.ClosedChain
	case e.ServerName == "":
		return passthrough.Stat
	}
	return "host|" + e.Stat + "|" + strings.Join(e.Identities, ",")
}

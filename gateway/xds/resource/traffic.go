package resource

import (
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// The statistics prefixes of network filters.
const (
	// InboundStat begins the prefix of a port that the Envoy serves.
	InboundStat = "from_"
	// OutboundStat begins that of a port to which it sends requests.
	OutboundStat = "to_"
	// PassthroughStat begins that of a port whose TLS connections a gateway forwards.
	PassthroughStat = "pass_"
	// OpenRoutesStat is the prefix of the listener that offers every service by Host.
	OpenRoutesStat = "open_http"
	// HandedOverStat is that of a namespace's egress gateway.
	HandedOverStat = "handed_over"
	// EdgeStat names the HTTP listeners of an ingress in statistics.
	EdgeStat = "edge"
	// ProbeStat names the filter chain of probes and health checks in statistics.
	ProbeStat = "probe"
	// SharedLog is the log switch of filters that serve all services.
	SharedLog = "all"
)

// Traffic is what an HTTP connection manager or TCP proxy carries.
type Traffic struct {
	// Kind is one of the statistics prefixes above, or that of a filter without further meaning.
	Kind string
	// port is the name in statistics of the only service port, if there is one.
	port string
}

// TrafficOf classifies a network filter by its statistics prefix.
func TrafficOf(stat string) Traffic {
	for _, kind := range []string{InboundStat, OutboundStat, PassthroughStat} {
		if port, ok := strings.CutPrefix(stat, kind); ok {
			return Traffic{Kind: kind, port: port}
		}
	}
	return Traffic{Kind: stat}
}

// SNI returns the SNI of the filter's only service port.
func (t Traffic) SNI() string {
	return strings.ReplaceAll(t.port, "_", ".") + ".svc." + model.ClusterSetDomain
}

// ToAllServices reports whether the filter selects a service for each request.
func (t Traffic) ToAllServices() bool {
	return t.Kind == OpenRoutesStat || t.Kind == HandedOverStat || t.Kind == EdgeStat
}

// LogSwitch returns the name in the runtime keys of the filter's access log; empty if it serves no service.
func (t Traffic) LogSwitch() string {
	if t.ToAllServices() {
		return SharedLog
	}
	// A port has one switch, whether or not a gateway terminates it.
	_, name, _ := strings.Cut(t.port, "_")
	return name
}

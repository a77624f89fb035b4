package xds

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/accesslog"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// observedCalls is the resource that tells a proxy which of the calls at its Envoy are logged and traced. It is of the type of routes, because proxies
// take all of these, and Envoys only those that a listener names: so a change reaches the proxy and not its Envoy.
const observedCalls = "observed"

// The parts of the resource's metadata: the first has a field for each service port whose calls are logged, by its SNI, the second one for the share of
// calls that begin a trace, the third one for each fence.
const (
	logsKey   = "hanse.logs"
	tracesKey = "hanse.traces"
	fencesKey = "hanse.fences"
	shareKey  = "percent"
)

// Observed says what a proxy is to do about single calls at its Envoy.
type Observed struct {
	// Logged has the service ports whose calls are logged, by SNI.
	Logged map[string]accesslog.Setting
	// Traced is the share of calls, in percent, for which a trace begins.
	Traced int32
	// Fences has the runtime keys of fences, with true for the closed ones.
	Fences map[string]bool
}

// observation adds observedCalls, if any request at the Envoy is logged or traced. It must be the last part of a role.
func observation(b *builder, w *snapshot.Workload, c client) {
	for _, p := range w.Ports {
		b.observe(b.port(model.PassthroughSNI(w.Service, p.Number)))
	}
	if o := union(b.observations); o != nil {
		use(b, observedConfig{o})
	}
}

// observedConfig is the resource observedCalls. Envoys that observe only what a shared section does have the same pointer.
type observedConfig struct{ *Observed }

func (o observedConfig) build(b *builder) none {
	b.add(resource.RouteType, o.resource())
	return none{}
}

// observe notes the log and trace settings of a service port, which may be nil.
func (b *builder) observe(sp *snapshot.ServicePort) {
	if sp == nil || sp.Traffic == nil || sp.Port.Protocol == model.ProtocolUDP {
		return
	}
	if l := sp.Traffic.Log; l != nil && !l.Disabled {
		b.observations = append(b.observations, &Observed{Logged: map[string]accesslog.Setting{sp.ServerName(): logSetting(l)}})
	}
	if t := sp.Traffic.Trace; t != nil && t.Percent > 0 && sp.Port.Protocol.IsHTTP() {
		b.observations = append(b.observations, &Observed{Traced: t.Percent})
	}
}

// union returns all settings together; nil for none. If the largest entry covers the others, it is the result.
func union(list []*Observed) *Observed {
	if len(list) == 0 {
		return nil
	}
	largest := slices.MaxFunc(list, func(x, y *Observed) int {
		return cmp.Or(cmp.Compare(len(x.Logged), len(y.Logged)), cmp.Compare(x.Traced, y.Traced))
	})
	more := &Observed{Logged: map[string]accesslog.Setting{}, Traced: largest.Traced, Fences: map[string]bool{}}
	for _, o := range list {
		maps.Copy(more.Fences, o.Fences)
		if more.Traced = max(more.Traced, o.Traced); o == largest {
			continue
		}
		for sni, s := range o.Logged {
			if _, covered := largest.Logged[sni]; !covered {
				more.Logged[sni] = s
			}
		}
	}
	if len(more.Logged) == 0 && more.Traced == largest.Traced && len(more.Fences) == len(largest.Fences) {
		return largest
	}
	maps.Copy(more.Logged, largest.Logged)
	return more
}

func logSetting(l *policy.TrafficLog) accesslog.Setting {
	out := accesslog.Setting{Percent: accesslog.DefaultPercent, Slow: cmp.Or(l.Slow.Length(), accesslog.DefaultSlow)}
	if l.Percent != nil {
		out.Percent = *l.Percent
	}
	return out
}

func (o *Observed) resource() *resource.Resource {
	parts := map[string]*structpb.Struct{}
	if len(o.Logged) > 0 {
		parts[logsKey] = &structpb.Struct{Fields: map[string]*structpb.Value{}}
	}
	for sni, s := range o.Logged {
		parts[logsKey].Fields[sni] = structpb.NewListValue(&structpb.ListValue{Values: []*structpb.Value{
			structpb.NewNumberValue(float64(s.Percent)), structpb.NewNumberValue(float64(s.Slow.Milliseconds())),
		}})
	}
	if o.Traced > 0 {
		parts[tracesKey] = &structpb.Struct{Fields: map[string]*structpb.Value{shareKey: structpb.NewNumberValue(float64(o.Traced))}}
	}
	if len(o.Fences) > 0 {
		parts[fencesKey] = &structpb.Struct{Fields: map[string]*structpb.Value{}}
	}
	for key, closed := range o.Fences {
		parts[fencesKey].Fields[key] = structpb.NewBoolValue(closed)
	}
	return resource.Encode(observedCalls, &routev3.RouteConfiguration{
		Name: observedCalls, Metadata: &corev3.Metadata{FilterMetadata: parts},
	})
}

// ReadObserved returns what the proxy is to do about single calls.
func ReadObserved(r resource.Set) Observed {
	at, ok := resource.Index(r[resource.RouteType], observedCalls)
	var c routev3.RouteConfiguration
	if !ok || proto.Unmarshal(r[resource.RouteType][at].Body.GetValue(), &c) != nil {
		return Observed{}
	}
	parts := c.GetMetadata().GetFilterMetadata()
	out := Observed{Logged: map[string]accesslog.Setting{}, Traced: int32(parts[tracesKey].GetFields()[shareKey].GetNumberValue())}
	if fences := parts[fencesKey].GetFields(); len(fences) > 0 {
		out.Fences = map[string]bool{}
		for key, closed := range fences {
			out.Fences[key] = closed.GetBoolValue()
		}
	}
	for sni, f := range parts[logsKey].GetFields() {
		if v := f.GetListValue().GetValues(); len(v) >= 2 {
			out.Logged[sni] = accesslog.Setting{Percent: int32(v[0].GetNumberValue()), Slow: time.Duration(v[1].GetNumberValue()) * time.Millisecond}
		}
	}
	return out
}

// IsSwitch reports whether a runtime key is one that Switches may have.
func IsSwitch(key string) bool { return key == traceKey || strings.HasPrefix(key, conf.LogKeys) }

// Switches returns the runtime values of an Envoy that has its proxy told of the calls that are logged, and begins as many traces. What is not among them
// is off.
func (o Observed) Switches() map[string]string {
	byName := map[string]accesslog.Setting{}
	for sni, s := range o.Logged {
		own := resource.TrafficOf(resource.OutboundStat + statName(sni)).LogSwitch()
		for _, name := range []string{own, resource.SharedLog} {
			if other, ok := byName[name]; ok {
				byName[name] = s.Union(other)
			} else {
				byName[name] = s
			}
		}
	}
	out := map[string]string{}
	for name, s := range byName {
		out[conf.LogOn+name] = "100"
		if s.Percent != accesslog.DefaultPercent {
			out[conf.LogShare+name] = strconv.Itoa(int(s.Percent))
		}
		if s.Slow != accesslog.DefaultSlow {
			out[conf.LogSlow+name] = strconv.FormatInt(min(s.Slow.Milliseconds(), mostMillis), 10)
		}
	}
	if o.Traced > 0 {
		out[traceKey] = strconv.Itoa(int(o.Traced))
	}
	return out
}

// traceKey is the runtime key that sets the share of calls, in percent, for which an Envoy begins a trace. Calls that
// carry one (W3C Trace Context) are traced if their callers have decided so, whatever the share.
const traceKey = "tracing.random_sampling"

// mostMillis is the largest time that Envoy compares with.
const mostMillis = 1<<32 - 1

package explain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/route"
)

func (x *explainer) tierText(cluster model.ClusterName, l model.Locality) string {
	named, order := "FailoverPolicy "+x.of.Policy.Name, x.port.Request.Order
	switch {
	case order.Paused:
		return named + " is paused: no cluster serves until 'hanse switchover' completes"
	case order.Excludes(cluster):
		return "a standby: the active cluster of " + named + " is " + order.Active
	case order.Active != "":
		return "the active cluster of " + named
	}
	switch t := x.port.Request.Tier(cluster, l); t.Kind {
	case route.TierZone:
		return "the client's own zone"
	case route.TierCluster:
		return "the client's own cluster, which comes first for the Service's ordinary name"
	case route.TierRegion:
		return "the client's own region"
	case route.TierOrder:
		if len(order.Steps) > 0 {
			return stepText(order.Steps[t.Position-1], cluster, fmt.Sprintf("step %d of %s", t.Position, named))
		}
		return fmt.Sprintf("position %d after the client's own region in %s", t.Position, named)
	case route.TierNever:
		return "excluded by " + named
	}
	if len(order.Steps) > 0 {
		return "not in any step of " + named + ": used after all steps, weighted by ready capacity"
	}
	if d := route.Distance(x.port.Request.Gateways[cluster]); d > 0 && x.port.Request.NearestFirst() {
		return fmt.Sprintf("another region, at a round trip of %v: the nearest come first, and those at a similar distance share by ready capacity", d)
	}
	if len(order.To) == 0 {
		return "another region: all other regions share the requests, weighted by ready capacity"
	}
	return "a region that " + named + " does not list: used after the listed regions, weighted by ready capacity"
}

// stepText adds to a step's name the cluster's weight in it.
func stepText(s policy.FailoverStep, cluster model.ClusterName, name string) string {
	own, sum := s.Weights[string(cluster)], 0
	for _, w := range s.Weights {
		sum += w
	}
	if sum == 0 {
		return name
	}
	return fmt.Sprintf("%s, with weight %d of %d", name, own, sum)
}

func (x *explainer) ownFacts(l model.Locality) []string {
	ready, total := 0, 0
	for _, w := range x.port.Own {
		if w.Locality == l {
			total++
			if w.Available() {
				ready++
			}
		}
	}
	return x.rampFacts([]string{fmt.Sprintf("this cluster: %d of %d workloads accept requests", ready, total)}, x.in.Facts.Cluster, l, false)
}

func (x *explainer) remoteFacts(cluster model.ClusterName) []string {
	var envoys, others []string
	var out []string
	stale := false
	for _, c := range x.port.Request.Remote {
		if c.Cluster != cluster {
			continue
		}
		place := fmt.Sprintf("%d of %d in %s", c.Ready, c.Total, c.Locality)
		if c.Terminated {
			others = append(others, place)
		} else {
			envoys = append(envoys, place)
		}
		out = x.rampFacts(out, cluster, c.Locality, c.Terminated)
		stale = stale || c.Stale
	}
	var facts []string
	if len(envoys) > 0 || len(others) == 0 {
		facts = append(facts, fmt.Sprintf("cluster %s: ready %s; its gateways balance across all of them", cluster, strings.Join(envoys, ", ")))
	}
	if len(others) > 0 {
		facts = append(facts, fmt.Sprintf("cluster %s: ready without a sidecar %s; its gateways terminate mTLS for them", cluster, strings.Join(others, ", ")))
	}
	if o, ok := x.origin(cluster); ok {
		facts = append(facts, fmt.Sprintf("published as version %d.%d, confirmed %s ago", o.Epoch, o.Seq, age(o.AgeSeconds)))
	}
	if stale {
		facts = append(facts, "stale: not confirmed for "+route.StaleAfter.String()+", so it is used only after all fresh endpoints")
	}
	return append(facts, out...)
}

// rampFacts adds the present share of capacity that has died and is coming back.
func (x *explainer) rampFacts(to []string, cluster model.ClusterName, l model.Locality, terminated bool) []string {
	if percent, drained := x.port.Request.Drains[cluster]; drained && percent == route.HeldDown {
		to = append(to, fmt.Sprintf("%s is in a drained cluster: it is used only as a last resort", l))
	} else if drained {
		to = append(to, fmt.Sprintf("%s is in a cluster that is being drained or undrained: it currently receives up to %d %% of its share", l, percent))
	}
	percent, limited := x.port.Request.Ramps[route.RampKey{Service: x.q.Service, Cluster: cluster, Locality: l, Terminated: terminated}]
	switch {
	case !limited:
		return to
	case percent == route.HeldDown:
		return append(to, fmt.Sprintf("%s %s", l, x.heldText()))
	default:
		return append(to, fmt.Sprintf("%s has failed and recovered: it currently receives up to %d %% of its share", l, percent))
	}
}

// heldText returns the reason why capacity that has died is held down.
func (x *explainer) heldText() string {
	home := model.Locality{Region: x.in.Facts.Members[x.in.Facts.Cluster].Region}
	name, order := route.PolicyFor(x.in.Facts.Failover, x.q.Service, home)
	switch pace := route.PaceOf(order); {
	case pace.Manual:
		return fmt.Sprintf("has failed and recovered: it is used last until you run 'hanse failback %s'", name)
	case pace.Hold > 0:
		return fmt.Sprintf("has failed and recovered: FailoverPolicy %s keeps it last until it has been healthy for %s, or longer if it keeps failing", name, pace.Hold)
	default:
		return "has failed repeatedly: it is used last until it stays healthy"
	}
}

// workloadFacts lists this cluster's workloads at an address, with their state.
func (x *explainer) workloadFacts(e route.Endpoint) []string {
	out := []string{}
	for _, w := range x.port.Own {
		if x.servesAt(w) == address(e.Address, e.Port) {
			out = append(out, "workload "+w.ID+" "+stateText(w, x.in.Now))
		}
	}
	return out
}

// servesAt returns the address at which a workload of this cluster accepts calls to the port.
func (x *explainer) servesAt(w model.Workload) string {
	if !w.Plain && w.InboundPort != 0 {
		return address(w.Address, w.InboundPort)
	}
	for _, p := range w.Ports {
		if p.SameSocket(x.port.Port) {
			return p.Target
		}
	}
	return ""
}

// wayFacts explains the kind of connection to an endpoint, unless it is a workload's own Envoy.
func wayFacts(v route.Via) []string {
	switch v {
	case route.ViaPlain:
		return []string{"no sidecar: reached in plaintext within this cluster"}
	case route.ViaTerminated:
		return []string{"the gateway terminates mTLS, with its own identity, for workloads without a sidecar"}
	default:
		return nil
	}
}

func stateText(w model.Workload, now time.Time) string {
	switch {
	case w.Health.Draining:
		return "is draining"
	case !w.Health.Ready && w.Health.Reason != "":
		return "is not ready: " + w.Health.ReasonAt(now)
	case !w.Health.Ready:
		return "is not ready"
	default:
		return "is ready"
	}
}

// gatewayFacts lists what is known of another cluster's gateway at an address.
func (x *explainer) gatewayFacts(cluster model.ClusterName, at string) []string {
	out := []string{}
	for _, g := range x.in.Gateways {
		if g.Cluster != cluster || g.Address != at {
			continue
		}
		out = append(out, fmt.Sprintf("gateway %s of %s", g.Gateway, g.Cluster), ownProbes(g))
		if g.Via != "" {
			out = append(out, fmt.Sprintf("through the relay %s, which cannot read the traffic", g.Via))
		}
		if g.Proxied {
			out = append(out, "reached only through an HTTP proxy")
		}
		if len(g.GoodFor) > 0 {
			out = append(out, "reachable from "+names(g.GoodFor))
		}
		if len(g.BadFor) > 0 {
			out = append(out, "unreachable from "+names(g.BadFor))
		}
		if g.Draining {
			out = append(out, "its own cluster has taken it out of rotation")
		}
		if g.Degraded {
			out = append(out, "the path to it has much higher latency than before, or packet loss")
		}
	}
	return out
}

func ownProbes(g model.GatewayFinding) string {
	text := "own probes: " + g.Own
	if g.Since != nil && g.Own != "unknown" {
		text += " since " + g.Since.UTC().Format(time.RFC3339)
	}
	if g.Unused && g.Probed != nil {
		text += ", last probed " + g.Probed.UTC().Format(time.RFC3339) + " because the cluster is not in use"
	}
	if g.LastError != "" {
		text += " (" + g.LastError + ")"
	}
	if g.Own != g.Reachable {
		text += "; according to other clusters: " + g.Reachable
	}
	return text
}

func names(list []model.ClusterName) string {
	out := make([]string, len(list))
	for i, n := range list {
		out[i] = string(n)
	}
	return strings.Join(out, ", ")
}

func (x *explainer) origin(cluster model.ClusterName) (Origin, bool) {
	i := slices.IndexFunc(x.in.Origins, func(o Origin) bool { return o.Cluster == cluster })
	if i < 0 {
		return Origin{}, false
	}
	return x.in.Origins[i], true
}

func age(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second))
	return d.Round(time.Second).String()
}

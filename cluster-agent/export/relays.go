package export

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
)

// Relays holds, for each cluster that the site's gateways name as a relay, its gateways that accept tunnels. A cluster that is not a member is absent.
type Relays map[model.ClusterName][]model.Gateway

func (r Relays) equal(o Relays) bool { return maps.EqualFunc(r, o, slices.Equal) }

// RelayVia returns the clusters that the site's gateways name as relays, in any order and possibly repeated.
func (l *Ledger) RelayVia() (out []model.ClusterName) {
	for _, w := range l.gateways {
		out = append(out, w.Gateway.Relays()...)
	}
	return out
}

// gatewaysOf lists the addresses at which other clusters reach the site, from workloads that are sorted by ID: those of its own gateways, and then those
// of the relays that stand for its private ones.
func gatewaysOf(t Terms, workloads []model.Workload) ([]model.Gateway, []model.SiteProblem) {
	public := slices.DeleteFunc(slices.Clone(workloads), func(w model.Workload) bool { return w.Gateway.RelayVia != "" })
	if len(public) == 0 && len(workloads) > 0 {
		// A load balancer from before the change to relays is remembered.
		t.Gateways = nil
	}
	list := gatewayList(public, t.Gateways)
	var missing []model.SiteProblem
	for _, w := range workloads {
		for _, relay := range w.Gateway.Relays() {
			for _, g := range t.Relays[relay] {
				list = append(list, model.Gateway{
					Name: relayedName(relay, g), Address: g.Address, Port: g.Port, Locality: w.Locality, Draining: g.Draining || !w.Available(), Via: relay,
				})
			}
			if why := t.Relays.unusable(t.Cluster.Name, relay); why != "" {
				missing = append(missing, notPublished(t.Cluster.Name, "via-"+string(relay), why))
			}
		}
	}
	list, problems := distinctGateways(t.Cluster.Name, list)
	return list, append(problems, missing...)
}

// unusable returns the reason why a cluster cannot be the site's relay; empty if it can.
func (r Relays) unusable(own, relay model.ClusterName) string {
	switch gateways, member := r[relay]; {
	case relay == own:
		return "--relay-via names the gateway's own cluster"
	case !member:
		return fmt.Sprintf("its relay %s is not a member of the federation", relay)
	case len(gateways) == 0:
		return fmt.Sprintf("its relay %s offers no gateway with --relay: none has the flag, or all are gone", relay)
	}
	return ""
}

// relayedName names a relay's address among the site's gateways. It is a label, and does not change when other addresses come or go.
func relayedName(relay model.ClusterName, g model.Gateway) string {
	sum := sha256.Sum256(fmt.Append(nil, relay, " ", g.Address, " ", g.Port))
	return fmt.Sprintf("via-%.50s-%x", relay, sum[:3])
}

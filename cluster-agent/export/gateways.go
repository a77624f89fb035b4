package export

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
)

// gatewayList lists the site's gateways, sorted by name, from workloads that are sorted by ID.
//
// A gateway that is not ready is listed as draining rather than left out: importers send it nothing while another one is good, and when all
// of a site's gateways look unready at once, which is more often a fault of the checks, traffic has somewhere to go. Gateways behind one
// shared address are listed once, draining when all of them are.
//
// Addresses that are published in place of the advertised ones lead to any of the gateways, and drain when all of those do.
func gatewayList(workloads []model.Workload, published []model.Gateway) []model.Gateway {
	advertised, available, relay := []model.Gateway{}, false, false
	for _, w := range workloads {
		if w.Gateway == nil {
			continue
		}
		available, relay = available || w.Available(), relay || w.Gateway.Relay
		advertised = append(advertised, model.Gateway{
			Name: w.ID, Address: w.Gateway.AdvertiseAddress, Port: w.Gateway.AdvertisePort,
			Locality: w.Locality, Draining: !w.Available(), Relay: w.Gateway.Relay,
		})
	}
	if published == nil {
		return advertised
	}
	published = slices.Clone(published)
	for i := range published {
		published[i].Draining = published[i].Draining || !available && len(advertised) > 0
		published[i].Relay = relay
	}
	slices.SortFunc(published, func(a, b model.Gateway) int { return strings.Compare(a.Name, b.Name) })
	return published
}

func notPublished(of model.ClusterName, gateway, why string) model.SiteProblem {
	return model.SiteProblem{
		Code: model.ProblemGatewayNotPublished, Subject: model.GatewaySubject(of, gateway), Text: fmt.Sprintf("gateway %s is not published: %s", gateway, why),
	}
}

func distinctGateways(of model.ClusterName, list []model.Gateway) (gateways []model.Gateway, problems []model.SiteProblem) {
	leaveOut := func(g model.Gateway, why string) { problems = append(problems, notPublished(of, g.Name, why)) }
	byAddress := map[string]int{}
	for _, g := range list {
		if why := unreachable(g); why != "" {
			leaveOut(g, why)
			continue
		}
		address := g.Address + " " + strconv.Itoa(int(g.Port))
		if i, shared := byAddress[address]; shared {
			gateways[i].Draining = gateways[i].Draining && g.Draining
			gateways[i].Relay = gateways[i].Relay || g.Relay && gateways[i].Via == ""
			continue
		}
		if len(gateways) == codec.MaxGateways {
			leaveOut(g, fmt.Sprintf("a cluster may have at most %d", codec.MaxGateways))
			continue
		}
		byAddress[address] = len(gateways)
		gateways = append(gateways, g)
	}
	return gateways, problems
}

// unreachable returns the reason why no other cluster could use the gateway; empty when there is none.
func unreachable(g model.Gateway) string {
	switch {
	case g.Address == "" || g.Port == 0:
		return "it advertises no address or no port"
	case len(g.Address) > codec.MaxAddress:
		return fmt.Sprintf("its advertised address is longer than %d bytes", codec.MaxAddress)
	}
	if err := model.ValidateLabel("gateway", g.Name); err != nil {
		return err.Error()
	}
	if ip, err := netip.ParseAddr(g.Address); err == nil && ip.IsUnspecified() {
		return fmt.Sprintf("it advertises %s, which no other host can reach: set its advertised address", g.Address)
	}
	if _, err := model.ParseLocality(g.Locality.String()); err != nil {
		return err.Error()
	}
	return ""
}

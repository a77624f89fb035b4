package codec

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
)

// OffersRelay reports whether a marshalled record lists a gateway that accepts tunnels.
func OffersRelay(record []byte) bool {
	var p hansev1.Record
	return proto.Unmarshal(record, &p) == nil && slices.ContainsFunc(p.GetGateways().GetGateways(), (*hansev1.Gateway).GetRelay)
}

// withRelayed returns all gateways of a set, the relayed ones last, and for each its relay or nothing.
func withRelayed(p *hansev1.GatewaySet) ([]*hansev1.Gateway, []model.ClusterName, error) {
	all, via := slices.Clone(p.GetGateways()), make([]model.ClusterName, len(p.GetGateways()))
	for _, r := range p.GetRelayed() {
		name, err := model.ParseClusterName(r.GetVia())
		if err != nil {
			return nil, nil, fmt.Errorf("the relay of a gateway: %w", err)
		}
		if r.GetGateway().GetRelay() {
			return nil, nil, errors.New("a relayed gateway cannot be a relay")
		}
		all, via = append(all, r.GetGateway()), append(via, name)
	}
	return all, via, nil
}

func readRelays(w *model.WorkloadGateway, g *hansev1.GatewayRegistration) error {
	via := slices.Compact(slices.Sorted(slices.Values(g.GetRelayVia())))
	switch {
	case len(via) > model.MaxRelays:
		return fmt.Errorf("gateway.relay_via names more than %d clusters", model.MaxRelays)
	case len(via) > 0 && g.GetRelay():
		return errors.New("gateway.relay cannot be combined with gateway.relay_via: a relay needs an inbound address")
	}
	for _, name := range via {
		if _, err := model.ParseClusterName(name); err != nil {
			return fmt.Errorf("gateway.relay_via: %w", err)
		}
	}
	w.Relay, w.RelayVia = g.GetRelay(), strings.Join(via, ",")
	return nil
}

package topology

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// PlanRendering returns the records of a new federation in clusters that are not contacted. addresses has each node's host:port, by its name.
func PlanRendering(req Request, targets []Target, addresses map[string]string) ([]Record, error) {
	var clusters []Cluster
	for _, t := range targets {
		clusters = append(clusters, Cluster{Target: t})
	}
	records, err := Plan(req, clusters)
	if err != nil {
		return nil, err
	}
	var nodes []string
	for n, r := range records {
		// Nobody deletes a rendered seed, so all nodes start together.
		records[n].Founding = false
		for _, name := range r.NodeNames() {
			nodes, records[n].Addresses = append(nodes, name), append(records[n].Addresses, addresses[name])
		}
	}
	if !slices.Equal(slices.Sorted(slices.Values(nodes)), slices.Sorted(maps.Keys(addresses))) {
		return nil, fmt.Errorf("%w: --render needs the address of exactly these nodes: --addresses %s=HOST:443", ErrInput, strings.Join(nodes, "=HOST:443,"))
	}
	return records, CheckAddresses(records)
}

// Expected returns the state that new records lead to, once all their nodes and agents have joined.
func Expected(records []Record) (s State) {
	for _, r := range records {
		s.Members = append(s.Members, r.Cluster)
		for n, name := range r.NodeNames() {
			s.Nodes = append(s.Nodes, Node{Name: name, Address: r.Addresses[n], Voter: !r.Replica})
		}
	}
	return s
}

package topology

import (
	"fmt"
	"slices"

	"github.com/hanse-mesh/hanse/internal/nodename"
)

// runs reports whether a node's name is one that 'hanse install' gives in a cluster.
func runs(cluster, node string) bool {
	owner, named := nodename.Cluster(node)
	return named && owner == cluster
}

// Covers reports whether a list of clusters and nodes has a node, or its cluster.
func Covers(names []string, node string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return name == node || runs(name, node) })
}

// Names returns the clusters of records.
func Names(records []Record) (names []string) {
	for _, r := range records {
		names = append(names, r.Cluster)
	}
	return names
}

// Addresses returns the known addresses of the records' nodes, by name.
func Addresses(records []Record) map[string]string {
	out := map[string]string{}
	for _, r := range records {
		for n, address := range r.Addresses {
			out[r.NodeName(n)] = address
		}
	}
	return out
}

// Moved returns the nodes whose load balancers are not at the addresses that the federation has.
func (s State) Moved(records []Record) (names []string) {
	addresses := Addresses(records)
	for _, n := range s.Nodes {
		if now, known := addresses[n.Name]; known && now != n.Address {
			names = append(names, n.Name)
		}
	}
	return names
}

// CheckSwapped returns an error if a node's load balancer has the address that Raft knows another node by. That node
// would refuse to start, because Raft records votes by address.
func (s State) CheckSwapped(records []Record) error {
	addresses := Addresses(records)
	for _, name := range s.Moved(records) {
		if at := slices.IndexFunc(s.Nodes, func(n Node) bool { return n.Address == addresses[name] }); at >= 0 {
			return fmt.Errorf("%w: node %s has received the address %s of node %s, so no node was restarted: run "+
				"'hanse recover', which loses no change while all volumes exist",
				ErrConflict, name, addresses[name], s.Nodes[at].Name)
		}
	}
	return nil
}

// Obsolete returns the nodes of lost or rebuilt clusters that no record runs again.
func (s State) Obsolete(gone []string, records []Record) (names []string) {
	for _, n := range s.Nodes {
		planned := slices.ContainsFunc(records, func(r Record) bool { return slices.Contains(r.NodeNames(), n.Name) })
		if Covers(gone, n.Name) && !planned {
			names = append(names, n.Name)
		}
	}
	return names
}

// CheckGone rejects the removal of a cluster whose agent is connected. It guards against a mistyped name or context.
func (s State) CheckGone(clusters []string) error {
	for _, name := range clusters {
		if slices.Contains(s.Connected, name) {
			return fmt.Errorf("%w: the federation already has a cluster %s, whose agent is connected, so it is not "+
				"lost: name a new cluster with --contexts NAME=CONTEXT, or remove a running one with 'hanse uninstall'",
				ErrConflict, name)
		}
	}
	return nil
}

// CheckRestart returns an error if the voters that are down leave no quorum while one of a cluster's nodes restarts.
func (s State) CheckRestart(r Record) error {
	votes := false
	var down []string
	for _, n := range s.Nodes {
		if !n.Voter || n.Joining {
			continue
		}
		votes = votes || runs(r.Cluster, n.Name)
		if !n.Alive {
			down = append(down, n.Name)
		}
	}
	if q := s.Quorum(); votes && len(down) > 0 && q.Voters-len(down)-1 < q.Needed {
		return fmt.Errorf("restarting them would lose the quorum while node %s is down", down[0])
	}
	return nil
}

// Regroup returns the changes that give the votes to the same nodes as in a new installation, promotions first. A
// node that has joined again has its first role, and not its last.
func (s State) Regroup(records []Record) []RoleChange {
	if len(hosts(records)) >= fewestVoters {
		return s.oneVoteEach(records)
	}
	first := slices.IndexFunc(records, hasAllVoters)
	if first < 0 {
		return nil
	}
	var promotions, demotions []RoleChange
	for i, r := range records {
		for _, name := range r.NodeNames() {
			switch n, _ := s.Node(name); {
			case i == first && !n.Voter:
				promotions = append(promotions, RoleChange{Node: name, Voter: true})
			case i != first && n.Voter:
				demotions = append(demotions, RoleChange{Node: name})
			}
		}
	}
	return append(promotions, demotions...)
}

func hasAllVoters(r Record) bool { return r.Nodes >= fewestVoters }

// placeVoters gives one of fewer than three clusters all voters, if the cluster that had them is gone. It prefers a
// new cluster, and adds nodes to a running one only after a loss.
func placeVoters(records []*Record, clusters []Cluster, afterLoss bool) {
	if len(records) >= fewestVoters || slices.ContainsFunc(records, func(r *Record) bool { return hasAllVoters(*r) }) {
		return
	}
	at := slices.IndexFunc(clusters, func(c Cluster) bool { return !c.Started() })
	if at < 0 && !afterLoss {
		return
	}
	heir := records[max(at, 0)]
	heir.Nodes = fewestVoters
	heir.Replica = false
}

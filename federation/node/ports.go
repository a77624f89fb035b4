package node

import "github.com/hanse-mesh/hanse/api/model"

// The ALPN protocols of Raft, followed by the group's name, and of gossip.
const (
	RaftProtocol   = "hanse-raft/"
	GossipProtocol = "hanse-gossip"
)

// Entries are a node's two possible entries in the replicated state. They differ in the addresses that no flag sets: in Shared those are the gRPC address,
// and in Separate each listener's own, as the nodes of formats 1 to 3 have it.
type Entries struct{ Shared, Separate model.Node }

// Of returns the entry of a member.
func (e Entries) Of(id Identity) model.Node {
	if id.SharedPort {
		return e.Shared
	}
	return e.Separate
}

// GossipSeed returns the address at which a node's gossip is reached. At a shared port it has the form NAME/ADDRESS, because the node's identity is verified.
func GossipSeed(n model.Node) string {
	if n.GossipAddress == n.GRPCAddress {
		return n.Name + "/" + n.GossipAddress
	}
	return n.GossipAddress
}

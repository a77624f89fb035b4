package node

import (
	"fmt"

	"github.com/hanse-mesh/hanse/api/model"
)

// The ALPN protocols of Raft, followed by the group's name, and of gossip.
const (
	RaftProtocol   = "hanse-raft/"
	GossipProtocol = "hanse-gossip"
)

// SharesPorts reports whether every node of a federation can reach Raft and gossip at another's gRPC address. The command version that the federation has
// committed to decides, because until the commit any node may be rolled back.
func SharesPorts(commandVersion uint32) bool { return commandVersion >= 7 }

// Entries are a node's two possible entries in the replicated state. They differ in the addresses that no flag sets: in Shared those are the gRPC address,
// and in Separate each listener's own, as in older releases.
type Entries struct{ Shared, Separate model.Node }

// Of returns the entry of a member.
func (e Entries) Of(id Identity) model.Node {
	if id.SharedPort {
		return e.Shared
	}
	return e.Separate
}

// For returns the entry of a new node in a federation of the command version.
func (e Entries) For(commandVersion uint32) (model.Node, error) {
	n := e.Of(Identity{SharedPort: SharesPorts(commandVersion)})
	return n, CheckPorts(n, commandVersion)
}

// CheckPorts returns an error if a federation of the command version may have nodes that cannot reach n.
func CheckPorts(n model.Node, commandVersion uint32) error {
	if !SharesPorts(commandVersion) && (n.RaftAddress == n.GRPCAddress || n.GossipAddress == n.GRPCAddress) {
		return fmt.Errorf("older releases cannot reach Raft or gossip at the gRPC address %s: give --raft-advertise and --gossip-advertise ports of their own, "+
			"or first upgrade all nodes and run 'hanse upgrade commit'", n.GRPCAddress)
	}
	return nil
}

// GossipSeed returns the address at which a node's gossip is reached. At a shared port it has the form NAME/ADDRESS, because the node's identity is verified.
func GossipSeed(n model.Node) string {
	if n.GossipAddress == n.GRPCAddress {
		return n.Name + "/" + n.GossipAddress
	}
	return n.GossipAddress
}

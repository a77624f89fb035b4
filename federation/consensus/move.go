package consensus

import (
	"context"
	"fmt"

	"github.com/hashicorp/raft"
)

// checkAddress lets a node start at a new address, unless its directory is a copy of a running node's, or the address is another member's. Raft would
// count two nodes as one: the former by name, the latter because it records votes by address.
func (n *Node) checkAddress() error {
	peers := n.Status().Peers
	if len(peers) < 2 || n.joining() {
		return nil
	}
	for _, p := range peers {
		switch own, here := p.Name == n.cfg.Name, p.Address == n.cfg.Address; {
		case here && !own:
			return fmt.Errorf("its Raft address %s belongs to node %s: set --advertise or --raft-advertise to an address of its own", p.Address, p.Name)
		case own && !here && n.runsAt(p.Address):
			return fmt.Errorf("its Raft address is now %s, but a node of this name is still running at %s: stop that one before you change --advertise or "+
				"--raft-advertise; if the directory was copied, start the copy with its own name, an empty directory and a new token", n.cfg.Address, p.Address)
		}
	}
	return nil
}

// runsAt reports whether a process with this node's identity responds at an address.
func (n *Node) runsAt(address string) bool {
	ctx, cancel := context.WithTimeout(n.stream.life, ioTimeout)
	defer cancel()
	conn, err := n.cfg.Dial(ctx, n.cfg.Name, address)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}

// Redirect has this node dial a member at a new address, until that fails or the Raft configuration changes the member's address. Changing the
// configuration needs a quorum, which may need that member.
func (n *Node) Redirect(name, address string) {
	for _, p := range n.Status().Peers {
		if p.Name == name && p.Address != address {
			n.stream.redirects.Store(target(raft.ServerID(name), raft.ServerAddress(p.Address)), address)
		}
	}
}

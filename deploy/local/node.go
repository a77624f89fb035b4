package local

import (
	"context"
	"path/filepath"
)

// Node is a federation node with its addresses.
type Node struct {
	Name, Region                     string
	GRPC, REST, Raft, Gossip, Health string
}

// NewNode gives a node its ports.
func (f *Federation) NewNode(name, region string) *Node {
	a := f.Ports.Addresses(5)
	return &Node{Name: name, Region: region, GRPC: a[0], REST: a[1], Raft: a[2], Gossip: a[3], Health: a[4]}
}

// Found makes the federation at its first node, and returns the tokens that add others.
func (f *Federation) Found(ctx context.Context, first *Node) (tokens []string, err error) {
	var made struct {
		NodeTokens []string `json:"nodeTokens"`
	}
	err = f.Read(ctx, &made, append([]string{
		"server", "init", "--federation", f.Name, "--operator-token-file", f.OperatorTokenFile(), "--root-key-file", filepath.Join(f.Dir, "root.key"),
	}, f.nodeFlags(first)...)...)
	return made.NodeTokens, err
}

// StartNode starts a node, with further flags; token is empty for one that is a member already.
func (f *Federation) StartNode(n *Node, token string, flags ...string) error {
	argv := append([]string{f.Hanse, "server"}, f.nodeFlags(n)...)
	if token != "" {
		argv = append(argv, "--join", token)
	}
	if f.Traces != "" {
		argv = append(argv, "--traces", f.Traces)
	}
	return f.Start(n.Name, append(argv, flags...)...)
}

func (f *Federation) nodeFlags(n *Node) []string {
	return []string{
		"--data-dir", f.Data(n.Name), "--name", n.Name, "--region", n.Region,
		"--listen", n.GRPC, "--rest-listen", n.REST, "--raft-listen", n.Raft, "--gossip-listen", n.Gossip, "--health-listen", n.Health,
	}
}

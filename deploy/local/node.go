package local

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
)

// Node is a federation node with its addresses.
type Node struct {
	Name, Region                     string
	GRPC, REST, Raft, Gossip, Health string
	Host                             Host
	// Dir is the data directory, if it is not the federation's Data(Name).
	Dir string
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
	err = f.On(first.Host).Read(ctx, &made, append([]string{
		"server", "init", "--federation", f.Name, "--operator-token-file", f.OperatorTokenFile(), "--root-key-file", filepath.Join(f.Dir, "root.key"),
	}, f.NodeFlags(first)...)...)
	return made.NodeTokens, err
}

// RaiseNodes founds the federation at the first node, and starts the nodes in turn, each when the one before it is ready.
func (f *Federation) RaiseNodes(ctx context.Context, nodes ...*Node) error {
	tokens, err := f.Found(ctx, nodes[0])
	if err != nil {
		return err
	}
	tokens = append([]string{""}, tokens...)
	for i, n := range nodes {
		if err := f.StartNode(n, tokens[i]); err != nil {
			return err
		}
		if err := f.On(n.Host).Await(ctx, n.Name, n.Health); err != nil {
			return err
		}
	}
	return nil
}

// StartNode starts a node, with further flags; token is empty for one that is a member already.
func (f *Federation) StartNode(n *Node, token string, flags ...string) error {
	argv := slices.Concat([]string{f.Hanse, "server"}, f.NodeFlags(n), flags)
	if token != "" {
		argv = append(argv, "--join", token)
	}
	if f.Traces != "" {
		argv = append(argv, "--traces", f.Traces)
	}
	return f.On(n.Host).Start(n.Name, argv...)
}

// NodeFlags returns the flags that name a node, its data directory and its addresses.
func (f *Federation) NodeFlags(n *Node) []string {
	return []string{
		"--data-dir", cmp.Or(n.Dir, f.Data(n.Name)), "--name", n.Name, "--region", n.Region,
		"--listen", n.GRPC, "--rest-listen", n.REST, "--raft-listen", n.Raft, "--gossip-listen", n.Gossip, "--health-listen", n.Health,
	}
}

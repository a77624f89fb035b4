package lab

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/e2e/kube/binaries"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/wan"
)

// MaxNodes bounds the nodes of a cluster, whose overlay network is a single tunnel.
const MaxNodes = 2

// Node is a Kubernetes node. The first of a cluster also runs the control plane, has the load balancers' addresses, and is the one that faults affect.
type Node struct {
	// Name is also its name in the wide-area network.
	Name string

	number    int
	addresses Addresses
	sandbox   *sandbox
}

func (n *Node) file(name string) string { return filepath.Join(n.sandbox.dir, name) }

// Run runs a bash script in the node's namespaces and returns its output.
func (n *Node) Run(ctx context.Context, script string) (string, error) {
	return n.sandbox.run(ctx, script)
}

// addNode creates the namespaces and the network of the cluster's next node.
func (c *Cluster) addNode(ctx context.Context, network *wan.Switch) error {
	n := &Node{Name: c.Name, number: len(c.Nodes), addresses: c.Addresses}
	if n.number > 0 {
		n.Name, n.addresses = c.Name+"-worker", c.Addresses.worker()
	}
	var err error
	if n.sandbox, err = newSandbox(ctx, n.Name, filepath.Join(filepath.Dir(c.dir), n.Name)); err != nil {
		return err
	}
	c.Nodes = append(c.Nodes, n)
	c.sandbox = c.Nodes[0].sandbox
	if err := wire(ctx, n.sandbox, network, n.addresses); err != nil {
		return err
	}
	if err := routeCluster(ctx, n.sandbox, n.addresses); err != nil || n.number == 0 || calicoDir() != "" {
		return err
	}
	return overlay(ctx, c.Nodes[0], n)
}

// overlay routes between the pods of two nodes through VXLAN, without NAT. The tunnel has its own veth pair, with room for the outer headers, because the
// wide-area network costs CPU time for every frame.
func overlay(ctx context.Context, first, second *Node) error {
	if err := ip(ctx, "link", "add", "underlay", "netns", first.sandbox.pid(), "type", "veth", "peer", "name", "underlay", "netns", second.sandbox.pid()); err != nil {
		return err
	}
	connect := func(n, peer *Node) error {
		own, other, pods := n.tunnelEnd(), peer.tunnelEnd(), peer.addresses.subnets(peer.number)
		_, err := n.Run(ctx, fmt.Sprintf(`
ip addr add 10.198.0.%d/30 dev underlay
ip link set underlay mtu 1550 up
ip link add overlay type vxlan id 1 remote 10.198.0.%d dstport 4789 dev underlay
ip addr add %s/24 dev overlay
ip addr add %s/64 dev overlay nodad
ip link set overlay up
ip route add %s via %s
ip route add %s via %s
`, n.number+1, peer.number+1, own[0], own[1], pods[0], other[0], pods[1], other[1]))
		return err
	}
	return errors.Join(connect(first, second), connect(second, first))
}

// tunnelEnd returns the node's addresses in the overlay, which has the last subnets of the pod network.
func (n *Node) tunnelEnd() (end [2]netip.Addr) {
	for family, subnet := range n.addresses.subnets(255) {
		end[family] = subnet.Addr()
		for range n.number + 1 {
			end[family] = end[family].Next()
		}
	}
	return end
}

// register starts a node's kubelet and kube-proxy, and waits for its pod CIDR. Kubernetes assigns those in order, as subnets does.
func (c *Cluster) register(ctx context.Context, b *binaries.Set, n *Node) error {
	programs := []string{Kubelet}
	if !CalicoEBPF() {
		programs = append(programs, KubeProxy)
	}
	if err := c.start(b, n, programs...); err != nil {
		return err
	}
	return suite.Wait(ctx, func(ctx context.Context) error {
		node, err := c.Kube.CoreV1().Nodes().Get(ctx, n.Name, metav1.GetOptions{})
		if want := n.addresses.subnets(n.number)[0].String(); err == nil && node.Spec.PodCIDR != want {
			err = fmt.Errorf("node %s has the pod CIDR %q, want %s", n.Name, node.Spec.PodCIDR, want)
		}
		return err
	})
}

// start starts programs on a node.
func (c *Cluster) start(b *binaries.Set, n *Node, names ...string) error {
	programs := c.components(b, n)
	for _, name := range names {
		if err := n.sandbox.start(name, programs[name]...); err != nil {
			return err
		}
	}
	return nil
}

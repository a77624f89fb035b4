package lab

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/e2e/wan"
	"github.com/hanse-mesh/hanse/internal/netnstest"
)

// wire connects a sandbox to the wide-area network and to the machine, and gives it its addresses. It has no default route and no route
// to another cluster's pods or services.
func wire(ctx context.Context, s *sandbox, network *wan.Switch, a Addresses) error {
	device := fmt.Sprintf("hlw%d", a.index)
	if err := network.Attach(s.name, device); err != nil {
		return err
	}
	host := fmt.Sprintf("hlm%d", a.index)
	for _, argv := range [][]string{
		{"link", "set", device, "netns", s.pid(), "name", "wan"},
		{"link", "add", host, "type", "veth", "peer", "name", "machine", "netns", s.pid()},
		{"addr", "add", a.Host.String() + "/30", "dev", host},
		{"link", "set", host, "up"},
	} {
		if err := ip(ctx, argv...); err != nil {
			return err
		}
	}
	_, err := s.run(ctx, fmt.Sprintf(`
echo 1 >/proc/sys/net/ipv4/ip_forward
echo 1 >/proc/sys/net/ipv6/conf/all/forwarding
# An address counts at once: there is nobody to ask whether it is taken.
for c in all default wan; do echo 0 >/proc/sys/net/ipv6/conf/$c/accept_dad; done
for f in bridge-nf-call-iptables bridge-nf-call-ip6tables; do [ ! -e /proc/sys/net/bridge/$f ] || echo 1 >/proc/sys/net/bridge/$f; done
ip link set lo up
ip addr add %s/30 dev machine
ip link set machine up
ip addr add %s/%d dev wan
ip addr add %s/%d dev wan nodad
ip link set wan up
`, a.Node, a.WAN4, wan4.Bits(), a.WAN6, wan6.Bits()))
	return err
}

// ip runs the command of that name on the machine.
func ip(ctx context.Context, argv ...string) error {
	_, err := output(exec.CommandContext(ctx, "ip", argv...))
	return err
}

// routeCluster lets processes of the node itself reach services: their packets need some route before kube-proxy's rules turn them. It also masquerades
// packets that leave the cluster. The CNI plugin would do that between nodes, too.
func routeCluster(ctx context.Context, s *sandbox, a Addresses) error {
	_, err := s.run(ctx, fmt.Sprintf(`
ip route add %s dev wan
ip route add %s dev wan
nft -f - <<END
table inet lab {
  chain leaving {
    type nat hook postrouting priority srcnat
    oifname { wan, machine } ip saddr %s masquerade
    oifname wan ip6 saddr %s masquerade
  }
}
END`, a.Services[0], a.Services[1], a.Pods[0], a.Pods[1]))
	return err
}

// Command returns a command that runs on the node, which reaches the wide-area network.
func (c *Cluster) Command(ctx context.Context, argv ...string) *exec.Cmd {
	return c.sandbox.command(ctx, argv...)
}

// Dial connects from the node to an address on the wide-area network and returns how long that took.
func (c *Cluster) Dial(ctx context.Context, address string, timeout time.Duration) (time.Duration, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return 0, err
	}
	script := fmt.Sprintf("s=${EPOCHREALTIME/./}; timeout %.3f bash -c '</dev/tcp/%s/%s'; echo $((${EPOCHREALTIME/./} - s))", timeout.Seconds(), host, port)
	out, err := c.sandbox.run(ctx, script)
	if err != nil {
		return 0, err
	}
	micros, err := strconv.ParseInt(strings.TrimSpace(out), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("the dialler says %q", out)
	}
	return time.Duration(micros) * time.Microsecond, nil
}

// AdmitOnly drops all that arrives from the wide-area network, except for responses, neighbour discovery and connections to one TCP port.
func (c *Cluster) AdmitOnly(ctx context.Context, port int) error {
	return c.onEachNode(ctx, fmt.Sprintf(`nft -f - <<END
table inet perimeter {
  chain arriving {
    type filter hook prerouting priority mangle
    iifname != wan accept
    ct state established accept
    icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert } accept
    tcp dport %d accept
    drop
  }
}
END`, port))
}

// RouteBalancers lets this machine reach the cluster's load balancers, as an operator's does. The route ends with the cluster's cable.
func (c *Cluster) RouteBalancers(ctx context.Context) error {
	return ip(ctx, "route", "replace", c.Addresses.balancer(0)[0].String()+"/24", "via", c.Addresses.Node.String())
}

// DialContext connects from the node to an IP address and port, such as a pod's. It does not use the API server. All
// clusters have the same pod CIDR, so the machine can have no route to pods.
func (c *Cluster) DialContext(ctx context.Context, network, address string) (conn net.Conn, err error) {
	node, err := os.Open("/proc/" + c.sandbox.pid() + "/ns/net")
	if err != nil {
		return nil, err
	}
	defer func() { _ = node.Close() }()
	err = (&netnstest.Namespace{File: node}).Do(func() error {
		conn, err = (&net.Dialer{}).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

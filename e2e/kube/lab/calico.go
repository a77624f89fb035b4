package lab

import (
	"context"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hanse-mesh/hanse/e2e/kube/binaries"
)

//go:embed files/felix.sh
var felixScript string

// calicoDir returns the directory with Calico's programs if Calico is the pod network. Pods then have only IPv4.
func calicoDir() string { return os.Getenv("HANSE_CALICO") }

// CalicoEBPF reports whether Calico's eBPF data plane replaces kube-proxy.
func CalicoEBPF() bool { return calicoDir() != "" && os.Getenv("HANSE_CALICO_MODE") == "ebpf" }

// calicoCluster and calicoNode are the objects that calico-node would write before it starts Felix.
const (
	calicoCluster = `apiVersion: crd.projectcalico.org/v1
kind: ClusterInformation
metadata: {name: default}
spec: {datastoreReady: true}
---
apiVersion: crd.projectcalico.org/v1
kind: Tier
metadata: {name: default}
spec: {order: 1000000, defaultAction: Deny}
---
apiVersion: crd.projectcalico.org/v1
kind: IPPool
metadata: {name: pods}
spec: {cidr: %s, natOutgoing: true, vxlanMode: Always, ipipMode: Never}
---
apiVersion: crd.projectcalico.org/v1
kind: FelixConfiguration
metadata: {name: default}
spec:
  bpfEnabled: %t
  bpfDataIfacePattern: ^(wan|machine)$
  mtuIfacePattern: ^wan$
  defaultEndpointToHostAction: Accept
  nftablesMode: Disabled
  iptablesBackend: NFT
  ipv6Support: false
  xdpEnabled: false
`
	calicoNode = `---
apiVersion: v1
kind: Node
metadata:
  name: %s
  annotations: {projectcalico.org/IPv4Address: %s/%d, projectcalico.org/IPv4VXLANTunnelAddr: %s}
`
)

// calicoCNI is the configuration of the CNI plugin. A pod starts once Felix has applied its policies.
const calicoCNI = `{"cniVersion": "0.4.0", "name": "pods", "plugins": [{
  "type": "calico", "nodename": %q, "nodename_file_optional": true, "mtu": 1450, "policy_setup_timeout_seconds": 120,
  "datastore_type": "kubernetes", "kubernetes": {"kubeconfig": %q}, "policy": {"type": "k8s"},
  "ipam": {"type": "host-local", "subnet": "usePodCidr", "dataDir": %q}
}]}`

// prepareCalico replaces a node's CNI plugin, before containerd starts.
func (c *Cluster) prepareCalico(ctx context.Context, n *Node) error {
	if calicoDir() == "" {
		return nil
	}
	config := fmt.Appendf(nil, calicoCNI, n.Name, c.credentials.path("admin.conf"), n.file("ipam"))
	if err := os.WriteFile(n.file("cni/10-pods.conflist"), config, 0o644); err != nil {
		return err
	}
	_, err := n.Run(ctx, fmt.Sprintf(`
mkdir /run/cni-plugins
cp %[1]s/{loopback,host-local} %[2]s /run/cni-plugins
mount --bind /run/cni-plugins %[1]s
# Calico masquerades by itself.
nft delete table inet lab
# The node answers ARP requests for the pods' gateway only if it has a route to it.
ip route add 169.254.1.1 dev wan
# With cgroup v1, runc also puts pods into the v2 hierarchy if that is mounted here.
if [ ! -f /sys/fs/cgroup/cgroup.controllers ]; then
  mkdir /sys/fs/cgroup/unified
  mount -t cgroup2 cgroup2 /sys/fs/cgroup/unified
  # Only the machine's root cgroup lacks this file. Felix must not get that one.
  test -f /sys/fs/cgroup/unified/cgroup.type
  mkdir /sys/fs/cgroup/unified/k8s.io
fi`, binaries.CNIFolder, quote(filepath.Join(calicoDir(), "calico"))))
	return err
}

// startCalico starts Felix on the registered nodes, which connects them with VXLAN.
func (c *Cluster) startCalico(ctx context.Context) error {
	if calicoDir() == "" {
		return nil
	}
	if err := c.ApplyCRDs(ctx, calicoDir()); err != nil {
		return err
	}
	objects := fmt.Sprintf(calicoCluster, c.Addresses.Pods[0], CalicoEBPF())
	for _, n := range c.Nodes {
		tunnel := n.addresses.subnets(n.number)[0].Addr().Next()
		objects += fmt.Sprintf(calicoNode, n.Name, n.addresses.WAN4, wan4.Bits(), tunnel)
	}
	if err := c.ApplyWhenServed(ctx, objects); err != nil {
		return err
	}
	for _, n := range c.Nodes {
		if err := os.WriteFile(n.file("felix.sh"), []byte(felixScript), 0o644); err != nil {
			return err
		}
		err := n.sandbox.start("felix", "env", "-i", "PATH="+os.Getenv("PATH"), "FELIX_FELIXHOSTNAME="+n.Name,
			"KUBECONFIG="+c.credentials.path("admin.conf"),
			"unshare", "--mount", "bash", n.file("felix.sh"), calicoDir())
		if err != nil {
			return err
		}
	}
	return nil
}

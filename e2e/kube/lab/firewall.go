package lab

import (
	"context"
	"errors"
	"os"
)

// firewall is the name of the program that enforces NetworkPolicies. A cluster has none unless a test wants it.
const firewall = "kube-router"

// restoreWrapper stands in for ip6tables-restore. The pinned kube-router creates its IPv6 sets with a prefix that its rules omit, and would enforce
// nothing in that family.
const restoreWrapper = `#!/bin/sh
sed 's/--match-set KUBE-/--match-set inet6:KUBE-/g' | PATH=${PATH#*:} ip6tables-restore "$@"
`

// ipsetWrapper hides the existing sets. The pinned kube-router reads those of both IP families for each family and
// writes them all back, in random order, so that one family's update undoes the other's, often for minutes.
const ipsetWrapper = `#!/bin/sh
[ "$1" = save ] || PATH=${PATH#*:} exec ipset "$@"
`

// EnforcePolicies starts kube-router beside each node's other programs, with nothing to do but to enforce NetworkPolicies.
func (c *Cluster) EnforcePolicies(program string) error {
	for _, n := range c.Nodes {
		err := errors.Join(
			os.MkdirAll(n.file("bin"), 0o755),
			os.WriteFile(n.file("bin/ip6tables-restore"), []byte(restoreWrapper), 0o755),
			os.WriteFile(n.file("bin/ipset"), []byte(ipsetWrapper), 0o755),
		)
		if err != nil {
			return err
		}
		err = n.sandbox.start(firewall, "env", "PATH="+n.file("bin")+":"+os.Getenv("PATH"), program,
			"--run-firewall", "--run-router=false", "--run-service-proxy=false", "--enable-cni=false", "--enable-ipv6",
			"--kubeconfig="+c.credentials.path("admin.conf"), "--hostname-override="+n.Name, "--service-cluster-ip-range="+both(c.Addresses.Services),
			"--health-port=0", "--iptables-sync-period=30s")
		if err != nil {
			return err
		}
	}
	return nil
}

// IgnorePolicies ends kube-router and removes its rules.
func (c *Cluster) IgnorePolicies(ctx context.Context) error {
	for _, n := range c.Nodes {
		if err := errors.Join(n.sandbox.end(firewall), n.sandbox.heed(ctx)); err != nil {
			return err
		}
	}
	return c.onEachNode(ctx, `for tool in iptables ip6tables; do $tool-save -t filter | sed -E '/KUBE-(ROUTER|POD-FW|NWPLCY)/d' | $tool-restore -w; done`)
}

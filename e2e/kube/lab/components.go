package lab

import (
	"path/filepath"
	"strconv"

	"github.com/hanse-mesh/hanse/e2e/kube/binaries"
)

// The names of a cluster's programs, in the order in which they start. Each logs to log/NAME.log in the cluster's folder.
const (
	Etcd              = "etcd"
	APIServer         = "kube-apiserver"
	ControllerManager = "kube-controller-manager"
	Scheduler         = "kube-scheduler"
	Containerd        = "containerd"
	Kubelet           = "kubelet"
	KubeProxy         = "kube-proxy"
)

// components returns the command line of each program on a node.
func (c *Cluster) components(b *binaries.Set, n *Node) map[string][]string {
	kube := func(name string, flags ...string) []string {
		argv := append([]string{filepath.Join(b.Kubernetes, name)}, flags...)
		if c.clock != 0 {
			argv = append([]string{b.WrongClock, c.clock.String()}, argv...)
		}
		return argv
	}
	user := func(name string) string { return "--kubeconfig=" + c.credentials.path(name+".conf") }
	controller := kube(ControllerManager, user("controller"), "--allocate-node-cidrs", "--cluster-cidr="+both(c.Addresses.Pods),
		"--node-cidr-mask-size-ipv4=24", "--node-cidr-mask-size-ipv6=64", "--service-cluster-ip-range="+both(c.Addresses.Services),
		"--root-ca-file="+c.credentials.path("ca.crt"), "--service-account-private-key-file="+c.credentials.path("account.key"),
		"--leader-elect=false", "--use-service-account-credentials", "--kube-api-qps=200", "--kube-api-burst=400")
	// Without QoS cgroups, older kubelets panic in the code that resizes pods. Newer ones reject the feature gate.
	gates := "--feature-gates="
	if b.Version.Minor() < 35 {
		gates += "InPlacePodVerticalScaling=false"
	}
	return map[string][]string{
		Etcd: {
			"etcd", "--name=" + c.Name, "--data-dir=" + c.file("etcd"), "--unsafe-no-fsync", "--listen-peer-urls=http://127.0.0.1:2380",
			"--listen-client-urls=http://127.0.0.1:2379", "--advertise-client-urls=http://127.0.0.1:2379",
		},
		APIServer:         kube(APIServer, c.apiServerFlags()...),
		ControllerManager: controller,
		Scheduler:         kube(Scheduler, user("scheduler"), "--leader-elect=false"),
		Containerd:        {"containerd", "--config=" + n.file("containerd.toml")},
		Kubelet: kube(Kubelet, user(n.Name), gates, "--config="+n.file("kubelet.yaml"), "--hostname-override="+n.Name,
			"--node-ip="+n.addresses.WAN4.String()+","+n.addresses.WAN6.String(),
			// Clouds have names of their own for regions. The one that the cluster joins with counts.
			"--node-labels=topology.kubernetes.io/region=cloud-"+c.Region+",topology.kubernetes.io/zone="+c.Region+"-a"),
		KubeProxy: kube(KubeProxy, "--config="+n.file("kube-proxy.yaml"), "--hostname-override="+n.Name),
	}
}

func (c *Cluster) apiServerFlags() []string {
	pki := c.credentials.path
	return []string{
		"--etcd-servers=http://127.0.0.1:2379", "--bind-address=::", "--secure-port=6443", "--advertise-address=" + c.Addresses.WAN4.String(),
		"--tls-cert-file=" + pki("apiserver.crt"), "--tls-private-key-file=" + pki("apiserver.key"), "--client-ca-file=" + pki("ca.crt"),
		"--token-auth-file=" + pki("tokens.csv"), "--authorization-mode=Node,RBAC", "--enable-admission-plugins=NodeRestriction",
		// Otherwise exec and logs look the node up by its name.
		"--kubelet-preferred-address-types=InternalIP",
		"--kubelet-client-certificate=" + pki("kubelet-client.crt"), "--kubelet-client-key=" + pki("kubelet-client.key"),
		"--service-cluster-ip-range=" + both(c.Addresses.Services), "--service-account-issuer=https://kubernetes.default.svc.cluster.local",
		"--service-account-key-file=" + pki("account.key"), "--service-account-signing-key-file=" + pki("account.key"), "--allow-privileged",
		"--audit-policy-file=" + c.file("audit.json"), "--audit-log-path=" + c.file("log/audit.log"),
		"--feature-gates=ClusterTrustBundle=true", "--runtime-config=certificates.k8s.io/v1beta1/clustertrustbundles=true",
		// Without kube-proxy, the API server reaches webhooks at their pods' addresses.
		"--enable-aggregator-routing=" + strconv.FormatBool(CalicoEBPF()),
	}
}

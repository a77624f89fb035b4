package helm

import (
	"net/netip"
	"path/filepath"
	"slices"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/yaml"

	"github.com/hanse-mesh/hanse/cluster-agent/kube/netpol"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/process/processtest"
)

func TestFlowsFile(t *testing.T) {
	const header = "# Generated from cluster-agent/kube/netpol/flows.go by 'make golden'. Do not edit.\n"
	text := append([]byte(header), fixture.Must(yaml.Marshal(netpol.Flows))...)
	processtest.Golden(t, filepath.Join("..", folder, "flows.yaml"), text)
}

var remoteGateway = netip.MustParseAddrPort("192.0.2.1:443")

// underDefaultDeny returns the chart's NetworkPolicies as the agent completes them, and those of default deny.
func underDefaultDeny(t *testing.T, given map[string]any) (policies []networkingv1.NetworkPolicy) {
	for _, namespace := range []string{"shop", Namespace, CaptureNamespace} {
		var p networkingv1.NetworkPolicy
		p.Namespace = namespace
		p.Spec.PolicyTypes = []networkingv1.PolicyType{"Ingress", "Egress"}
		policies = append(policies, p)
	}
	for _, o := range fixture.Must(Render(Options{Values: given, KubeVersion: kubeVersion})) {
		if p, ok := typed(t, o).(*networkingv1.NetworkPolicy); ok {
			if p.Name == netpol.GatewaysPolicy {
				p.Spec.Egress = netpol.GatewayRules([]netip.AddrPort{remoteGateway})
			}
			policies = append(policies, *p)
		}
	}
	return policies
}

func peerOf(role netpol.Role, address netip.Addr, policies []networkingv1.NetworkPolicy) netpol.Peer {
	pod := netpol.Pod{
		Namespace: Namespace,
		Labels:    labels.Set{"app.kubernetes.io/name": "hanse", "app.kubernetes.io/component": string(role)},
	}
	switch role {
	case netpol.RemoteGateway, netpol.APIServer, netpol.ClusterDNS, netpol.External, netpol.Monitoring:
		return netpol.Host(address)
	case netpol.Sidecar, netpol.Plain, netpol.Exported, netpol.Backend:
		pod = netpol.Pod{Namespace: "shop"}
	case netpol.Ingress:
		pod.Namespace = "shop"
	case netpol.Capture:
		pod.Namespace = CaptureNamespace
	default:
	}
	pod.NamespaceLabels = labels.Set{"kubernetes.io/metadata.name": pod.Namespace}
	return pod.Peer(address, nil, policies)
}

// allows reports whether policies allow a flow from all its clients at all its ports.
func allows(policies []networkingv1.NetworkPolicy, flow netpol.Flow) bool {
	address := netip.MustParseAddr("10.0.0.1")
	if flow.To == netpol.RemoteGateway {
		address = remoteGateway.Addr()
	}
	ports := flow.Ports
	if flow.Webhook {
		ports = []netpol.Port{{Port: 10250}}
	} else if len(ports) == 0 {
		ports = []netpol.Port{{Port: 443}}
	}
	peer := peerOf(flow.To, address, policies)
	return !slices.ContainsFunc(flow.From, func(role netpol.Role) bool {
		client := peerOf(role, netip.MustParseAddr("10.0.0.2"), policies)
		return slices.ContainsFunc(ports, func(p netpol.Port) bool {
			server := peer.Server(uint16(max(p.Port, p.EndPort)), p.Protocol == "UDP")
			return !client.AllowsEgress(server) || !server.AllowsIngress(&client)
		})
	})
}

func TestPoliciesAllowTheFlowsButNotTheInternet(t *testing.T) {
	policies := underDefaultDeny(t, values(t, "everything"))
	internet := netpol.Flow{From: []netpol.Role{netpol.Sidecar}, To: netpol.External, Manual: true}
	for _, flow := range append([]netpol.Flow{internet}, netpol.Flows...) {
		if allowed := allows(policies, flow); allowed == flow.Manual {
			t.Errorf("%+v: allowed is %t", flow, allowed)
		}
	}
}

func TestEveryContainerPortHasAFlow(t *testing.T) {
	everyWorkload(t, func(t *testing.T, w workload) {
		c := w.pod.Spec.Containers[0]
		for _, declared := range c.Ports {
			covers := func(p netpol.Port) bool {
				n := declared.ContainerPort
				return p.Protocol == string(declared.Protocol) && p.Port <= n && n <= max(p.Port, p.EndPort)
			}
			leadsThere := func(f netpol.Flow) bool {
				webhook := f.Webhook && declared.Name == "webhook"
				return string(f.To) == c.Name && (webhook || slices.ContainsFunc(f.Ports, covers))
			}
			if !slices.ContainsFunc(netpol.Flows, leadsThere) {
				t.Errorf("no flow leads to %+v", declared)
			}
		}
	})
}

func TestSidecarsReachAnAgentInTheHostNetwork(t *testing.T) {
	members := []netpol.Member{
		{Role: netpol.Sidecar, Pod: netpol.Pod{Namespace: "shop"}},
		{Role: netpol.Agent, Pod: netpol.Pod{Namespace: Namespace}, HostNetwork: true},
	}
	for _, hostNetwork := range []bool{false, true} {
		given := values(t, "cluster")
		given["networkPolicy"] = map[string]any{"enabled": true, "namespaces": []any{"shop"}}
		given["agent"] = map[string]any{"hostNetwork": hostNetwork}
		got := netpol.Problems(netpol.Cluster{Policies: underDefaultDeny(t, given), Members: members})
		if (len(got) == 0) != hostNetwork {
			t.Errorf("with agent.hostNetwork=%t: %+v", hostNetwork, got)
		}
	}
}

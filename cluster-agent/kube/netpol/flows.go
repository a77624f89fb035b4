package netpol

import (
	"fmt"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// Role is a kind of client or server.
type Role string

// The roles of Hanse's own pods are the values of their label app.kubernetes.io/component.
const (
	Agent             Role = "agent"
	Gateway           Role = "gateway"
	Egress            Role = "egress"
	Ingress           Role = "ingress"
	IngressController Role = "ingress-controller"
	DNS               Role = "dns"
	NameServer        Role = "name-server"
	Node              Role = "server"
	Capture           Role = "capture"
)

// The other roles.
const (
	Sidecar       Role = "pods with sidecars"
	Plain         Role = "pods without sidecars"
	Exported      Role = "exported pods"
	Backend       Role = "application pods"
	RemoteGateway Role = "remote gateways"
	APIServer     Role = "API server"
	ClusterDNS    Role = "cluster DNS"
	External      Role = "clients outside the cluster"
	Monitoring    Role = "Prometheus"
)

// Port is a port or a range of ports, as in a NetworkPolicy.
type Port struct {
	Port     int32  `json:"port"`
	EndPort  int32  `json:"endPort,omitempty"`
	Protocol string `json:"protocol"`
}

func (p Port) String() string {
	if p.EndPort != 0 {
		return fmt.Sprintf("%s %d–%d", p.Protocol, p.Port, p.EndPort)
	}
	return fmt.Sprintf("%s %d", p.Protocol, p.Port)
}

func tcp(number int32) []Port { return []Port{{Port: number, Protocol: "TCP"}} }

func tcpAndUDP(first, last int32) []Port {
	return []Port{{Port: first, EndPort: last, Protocol: "TCP"}, {Port: first, EndPort: last, Protocol: "UDP"}}
}

// Flow is a kind of connection that Hanse needs in a Kubernetes cluster.
type Flow struct {
	From []Role `json:"from"`
	To   Role   `json:"to"`
	// Ports are the fixed ports of the server's pod. Webhook stands for the chart value injection.port, and
	// OtherPorts describes those that Hanse does not choose.
	Ports      []Port `json:"ports,omitempty"`
	Webhook    bool   `json:"webhook,omitempty"`
	OtherPorts string `json:"-"`
	// Manual is set if the chart leaves the flow to the policies of the application's namespace.
	Manual bool `json:"-"`
	// Problem is the code with which Problems reports that the flow is denied; empty if it does not evaluate it.
	Problem model.ProblemCode `json:"-"`
}

const (
	agentPort    = 7710
	gatewayPorts = "their `gateway.service.port` (443), or 7722 on VMs"
	servicePorts = "the Service's target ports; 7721 with `inbound: dedicated` or a hand-written sidecar"
)

// Flows is the source of the chart's NetworkPolicies, of Problems, and of the manual's table of ports.
var Flows = []Flow{
	{
		From: []Role{Sidecar, Gateway, Egress, Ingress, IngressController}, To: Agent,
		Ports: tcp(agentPort), Problem: model.ProblemNetworkPolicy,
	},
	{From: []Role{Ingress}, To: IngressController, Ports: tcp(7730), Problem: model.ProblemNetworkPolicy},
	{
		From: []Role{Sidecar, Ingress, Egress}, To: RemoteGateway,
		OtherPorts: gatewayPorts, Problem: model.ProblemFailoverDenied,
	},
	{From: []Role{Agent, Gateway}, To: RemoteGateway, OtherPorts: gatewayPorts},
	{From: []Role{Gateway}, To: Exported, OtherPorts: servicePorts, Problem: model.ProblemFailoverDenied},
	{From: []Role{Egress}, To: Exported, OtherPorts: servicePorts},
	{From: []Role{External, Sidecar, Ingress, Egress, Gateway}, To: Gateway, Ports: tcp(7722)},
	{From: []Role{Plain}, To: Egress, Ports: tcpAndUDP(20000, 59999)},
	{From: []Role{APIServer, Agent}, To: Agent, Webhook: true},
	{From: []Role{Agent, Node, External}, To: Node, Ports: []Port{{Port: 7700, EndPort: 7702, Protocol: "TCP"}}},
	{From: []Role{Node}, To: Node, Ports: tcpAndUDP(7703, 0)},
	{From: []Role{External}, To: Node, Ports: []Port{{Port: 7705, EndPort: 7706, Protocol: "TCP"}}},
	{From: []Role{Agent, DNS, IngressController, Capture, Node}, To: APIServer, OtherPorts: "443 or 6443"},
	{
		From: []Role{Agent, Gateway, Egress, IngressController, NameServer, Node}, To: ClusterDNS,
		Ports: tcpAndUDP(53, 0),
	},
	{From: []Role{ClusterDNS}, To: DNS, Ports: tcpAndUDP(8053, 0)},
	{From: []Role{External}, To: NameServer, Ports: tcpAndUDP(8053, 0)},
	{From: []Role{Monitoring, NameServer}, To: Agent, Ports: tcp(7711)},
	{From: []Role{Monitoring}, To: Gateway, Ports: tcp(capture.HealthPort)},
	{From: []Role{Monitoring}, To: Egress, Ports: tcp(capture.HealthPort)},
	{From: []Role{Monitoring}, To: Capture, Ports: tcp(7726)},
	{From: []Role{Monitoring}, To: IngressController, Ports: tcp(7731)},
	{From: []Role{Monitoring}, To: DNS, Ports: tcp(8054)},
	{From: []Role{Monitoring}, To: NameServer, Ports: tcp(8054)},
	{From: []Role{Monitoring}, To: Node, Ports: tcp(7704)},
	{From: []Role{Sidecar, Ingress}, To: ClusterDNS, Ports: tcpAndUDP(53, 0), Manual: true},
	{From: []Role{Sidecar, Ingress}, To: Backend, OtherPorts: servicePorts, Manual: true},
	{From: []Role{External, NameServer}, To: Ingress, OtherPorts: "those of the Gateway's listeners", Manual: true},
	{From: []Role{Monitoring}, To: Sidecar, Ports: tcp(capture.HealthPort), Manual: true},
	{From: []Role{Monitoring}, To: Ingress, Ports: tcp(capture.HealthPort), Manual: true},
}

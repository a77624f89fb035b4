package netpol

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/hanse-mesh/hanse/api/model"
)

// maxNamed bounds each list in a problem's text.
const maxNamed = 5

// Cluster is the input of Problems.
type Cluster struct {
	Name     model.ClusterName
	Policies []networkingv1.NetworkPolicy
	Members  []Member
	// Exported are the endpoints to which the cluster's gateways forward.
	Exported []netip.AddrPort
	// Dedicated is true if mTLS goes to capture.TLSPort instead of the applications' ports.
	Dedicated bool
}

// Member is a pod with its role in the flows. One whose labels ask for a sidecar has the role Sidecar already.
type Member struct {
	Pod
	Role Role
	// Owner is the name of its Deployment or other controller.
	Name, Owner string
	// Addresses is empty until the pod has started, and with HostNetwork.
	Addresses   []netip.Addr
	Ports       []corev1.ContainerPort
	HostNetwork bool
	// Remotes has the remote gateways to which its requests may fail over, each with the services behind it.
	Remotes map[netip.AddrPort][]string
}

// end is a member with the policies that select it.
type end struct {
	*Member
	peer Peer
}

// denial identifies a problem. Its text has a placeholder for each list of details.
type denial struct {
	code            model.ProblemCode
	namespace, text string
}

// details has the values of each placeholder.
type details map[string][]string

// checker holds the state of one call of Problems.
type checker struct {
	Cluster
	// byRole has one of the pods with the same owner and labels.
	byRole    map[Role][]*end
	byAddress map[netip.Addr]*end
	denials   map[denial]details
}

// Problems returns a problem for each namespace and each flow that NetworkPolicies deny there.
func Problems(cluster Cluster) []model.SiteProblem {
	c := newChecker(cluster)
	for _, flow := range Flows {
		if flow.Problem == "" {
			continue
		}
		for _, role := range flow.From {
			for _, client := range c.byRole[role] {
				c.check(flow, client)
			}
		}
	}
	if c.Dedicated {
		c.checkTLSPort()
	}
	return c.problems()
}

func newChecker(cluster Cluster) *checker {
	c := &checker{
		Cluster:   cluster,
		byRole:    map[Role][]*end{},
		byAddress: map[netip.Addr]*end{},
		denials:   map[denial]details{},
	}
	policies := map[string][]networkingv1.NetworkPolicy{}
	for _, p := range c.Policies {
		policies[p.Namespace] = append(policies[p.Namespace], p)
	}
	replicas := map[string]*end{}
	for _, m := range c.Members {
		key := fmt.Sprintln(m.Role, m.Namespace, m.Owner, m.Labels, len(m.Addresses), len(m.Remotes))
		if replicas[key] == nil {
			e := &end{Member: &m}
			if !m.HostNetwork {
				e.peer = m.Peer(netip.Addr{}, m.Ports, policies[m.Namespace])
			}
			replicas[key] = e
			c.byRole[m.Role] = append(c.byRole[m.Role], e)
		}
		for _, address := range m.Addresses {
			c.byAddress[address] = replicas[key]
		}
	}
	return c
}

func (c *checker) check(flow Flow, client *end) {
	switch flow.To {
	case RemoteGateway:
		c.checkRemotes(flow, client)
	case Exported:
		c.checkExported(flow, client)
	default:
		c.checkComponent(flow, client)
	}
}

func (c *checker) checkRemotes(flow Flow, client *end) {
	const text = "requests of {pods} in namespace {namespace} for {services} cannot fail over " +
		"to the gateways at {addresses}"
	for gateway, services := range client.Remotes {
		host := Host(gateway.Addr())
		if !client.peer.AllowsEgress(host.Server(gateway.Port(), false)) {
			c.add(denial{code: flow.Problem, namespace: client.Namespace, text: text}, client.peer.egress.policies,
				details{"{pods}": {client.Owner}, "{services}": services, "{addresses}": {gateway.String()}})
		}
	}
}

func (c *checker) checkExported(flow Flow, gateway *end) {
	const text = "other clusters cannot fail over to {pods} in namespace {namespace}, " +
		"because this cluster's gateways cannot reach TCP port {ports}"
	for _, endpoint := range c.Exported {
		if server := c.byAddress[endpoint.Addr()]; server != nil {
			c.add(denial{code: flow.Problem, namespace: server.Namespace, text: text},
				denying(gateway, server, endpoint.Port()),
				details{"{pods}": {server.Owner}, "{ports}": {fmt.Sprint(endpoint.Port())}})
		}
	}
}

// checkComponent evaluates a flow to Hanse's own pods.
func (c *checker) checkComponent(flow Flow, client *end) {
	clients := string(client.Role)
	if client.Role != Sidecar {
		clients += " pods"
	}
	for _, server := range c.byRole[flow.To] {
		destination := "the namespace " + server.Namespace
		if server.HostNetwork {
			destination = "the nodes' addresses"
		}
		number := uint16(flow.Ports[0].Port)
		text := fmt.Sprintf("{clients} in namespace {namespace} cannot reach the %s, so new ones do not start: "+
			"allow TCP port %d to %s", flow.To, number, destination)
		c.add(denial{code: flow.Problem, namespace: client.Namespace, text: text},
			denying(client, server, number), details{"{clients}": {clients}})
	}
}

func (c *checker) checkTLSPort() {
	text := fmt.Sprintf("pods with sidecars in namespace {namespace} use TCP port %d for mTLS, "+
		"because the chart value inbound is dedicated: add it to the rules that list ports", tlsPort.number)
	meshed := c.byRole[Sidecar]
	// Other egress rules are for DNS or the internet.
	selectsMeshed := func(r rule) bool {
		return slices.ContainsFunc(meshed, func(e *end) bool { return r.names(e.Pod) })
	}
	for _, e := range meshed {
		policies := slices.Concat(
			e.peer.ingress.lackingTLSPort(func(rule) bool { return true }),
			e.peer.egress.lackingTLSPort(selectsMeshed),
		)
		c.add(denial{code: model.ProblemNetworkPolicy, namespace: e.Namespace, text: text}, policies, details{})
	}
}

// denying returns the policies that deny a TCP connection between two pods. Any IP block may allow egress, because
// some network plugins match the address of the server's Service.
func denying(client, server *end, number uint16) []string {
	target := server.peer.Server(number, false).port
	return slices.Concat(
		client.peer.egress.denying(server.peer, nil, target),
		server.peer.ingress.denying(client.peer, client.Addresses, target),
	)
}

// denying returns the filter's policies, unless a rule allows a peer at one of its addresses. If there are none,
// every IP block matches.
func (f filter) denying(other Peer, addresses []netip.Addr, target port) []string {
	mayAllow := func(r rule) bool { return r.covers(target) && (r.mayMatchAny() || r.matches(&other)) }
	if len(addresses) == 0 && slices.ContainsFunc(f.rules, mayAllow) {
		return nil
	}
	for _, address := range addresses {
		other.address = address
		if f.allows(&other, target) {
			return nil
		}
	}
	return f.policies
}

// add records a denial, if any policies cause it.
func (c *checker) add(d denial, policies []string, more details) {
	if len(policies) == 0 {
		return
	}
	if c.denials[d] == nil {
		c.denials[d] = details{"{namespace}": {d.namespace}}
	}
	more["{policies}"] = policies
	for placeholder, values := range more {
		c.denials[d][placeholder] = append(c.denials[d][placeholder], values...)
	}
}

func (c *checker) problems() (out []model.SiteProblem) {
	for d, lists := range c.denials {
		text := "blocked by NetworkPolicy {policies}: " + d.text
		for placeholder, values := range lists {
			slices.Sort(values)
			text = strings.ReplaceAll(text, placeholder, model.Few(slices.Compact(values), maxNamed))
		}
		subject := "namespace/" + string(c.Name) + "/" + d.namespace
		out = append(out, model.SiteProblem{Code: d.code, Subject: subject, Text: text})
	}
	return model.SortProblems(out)
}

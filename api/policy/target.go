package policy

import (
	"slices"
	"strconv"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// Target selects the service ports that a policy is about: those that match each list that is given.
type Target struct {
	// Clusters are the clusters that serve the calls; empty is every cluster.
	Clusters []string `json:"clusters,omitempty" maxItems:"10000" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" refers:"cluster" omitted:"every cluster" doc:"The clusters that serve the requests. Default: all clusters"`
	// Namespaces are the services' namespaces; "*" is every namespace.
	Namespaces []string `json:"namespaces" minItems:"1" maxItems:"10000" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" example:"shop" empty:" is empty: list the services' namespaces, or \"*\" for all" doc:"The services' namespaces. * matches all namespaces"`
	// Services are the services' names; empty is every service of the namespaces.
	Services []string `json:"services,omitempty" maxItems:"10000" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" omitted:"every service" doc:"Service names. Default: all services in the namespaces"`
	// Ports are names or numbers of the services' ports; empty is every port.
	Ports []string `json:"ports,omitempty" maxItems:"100" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" omitted:"every port" doc:"Port names or numbers. Default: all ports"`
	// Gateways replace Services. Routes are no targets: rules match hosts and paths, which holds whichever route takes a request.
	Gateways []string `json:"gateways,omitempty" maxItems:"100" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" omitted:"services instead of Gateways" doc:"Gateway names, instead of services, in an AuthorizationPolicy or RateLimit. The policy then applies to the clients of these ingresses, and ports are the numbers of their listeners"`
}

// gatewayMark begins the name by which targets know a Gateway. No service's name has it.
const gatewayMark = "gateway:"

// GatewayTarget returns the key that stands for a Gateway in Target.Selects and Target.Covers.
func GatewayTarget(gateway model.ServiceKey) model.ServiceKey {
	return model.ServiceKey{Namespace: gateway.Namespace, Name: gatewayMark + gateway.Name}
}

// AtIngress reports whether the target selects Gateways instead of services.
func (t Target) AtIngress() bool { return len(t.Gateways) > 0 }

func (t Target) check(c *checker) {
	c.failIf(t.AtIngress() && len(t.Services) > 0, ".gateways cannot be combined with services: write two policies")
	for i, port := range t.Ports {
		_, err := strconv.ParseUint(port, 10, 16)
		c.failIf(t.AtIngress() && port != Any && (err != nil || port[0] == '0'), ".ports[%d]: %q is not a port number: a Gateway's ports have no names", i, port)
	}
}

// Selects reports whether the target covers a port of a service in a cluster.
func (t Target) Selects(cluster model.ClusterName, service model.ServiceKey, port model.Port) bool {
	return t.Covers(service) && (len(t.Clusters) == 0 || matches(t.Clusters, string(cluster))) &&
		t.SelectsPort(port)
}

// SelectsPort reports whether the target's ports include a port, whatever its service.
func (t Target) SelectsPort(port model.Port) bool {
	return len(t.Ports) == 0 || matches(t.Ports, strconv.Itoa(int(port.Number))) ||
		port.Name != "" && matches(t.Ports, port.Name)
}

// Covers reports whether the target names the service, whatever it says of clusters and ports.
func (t Target) Covers(service model.ServiceKey) bool {
	if name, gateway := strings.CutPrefix(service.Name, gatewayMark); gateway || t.AtIngress() {
		return gateway && matches(t.Namespaces, service.Namespace) && matches(t.Gateways, name)
	}
	return matches(t.Namespaces, service.Namespace) && (len(t.Services) == 0 || matches(t.Services, service.Name))
}

// Overlaps reports whether some service port is covered by both targets, as far as their names tell: a port may be known by its name or number.
func (t Target) Overlaps(o Target) bool {
	both := func(a, b []string) bool { return len(a) == 0 || len(b) == 0 || overlap(a, b) }
	return t.AtIngress() == o.AtIngress() && both(t.Gateways, o.Gateways) &&
		both(t.Namespaces, o.Namespaces) && both(t.Services, o.Services) && both(t.Clusters, o.Clusters) && both(t.Ports, o.Ports)
}

// Includes reports whether the target covers all that another one does, as far as their names tell.
func (t Target) Includes(o Target) bool {
	all := func(list, others []string) bool {
		return len(list) == 0 || slices.Contains(list, Any) || len(others) > 0 && !slices.ContainsFunc(others, func(name string) bool { return !slices.Contains(list, name) })
	}
	return t.AtIngress() == o.AtIngress() && all(t.Gateways, o.Gateways) &&
		all(t.Namespaces, o.Namespaces) && all(t.Services, o.Services) && all(t.Clusters, o.Clusters) && all(t.Ports, o.Ports)
}

// TargetOf returns the target that selects one service.
func TargetOf(service model.ServiceKey) Target {
	return Target{Namespaces: []string{service.Namespace}, Services: []string{service.Name}}
}

func (r ParentReference) target() Target {
	t := TargetOf(r.Service())
	if r.Port != 0 {
		t.Ports = append(t.Ports, strconv.Itoa(int(r.Port)))
	}
	if r.SectionName != "" {
		t.Ports = append(t.Ports, r.SectionName)
	}
	return t
}

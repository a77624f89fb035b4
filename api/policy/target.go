package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/hanse-mesh/hanse/api/model"
)

// Target selects the service ports that a policy is about: those that match each list that is given.
type Target struct {
	// Clusters are the clusters that serve the calls; empty is every cluster.
	Clusters []string `json:"clusters,omitempty" maxItems:"10000" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" doc:"The clusters that serve the requests. Default: all clusters"`
	// Namespaces are the services' namespaces; "*" is every namespace.
	Namespaces []string `json:"namespaces" minItems:"1" maxItems:"10000" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" example:"shop" doc:"The services' namespaces. * matches all namespaces"`
	// Services are the services' names; empty is every service of the namespaces.
	Services []string `json:"services,omitempty" maxItems:"10000" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" doc:"Service names. Default: all services in the namespaces"`
	// Ports are names or numbers of the services' ports; empty is every port.
	Ports []string `json:"ports,omitempty" maxItems:"100" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" doc:"Port names or numbers. Default: all ports"`
}

// Selects reports whether the target covers a port of a service in a cluster.
func (t Target) Selects(cluster model.ClusterName, service model.ServiceKey, port model.Port) bool {
	return t.Covers(service) && (len(t.Clusters) == 0 || matches(t.Clusters, string(cluster))) &&
		(len(t.Ports) == 0 || matches(t.Ports, strconv.Itoa(int(port.Number))) || port.Name != "" && matches(t.Ports, port.Name))
}

// Covers reports whether the target names the service, whatever it says of clusters and ports.
func (t Target) Covers(service model.ServiceKey) bool {
	return matches(t.Namespaces, service.Namespace) && (len(t.Services) == 0 || matches(t.Services, service.Name))
}

// Overlaps reports whether some service port is covered by both targets, as far as their names tell: a port may be known by its name or number.
func (t Target) Overlaps(o Target) bool {
	both := func(a, b []string) bool { return len(a) == 0 || len(b) == 0 || overlap(a, b) }
	return both(t.Namespaces, o.Namespaces) && both(t.Services, o.Services) && both(t.Clusters, o.Clusters) && both(t.Ports, o.Ports)
}

// Includes reports whether the target covers all that another one does, as far as their names tell.
func (t Target) Includes(o Target) bool {
	all := func(list, others []string) bool {
		return len(list) == 0 || slices.Contains(list, Any) || len(others) > 0 && !slices.ContainsFunc(others, func(name string) bool { return !slices.Contains(list, name) })
	}
	return all(t.Namespaces, o.Namespaces) && all(t.Services, o.Services) && all(t.Clusters, o.Clusters) && all(t.Ports, o.Ports)
}

// validate checks the target. Clusters outside knownClusters give warnings, unless that is empty.
func (t Target) validate(at string, knownClusters []string) (warnings []string, err error) {
	if len(t.Namespaces) == 0 {
		return nil, fmt.Errorf(`%s.namespaces is empty: list the services' namespaces, or "*" for all`, at)
	}
	for _, f := range []struct {
		field string
		names []string
	}{{"clusters", t.Clusters}, {"namespaces", t.Namespaces}, {"services", t.Services}, {"ports", t.Ports}} {
		if err := names(at+"."+f.field, f.names); err != nil {
			return nil, err
		}
	}
	err = cmp.Or(
		notEmpty(at+".clusters", t.Clusters, "every cluster"), notEmpty(at+".services", t.Services, "every service"), notEmpty(at+".ports", t.Ports, "every port"),
	)
	return unknown(at+".clusters", "cluster", t.Clusters, knownClusters), err
}

// notEmpty returns an error for a list that is given, but has no entries, as templates write it. Taken for left out, it would mean more than its writer does.
func notEmpty[T any](field string, list []T, all string) error {
	if list == nil || len(list) > 0 {
		return nil
	}
	return fmt.Errorf("%s is an empty list: add entries, or omit the field if you mean %s", field, all)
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

// oneOfWords returns an error unless the value is one of the words that a field may have.
func oneOfWords(field, value string, words ...string) error {
	if slices.Contains(words, value) {
		return nil
	}
	return fmt.Errorf("%s: %q is not known: specify %s", field, value, oneOf(words))
}

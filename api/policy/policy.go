// Package policy owns the policies that operators write: one schema for the REST API, files and CRDs.
//
// A document has a kind, a name and a spec. It is kept and sent in its canonical JSON form. Parsing refuses unknown fields and
// names the line and field that is wrong.
package policy

import "github.com/hanse-mesh/hanse/api/model"

// Any, in a list of names, means every name.
const Any = "*"

// FailoverPolicy sets the order in which regions take over for each other. Without one, a caller's own zone and region come first and then all other
// regions together, by their ready capacity.
type FailoverPolicy struct {
	Name   string             `json:"name"`
	Labels Labels             `json:"labels,omitempty"`
	Spec   FailoverPolicySpec `json:"spec"`
}

// FailoverPolicySpec selects services and orders regions. The most specific policy counts: by service, then by namespace, then for
// all; ties go to the smaller name.
type FailoverPolicySpec struct {
	// Namespace limits the policy to one namespace; empty or "*" is every namespace.
	Namespace string `json:"namespace,omitempty" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)?$" example:"shop" unset:"every namespace" doc:"Limits the policy to one namespace. Default: all namespaces, the same as *"`
	// Services limits the policy to these services of the namespace; empty is every service.
	Services []string `json:"services,omitempty" maxItems:"10000" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" unset:"every service" doc:"Limits the policy to these services in the namespace. Default: all services"`
	// Failover is the order of regions and clusters for callers of each region.
	Failover []RegionOrder `json:"failover" minItems:"1" maxItems:"1000" empty:" is empty: specify at least one entry with from and to" doc:"The failover order for clients in each region"`
}

// RegionOrder is the order in which regions and clusters take over, for callers in one region.
type RegionOrder struct {
	// From is the callers' region; "*" is every region without an entry of its own.
	From string `json:"from" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" example:"eu" refers:"region" doc:"The client's region. * matches every region without its own entry"`
	// To lists the regions to use after From itself, nearest first. Regions not listed come last, together.
	To []string `json:"to" required:"false" maxItems:"100" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" refers:"region" unit:"regions" wildcard:": {value} is not a region: unlisted regions already come last, unless only is set" doc:"The regions to fail over to after the client's own, nearest first. Optional if only is set"`
	// Only, when true, leaves out everything that neither To nor Steps list.
	Only bool `json:"only,omitempty" doc:"Never fail over to regions or clusters that are not listed in to or steps"`
	// Steps stand in the place of To where regions alone do not say enough.
	Steps []FailoverStep `json:"steps,omitempty" maxItems:"16" unit:"steps" doc:"Alternative to the to field: groups of clusters or regions, in failover order. The client's own region comes first, unless a step lists one of its clusters, in which case only the steps determine the order. Unlisted clusters come last"`
	// SpillBelow is 0 for the default, a factor of 1.4.
	SpillBelow int `json:"spillBelow,omitempty" minimum:"1" maximum:"100" example:"50" invalid:": {value} is not a percentage from {min} to {max}" doc:"Percentage of ready capacity below which a zone, region or step spills part of its traffic over to the next. Default 71; in a file, 0 means the default"`
	// Failback is nil for the default: 10, 25, 50 and 100 % over 30 s.
	Failback *Failback `json:"failback,omitempty" doc:"How traffic returns to capacity that has recovered from an outage"`
	// Shift is nil for the default, true. False also turns off servers' refusals.
	Shift *bool `json:"shift,omitempty" doc:"Move traffic away from zones and clusters that are ready but failing, and from slow zones, and order unlisted regions by distance. False also stops servers from refusing requests and shedding load. Default true"`
	// ShiftSlow is off by default, because another cluster may lack the data that a slow one has.
	ShiftSlow bool `json:"shiftSlow,omitempty" doc:"Also move requests out of a cluster that is slow but succeeds. Between the zones of a cluster, they move without this. Not valid with shift: false. Default false"`
	// Active is the cluster of a single writer.
	Active string `json:"active,omitempty" maxLength:"63" pattern:"^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$" example:"eu-1" refers:"cluster" doc:"The only cluster that serves, for all clients; the others reject requests. Implies unready: Reject. Changed by 'hanse switchover'. Requires namespace, services and a single entry with from: *"`
	// Paused is the first phase of a switchover.
	Paused bool `json:"paused,omitempty" doc:"With active, no cluster serves. Set by 'hanse switchover' until the former cluster has stopped serving"`
	// Unready is empty for UnreadyLastResort.
	Unready string `json:"unready,omitempty" enum:"LastResort,Reject" doc:"LastResort, the default, uses unready workloads when no other is left. With Reject they get no requests, and their connections are closed; it requires namespace, services and a single entry with from: *"`
}

// ExportRule permits clusters to call services of other clusters. Without a rule nothing leaves a cluster. A cluster's join token limits the
// namespaces that any rule can open.
type ExportRule struct {
	Name   string         `json:"name"`
	Labels Labels         `json:"labels,omitempty"`
	Spec   ExportRuleSpec `json:"spec"`
}

// ExportRuleSpec opens the services that match all of From, Namespaces and Services to the clusters in To.
type ExportRuleSpec struct {
	// From are the exporting clusters; "*" is every cluster.
	From []string `json:"from" minItems:"1" maxItems:"10000" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?|[a-z0-9][-a-z0-9./]*=[a-z0-9][-a-z0-9.]*)$" invalid:": {value} is not a valid name: use a cluster's name in lower case, a label such as env=prod, or *" refers:"cluster" empty:" is empty: list the exporting clusters, or \"*\" for all" doc:"The exporting clusters, by name or by a label such as env=prod. * matches all clusters"`
	// Namespaces are the namespaces that the rule opens; "*" is every namespace that the cluster may export.
	Namespaces []string `json:"namespaces" minItems:"1" maxItems:"10000" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" empty:" is empty: list the namespaces to export, or \"*\" for all" doc:"The namespaces to export. * matches all namespaces that the cluster may export"`
	// Services limits the rule to these services; empty is every exported service of the namespaces.
	Services []string `json:"services,omitempty" maxItems:"10000" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" unset:"every service" doc:"Limits the rule to these services. Default: all exported services in the namespaces"`
	// To are the importing clusters; "*" is every member. See also ForeignDomains.
	To []string `json:"to" minItems:"1" maxItems:"10000" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?|spiffe://[a-z0-9._-]+|[a-z0-9][-a-z0-9./]*=[a-z0-9][-a-z0-9.]*)$" invalid:": {value} is not a valid name: use a cluster's name in lower case, a label such as env=prod, *, or spiffe://DOMAIN for a foreign trust domain" refers:"cluster" empty:" is empty: list the importing clusters, or \"*\" for all" doc:"The importing clusters, by name or by a label such as env=prod, or spiffe://DOMAIN for a ForeignTrustDomain. * matches all clusters, and no foreign trust domain"`
}

// Exports reports whether rules and membership let importer call service of origin.
// Every cluster may call its own services.
func Exports(rules []ExportRule, origin model.Cluster, service model.ServiceKey, importer model.ClusterName) bool {
	if origin.Name == importer {
		return true
	}
	if !NamespaceAllowed(origin, service.Namespace) {
		return false
	}
	for _, r := range rules {
		if r.Spec.Opens(origin.Name, service) && matches(r.Spec.To, string(importer)) {
			return true
		}
	}
	return false
}

// Exported reports whether any rule lets any other cluster call service of origin.
func Exported(rules []ExportRule, origin model.Cluster, service model.ServiceKey) bool {
	if !NamespaceAllowed(origin, service.Namespace) {
		return false
	}
	for _, r := range rules {
		if r.Spec.Opens(origin.Name, service) && len(r.Spec.To) > 0 {
			return true
		}
	}
	return false
}

// ExportsAnything reports whether some rule opens a namespace of origin to importer, whether or not a service is there yet. A cluster
// exports nothing to itself.
func ExportsAnything(rules []ExportRule, origin model.Cluster, importer model.ClusterName) bool {
	if origin.Name == importer {
		return false
	}
	for _, r := range rules {
		if matches(r.Spec.From, string(origin.Name)) && matches(r.Spec.To, string(importer)) && overlap(r.Spec.Namespaces, origin.ExportNamespaces) {
			return true
		}
	}
	return false
}

// overlap reports whether two lists of names have one in common; Any is every name.
func overlap(a, b []string) bool {
	for _, name := range a {
		if len(b) > 0 && name == Any || matches(b, name) {
			return true
		}
	}
	return false
}

// NamespaceAllowed reports whether the cluster's join token lets it export the namespace.
func NamespaceAllowed(c model.Cluster, namespace string) bool {
	return matches(c.ExportNamespaces, namespace)
}

// Opens reports whether the rule covers service of origin, whatever clusters To names.
func (s ExportRuleSpec) Opens(origin model.ClusterName, service model.ServiceKey) bool {
	return matches(s.From, string(origin)) && matches(s.Namespaces, service.Namespace) &&
		(len(s.Services) == 0 || matches(s.Services, service.Name))
}

func matches(names []string, name string) bool {
	for _, n := range names {
		if n == Any || n == name {
			return true
		}
	}
	return false
}

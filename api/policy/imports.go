package policy

import "github.com/hanse-mesh/hanse/api/model"

// ImportRule limits the services that clusters take from those that others export to them. A cluster that no rule names takes everything; one that
// rules name takes what any of them admits. The rules have no effect on the export of its own services.
type ImportRule struct {
	Name   string         `json:"name"`
	Labels Labels         `json:"labels,omitempty"`
	Spec   ImportRuleSpec `json:"spec"`
}

// ImportRuleSpec admits the services that match all of From, Namespaces and Services to the clusters in To.
type ImportRuleSpec struct {
	// To are the importing clusters; "*" is every member.
	To []string `json:"to" minItems:"1" maxItems:"10000" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?|[a-z0-9][-a-z0-9./]*=[a-z0-9][-a-z0-9.]*)$" invalid:": {value} is not a valid name: use a cluster's name in lower case, a label such as env=prod, or *" refers:"cluster" empty:" is empty: list the importing clusters, or \"*\" for all" doc:"The importing clusters, by name or by a label such as env=prod. Once selected, a cluster imports only what an import rule allows. * matches all clusters"`
	// From are the exporting clusters; "*" is every cluster.
	From []string `json:"from" minItems:"1" maxItems:"10000" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?|[a-z0-9][-a-z0-9./]*=[a-z0-9][-a-z0-9.]*)$" invalid:": {value} is not a valid name: use a cluster's name in lower case, a label such as env=prod, or *" refers:"cluster" empty:" is empty: list the exporting clusters, or \"*\" for all" doc:"The exporting clusters, by name or by a label such as env=prod. * matches all clusters"`
	// Namespaces are the namespaces that the rule admits; "*" is every namespace.
	Namespaces []string `json:"namespaces" minItems:"1" maxItems:"10000" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" empty:" is empty: list the namespaces to import, or \"*\" for all" doc:"The namespaces that may be imported. * matches all namespaces"`
	// Services limits the rule to these services; empty is every service of the namespaces.
	Services []string `json:"services,omitempty" maxItems:"10000" maxLength:"63" pattern:"^([*]|[a-z0-9]([-a-z0-9]*[a-z0-9])?)$" unset:"every service" doc:"Limits the rule to these services. Default: all services in the namespaces"`
}

// Admits reports whether the import rules let importer take service of origin. They do not limit its own services.
func Admits(rules []ImportRule, importer, origin model.ClusterName, service model.ServiceKey) bool {
	return admitted(rules, importer, origin, func(s ImportRuleSpec) bool { return s.Covers(origin, service) })
}

// AdmitsAnything reports whether the import rules let importer take anything of origin.
func AdmitsAnything(rules []ImportRule, importer, origin model.ClusterName) bool {
	return admitted(rules, importer, origin, func(s ImportRuleSpec) bool {
		return matches(s.From, string(origin)) && len(s.Namespaces) > 0
	})
}

func admitted(rules []ImportRule, importer, origin model.ClusterName, by func(ImportRuleSpec) bool) bool {
	limited := false
	for _, r := range rules {
		if !r.Spec.Limits(importer) {
			continue
		}
		if by(r.Spec) {
			return true
		}
		limited = true
	}
	return !limited || importer == origin
}

// Limits reports whether the rule limits what importer takes.
func (s ImportRuleSpec) Limits(importer model.ClusterName) bool {
	return matches(s.To, string(importer))
}

// Covers reports whether the rule admits service of origin, whatever clusters To names.
func (s ImportRuleSpec) Covers(origin model.ClusterName, service model.ServiceKey) bool {
	return matches(s.From, string(origin)) && matches(s.Namespaces, service.Namespace) &&
		(len(s.Services) == 0 || matches(s.Services, service.Name))
}

// Validate checks the rule. Clusters outside knownClusters give warnings, not errors: a rule may be written before they join. When knownClusters is
// empty, there are no warnings.
func (r ImportRule) Validate(knownClusters []string) (warnings []string, err error) {
	return validate(&r, RefCluster, knownClusters)
}

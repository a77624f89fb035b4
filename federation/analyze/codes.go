package analyze

import (
	"slices"

	"github.com/hanse-mesh/hanse/federation/diagnose"
)

// Code names a kind of fault.
type Code string

// kind is what all findings of a code have in common.
type kind struct {
	code     Code
	severity diagnose.Severity
	remedy   string
}

// Codes lists all codes in the order of the alphabet.
func Codes() []Code {
	var out []Code
	for _, k := range kinds {
		out = append(out, k.code)
	}
	slices.Sort(out)
	return out
}

var kinds = []kind{
	refusesCallers, mayRefuse, unknownCluster, unknownRegion, unknownName, unknownPort, notExported, failsCalls,
	neverCounts, contradicts,
	noEffect, timeLimits, notFollowed, copiesToItself, overLimit, passedOver, opensNothing, lessGuarded, bypassed, nodeRegion, onlyLifted, clientHeader,
	emptyField,
}

var (
	refusesCallers = kind{"refuses-callers", diagnose.Warning, "add a rule that allows these clients if they need access; to find other clients, apply the policy with 'mode: DryRun' first and check 'hanse top'"}
	// wouldRefuse is refusesCallers for a policy in dry-run mode.
	wouldRefuse = kind{"refuses-callers", diagnose.Info, "if these clients need access, add a rule that allows them before you remove 'mode: DryRun'; until then 'hanse top' counts the requests"}
	mayRefuse   = kind{"may-refuse-callers", diagnose.Info, "apply it with 'mode: DryRun' first: 'hanse top' then counts the requests that would be denied"}

	unknownCluster = kind{"unknown-cluster", diagnose.Error, "fix the cluster name; 'hanse cluster list' shows the members"}
	unknownRegion  = kind{"unknown-region", diagnose.Error, "fix the region name; 'hanse cluster list' shows the regions"}
	unknownName    = kind{"unknown-name", diagnose.Warning, "fix the name, or apply the policy once the name exists; 'hanse service list' and 'hanse get KIND' show the existing names"}
	unknownPort    = kind{"unknown-port", diagnose.Warning, "specify one of the service's ports"}
	lessGuarded    = kind{"less-guarded", diagnose.Warning, "make the policy cover the routed requests too (add the backend to its target, or match the rewritten request), unless the difference is intended"}
	bypassed       = kind{"policy-bypassed", diagnose.Warning, "block direct connections with a NetworkPolicy or firewall, or make an application with a sidecar listen on loopback"}
	onlyLifted     = kind{"only-lifted", diagnose.Warning, "repeat the restriction in the policy that takes precedence, unless the exception is intended; an ImportRule makes data residency binding"}
	clientHeader   = kind{"client-header", diagnose.Warning, "if the header decides about access, read it only where an enforced AuthorizationPolicy names the authorizer or JWT provider that lists it"}
	emptyField     = kind{code: "empty-field", severity: diagnose.Warning, remedy: "check the template that wrote it"}
	nodeRegion     = kind{"node-region", diagnose.Warning, "use the region that the clusters joined with; 'hanse cluster list' shows it"}
	notExported    = kind{"backend-not-exported", diagnose.Warning, "export it to these clusters with an ExportRule, and allow it in their ImportRules"}

	failsCalls     = kind{"fails-calls", diagnose.Warning, "add a rule or a backend for these requests, unless they are meant to fail"}
	neverCounts    = kind{"never-counts", diagnose.Warning, "remove it, or remove the one that takes precedence"}
	contradicts    = kind{"contradiction", diagnose.Warning, "keep the setting in only one of the policies, or make one target more specific"}
	noEffect       = kind{"no-effect", diagnose.Warning, "remove it, or target other ports"}
	timeLimits     = kind{"time-limits", diagnose.Warning, "adjust the timeouts: all attempts × perTry, plus the backoff between them, must be shorter than the request timeout"}
	notFollowed    = kind{"route-not-followed", diagnose.Info, "to split these requests further, list the final backends in this route"}
	copiesToItself = kind{"copies-to-itself", diagnose.Warning, "mirror to another service, or restrict the mirror to other clusters"}
	passedOver     = kind{"passed-over", diagnose.Warning, "list all clusters of the region, or add a step for the rest of the region"}
	opensNothing   = kind{"rule-opens-nothing", diagnose.Warning, "fix the namespace name, or rejoin the cluster with a token that allows the namespace: 'hanse token create cluster NAME --export …'"}
	overLimit      = kind{"over-limit", diagnose.Warning, "set a higher limit, or apply it with 'mode: DryRun' first"}
)

// harmful is failsCalls for what a preview finds in any kind of policy.
var harmful = kind{
	code: failsCalls.code, severity: diagnose.Warning, remedy: "change the policy, unless this is intended",
}

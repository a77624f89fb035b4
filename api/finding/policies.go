package finding

// The findings about policies in effect.
var (
	AuthorizerSilent = declare(Kind{
		Code: "authorizer-silent", Severity: Error, Group: Policies,
		Page:    "guides/end-users#external-authorization",
		Meaning: "An external authorizer does not respond",
		Remedy: "check that the authorizer's workloads are running and that the target workloads may connect to " +
			"them; 'hanse get externalauthorizers' shows its service",
	})
	ClientHeader = declare(Kind{
		Code: "client-header", Severity: Warning, Group: Policies, Page: "reference/request-matching",
		Analyzed: true,
		Meaning: "A policy reads the client's value of a header that an authorizer, a JWT provider or Hanse also " +
			"sets",
		Remedy: "if the header decides about access, read it only where an enforced AuthorizationPolicy names " +
			"the authorizer or JWT provider that lists it",
	})
	NodeRegion = declare(Kind{
		Code: "node-region", Severity: Warning, Group: Policies, Page: "guides/failover",
		Analyzed: true,
		Meaning:  "A policy names a region that only the labels of Kubernetes nodes have",
		Remedy:   "use the region that the clusters joined with; 'hanse cluster list' shows it",
	})
	ObjectRejected = declare(Kind{
		Code: "object-rejected", Severity: Error, Group: Policies,
		Page:     "reference/kubernetes-objects#policy-objects",
		Reported: true,
		Meaning:  "The federation has not accepted a policy object of a Kubernetes cluster",
		Remedy: "fix the reported reason, or delete the object; 'kubectl get hanse --all-namespaces' lists all " +
			"objects with their status",
	})
	OnlyLifted = declare(Kind{
		Code: "only-lifted", Severity: Warning, Group: Policies, Page: "guides/failover",
		Analyzed: true,
		Meaning:  "A FailoverPolicy overrides the restriction 'only' of another one",
		Remedy: "repeat the restriction in the policy that takes precedence, unless the exception is intended; " +
			"an ImportRule makes data residency binding",
	})
	PassedOver = declare(Kind{
		Code: "passed-over", Severity: Warning, Group: Policies, Page: "guides/failover",
		Analyzed: true,
		Meaning:  "The steps of a FailoverPolicy leave out some clusters of a region",
		Remedy:   "list all clusters of the region, or add a step for the rest of the region",
	})
	PolicyBypassed = declare(Kind{
		Code: "policy-bypassed", Severity: Warning, Group: Policies,
		Page:     "guides/authorization#where-policies-are-enforced",
		Reported: true, Analyzed: true,
		Meaning: "Clients can reach an application that a policy selects without passing a proxy",
		Remedy: "give the pods a sidecar with the label hanse.dev/mesh=enabled, or block direct connections: " +
			"use a NetworkPolicy or firewall that allows only the cluster's gateways and the sidecar port, or make " +
			"an application with a sidecar listen on loopback",
	})
	PolicyEscaped = declare(Kind{
		Code: "policy-escaped", Severity: Warning, Group: Policies,
		Page:     "guides/authorization#where-policies-are-enforced",
		Reported: true,
		Meaning:  "A route leads requests past a policy",
		Remedy: "add the route's backend to the policy's target, or give it an equal policy, unless the " +
			"difference is intended",
	})
	PolicyIneffective = declare(Kind{
		Code: "policy-ineffective", Severity: Warning, Group: Policies, Page: "reference/policy-support",
		Reported: true,
		Meaning:  "A policy has no effect somewhere, or less than it says",
		Remedy: "fix the reported problem in the policy; if some ports cannot support it, limit it to those " +
			"that can (target.ports), or declare their appProtocol",
	})
	// PolicyNotEnforced exists because 0.5.0 reports it.
	PolicyNotEnforced = declare(Kind{
		Code: "policy-not-enforced", Severity: Error, Group: Policies, Page: "operations/upgrading",
		Meaning: "Only the previous release reports this: an agent is too old to enforce a policy",
		Remedy:  "upgrade the cluster's agent: until then, the policy does not apply to requests there",
	})
	// PolicyReduced exists because 0.5.0 reports it.
	PolicyReduced = declare(Kind{
		Code: "policy-reduced", Severity: Warning, Group: Policies, Page: "operations/upgrading",
		Meaning: "Only the previous release reports this: an agent is too old for parts of a FailoverPolicy",
		Remedy: "upgrade the agent; until then its cluster uses only the order of regions, and ignores " +
			"clusters, weights, thresholds and failback",
	})
	ProviderUnreachable = declare(Kind{
		Code: "provider-unreachable", Severity: Error, Group: Policies, Page: "guides/end-users#jwt-authentication",
		Meaning: "The keys of a JWT or identity provider cannot be fetched",
		Remedy: "check that the listed nodes or clusters can reach the provider's jwksUrl. An https server " +
			"needs a certificate from a CA that the host trusts or that jwksRoots has; a service of the mesh must " +
			"be exported to them, and allow hanse-system/agent",
	})
	RestrictionMissing = declare(Kind{
		Code: "restriction-missing", Severity: Warning, Group: Policies, Page: "reference/policies",
		Meaning: "A stored policy lacks a restriction without which a new one is rejected",
		Remedy:  "add the field and apply the policy again; until then it stays in effect as it is",
	})
	RolloutStopped = declare(Kind{
		Code: "rollout-stopped", Severity: Warning, Group: Policies, Page: "guides/canary-rollouts",
		Meaning: "A Rollout has stopped by itself, or cannot begin",
		Remedy: "check 'hanse rollout status NAME'; after fixing the cause, run 'hanse rollout start NAME' (a " +
			"blocked rollout starts by itself)",
	})
	RouteNoFailover = declare(Kind{
		Code: "route-no-failover", Severity: Warning, Group: Policies,
		Page:     "guides/failover#ordinary-names-and-routes",
		Reported: true,
		Meaning:  "A route sends the requests for an exported Service to backends that cannot fail over",
		Remedy: "export the route's backend Service in this cluster and in those that should take over; if its " +
			"requests must stay in the cluster, annotate the route hanse.dev/failover=false",
	})
	RuleOpensNothing = declare(Kind{
		Code: "rule-opens-nothing", Severity: Warning, Group: Policies, Page: "guides/service-discovery",
		Analyzed: true,
		Meaning:  "An ExportRule names a namespace that its clusters may not export",
		Remedy: "fix the namespace name, or rejoin the cluster with a token that allows the namespace (see " +
			"'namespace-closed')",
	})
	UnknownCluster = declare(Kind{
		Code: "unknown-cluster", Severity: Error, Group: Policies, Page: "reference/policies",
		Analyzed: true,
		Meaning:  "A policy names a cluster that is not a member",
		Remedy:   "fix the cluster name in the policy; 'hanse cluster list' shows the members",
	})
	UnknownName = declare(Kind{
		Code: "unknown-name", Severity: Warning, Group: Policies, Page: "reference/policies",
		Analyzed: true,
		Meaning:  "A policy names a service, a port or another policy that does not exist",
		Remedy: "fix the name in the policy, unless it will exist later; " +
			"'hanse service list' and 'hanse get KIND' list the existing names",
	})
	UnknownRegion = declare(Kind{
		Code: "unknown-region", Severity: Error, Group: Policies, Page: "reference/policies",
		Analyzed: true,
		Meaning:  "A policy names a region that has no cluster",
		Remedy:   "fix the region name in the policy; 'hanse cluster list' shows the regions",
	})
	UnknownService = declare(Kind{
		Code: "unknown-service", Severity: Warning, Group: Policies, Page: "reference/policies",
		Meaning: "A rule about exports, imports or failover names a service that is not exported",
		Remedy:  "fix the service name in the policy; 'hanse service list' shows the exported services",
	})
	WriterConflict = declare(Kind{
		Code: "writer-conflict", Severity: Error, Group: Policies, Page: "guides/databases#single-writers",
		Meaning: "Two FailoverPolicies name different active clusters for a service",
		Remedy: "keep the service only in the policy that names its primary's cluster; change that cluster with " +
			"'hanse switchover'",
	})
)

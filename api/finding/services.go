package finding

import "time"

// The findings about exports and failover.
var (
	ConnectionsStranded = declare(Kind{
		Code: "connections-stranded", Severity: Warning, Group: Services, Page: "guides/databases#single-writers",
		Reported: true, Grace: 30 * time.Second,
		Meaning: "TCP connections stay in a cluster that gets no new ones",
		Remedy:  "make the clients reconnect, or limit the lifetime of connections in their pools",
	})
	ExportRuleMissing = declare(Kind{
		Code: "export-rule-missing", Severity: Error, Group: Services, Page: "guides/service-discovery",
		Reported: true,
		Meaning:  "A cluster exports a service, but no ExportRule allows that",
		Remedy: "apply an ExportRule that names the cluster, the namespace and the importing clusters, or start " +
			"the workloads without --export",
	})
	FailbackPending = declare(Kind{
		Code: "failback-pending", Severity: Info, Group: Services, Page: "guides/failover",
		Reported: true, Grace: 5 * time.Second,
		Meaning: "A service has recovered, and its clients wait for a manual failback",
		Remedy:  "run 'hanse failback POLICY' when the recovered cluster may serve again",
	})
	FailoverBlocked = declare(Kind{
		Code: "failover-blocked", Severity: Warning, Group: Services, Page: "guides/failover",
		Meaning: "A service is ready only where a FailoverPolicy lets no requests go. An error while they fail",
		Remedy: "restore the service where the FailoverPolicy allows requests to go, or change where that is; " +
			"'hanse explain CLUSTER NAMESPACE/NAME' names the policy",
	})
	ImportersDisagree = declare(Kind{
		Code: "importers-disagree", Severity: Warning, Group: Services, Page: "guides/databases#single-writers",
		Meaning: "Clusters send the requests for a service with manual failback to different clusters",
		Remedy: "run 'hanse failback POLICY', or reconnect the silent agents; if only one cluster may get " +
			"writes, name it as active in the FailoverPolicy",
	})
	NamespaceClosed = declare(Kind{
		Code: "namespace-closed", Severity: Error, Group: Services, Page: "guides/service-discovery",
		Reported: true,
		Meaning:  "A cluster exports a service from a namespace that its join token does not allow",
		Remedy: "stop exporting the service, or rejoin the cluster with a token that allows the namespace: run " +
			"'hanse leave NAME', then restart its agent with a token from 'hanse token create cluster NAME --export " +
			"…'; its services are unavailable meanwhile",
		Installed: "stop exporting the service, or run 'hanse leave CLUSTER' and then 'hanse install --export …' " +
			"with all namespaces; the cluster's services are unavailable meanwhile",
	})
	NobodyImports = declare(Kind{
		Code: "nobody-imports", Severity: Warning, Group: Services,
		Page:    "guides/service-discovery#keep-development-and-production-apart",
		Meaning: "The ImportRules of all allowed clusters exclude an exported service",
		Remedy: "add the service to an ImportRule of a cluster that needs it, or start its workloads without " +
			"--export",
	})
	NobodyMayCall = declare(Kind{
		Code: "nobody-may-call", Severity: Warning, Group: Services, Page: "guides/service-discovery",
		Meaning: "The ExportRules of an exported service name no other member",
		Remedy:  "add member clusters to the rule's importers (spec.to)",
	})
	NothingReady = declare(Kind{
		Code: "nothing-ready", Severity: Warning, Group: Services,
		Page:    "operations/troubleshooting#find-the-origin-of-a-failure",
		Meaning: "A service has no ready endpoints. An error while requests to it fail",
		Remedy:  "check the service's workloads in the clusters that export it, or stop exporting it there",
	})
	PodsCutOff = declare(Kind{
		Code: "pods-cut-off", Severity: Error, Group: Services, Page: "concepts/architecture#in-kubernetes",
		Reported: true,
		Meaning:  "Pods cannot call other clusters, because Hanse's pods that they need for it are not ready",
		Remedy: "check the reported pods in that cluster: run 'kubectl --namespace hanse-system get pods', and " +
			"'kubectl describe' for any that is not ready",
	})
	PortConflict = declare(Kind{
		Code: "port-conflict", Severity: Error, Group: Services, Page: "guides/service-discovery",
		Reported: true,
		Meaning:  "Workloads or clusters of a service disagree about a port",
		Remedy: "use the same port name, number and protocol in all clusters: only clusters that match the " +
			"first one receive requests",
	})
	SiteProblem = declare(Kind{
		Code: "site-problem", Severity: Warning, Group: Services,
		Page:    "operations/observability#problems-and-control-loops",
		Meaning: "An agent reports a problem that has no finding of its own",
		Remedy:  "fix the reported problem in the cluster",
	})
	SwitchoverPaused = declare(Kind{
		Code: "switchover-paused", Severity: Error, Group: Services, Page: "guides/databases#single-writers",
		Meaning: "A switchover has not been completed, so no cluster is active",
		Remedy:  "run 'hanse switchover POLICY --to CLUSTER', with the former cluster to go back",
	})
	SwitchoverUndone = declare(Kind{
		Code: "switchover-undone", Severity: Error, Group: Services, Page: "guides/databases#after-a-recovery",
		Reported: true,
		Meaning:  "A recovery has lost a switchover, which only the agents that saw it still follow",
		Remedy:   "run 'hanse switchover POLICY --to CLUSTER' with the cluster that has the primary",
	})
	TrafficShifted = declare(Kind{
		Code: "traffic-shifted", Severity: Warning, Group: Services, Page: "guides/failover#partial-outages",
		Reported: true,
		Meaning:  "Requests avoid a zone or cluster that is ready, but fails or is slow",
		Remedy: "fix the failing or slow zone or cluster, or add capacity there if the requests never return " +
			"completely; 'hanse top NAMESPACE/NAME' shows the failures by workload and reason",
	})
	WorkloadNotExported = declare(Kind{
		Code: "workload-not-exported", Severity: Error, Group: Services, Page: "guides/service-discovery",
		Reported: true,
		Meaning:  "A workload is left out of what its cluster publishes",
		Remedy:   "fix the reported problem in the workload's flags",
	})
)

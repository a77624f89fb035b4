package finding

// The findings about agents, and what they publish.
var (
	AgentDiskFailing = declare(Kind{
		Code: "agent-disk-failing", Severity: Error, Group: Feeds,
		Page:    "operations/disaster-recovery#repair-an-agents-damaged-files",
		Meaning: "An agent cannot write to its data directory",
		Remedy: "free space in the agent's --data-dir, or fix its disk; until then no workload can enroll, and " +
			"a restart loses recent changes",
		InKubernetes: "free space on the Kubernetes node of the active agent, or delete that pod",
	})
	AgentMemoryLow = declare(Kind{
		Code: "agent-memory-low", Severity: Warning, Group: Feeds, Page: "operations/production#sizing",
		Meaning: "An agent is near its memory limit",
		Remedy: "double the limit (agent.resources in the chart, or MemoryMax of its systemd unit) before the " +
			"agent slows down and is killed",
	})
	AgentStoredFile = declare(Kind{
		Code: "agent-stored-file", Severity: Warning, Group: Feeds,
		Page:    "operations/disaster-recovery#repair-an-agents-damaged-files",
		Meaning: "One of an agent's stored files is damaged, or cannot be read or copied",
		Remedy: "check the agent's disk or Secrets, and what else writes to them; the message says what is " +
			"affected",
	})
	ClusterLost = declare(Kind{
		Code: "cluster-lost", Severity: Error, Group: Feeds, Page: "operations/troubleshooting#a-region-is-down",
		Meaning: "A cluster's agent is silent, and its gateways are unreachable",
		Remedy: "check the cluster's machines and network. Requests fail over to other clusters that run the " +
			"service, if policies allow it. If the cluster is permanently gone, run 'hanse leave NAME'",
		Installed: "check the cluster and its network. Requests fail over if policies allow it. If it was rebuilt " +
			"or its addresses have changed, run 'hanse install'; if it is gone for good, run 'hanse install --lost " +
			"CLUSTER'",
	})
	FeedSilent = declare(Kind{
		Code: "feed-silent", Severity: Warning, Group: Feeds, Page: "concepts/architecture",
		Meaning: "A cluster's agent has stopped confirming what it published",
		Remedy: "check that its agent is running and can reach a node. The cluster's last known state stays in " +
			"effect",
		Installed: "run 'hanse install', which tells the agent where the nodes are, and says why a pod does not " +
			"start. The cluster's last known state stays in effect",
	})
	FeedStale = declare(Kind{
		Code: "feed-stale", Severity: Error, Group: Feeds, Page: "concepts/architecture",
		Meaning: "A cluster's agent has been silent for so long that other clusters are preferred",
		Remedy: "check that its agent is running and can reach a node. Until then, requests prefer clusters " +
			"with fresh data",
		Installed: "run 'hanse install', which tells the agent where the nodes are, and says why a pod does not " +
			"start. Until then, requests prefer clusters with fresh data",
	})
	FeedStuck = declare(Kind{
		Code: "feed-stuck", Severity: Warning, Group: Feeds, Page: "concepts/architecture",
		Meaning: "One node has older data of a cluster than the others",
		Remedy: "check the network between this node's gRPC port and the other nodes: agents connected to this " +
			"node use outdated data",
	})
	IdentityDenied = declare(Kind{
		Code: "identity-denied", Severity: Error, Group: Feeds, Page: "concepts/security",
		Reported: true,
		Meaning:  "A cluster publishes an identity that it may not claim",
		Remedy: "a cluster can only claim identities in its own trust domain and the service's namespace: find " +
			"out who publishes this record",
	})
	MassRemovalHeld = declare(Kind{
		Code: "mass-removal-held", Severity: Warning, Group: Feeds, Page: "reference/changes#mass-removals",
		Meaning: "Many services of a cluster vanished at once, and stay in effect for a while",
		Remedy: "if the removal is intended, run 'hanse agent confirm-removals' in the cluster that removed the " +
			"services; otherwise fix its service registry now",
		InKubernetes: "if the removal is intended, run 'hanse agent confirm-removals' for the cluster that removed " +
			"the services (in Kubernetes, with --kube-context); otherwise restore them now",
	})
	NeverJoined = declare(Kind{
		Code: "never-joined", Severity: Warning, Group: Feeds, Page: "operations/install",
		Meaning: "A cluster has a join token, but has not joined",
		Remedy: "check that its agent is running, and read its log; on Kubernetes: 'kubectl --namespace " +
			"hanse-system get pods'. If the cluster is no longer expected, run 'hanse token revoke ID'",
	})
	NeverPublished = declare(Kind{
		Code: "never-published", Severity: Warning, Group: Feeds, Page: "operations/troubleshooting",
		Meaning: "A cluster has joined, but its agent has published nothing",
		Remedy: "check that its agent is running and that 'hanse agent status' shows it connected. After a " +
			"restore on new nodes, the agent may need their address (--server)",
		Installed: "run 'hanse install', which tells the agent where the nodes are, and says why a pod does not " +
			"start",
	})
	RecordRefused = declare(Kind{
		Code: "record-refused", Severity: Error, Group: Feeds, Page: "reference/limits#policy-quotas",
		Reported: true,
		Meaning:  "Nodes or importers do not accept a record that a cluster publishes",
		Remedy: "fix the reported problem in the cluster that publishes the record; the record is ignored until " +
			"then",
	})
	RegionLost = declare(Kind{
		Code: "region-lost", Severity: Error, Group: Feeds, Page: "operations/troubleshooting#a-region-is-down",
		Meaning: "All clusters of a region are silent and unreachable",
		Remedy: "check the region's power, network and cloud provider. Requests fail over to other regions that " +
			"run the service, if policies allow it; 'hanse status' lists the services that cannot",
		Installed: "check the region's power, network and cloud provider. Requests fail over to other regions that " +
			"run the service, if policies allow it; 'hanse status' lists the services that cannot. After rebuilding " +
			"a cluster, run 'hanse install'",
	})
	RemovalUndone = declare(Kind{
		Code: "removal-undone", Severity: Error, Group: Feeds, Page: "operations/backup-and-restore",
		Meaning: "A restore has brought back a cluster that was removed",
		Remedy: "remove the cluster again with 'hanse leave NAME'; to keep it, remove it and rejoin it with a " +
			"new token",
	})
	SlowedDown = declare(Kind{
		Code: "slowed-down", Severity: Warning, Group: Feeds, Page: "reference/limits#policy-quotas",
		Meaning: "A cluster publishes changes faster than nodes accept them",
		Remedy: "find what changes so often in the cluster, such as a flapping health check or a service " +
			"registry that is repeatedly rewritten",
	})
	StateOlder = declare(Kind{
		Code: "state-older", Severity: Error, Group: Feeds, Page: "operations/disaster-recovery",
		Reported: true,
		Meaning:  "An agent's node has an older state than the agent, which does not follow it",
		Remedy: "start a majority of the nodes; if a node's directory was restored from a copy, stop it and run " +
			"'hanse server recover --from-copy'",
		Installed: "run 'hanse install'; if a majority of the voters is lost for good, run 'hanse recover'",
	})
	TwoPublishers = declare(Kind{
		Code: "two-publishers", Severity: Error, Group: Feeds, Page: "operations/production#add-a-standby-agent",
		Meaning: "Two agents publish as the same cluster",
		Remedy: "two agents run on copies of one data directory: stop one ('hanse agent status' shows which " +
			"instance a machine runs)",
	})
)

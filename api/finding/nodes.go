package finding

// The findings about the nodes.
var (
	GossipBlocked = declare(Kind{
		Code: "gossip-blocked", Severity: Error, Group: Nodes,
		Page:    "operations/maintenance#add-and-remove-federation-nodes",
		Meaning: "Running nodes cannot reach each other by gossip",
		Remedy: "let all nodes reach the gossip addresses in 'hanse node list -o wide' (TCP, and UDP if that " +
			"port is separate)",
		Installed: "let all clusters reach the node's load balancer, or run 'hanse install', which repairs lost " +
			"volumes and changed addresses",
	})
	LeaderDisputed = declare(Kind{
		Code: "leader-disputed", Severity: Warning, Group: Nodes,
		Page:    "operations/maintenance#add-and-remove-federation-nodes",
		Meaning: "The nodes name different leaders",
		Remedy:  "check again in a few seconds; if it persists, check the network between the nodes' Raft ports",
	})
	NoLeader = declare(Kind{
		Code: "no-leader", Severity: Error, Group: Nodes, Page: "operations/troubleshooting#there-is-no-leader",
		Meaning: "The nodes have no leader, so nothing can be changed",
		Remedy: "start the stopped nodes until a majority of voters is up; traffic continues meanwhile, but " +
			"writes fail; if the majority is permanently lost, use 'hanse server recover'",
		Installed: "run 'hanse install', which repairs lost volumes and changed addresses; traffic continues " +
			"meanwhile, but writes fail; if a majority of the voters is lost for good, run 'hanse recover'",
	})
	NodeBehind = declare(Kind{
		Code: "node-behind", Severity: Warning, Group: Nodes,
		Page:    "operations/maintenance#add-and-remove-federation-nodes",
		Meaning: "A node's copy of the state lags behind the leader's",
		Remedy:  "check the node's log and disk, and the network between its Raft port and the leader's",
	})
	NodeCutOff = declare(Kind{
		Code: "node-cut-off", Severity: Error, Group: Nodes,
		Page:    "operations/maintenance#add-and-remove-federation-nodes",
		Meaning: "A node is running, but the leader cannot reach it",
		Remedy: "check the network from the leader to the node's Raft address, the node's clock (certificate " +
			"validity depends on it) and its log; after a minute without a leader, it serves only status and " +
			"findings",
		Installed: "let all clusters reach the node's load balancer, or run 'hanse install', which repairs lost " +
			"volumes and changed addresses",
	})
	NodeDead = declare(Kind{
		Code: "node-dead", Severity: Error, Group: Nodes,
		Page:    "operations/maintenance#add-and-remove-federation-nodes",
		Meaning: "A node does not respond to the others",
		Remedy: "start the node, or check the network to its gossip address (TCP, and UDP if that port is " +
			"separate); if it is permanently gone, run 'hanse node remove NAME'",
		Installed: "run 'hanse install', which repairs lost volumes and changed addresses, and says why a pod does " +
			"not start; if the cluster is gone for good, run 'hanse install --lost CLUSTER'",
	})
	NodeDiskSlow = declare(Kind{
		Code: "node-disk-slow", Severity: Warning, Group: Nodes,
		Page:     "operations/observability#problems-and-control-loops",
		Reported: true,
		Meaning:  "Writes to a node's Raft log are repeatedly slow",
		Remedy: "move the node's --data-dir to a faster disk, or stop other writers to that disk: slow writes " +
			"delay changes, and can cause elections",
	})
	NodeTrouble = declare(Kind{
		Code: "node-trouble", Severity: Warning, Group: Nodes,
		Page:     "operations/observability#problems-and-control-loops",
		Reported: true,
		Meaning:  "A node's background work fails, such as its backups",
		Remedy:   "fix the reported problem on the node",
	})
	QuorumAtRisk = declare(Kind{
		Code: "quorum-at-risk", Severity: Error, Group: Nodes,
		Page:    "operations/maintenance#add-and-remove-federation-nodes",
		Meaning: "So many voters are down that the next failure would end the majority",
		Remedy:  "start the stopped voters now: if one more fails, the federation loses quorum",
		Installed: "run 'hanse install', which repairs lost volumes and changed addresses: if one more voter " +
			"fails, the federation loses quorum",
	})
	SnapshotNotCopied = declare(Kind{
		Code: "snapshot-not-copied", Severity: Warning, Group: Nodes, Page: "operations/backup-and-restore",
		Meaning: "No recent snapshot has left the nodes' own disks",
		Remedy: "run 'hanse snapshot save FILE' regularly, and keep the file on another machine; or put a " +
			"node's --backup-dir on another machine's disk (in Kubernetes, the chart value " +
			"server.snapshots.claimName)",
	})
	SnapshotOld = declare(Kind{
		Code: "snapshot-old", Severity: Warning, Group: Nodes, Page: "operations/backup-and-restore",
		Reported: true,
		Meaning:  "A node's last scheduled snapshot is older than two intervals",
		Remedy: "run 'hanse snapshot save' now, and check the volume of the node's --backup-dir (in Kubernetes, " +
			"the chart values under server.snapshots)",
	})
)

// The findings about clocks.
var (
	ClockSkew = declare(Kind{
		Code: "clock-skew", Severity: Warning, Group: Clocks, Page: "operations/production#clocks",
		Meaning: "The clock of a node or an agent differs from the others",
		Remedy: "synchronize the clock (NTP, chrony): single sign-on tokens are rejected above one minute of " +
			"skew, agents cannot join above five minutes, and requests fail above a few hours",
	})
	OwnClockSkew = declare(Kind{
		Code: "own-clock-skew", Severity: Warning, Group: Clocks, Page: "operations/production#clocks",
		Meaning: "The clock of the machine that runs the command differs from the nodes'",
		Remedy:  "synchronize this machine's clock; the expiry times in this report use the nodes' clocks",
	})
)

// The findings about releases.
var (
	ProtocolGap = declare(Kind{
		Code: "protocol-gap", Severity: Error, Group: Versions, Page: "operations/upgrading",
		Meaning: "A process is more than one release behind, and is rejected",
		Remedy:  "upgrade it one release at a time; 'hanse upgrade status' lists the releases",
	})
	UpgradeOpen = declare(Kind{
		Code: "upgrade-open", Severity: Info, Group: Versions, Page: "operations/upgrading",
		Meaning: "An upgrade is not committed, so the new release's features are unavailable",
		Remedy: "when you are satisfied with the new release, run 'hanse upgrade commit'; until then you can " +
			"roll back to the previous release",
	})
	VersionDiffers = declare(Kind{
		Code: "version-differs", Severity: Info, Group: Versions, Page: "operations/upgrading",
		Meaning: "Nodes, agents or proxies run different releases",
		Remedy:  "finish the upgrade: nodes first, then agents",
	})
)

// The findings about what could not be checked.
var (
	NotLookedAt = declare(Kind{
		Code: "not-looked-at", Severity: Warning, Group: Unseen, Page: "operations/troubleshooting",
		Meaning: "Something could not be checked, and may hide an error",
		Remedy:  "fix the reported problem, or use a credential with read access, then run the check again",
	})
)

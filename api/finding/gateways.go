package finding

// The findings about gateways and ingresses.
var (
	ClusterDrained = declare(Kind{
		Code: "cluster-drained", Severity: Info, Group: Gateways, Page: "operations/maintenance",
		Meaning: "A cluster has been drained",
		Remedy:  "after maintenance, run 'hanse cluster undrain'",
	})
	ClusterIsolated = declare(Kind{
		Code: "cluster-isolated", Severity: Error, Group: Gateways, Page: "operations/troubleshooting",
		Meaning: "A cluster reaches no other cluster's gateways",
		Remedy: "check the cluster's outbound connectivity, such as its firewall and internet route. Its own " +
			"gateways may still be reachable",
	})
	GatewayDraining = declare(Kind{
		Code: "gateway-draining", Severity: Warning, Group: Gateways, Page: "operations/maintenance",
		Meaning: "A gateway is drained or not ready",
		Remedy: "if the gateway was drained, run 'hanse proxy undrain' on its host; otherwise check why its " +
			"Envoy is not ready",
	})
	GatewayMissing = declare(Kind{
		Code: "gateway-missing", Severity: Error, Group: Gateways, Page: "operations/troubleshooting",
		Meaning: "A cluster exports services, but has no gateway",
		Remedy: "if the gateway was lost, restart its proxy ('hanse check --only workload-lost' shows which); " +
			"if the cluster never had one, start one with 'hanse proxy --gateway' (see its --help)",
		InKubernetes: "check the pods of hanse-gateway with 'kubectl --namespace hanse-system get pods', or set the " +
			"chart value gateway.enabled",
	})
	GatewayNotPublished = declare(Kind{
		Code: "gateway-not-published", Severity: Error, Group: Gateways, Page: "guides/relays",
		Reported: true,
		Meaning:  "Other clusters are not told of a gateway",
		Remedy:   "fix the reported problem in the gateway's flags, or at its relay",
	})
	GatewayUnreachable = declare(Kind{
		Code: "gateway-unreachable", Severity: Warning, Group: Gateways, Page: "operations/troubleshooting",
		Meaning: "Other clusters cannot reach a gateway. An error if they reach none of its cluster",
		Remedy: "check that the gateway is running, then test its address from the agent hosts of the listed " +
			"clusters: look for a firewall or a wrong advertised address",
	})
	GlobalName = declare(Kind{
		Code: "global-name", Severity: Warning, Group: Gateways, Page: "guides/global-names",
		Reported: true,
		Meaning:  "A GlobalName lists a cluster whose ingress cannot be in the answer",
		Remedy: "fix the cluster's ingress, or remove the cluster from the GlobalName; 'hanse resolve' shows " +
			"the present answer",
	})
	IngressMissing = declare(Kind{
		Code: "ingress-missing", Severity: Warning, Group: Gateways, Page: "guides/ingress",
		Meaning: "A route is attached to a Gateway that no proxy serves",
		Remedy:  "start a proxy with 'hanse proxy --ingress NAMESPACE/NAME', or correct the route's parentRefs",
	})
	NoGatewayInRotation = declare(Kind{
		Code: "no-gateway-in-rotation", Severity: Error, Group: Gateways, Page: "operations/maintenance",
		Meaning:      "All gateways of a cluster are drained or not ready",
		Remedy:       "undrain a gateway ('hanse proxy undrain'), or start another",
		InKubernetes: "check the pods of hanse-gateway with 'kubectl --namespace hanse-system get pods'",
	})
	PathDegraded = declare(Kind{
		Code: "path-degraded", Severity: Warning, Group: Gateways, Page: "guides/failover#gateway-probes",
		Reported: true,
		Meaning:  "The path between two clusters has become much slower, or loses packets",
		Remedy:   "check the network between the two clusters; requests use other clusters where possible",
	})
)

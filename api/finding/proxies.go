package finding

import "time"

// The findings about proxies and their workloads.
var (
	AgentIsolated = declare(Kind{
		Code: "agent-isolated", Severity: Warning, Group: Proxies, Page: "reference/sidecars#disconnected-proxies",
		Reported: true,
		Meaning:  "Proxies may be unable to reach their agent, which keeps their workloads registered",
		Remedy: "check the network to the agent, and each proxy's --agent if it has moved; remove a machine " +
			"that is permanently gone with 'hanse workload revoke CLUSTER/NAME'",
	})
	CallerDenied = declare(Kind{
		Code: "caller-denied", Severity: Error, Group: Proxies, Page: "guides/service-discovery",
		Meaning: "A workload depends on a service that it may not import or call",
		Remedy: "add the client's cluster to the export rule's importers (spec.to), or the client to the " +
			"ExternalService's allowed clients (spec.from); or remove the upstream from the workload",
	})
	ConfigOmitted = declare(Kind{
		Code: "config-omitted", Severity: Error, Group: Proxies, Page: "reference/changes#rejected-configuration",
		Reported: true, Grace: 15 * time.Second,
		Meaning: "Envoy's configuration lacks something that a proxy has declared",
		Remedy: "fix the reported problem: until then, requests that need this part of Envoy's configuration " +
			"fail",
	})
	ConfigUndecodable = declare(Kind{
		Code: "config-undecodable", Severity: Warning, Group: Proxies, Page: "operations/upgrading",
		Reported: true,
		Meaning:  "A proxy cannot decode a resource from its agent",
		Remedy:   "upgrade the proxy to the release of its agent; if they are the same, report a bug",
	})
	ConnectMasked = declare(Kind{
		Code: "connect-masked", Severity: Info, Group: Proxies, Page: "reference/sidecars",
		Reported: true,
		Meaning:  "Sidecars have accepted connections to servers outside the mesh that are down",
		Remedy: "if the application tries its next host only after a failed connect(), as psql does, add the " +
			"address or port to the pod's annotation hanse.dev/capture-exclude",
	})
	EnrolmentRefused = declare(Kind{
		Code: "enrolment-refused", Severity: Warning, Group: Proxies, Page: "guides/machine-enrolment",
		Reported: true,
		Meaning:  "Machines cannot enrol or renew by an EnrolmentRule",
		Remedy:   "fix the EnrolmentRule, or the machine's token or certificate; proxies retry by themselves",
	})
	EnvoyOutdated = declare(Kind{
		Code: "envoy-outdated", Severity: Info, Group: Proxies, Page: "operations/upgrading",
		Meaning: "An Envoy was started by an older release, and lacks newer settings",
		Remedy: "upgrade the proxy if it is older than the agent, then restart it when traffic is low: on " +
			"SIGTERM, requests in flight finish first",
	})
	EnvoyRestarting = declare(Kind{
		Code: "envoy-restarting", Severity: Warning, Group: Proxies,
		Page:     "operations/observability#problems-and-control-loops",
		Reported: true,
		Meaning:  "A proxy's Envoy keeps exiting, or cannot be started again",
		Remedy: "read envoy/envoy.log in the proxy's --data-dir; 'killed' or exit status 137 usually means that " +
			"the memory limit is too low. Each exit closes all connections",
	})
	FailoverDenied = declare(Kind{
		Code: "failover-denied", Severity: Warning, Group: Proxies,
		Page:     "guides/sidecar-injection#hardened-namespaces",
		Reported: true,
		Meaning:  "NetworkPolicies deny connections that a failover would need",
		Remedy: "set the chart value networkPolicy.enabled and list the namespace in networkPolicy.namespaces, " +
			"or allow the reported connections in your own NetworkPolicies",
	})
	IsolationBypassed = declare(Kind{
		Code: "isolation-bypassed", Severity: Warning, Group: Proxies,
		Page:     "reference/network-flows#networkpolicies-at-egress-gateways",
		Reported: true,
		Meaning:  "A gateway carries connections within a cluster that its NetworkPolicies may not allow",
		Remedy: "inject sidecars into the Service's pods, or allow only the intended clients with an " +
			"AuthorizationPolicy",
	})
	LabelInvalid = declare(Kind{
		Code: "label-invalid", Severity: Error, Group: Proxies, Page: "reference/sidecars",
		Reported: true,
		Meaning:  "A label or annotation of Hanse has an unknown value",
		Remedy: "correct the value with 'kubectl label --overwrite' or 'kubectl annotate --overwrite', and in " +
			"the manifest",
	})
	LabelUnknown = declare(Kind{
		Code: "label-unknown", Severity: Warning, Group: Proxies, Page: "reference/sidecars",
		Reported: true,
		Meaning:  "The key of a label or annotation has Hanse's prefix, but no meaning",
		Remedy:   "correct or remove the key in the manifest: it has no effect",
	})
	MarkLost = declare(Kind{
		Code: "mark-lost", Severity: Warning, Group: Proxies, Page: "reference/sidecars",
		Reported: true,
		Meaning:  "A cluster's network rewrites the TTL that marks mTLS to sidecars",
		Remedy: "set the chart value 'inbound: dedicated', and allow port 7721 in NetworkPolicies that list " +
			"ports",
	})
	Nack = declare(Kind{
		Code: "nack", Severity: Error, Group: Proxies, Page: "reference/changes#rejected-configuration",
		Meaning: "An Envoy has rejected its configuration",
		Remedy: "fix the reported problem, usually a port that is already in use; Envoy keeps the last " +
			"configuration that it accepted",
	})
	PlainClients = declare(Kind{
		Code: "plain-clients", Severity: Info, Group: Proxies, Page: "guides/authorization#require-mtls",
		Reported: true,
		Meaning:  "Clients without a sidecar connect to pods with one, which strict mode would prevent",
		Remedy: "before you set hanse.dev/mesh=strict, give the clients a sidecar, or list the ports in the " +
			"pods' annotation hanse.dev/plain-ports",
	})
	PortOpaque = declare(Kind{
		Code: "port-opaque", Severity: Info, Group: Proxies, Page: "reference/sidecars",
		Reported: true,
		Meaning:  "A Service port of pods with sidecars declares no protocol",
		Remedy: "set the port's appProtocol to http, grpc or tcp, or annotate the Service or its namespace with " +
			"hanse.dev/detect-protocols=true",
	})
	PortOpen = declare(Kind{
		Code: "port-open", Severity: Error, Group: Proxies,
		Page:     "guides/authorization#where-policies-are-enforced",
		Reported: true,
		Meaning:  "Other machines can connect to an application past the proxy that enforces its policies",
		Remedy: "make the application listen only on loopback, or start its proxy with --capture, which closes " +
			"the port to other machines while a policy restricts it",
	})
	ProxyAway = declare(Kind{
		Code: "proxy-away", Severity: Warning, Group: Proxies, Page: "reference/sidecars#disconnected-proxies",
		Meaning: "A proxy is not connected to its agent",
		Remedy: "check that the proxy is running and can reach its agent, and read its log. If its Envoy is " +
			"still running, traffic continues",
	})
	ProxyDraining = declare(Kind{
		Code: "proxy-draining", Severity: Info, Group: Proxies, Page: "operations/maintenance",
		Meaning: "A proxy has been drained",
		Remedy:  "after maintenance, run 'hanse proxy undrain' on the proxy's host",
	})
	ProxyTrouble = declare(Kind{
		Code: "proxy-trouble", Severity: Warning, Group: Proxies, Page: "operations/troubleshooting",
		Reported: true,
		Meaning:  "A proxy has trouble with its machine, or is not registered",
		Remedy:   "fix the reported problem on the proxy's host; the proxy keeps working as far as it can",
	})
	ProxyUnready = declare(Kind{
		Code: "proxy-unready", Severity: Warning, Group: Proxies, Page: "operations/troubleshooting",
		Meaning: "A workload is not ready",
		Remedy: "unless the reason is an application error, the proxy's /readyz (port 7720) and its log show " +
			"what is missing; 'hanse get workload CLUSTER/NAME -o yaml' shows the workload's full state",
	})
	RequestsRefused = declare(Kind{
		Code: "requests-refused", Severity: Warning, Group: Proxies, Page: "guides/failover#partial-outages",
		Reported: true,
		Meaning:  "A proxy sends requests elsewhere, because its application fails or hangs",
		Remedy: "no request to the application succeeds: read its log, and fix it or add capacity. Requests " +
			"return when it recovers; 'shift: false' in a FailoverPolicy turns the refusals off",
	})
	SidecarBlocked = declare(Kind{
		Code: "sidecar-blocked", Severity: Error, Group: Proxies,
		Page:    "reference/network-flows#network-flows-in-kubernetes",
		Meaning: "NetworkPolicies block connections that sidecars need",
		Remedy: "add the reported port to the NetworkPolicies; the chart value networkPolicy.namespaces allows " +
			"a namespace to reach the agent",
	})
	SidecarMissing = declare(Kind{
		Code: "sidecar-missing", Severity: Warning, Group: Proxies, Page: "guides/sidecar-injection",
		Reported: true,
		Meaning:  "Pods of a labelled namespace have no sidecar",
		Remedy: "replace the pods, for example with 'kubectl rollout restart'; label those that are to have no " +
			"sidecar hanse.dev/mesh=disabled",
	})
	SidecarOutdated = declare(Kind{
		Code: "sidecar-outdated", Severity: Info, Group: Proxies, Page: "operations/upgrading",
		Reported: true,
		Meaning:  "Pods have a sidecar of another release than the agent",
		Remedy:   "replace the pods, for example with 'kubectl rollout restart'",
	})
	SocketLB = declare(Kind{
		Code: "socket-lb", Severity: Warning, Group: Proxies,
		Page:     "guides/sidecar-injection#socket-load-balancing",
		Reported: true,
		Meaning: "A cluster's network replaces the addresses of Services in connect(), which hides them from " +
			"sidecars",
		Remedy: "exempt pods from socket load balancing (Cilium: socketLB.hostNamespaceOnly=true; Calico: " +
			"bpfConnectTimeLoadBalancing: Disabled), then restart the reported pods",
	})
	StrictRejected = declare(Kind{
		Code: "strict-rejected", Severity: Warning, Group: Proxies, Page: "guides/authorization#require-mtls",
		Reported: true,
		Meaning:  "Pods in strict mode close connections in plain text",
		Remedy: "if the clients are legitimate, give them a sidecar, or list the ports in the pods' annotation " +
			"hanse.dev/plain-ports",
	})
	UpstreamUnknown = declare(Kind{
		Code: "upstream-unknown", Severity: Warning, Group: Proxies, Page: "guides/service-discovery",
		Reported: true,
		Meaning: "A workload depends on a service that its cluster does not know. An error while requests to it " +
			"fail",
		Remedy: "start the service's workloads; if it never had any, register and export it, or fix the service " +
			"name in the workload's --upstream",
	})
	UpstreamWrong = declare(Kind{
		Code: "upstream-wrong", Severity: Error, Group: Proxies, Page: "get-started/vms",
		Reported: true,
		Meaning:  "An upstream names a port that the service does not have, or binds one that cannot be used",
		Remedy:   "fix the reported problem in the workload's --upstream",
	})
	WorkloadLost = declare(Kind{
		Code: "workload-lost", Severity: Warning, Group: Proxies, Page: "reference/sidecars#disconnected-proxies",
		Reported: true,
		Meaning:  "A proxy ended without withdrawing its workload, and has not come back",
		Remedy: "check the workload's host and restart its proxy. If it is permanently gone, run 'hanse " +
			"workload deregister CLUSTER/NAME'",
	})
	WrongProtocol = declare(Kind{
		Code: "wrong-protocol", Severity: Warning, Group: Proxies, Page: "reference/sidecars",
		Reported: true,
		Meaning:  "Clients send another protocol to a port that is declared as HTTP",
		Remedy: "if the port carries TLS or another protocol, set 'appProtocol: tcp' on the Service port; " +
			"otherwise correct the client",
	})
)

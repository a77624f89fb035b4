package plan

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/diagnose"
)

// Fault is the reason why a check has not passed.
type Fault struct {
	cause   *cause
	Message string
}

// cause is a kind of fault, with its remedies.
type cause struct {
	code    string
	outcome Outcome
	// pattern recognizes it in the message of another program.
	pattern *regexp.Regexp
	remedy  string
	// on has the remedies that replace the general one on a platform: that of the client's cluster, or with atServer that of the server's.
	on       map[Platform]string
	atServer bool
}

const chartValue = "set the chart value "

var (
	noAccess = &cause{code: "no-access", outcome: Untested, pattern: regexp.MustCompile(`User "[^"]*" cannot `),
		remedy: "use a kubeconfig that may create namespaces, Jobs, Services and NetworkPolicies, and use pods/exec, pods/log and pods/proxy; 'kubectl exec' must work"}
	imageOutdated = &cause{code: "image-outdated", outcome: Untested, pattern: regexp.MustCompile(`unknown command "` + Command),
		remedy: "upgrade the cluster to the release of this command"}
	unschedulable = &cause{code: "unschedulable", outcome: Untested, pattern: regexp.MustCompile(`^Unschedulable|exceeded quota`),
		remedy: "make a node of the pool schedulable, with room for a small pod, also in the namespace's quota; Hanse's own pods follow the chart values nodeSelector and tolerations"}
	podDenied = &cause{code: "pod-denied", outcome: Untested,
		remedy: "exempt the test's namespace from the admission policy or LimitRange; its pods have the labels and annotations of the chart values under agent"}
	podLost         = &cause{code: "pod-lost", outcome: Untested, remedy: "run the command again"}
	unobservable    = &cause{code: "unobservable", outcome: Untested, remedy: "the container runtime hides this; after the installation, 'hanse test' shows whether sidecars work"}
	notExempt       = &cause{code: "not-exempt", outcome: Untested, remedy: "exempt the namespace hanse-capture from that policy; after the installation, 'hanse test' shows whether sidecars work"}
	namespaceClosed = &cause{code: "namespace-closed", outcome: Untested, remedy: "run 'hanse test --namespace NAME' with a namespace that the clusters may export and import"}
	policyDenied    = &cause{code: "policy-denied", outcome: Untested, pattern: regexp.MustCompile(`^status 40[13]\b`),
		remedy: "exempt the test's namespace from Deny and Custom policies that target all namespaces"}

	imageArchitecture = &cause{code: "image-architecture", outcome: Failed, pattern: regexp.MustCompile(`exec format error|no match for platform|no matching manifest|no image found in`),
		remedy: "use an image for the architectures of all node pools; 'make push' builds one for amd64 and arm64"}
	imagePull = &cause{code: "image-pull", outcome: Failed, pattern: regexp.MustCompile(`^(ErrImage|ImagePullBackOff|InvalidImageName|RegistryUnavailable)`),
		remedy: "check the image's name; for a private registry, create a Secret in hanse-system and " + chartValue + "imagePullSecrets",
		on:     map[Platform]string{Kind: "push the image to a registry that the nodes reach, or run 'kind load image-archive'"}}
	webhookUnreachable = &cause{code: "webhook-unreachable", outcome: Failed, pattern: regexp.MustCompile(`failed calling webhook "[^"]*hanse\.dev`),
		remedy: "allow the API server to reach pods on the port of the chart value injection.port, and check that the agents run",
		on: map[Platform]string{
			GKE: "the firewall of a private cluster admits only 443 and 10250: " + chartValue + "injection.port to 10250, or add a rule for the control plane's range",
			EKS: "allow the port of the chart value injection.port from the cluster's security group " +
				"in that of the nodes; 10250 usually is allowed. With an overlay network, " +
				chartValue + "agent.hostNetwork to true",
		}}
	captureForbidden = &cause{code: "capture-forbidden", outcome: Failed,
		pattern: regexp.MustCompile(`NET_ADMIN|SYS_ADMIN|hostPID|PodSecurity|Pod Security|security context constraint|operation not permitted`),
		remedy:  "exempt Hanse from the policy, or " + chartValue + "injection.capture to auto (for namespaces with a Pod Security level) or node; to do without sidecars, set injection.enabled to false",
		on: map[Platform]string{
			GKE:       "on Autopilot, run 'gcloud container clusters update --workload-policies=allow-net-admin', and keep the chart value injection.capture at init",
			OpenShift: chartValue + "injection.capture to node, and grant the SCC privileged to the service account capture in hanse-capture",
		}}
	kernelModule = &cause{code: "kernel-module", outcome: Failed, pattern: regexp.MustCompile(`kernel lacks|nftables table`),
		remedy: "load the module on the pool's nodes, or use a node image whose kernel has nftables with NAT",
		on:     map[Platform]string{Kind: "load the module on the host", K3s: "load the module on the hosts"}}
	socketLB = &cause{code: "socket-lb", outcome: Failed, pattern: regexp.MustCompile(`socket load balancing`),
		remedy: "exempt pods (Cilium: socketLB.hostNamespaceOnly=true; Calico: bpfConnectTimeLoadBalancing: Disabled), or accept the loss of routes and failover for " +
			"ordinary names with the chart value injection.allowSocketLB"}
	markLost = &cause{code: "mark-lost", outcome: Failed, pattern: regexp.MustCompile(`IP TTL`),
		remedy: chartValue + "inbound to dedicated, and allow port 7721 in NetworkPolicies that list ports"}
	mtu = &cause{code: "mtu", outcome: Failed, pattern: regexp.MustCompile(`MTU black hole`),
		remedy: `the path drops large packets: allow ICMP "fragmentation needed", clamp the TCP MSS at the tunnel, or lower the MTU of the pod network`}
	clustersetDNS = &cause{code: "clusterset-dns", outcome: Failed, pattern: regexp.MustCompile(`lookup \S+\.clusterset\.local`),
		remedy: "have the cluster's DNS forward clusterset.local to the Service hanse-dns in hanse-system",
		on: map[Platform]string{
			EKS: "have CoreDNS forward clusterset.local to the Service hanse-dns in hanse-system; in Auto Mode, where CoreDNS runs on each node and " +
				"ignores the ConfigMap, see docs/operations/platforms.md",
			GKE: "have kube-dns forward clusterset.local to the Service hanse-dns in hanse-system; Cloud DNS needs a forwarding zone: see docs/operations/platforms.md",
			AKS: "run 'kubectl --namespace kube-system rollout restart deployment coredns', which loads the rule in the ConfigMap coredns-custom",
		}}

	notInjected = &cause{code: "not-injected", outcome: Failed, remedy: "check the MutatingWebhookConfiguration hanse-webhook; the webhook ignores kube-system and Hanse's namespaces"}
	podFailed   = &cause{code: "pod-failed", outcome: Failed, remedy: "fix the reported cause; for slow image pulls, pass a longer --wait"}
	noBalancer  = &cause{code: "balancer-pending", outcome: Failed,
		remedy: "install a load balancer implementation, such as MetalLB, or check its quota and the chart values under gateway.service",
		on: map[Platform]string{
			Kind: "run cloud-provider-kind on the host",
			K3s:  "ServiceLB needs a free host port, and Traefik holds 443: see docs/operations/platforms.md",
			EKS:  "check the log of the AWS Load Balancer Controller, and that the subnets have the tag kubernetes.io/role/elb",
		}}
	gatewayUnreachable = &cause{code: "gateway-unreachable", outcome: Failed, atServer: true,
		remedy: "open the load balancer's port to the other clusters, and allow their outbound connections. For a cluster behind NAT or an HTTP proxy, " +
			"see docs/guides/relays.md",
		on: map[Platform]string{EKS: "AWS load balancers are internal by default: annotate gateway.service and server.loadBalancer in the chart values with " +
			"service.beta.kubernetes.io/aws-load-balancer-scheme: internet-facing, and check the security groups and the other cluster's outbound rules"}}
	nodeUnreachable = &cause{code: "node-unreachable", outcome: Failed,
		remedy: "allow outbound connections to the federation nodes' advertised addresses; this check does not use an HTTP proxy"}
	bypassed      = &cause{code: "mesh-bypassed", outcome: Failed, remedy: "requests bypass a proxy, or it lacks its configuration: run 'hanse check'"}
	wrongServer   = &cause{code: "wrong-server", outcome: Failed, remedy: "run 'hanse check', and look for clusters that are drained or lost"}
	requestFailed = &cause{code: "request-failed", outcome: Failed, remedy: "run 'hanse check', and look for firewalls and network policies between the two pods"}

	// causes has those with a pattern in the order in which they are tried.
	causes = []*cause{
		noAccess, imageOutdated, unschedulable, podDenied, podLost, unobservable, notExempt, namespaceClosed, policyDenied,
		imageArchitecture, imagePull, webhookUnreachable, captureForbidden, kernelModule, socketLB, markLost, mtu, clustersetDNS,
		notInjected, podFailed, noBalancer, gatewayUnreachable, nodeUnreachable, bypassed, wrongServer, requestFailed,
	}
)

// Causes returns the code, the outcome and the general remedy of all causes.
func Causes() (all []Result) {
	for _, c := range causes {
		all = append(all, Result{Code: c.code, Outcome: c.outcome, Remedy: c.remedy})
	}
	return all
}

func (c *cause) remedyOn(p Platform) string {
	if special, ok := c.on[p]; ok {
		return special
	}
	return c.remedy
}

// faultOf recognizes the cause in another program's message.
func faultOf(message string, otherwise *cause) *Fault {
	if at := slices.IndexFunc(causes, func(c *cause) bool { return c.pattern != nil && c.pattern.MatchString(message) }); at >= 0 {
		return &Fault{causes[at], message}
	}
	return &Fault{otherwise, message}
}

// Recognized reports whether the fault has a specific cause. A pod without one may only be slow.
func (f *Fault) Recognized() bool { return f.cause != podFailed }

// Rejected is the fault of a pod that the API server does not accept.
func Rejected(err error) *Fault { return faultOf(err.Error(), podDenied) }

// Inaccessible is the fault of a pod in which no command can be run.
func Inaccessible(err error) *Fault {
	return &Fault{noAccess, "cannot run a command in the pod: " + err.Error()}
}

// Unreached is the fault of a request to the webhook's port; nil without an error.
func (w Webhook) Unreached(err error) *Fault {
	if err == nil {
		return nil
	}
	return faultOf(fmt.Sprintf("the API server does not reach port %d of pods: %v", w.Port, err), webhookUnreachable)
}

// Pending is the fault of a load balancer without an address. said is the latest warning Event.
func Pending(said string) *Fault {
	return &Fault{noBalancer, strings.TrimSuffix("a LoadBalancer Service got no address: "+said, ": ")}
}

// The findings of 'hanse check' that explain a failed request, most specific first: those of gateways only between clusters.
var (
	gatewayFindings = []diagnose.Code{"gateway-missing", "gateway-not-published", "gateway-unreachable", "cluster-isolated"}
	clusterFindings = []diagnose.Code{"mark-lost", "socket-lb", "sidecar-blocked", "cluster-lost", "feed-stale", "pods-cut-off", "nack"}
)

// Explain adds the federation's findings to the failures whose cause a client cannot see.
func (r *Run) Explain(findings []diagnose.Finding) {
	for _, c := range r.Checks {
		if !slices.Contains([]string{requestFailed.code, bypassed.code, wrongServer.code, podFailed.code}, c.Code) {
			continue
		}
		f, found := c.explanation(findings)
		if !found {
			continue
		}
		known := &cause{code: string(f.Code), outcome: c.Outcome, remedy: f.Remedy}
		if at := slices.IndexFunc(causes, func(c *cause) bool { return c.code == known.code }); at >= 0 {
			known = causes[at]
		}
		text := fmt.Sprintf("%s; 'hanse check' finds: %s %s", c.Message, f.Subject, f.Message)
		if len(f.Evidence) > 0 && !strings.Contains(text, f.Evidence[0]) {
			text += ": " + f.Evidence[0]
		}
		c.Conclude(faultOf(text, known))
	}
}

func (c *Check) explanation(findings []diagnose.Finding) (diagnose.Finding, bool) {
	about := func(f diagnose.Finding, cluster *Cluster) bool {
		return cluster != nil && slices.Contains(f.Clusters, model.ClusterName(cluster.Name))
	}
	codes := clusterFindings
	if c.server != nil && c.server != c.client {
		codes = slices.Concat(gatewayFindings, clusterFindings)
	}
	for _, code := range codes {
		for _, f := range findings {
			concerns := about(f, c.client) || about(f, c.server)
			if strings.HasPrefix(string(code), "gateway-") {
				// Its clusters include the clients of other paths.
				concerns = c.server != nil && slices.Index(strings.Split(f.Subject, "/"), c.server.Name) == 1
			}
			if f.Code == code && concerns {
				return f, true
			}
		}
	}
	return diagnose.Finding{}, false
}

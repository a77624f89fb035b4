package agent

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/dynamic"
	authenticationclient "k8s.io/client-go/kubernetes/typed/authentication/v1"
	coordinationclient "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	mcsclient "sigs.k8s.io/mcs-api/pkg/client/clientset/versioned"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/anchors"
	"github.com/hanse-mesh/hanse/cluster-agent/dns/check"
	"github.com/hanse-mesh/hanse/cluster-agent/gatewayapi"
	"github.com/hanse-mesh/hanse/cluster-agent/global/dnsendpoint"
	"github.com/hanse-mesh/hanse/cluster-agent/mcs/apply"
	"github.com/hanse-mesh/hanse/cluster-agent/mcs/control"
	"github.com/hanse-mesh/hanse/cluster-agent/netpol/survey"
	"github.com/hanse-mesh/hanse/cluster-agent/policies"
	"github.com/hanse-mesh/hanse/cluster-agent/source/kube"
	"github.com/hanse-mesh/hanse/cluster-agent/standby"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/kubeclient"
	"github.com/hanse-mesh/hanse/internal/process"
)

// The agent's rate limit at the Kubernetes API server. Writes of imports have a limit of their own, half of this one, so that other requests, such as
// the renewal of the Lease, never wait for thousands of them.
const (
	kubeQPS   = 2 * apply.WritesPerSecond
	kubeBurst = 2 * kubeQPS
)

// defaultGatewayPort is the gateways' port if --gateway-address has none.
const defaultGatewayPort = 15443

// The values of --inbound.
const inboundMarked, inboundDedicated = "marked", "dedicated"

// kubeOptions holds the flags of an agent in a Kubernetes cluster.
type kubeOptions struct {
	enabled    bool
	kubeconfig string
	gateways   []string
	// egress are the namespaces with egress gateways of their own.
	egress    []string
	watchPods bool
	ingress   bool
	inbound   string
}

// validate checks the flags and returns the gateways of --gateway-address; nil without it, when their addresses come from the API server.
func (o kubeOptions) validate(region string) ([]model.Gateway, error) {
	if !o.enabled {
		if o.ingress {
			return nil, process.UsageError("--ingress requires --kubernetes: an agent of VMs serves Gateway documents without it")
		}
		if o.kubeconfig != "" || len(o.gateways)+len(o.egress) > 0 {
			return nil, process.UsageError("--kubeconfig, --gateway-address and --egress-namespace require --kubernetes")
		}
		return nil, nil
	}
	if o.inbound != inboundMarked && o.inbound != inboundDedicated {
		return nil, process.UsageError("--inbound %q is not known: specify %s or %s", o.inbound, inboundMarked, inboundDedicated)
	}
	for _, namespace := range o.egress {
		if err := model.ValidateLabel("--egress-namespace", namespace); err != nil {
			return nil, process.UsageError("%w", err)
		}
	}
	var out []model.Gateway
	for i, text := range o.gateways {
		g := model.Gateway{Name: "gateway-" + strconv.Itoa(i+1), Address: strings.Trim(text, "[]"), Port: defaultGatewayPort, Locality: model.Locality{Region: region}}
		if host, port, err := net.SplitHostPort(text); err == nil {
			n, err := strconv.ParseUint(port, 10, 16)
			if err != nil || n == 0 {
				return nil, process.UsageError("--gateway-address %q: the port must be from 1 to 65535", text)
			}
			g.Address, g.Port = host, uint16(n)
		}
		if g.Address == "" {
			return nil, process.UsageError("--gateway-address %q has no host: specify an IP address or host name that other clusters can reach", text)
		}
		out = append(out, g)
	}
	return out, nil
}

// kubeParts holds the parts of an agent that only exist in a Kubernetes cluster.
type kubeParts struct {
	client    kubeClient
	mcs       mcsclient.Interface
	namespace string
	lease     *standby.Lease
	secrets   *standby.SecretStore
	source    *kube.Source
	events    *apply.Events
	pod       corev1.ObjectReference
	applier   *apply.Applier
	importer  *control.Importer
	// objects are those of any kind.
	objects  dynamic.Interface
	trust    *anchors.Publisher
	policies *policies.Keeper
	routes   *gatewayapi.Writer
	endpoint standby.Endpoint
	// names knows whether pods get answers for clusterset.local.
	names *check.Watch
	// network knows the NetworkPolicies that block sidecars.
	network survey.Survey
	// dnsEndpoint hands GlobalNames to external-dns.
	dnsEndpoint *dnsendpoint.Writer
}

// newKubeParts makes the clients of the API server and the parts that need only them.
func newKubeParts(o agentOptions, c clock.Clock, logger *slog.Logger) (*kubeParts, error) {
	config, err := kubeConfig(o.kube.kubeconfig)
	if err != nil {
		return nil, err
	}
	client, multi, err := kubeclient.For(config)
	if err != nil {
		return nil, err
	}
	objects, err := dynamic.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("create API server client: %w", err)
	}
	k := assembleKube(client, multi, objects, o, c, logger)
	if k.network.Metadata, err = metadata.NewForConfig(config); err != nil {
		return nil, fmt.Errorf("create API server client: %w", err)
	}
	k.trust = anchors.New(anchors.Config{Client: k.objects, Namespace: k.namespace, Clock: c, Logger: logger})
	return k, nil
}

func assembleKube(client kubeClient, multi mcsclient.Interface, objects dynamic.Interface, o agentOptions, c clock.Clock, logger *slog.Logger) *kubeParts {
	k := &kubeParts{client: client, mcs: multi, objects: objects, namespace: podNamespace()}
	k.lease = &standby.Lease{Api: client.CoordinationV1().Leases(k.namespace), Self: podName(), Clock: c, Logger: logger}
	k.secrets = standby.NewSecretStore(client.CoreV1().Secrets(k.namespace), o.dataDir, c, logger)
	k.source = kube.New(kube.Config{Client: client, MCS: multi, Objects: objects, Cluster: model.ClusterName(o.cluster), SystemNamespace: k.namespace, Region: o.region, Callers: o.kube.egress, WatchPods: o.kube.watchPods,
		Ingress: o.kube.ingress, DedicatedPort: o.kube.inbound == inboundDedicated, Clock: c, Logger: logger})
	k.endpoint = standby.Endpoint{Api: client.DiscoveryV1(), Namespace: k.namespace, Addresses: podAddresses(), Clock: c, Logger: logger}
	k.names = &check.Watch{Resolver: net.DefaultResolver, Clock: c}
	k.events, k.pod = apply.NewEvents(client, podName(), c, logger), ownPod()
	k.applier = apply.New(apply.Config{Client: client, MCS: multi, Events: k.events, Clock: c, Logger: logger})
	return k
}

// kubeConfig returns the API server's address and credentials from a kubeconfig, or from the pod's service account.
func kubeConfig(path string) (*rest.Config, error) {
	config, err := rest.InClusterConfig()
	if path != "" {
		config, err = clientcmd.BuildConfigFromFlags("", path)
	}
	if err != nil {
		return nil, process.UsageError("--kubernetes: no API server address or credentials found: run in a pod with a ServiceAccount, or pass --kubeconfig: %w", err)
	}
	config.QPS, config.Burst = kubeQPS, kubeBurst
	config.UserAgent = "hanse-agent/" + process.Version
	return config, nil
}

// podNamespace and podName return the agent's pod; outside of a pod, the chart's namespace and the host's name.
func podNamespace() string {
	if ns := os.Getenv("POD_NAMESPACE"); ns != "" {
		return ns
	}
	return model.SystemNamespace
}

func podName() string {
	if name := os.Getenv("POD_NAME"); name != "" {
		return name
	}
	name, err := os.Hostname()
	if err != nil {
		return "agent"
	}
	return name
}

// podAddresses returns the pod's IP addresses, one for each family; none outside of a pod.
func podAddresses() []string {
	return strings.FieldsFunc(os.Getenv("POD_IPS"), func(r rune) bool { return r == ',' })
}

// restore fills the data folder of a new pod from the cluster's Secrets, and retries until they can be read.
func (a *agentParts) restore(ctx context.Context, t standby.Tenures) error {
	for {
		err := a.kube.secrets.Restore(ctx, t)
		if err == nil {
			return nil
		}
		a.waitFor("the agent's Secrets cannot be read: " + standby.WithRemedy(err))
		a.logger.Warn("waiting for the agent's Secrets", "error", err)
		if err := clock.Sleep(ctx, a.clock, standby.SecretRetry); err != nil {
			return err
		}
	}
}

// assembleImporter makes the importer. First it reads from the cluster's Services which egress ports are allotted, so that they stay the same.
func (a *agentParts) assembleImporter(ctx context.Context) error {
	for {
		ports, err := a.kube.applier.Ports(ctx)
		if err == nil {
			a.core.RecoverEgress(ports)
			break
		}
		a.waitFor(standby.WithRemedy(err))
		a.logger.Warn("waiting for the API server", "error", err)
		if err := clock.Sleep(ctx, a.clock, standby.SecretRetry); err != nil {
			return err
		}
	}
	a.kube.dnsEndpoint = &dnsendpoint.Writer{
		Client: a.kube.objects.Resource(dnsendpoint.Resource).Namespace(a.kube.namespace), Cluster: a.member.Cluster, Answers: a.core.DNSEndpointAnswers, Clock: a.clock,
	}
	a.kube.importer = &control.Importer{
		Core: a.core, Facts: a.kube.source.Facts, FactsChanged: a.kube.source.Changed(), Writer: a.kube.applier, Clock: a.clock, Logger: a.logger,
	}
	a.kube.routes = &gatewayapi.Writer{Cluster: a.member.Cluster, Client: a.kube.objects, State: a.kube.source.GatewayAPI, Snapshot: a.settledSnapshot,
		Proxies: a.gatewayProxies, Clock: a.clock}
	a.kube.policies = policies.New(policies.Config{
		Cluster: a.member.Cluster, Client: a.kube.objects, Federation: policyFederation{a}, Clock: a.clock, Logger: a.logger,
	})
	return nil
}

// settledSnapshot returns the published snapshot; nil until it includes the federation's state, without which every ServiceImport seems to be missing.
func (a *agentParts) settledSnapshot() *snapshot.Snapshot {
	if s := a.publisher.Served(); s != nil && s.Index > 0 {
		return s
	}
	return nil
}

// watchNames asks for clusterset.local as pods do. Outside of a pod, the machine's resolver says nothing of the cluster.
func (k *kubeParts) watchNames(ctx context.Context) error {
	if k.pod.UID == "" {
		<-ctx.Done()
		return ctx.Err()
	}
	return k.names.Run(ctx)
}

// notes returns problems with the API server in spite of which the agent goes on.
func (k *kubeParts) notes() []string {
	out := slices.Concat(model.ProblemTexts(k.source.Problems()), k.trust.Problems(), k.policies.Problems())
	for _, trouble := range []string{k.importer.Problem(), k.names.Problem()} {
		if trouble != "" {
			out = append(out, trouble)
		}
	}
	return out
}

// kubeClient is the part of client-go's Clientset that an agent needs.
type kubeClient interface {
	kube.Client
	apply.Client
	CoordinationV1() coordinationclient.CoordinationV1Interface
	AuthenticationV1() authenticationclient.AuthenticationV1Interface
}

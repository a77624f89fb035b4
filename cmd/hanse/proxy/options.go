package proxy

import (
	"cmp"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/proxy/health"
	"github.com/hanse-mesh/hanse/proxy/supervisor"
	"github.com/hanse-mesh/hanse/trust/token"
)

// podIPVariable is the environment variable in which manifests give a pod its own address.
const podIPVariable = "POD_IP"

// proxyOptions holds the flags of "hanse proxy".
type proxyOptions struct {
	log          command.LogOptions
	dataDir      string
	token        string
	tokenFile    string
	accountToken string
	siteRoots    string
	rule         ruleOptions
	agent        string
	name         string
	locality     string
	address      string
	inboundPort  uint16
	inboundBind  string
	service      string
	ports        []string
	export       bool
	upstreams    []string
	vips         bool
	openHTTP     string
	capture      string
	captureUsers []string
	podIPs       string
	check        string
	probes       supervisor.Probes
	gateway      bool
	gatewayBind  string
	gatewayAdv   string
	relays       relayOptions
	egress       bool
	egressBind   string
	envoy        string
	concurrency  int
	drainTime    time.Duration
	handoverTime time.Duration
	healthListen string
	accessLog    string
	traces       string
	svids        svidOptions
	tlsDir       string
	ingress      ingressOptions
	connections  uint64
}

func (o *proxyOptions) bind(f *pflag.FlagSet) {
	o.rule.bind(f)
	o.log.Bind(f)
	o.svids.bind(f)
	o.ingress.bind(f)
	o.relays.bind(f)
	f.StringVar(&o.dataDir, "data-dir", "/var/lib/hanse/proxy", "directory for the key, certificate, cache and Envoy's files")
	f.StringVar(&o.token, "token", "", "workload token from 'hanse token create workload', needed only once (other local users can read command lines: prefer --token-file or HANSE_TOKEN)")
	f.StringVar(&o.tokenFile, "token-file", "", "file containing the workload token; the proxy waits for it to appear, and does not need it once it has a certificate")
	f.StringVar(&o.accountToken, "service-account-token", "", "in a Kubernetes pod, instead of --token: file containing a projected service account token with audience "+model.TokenAudience)
	f.StringVar(&o.siteRoots, "site-roots", "", "PEM file with the cluster's root certificates, "+
		"for --service-account-token; the agent publishes them in the ConfigMap hanse-roots")
	f.StringVar(&o.agent, "agent", "", "host:port of the cluster's agent, or a comma-separated list with its standby "+
		"(default: from the token, or with --service-account-token "+defaultPodAgent+")")
	f.StringVar(&o.name, "name", "", "name of this workload, unique within the cluster (derived from the pod with "+
		"--service-account-token, and from the proof with --enrolment-rule)")
	f.StringVar(&o.locality, "locality", "", "locality of the workload: REGION or REGION/ZONE (with --service-account-token, omitted parts come from the pod's node)")
	f.StringVar(&o.address, "address", os.Getenv(podIPVariable),
		"IP address at which the cluster's other Envoys and gateways reach this one (default: $"+podIPVariable+")")
	f.Uint16Var(&o.inboundPort, "inbound-port", 7721, "port on which Envoy accepts mTLS")
	f.StringVar(&o.inboundBind, "inbound-bind", "", "address on which Envoy listens (default: --address)")
	f.StringVar(&o.service, "service", "", "service that the workload provides, in the token's namespace; empty for a client-only workload")
	f.StringArrayVar(&o.ports, "port", nil, "a port of the service: name=NAME,number=N,protocol=http|http2|grpc|tcp,target=HOST:PORT (repeatable)")
	f.BoolVar(&o.export, "export", false, "export the service to other clusters, subject to the export rules")
	f.StringArrayVar(&o.upstreams, "upstream", nil, "an upstream service: service=NAME[.NAMESPACE],port=NAME|NUMBER,bind=HOST:PORT (repeatable)")
	f.BoolVar(&o.vips, "vips", false, "make every service available on its virtual IP (ports from 1024 up)")
	f.StringVar(&o.openHTTP, "open-http", "", "host:port of a listener that routes to any HTTP service by Host header")
	f.StringVar(&o.capture, "capture", "", "proxy transparently, so that applications reach every service without --upstream: enabled (the default value) or strict")
	f.Lookup("capture").NoOptDefVal = string(capture.ModeEnabled)
	f.StringSliceVar(&o.captureUsers, "capture-user", nil, "with --capture on a VM: the only users (names or IDs) whose programs may reach services with the workload's identity (default: all)")
	f.StringVar(&o.podIPs, "pod-ips", "", "with --capture in a pod: its IP addresses, one for each family (default: --address)")
	f.StringVar(&o.tlsDir, "tls-dir", "", "directory with the certificates that Gateways and ExternalServices name, as NAMESPACE/NAME/tls.crt and tls.key, or in the layout of certbot or lego; reloaded when they change")
	f.StringVar(&o.check, "check", "", "health check: kind=http|tcp|grpc|command,target=HOST:PORT,path=/…,status=200-399,service=…,command=…,interval=1s,timeout=1s,healthy=1,unhealthy=1")
	f.Var(&o.probes, "probes", "with --capture in a pod: the application's kubelet probes and lifecycle hooks, "+
		"which the proxy sends for the kubelet (set by injection)")
	f.BoolVar(&o.gateway, "gateway", false, "run an east-west gateway instead of a sidecar")
	f.StringVar(&o.gatewayBind, "gateway-listen", "0.0.0.0:7722", "address on which the gateway listens")
	f.StringVar(&o.gatewayAdv, "gateway-advertise", "", "host:port at which other clusters reach the gateway: an IP or a host name (default: --address and the listen port)")
	f.BoolVar(&o.egress, "egress", false, "in Kubernetes, run an egress gateway, through which pods without a sidecar reach other clusters")
	f.StringVar(&o.egressBind, "egress-listen", "::", "IP address on which the egress gateway listens; the agent assigns the ports")
	f.StringVar(&o.envoy, "envoy", "", "Envoy binary, 1.38 or newer (default: envoy on PATH, else the one in the deb or rpm package)")
	f.Uint64Var(&o.connections, "max-connections", 0, "number of connections that Envoy accepts on all listeners together; further ones are closed (default: as the open-file limit allows, up to 100000)")
	f.IntVar(&o.concurrency, "concurrency", 0,
		"number of Envoy worker threads (default: one per core within the CPU limit, at most one per 256 MiB)")
	f.DurationVar(&o.drainTime, "drain-time", 5*time.Second,
		"how long in-flight requests may take to complete after SIGTERM, and the application can still make new ones")
	f.DurationVar(&o.handoverTime, "handover-time", 15*time.Minute, "outside Kubernetes: how long the old Envoy keeps its connections after a hot restart, which happens "+
		"when a restarted proxy finds a new Envoy binary or bootstrap; 0 disables hot restart")
	f.StringVar(&o.accessLog, "access-log", "-", "destination of the access logs that a TrafficPolicy enables: - for standard output, a file (safe to rotate), or "+
		"http://HOST:PORT of an OpenTelemetry collector (OTLP over gRPC; https for TLS); empty disables them")
	f.StringVar(&o.traces, "traces", "", "http://HOST:PORT of an OpenTelemetry collector for HTTP request traces (OTLP over gRPC; https for TLS); empty disables tracing. "+
		"Takes effect when Envoy starts")
	f.StringVar(&o.healthListen, "health-listen", "127.0.0.1:7720", "address for /healthz, /readyz and /metrics (plain HTTP)")
}

// workload returns the registration that the options describe. Namespace and service account come from the certificate.
func (o *proxyOptions) workload(namespace string) (model.Workload, error) {
	var locality model.Locality
	var err error
	if o.locality != "" || !o.inPod() {
		if locality, err = model.ParseLocality(o.locality); err != nil {
			return model.Workload{}, process.UsageError("--locality: %w", err)
		}
	}
	if net.ParseIP(o.address) == nil {
		return model.Workload{}, process.UsageError(
			"--address %q is not an IP address: specify this machine's address within the cluster", o.address)
	}
	w := model.Workload{
		ID: o.name, Namespace: namespace, Locality: locality, Address: o.address, InboundPort: o.inboundPort,
		InboundBind: o.inboundBind, Export: o.export,
	}
	if o.vips || o.openHTTP != "" {
		w.Open = &model.OpenUpstreams{VIPs: o.vips, HTTPBind: o.openHTTP}
	}
	if w.Capture, err = o.captureRegistration(); err != nil {
		return model.Workload{}, err
	}
	switch {
	case o.isIngress():
		return o.asIngress(w)
	case o.ingress.listen != "" || o.ingress.advertise != "" || o.ingress.controller != "":
		return w, process.UsageError("--ingress-bind, --ingress-advertise and --ingress-controller require --ingress")
	case o.egress:
		w.Egress, err = o.egressRegistration(namespace)
		return w, err
	case o.gateway:
		w.Gateway, err = o.gatewayRegistration()
		return w, err
	}
	if o.service != "" {
		w.Service = model.ServiceKey{Namespace: namespace, Name: o.service}
	}
	if w.Ports, err = o.servicePorts(); err != nil {
		return model.Workload{}, err
	}
	w.Upstreams, err = o.declaredUpstreams(namespace)
	return w, err
}

// captureRegistration returns the settings of --capture; nil without it.
func (o *proxyOptions) captureRegistration() (*model.WorkloadCapture, error) {
	switch {
	case o.podIPs != "" && (o.capture == "" || !o.inPod()):
		return nil, process.UsageError("--pod-ips requires --capture and --service-account-token")
	case o.capture == "":
		return nil, nil
	case !capture.Mode(o.capture).Meshed():
		return nil, process.UsageError("--capture %q is not known: specify %s or %s", o.capture, capture.ModeEnabled, capture.ModeStrict)
	case o.vips:
		return nil, process.UsageError("--capture replaces --vips: remove one of them")
	case !o.inPod():
		return &model.WorkloadCapture{}, nil
	}
	addresses, err := capture.ParsePodIPs(cmp.Or(o.podIPs, o.address))
	if err != nil {
		return nil, process.UsageError("--pod-ips: %w", err)
	}
	return &model.WorkloadCapture{PodIPs: addresses}, nil
}

func (o *proxyOptions) gatewayRegistration() (*model.WorkloadGateway, error) {
	if o.service != "" || len(o.ports) > 0 || len(o.upstreams) > 0 {
		return nil, process.UsageError("--gateway cannot be combined with --service, --port or --upstream: a gateway only forwards traffic")
	}
	advertise := o.gatewayAdv
	if advertise == "" {
		_, port, err := net.SplitHostPort(o.gatewayBind)
		if err != nil {
			return nil, process.UsageError("--gateway-listen %q is not host:port", o.gatewayBind)
		}
		advertise = net.JoinHostPort(o.address, port)
	}
	host, port, err := command.SplitPort("--gateway-advertise", advertise)
	if err != nil {
		return nil, err
	}
	return o.relays.register(&model.WorkloadGateway{Bind: o.gatewayBind, AdvertiseAddress: host, AdvertisePort: port}), nil
}

func (o *proxyOptions) servicePorts() ([]model.WorkloadPort, error) {
	if o.service == "" && len(o.ports) > 0 {
		return nil, process.UsageError("--port requires --service: specify the service that the port belongs to")
	}
	if o.service != "" && len(o.ports) == 0 {
		return nil, process.UsageError("--service %s has no --port: specify at least one, for example name=http,number=8080,protocol=http,target=127.0.0.1:8080", o.service)
	}
	var out []model.WorkloadPort
	for _, text := range o.ports {
		pairs, err := command.ParsePairs("port", text, "name", "number", "protocol", "target")
		if err != nil {
			return nil, err
		}
		number, err := strconv.ParseUint(pairs["number"], 10, 16)
		if err != nil || number == 0 {
			return nil, process.UsageError("--port %q: number must be from 1 to 65535", text)
		}
		protocol, err := model.ParseProtocol(pairs["protocol"])
		if err != nil {
			return nil, process.UsageError("--port %q: %w", text, err)
		}
		if protocol.Transport() != model.ProtocolTCP {
			return nil, process.UsageError("--port %q: a proxy does not support %s: use tcp, http, http2 or grpc", text, protocol)
		}
		target, alternative, err := localTarget(pairs["target"])
		if err != nil {
			return nil, err
		}
		p := model.Port{Name: pairs["name"], Number: uint16(number), Protocol: protocol}
		if err := p.Validate(); err != nil {
			return nil, process.UsageError("--port %q: %w", text, err)
		}
		out = append(out, model.WorkloadPort{Port: p, Target: target, Alternative: alternative})
	}
	return out, nil
}

// localTarget parses the address at which an application listens. On a machine with IPv6, "localhost" is two addresses, and applications listen on
// either: then the Envoy tries both, as the workload's check and every other client do.
func localTarget(text string) (target, alternative string, err error) {
	host, port, err := command.SplitPort("--port target", text)
	if err != nil || host != "localhost" {
		return text, "", err
	}
	at := func(ip string) string { return net.JoinHostPort(ip, strconv.Itoa(int(port))) }
	if !hasIPv6() {
		return at("127.0.0.1"), "", nil
	}
	return at("127.0.0.1"), at("::1"), nil
}

// hasIPv6 reports whether the kernel supports IPv6: without it, an Envoy refuses such addresses.
func hasIPv6() bool {
	fd, err := unix.Socket(unix.AF_INET6, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	_ = unix.Close(fd)
	return true
}

func (o *proxyOptions) declaredUpstreams(namespace string) ([]model.Upstream, error) {
	var out []model.Upstream
	for _, text := range o.upstreams {
		pairs, err := command.ParsePairs("upstream", text, "service", "port", "bind")
		if err != nil {
			return nil, err
		}
		name, ns, qualified := strings.Cut(pairs["service"], ".")
		if !qualified {
			ns = namespace
		}
		key := model.ServiceKey{Namespace: ns, Name: name}
		if err := key.Validate(); err != nil {
			return nil, process.UsageError("--upstream %q: %w", text, err)
		}
		if _, _, err := command.SplitPort("--upstream bind", pairs["bind"]); err != nil {
			return nil, err
		}
		out = append(out, model.Upstream{Service: key, Port: pairs["port"], Bind: pairs["bind"]})
	}
	return out, nil
}

// checkSpec returns the health check that the options describe.
func (o *proxyOptions) checkSpec() (health.Spec, error) {
	if o.check == "" {
		return health.Spec{Kind: health.None}, nil
	}
	pairs, err := command.ParsePairs("check", o.check, "kind", "target", "path", "status", "service", "command",
		"interval", "timeout", "healthy", "unhealthy")
	if err != nil {
		return health.Spec{}, err
	}
	s := health.Spec{
		Kind: health.Kind(pairs["kind"]), Target: pairs["target"], Path: pairs["path"], Service: pairs["service"],
		Command: strings.Fields(pairs["command"]),
	}
	if text, given := pairs["status"]; given {
		if s.Statuses, err = health.ParseStatuses(text); err != nil {
			return health.Spec{}, process.UsageError("--check: %w", err)
		}
	}
	for key, to := range map[string]*time.Duration{"interval": &s.Interval, "timeout": &s.Timeout} {
		if text := pairs[key]; text != "" {
			if *to, err = time.ParseDuration(text); err != nil {
				return health.Spec{}, process.UsageError("--check: %s %q is not a duration, for example 1s", key, text)
			}
		}
	}
	for key, to := range map[string]*int{"healthy": &s.HealthyThreshold, "unhealthy": &s.UnhealthyThreshold} {
		if text := pairs[key]; text != "" {
			if *to, err = strconv.Atoi(text); err != nil {
				return health.Spec{}, process.UsageError("--check: %s %q is not a number", key, text)
			}
		}
	}
	if err := s.Validate(); err != nil {
		return health.Spec{}, process.UsageError("--check: %w", err)
	}
	return s, nil
}

func (o *proxyOptions) validate() error {
	o.leaveAgentsToken()
	if err := cmp.Or(o.validateRule(), o.validateProof(), o.validateAgents()); err != nil {
		return err
	}
	if !o.inPod() && (o.rule.Rule == "" || o.name != "") {
		if err := model.ValidateLabel("--name", o.name); err != nil {
			return process.UsageError("%w", err)
		}
	}
	if o.drainTime < 0 || o.drainTime > time.Hour {
		return process.UsageError("--drain-time %s is not between 0s and 1h", o.drainTime)
	}
	if o.handoverTime < 0 || o.handoverTime > 7*24*time.Hour {
		return process.UsageError("--handover-time %s is not between 0s and 168h", o.handoverTime)
	}
	if _, err := o.checkSpec(); err != nil {
		return err
	}
	if _, err := o.hostSettings(); err != nil {
		return err
	}
	if err := cmp.Or(o.validateOutputs(), o.validateSVIDs(), o.validateRelays()); err != nil {
		return err
	}
	// The namespace is known only after the enrolment; everything else can be checked before a token is used.
	w, err := o.workload("unknown")
	if err != nil {
		return err
	}
	if w.Locality.Region == "" {
		w.Locality.Region = "unknown"
	}
	if _, err := codec.WorkloadFromRegistration(codec.RegistrationToProto(w)); err != nil {
		return process.UsageError("the agent would reject this workload: %w", err)
	}
	if o.concurrency < 0 {
		return process.UsageError("--concurrency %d is negative: specify a number of threads, or 0 for the default",
			o.concurrency)
	}
	return nil
}

// leaveAgentsToken ignores a --token-file that comes from HANSE_TOKEN_FILE and holds no workload token. The agent reads that variable, too, and the
// services of a machine often share their environment.
func (o *proxyOptions) leaveAgentsToken() {
	if o.tokenFile == "" || o.tokenFile != os.Getenv(command.EnvName("token-file")) {
		return
	}
	text, err := command.ReadToken(o.tokenFile)
	if err != nil {
		return
	}
	t, err := token.Parse(text)
	if o.token != "" || o.inPod() || o.rule.Rule != "" || err == nil && t.Kind != token.Workload {
		o.tokenFile = ""
	}
}

package checks

// kube is the package of the suites against real Kubernetes clusters.
const kube = "e2e/kube"

// These commands of a suite's setup name programs to its tests.
const (
	apiServer  = "HANSE_KUBE_APISERVER=$(deploy/scripts/apiserver.sh)"
	helm       = `HANSE_HELM=$("${GO:-go}" tool -modfile=tools/helm.mod -n helm)`
	kubeRouter = "HANSE_KUBE_ROUTER=$(deploy/scripts/kube-router.sh)"
	// A federation that this build has founded refuses the agents of the newest release.
	foundedByRelease = "HANSE_KUBE_RELEASE=1"
	// Without a Prometheus server, the suites truth and healthy do not check the alert rules.
	prometheus = "PROMETHEUS=${PROMETHEUS:-prometheus}"
	// directoryOf is the end of a parameter expansion that fails unless a variable names another project's programs.
	directoryOf = ":?set it to the directory that docs/development/testing.md describes"
)

const (
	faultFlags   = "${FAULTS:+-faults $FAULTS} ${SEED:+-seed $SEED}"
	truthFlags   = `-seed ${SEED:-1} -prometheus "$PROMETHEUS"`
	realClusters = "[Real clusters](#real-kubernetes-clusters)"
)

// These areas of the source tree trigger several suites.
const (
	raft      = "federation/consensus federation/state federation/node federation/server cmd/hanse/server"
	wire      = "api/proto api/gen api/codec federation/grpcapi cluster-agent/uplink"
	capture   = "gateway/capture cluster-agent/nodecapture proxy/vmcapture cmd/hanse/capture"
	injection = "cluster-agent/kube/inject cluster-agent/meshclient"
	installer = "deploy/federate deploy/install deploy/topology deploy/pods deploy/contexts"
	failover  = "gateway/route gateway/reflex proxy/gates cluster-agent/probe cluster-agent/outlier"
	proxy     = "proxy/*.go proxy/supervisor proxy/xdsclient proxy/bootstrap proxy/envoy cmd/hanse/proxy"
	traffic   = "federation/diagnose federation/graph cluster-agent/calls gateway/meter internal/counters"
)

// once is the value of suite.long for one run with the defaults.
var once = []string{""}

// suites is the table that the Makefile, .ci/run, "make check", "make test-long", the help and the manual read. Suites
// of one stage run in this order.
var suites = []suite{
	{
		target: "verify-ui",
		needs:  "`nodejs npm`",
		paths:  "ui",
		recipe: true,
		stage:  "verify",
	},
	{
		target: "race",
		needs:  "A C compiler",
		recipe: true,
		long:   once,
	},
	{
		target:   "sim",
		packages: "e2e/sim",
		paths: "federation/catalog federation/gossip/protocol federation/gossip/overlay federation/state " +
			"gateway/route cluster-agent/probe/verdict cluster-agent/uplink/publisher cluster-agent/export",
		recipe: true,
		stage:  "scenarios",
		ci:     "SEEDS=50 SKIP='DefectsAreFound|AChangeReaches'",
		long:   once,
	},
	{
		target: "test-apiserver",
		needs:  "`kube-apiserver`, etcd",
		packages: "cluster-agent/ingress cluster-agent/kube/inject cluster-agent/kube/policies " +
			"cluster-agent/mcs/apply cluster-agent/source/kube deploy/install e2e/kube/rejoin",
		paths: "cluster-agent/agent cluster-agent/kube cluster-agent/mcs cluster-agent/store deploy/helm " +
			"deploy/argocd internal/kubeclient",
		recipe: true,
		stage:  "servers",
	},
	{
		target:   "test-differential",
		needs:    "A JDK, Maven, Node.js; nginx or apt",
		packages: "gateway/xds",
		paths: "api/policy trust/authz gateway/snapshot cluster-agent/kube/ingressv1 " +
			"deploy/scripts/servers.sh deploy/scripts/nginx.sh",
		recipe: true,
		stage:  "servers",
		ci:     "SHORT=1",
		long:   once,
	},
	{
		target: "fuzz",
		needs:  "User namespaces; `iproute2`",
		paths:  "api/openapi.json federation/rest e2e/fuzz_test.go deploy/scripts/schemathesis*",
		recipe: true,
		long:   once,
	},
	{
		target: "test-lifetimes",
		paths:  "trust/ca trust/identity trust/bundle federation/node cluster-agent/rotation",
		recipe: true,
		long:   once,
	},
	{
		target: "test-histories",
		paths:  "trust/ca trust/bundle trust/token cluster-agent/agent cluster-agent/rotation proxy/enroll",
		recipe: true,
		long:   once,
	},
	{
		target: "test-envoys",
		paths:  "gateway/xds proxy/adapt proxy/bootstrap proxy/envoy",
		recipe: true,
		long:   once,
	},
	{
		target: "test-packages",
		needs:  "Root; `mmdebstrap systemd-container`",
		paths:  "deploy/packages deploy/image deploy/scripts/packages.sh tools/nfpm.* tools/cyclonedx.*",
		recipe: true,
		long:   once,
	},
	{
		target:   "test-outages",
		packages: "e2e/incident/sim",
		paths:    failover,
		recipe:   true,
		long:     once,
	},
	{
		target:   "bench-outages",
		packages: "e2e/outages",
		paths:    failover,
		recipe:   true,
		long:     once,
	},

	{
		target:   "e2e-processes",
		about:    `Run all suites of real processes, which is the default (SUITES="./e2e ./e2e/vm" for some packages)`,
		needs:    "User namespaces",
		packages: "e2e/...",
		setup:    []string{"HANSE_MATRIX_JSON=$PWD/.run/matrix.json"},
	},
	{
		target:   "e2e-wan",
		about:    "Test the network that other suites run in",
		needs:    "User namespaces",
		packages: "e2e/wan",
		stage:    "processes",
	},
	{
		target:   "e2e-nodes",
		about:    "Kill, restore and replace nodes and agents under load, and try policies at sidecars and an ingress",
		packages: "e2e",
		paths: raft + " " + wire + " federation/backup federation/gossip federation/feed federation/access " +
			"cluster-agent/agent cluster-agent/site cmd/hanse/agent cli/command deploy/local internal " +
			"gateway/xds/guard.go gateway/xds/permit.go gateway/snapshot/access.go trust/authz " +
			"docs/reference/api.md docs/operations/backup-and-restore.md docs/operations/disaster-recovery.md",
		stage: "processes",
		// These are large, or wait for long timers. The stage kube tests close-sessions.
		ci: "SKIP='ManyNodes|RestoreOfALarge|WatchesMissNothing|FullDisk|KeysRotate|ARemovedNodeStops|" +
			"AMajorityThat|TwoAgents|AMassRemoval|GuardsOnEveryPath/close-sessions'",
		long: once,
	},
	{
		target:   "e2e-faults",
		about:    "Inject faults that 'hanse check' must report",
		packages: "e2e/faults",
		paths: "federation/diagnose federation/monitor federation/rest cli gateway/explain " +
			"api/model internal/problems",
		stage: "processes",
	},
	{
		target:   "e2e-tap",
		about:    "Check that 'hanse tap' shows what a client sent",
		packages: "e2e/truth",
		paths:    "gateway/tap gateway/accesslog cluster-agent/taps",
		flags:    "-skip 'OriginsAreNamed|HealthGivesNoFinding|OutagesAreErrors'",
		stage:    "processes",
	},
	{
		target: "e2e-calls",
		about: "Compare the federation's request counts with the client's own, for ten minutes and over a failover " +
			"(LASTS=1m for less)",
		packages: "cmd/hanse",
		paths:    "federation/graph cluster-agent/calls gateway/meter internal/counters gateway/telemetry",
		filter:   "TestCallsAreCountedAsTheyHappen",
		setup:    []string{"HANSE_CALLS_TIME=${LASTS:-10m}"},
		stage:    "processes",
		ci:       "LASTS=12s",
		long:     once,
	},
	{
		target:   "e2e-trust",
		about:    "Test CA rotation, enrollment and SPIFFE with real Envoys (RUN=TestSVID for one part)",
		needs:    "`openssl` 3, Git history",
		packages: "e2e/trust",
		paths:    "trust federation/bundles cluster-agent/rotation proxy/enroll gateway/keypair proxy/workloadapi",
		stage:    "processes",
		ci:       "RUN='TestRotationWithRevocation|TestMachinesOfOneImage'",
		long:     once,
	},
	{
		target: "e2e-robustness",
		about: "Check that nodes stay linearizable under random faults, and join over slow links " +
			"(FAULTS=200, SEED=2, MEGABYTES=20, RUN=Join for one part)",
		needs:    "User namespaces; for `RUN=OnePort`, Git history",
		packages: "e2e/robustness",
		paths:    raft + " federation/rest/apply.go trust/rpc",
		flags:    "-timeout 3h " + faultFlags + " ${MEGABYTES:+-megabytes $MEGABYTES}",
		stage:    "processes",
		ci:       "RUN='OnePortBehind|Linearizable'",
		long:     once,
	},
	{
		target: "e2e-standby",
		about: "Kill, freeze and cut off a VM cluster's two agents " +
			"(FAULTS=100, SEED=2, RUN=TestTakeover for one part)",
		needs:    "Root, Git history",
		packages: "e2e/standby",
		paths:    "cluster-agent/pair cluster-agent/store cluster-agent/uplink/publisher cluster-agent/agent",
		flags:    "-timeout 2h " + faultFlags,
		stage:    "processes",
		ci:       "RUN=TestTakeover",
		long:     once,
	},
	{
		target: "e2e-controlplane",
		about: "Check that random faults of nodes and agents fail no request, and keep no removed access, as root " +
			"(FAULTS=100, REMOVALS=20, SEED=2, RUN=FailNoRequest for one part)",
		needs:    "Root; `iproute2 strace`; the cgroup controller `cpu`; `kube-apiserver`, etcd",
		packages: "e2e/controlplane",
		setup:    []string{apiServer},
		paths: "cluster-agent/registry cluster-agent/uplink cluster-agent/probe cluster-agent/probe/verdict " +
			"proxy/peerprobe proxy/xdsclient gateway/serve gateway/publish gateway/sessions " +
			"proxy/supervisor/sessions.go proxy/adapt/sessions.go gateway/snapshot/stale.go",
		flags: "-timeout 2h ${REMOVALS:+-removals $REMOVALS} " + faultFlags,
		stage: "processes",
		ci:    "SKIP=DeadMachines REMOVALS=1",
		long:  []string{"FAULTS=100 REMOVALS=20"},
	},
	{
		target: "e2e-upgrade",
		about: "Upgrade a running federation of the newest release to this build, process by process, under load " +
			"(KEEP=1 keeps logs and data, ORDER=reverse begins with the proxies)",
		needs:    "Git history",
		packages: "e2e/upgrade",
		paths: wire + " api/model api/client api/released/commit federation/state cluster-agent/store " +
			"proxy/adapt proxy/bootstrap proxy/*.go proxy/supervisor e2e/upgrade",
		stage: "processes",
		long:  once,
	},
	{
		target: "e2e-applications",
		about: "Compare failover with shift: false in front of gunicorn, Node.js, nginx, Tomcat and gRPC " +
			"(RUN='healthy|outage-hang' for some situations, SEED=2)",
		needs:    "A JDK, Maven, Node.js; nginx or apt; an idle machine",
		packages: "e2e/applications",
		paths: failover + " proxy/*.go proxy/supervisor gateway/xds/failover.go gateway/xds/testdata/servers " +
			"deploy/scripts/servers.sh deploy/scripts/nginx.sh",
		setup: []string{`RUN="TestApplications/($RUN)"`},
		flags: "-seed ${SEED:-1}",
		stage: "processes",
	},
	{
		target:   "e2e-direct",
		about:    "Compare real servers with and without Hanse under bursts, idle pauses, restarts and deploys",
		needs:    "A JDK, Maven, Node.js; nginx or apt",
		packages: "e2e/applications",
		paths: "gateway/xds/clusters.go gateway/xds/protocol.go gateway/xds/conf/clusters.go " +
			"gateway/xds/conf/protocols.go proxy/supervisor/drain.go proxy/health",
		filter: "TestServersNoticeNothing",
		stage:  "processes",
	},
	{
		target:   "demo",
		packages: "e2e/demo",
		paths: failover + " gateway/snapshot proxy/health proxy/ondemand proxy/envoy/stats " +
			"deploy/local deploy/sample",
		recipe: true,
		stage:  "processes",
	},
	{
		target: "e2e-matrix",
		about: "Run the fault matrix alone and write its table into docs/development/fault-matrix.md " +
			"(ROW=part_of_a_name runs some rows and writes nothing)",
		needs:    "User namespaces, an idle machine",
		packages: "e2e/matrix",
		paths:    failover + " proxy/health gateway/xds/failover.go",
		recipe:   true,
		long:     once,
	},
	{
		target: "e2e-ordinary",
		about: "Send ordinary applications' requests with and without Hanse, compare, and write .run/ordinary.md " +
			"(SHORT=1 for a minute or two, CASE=vm_far/upgrade for some, RELAY=1 through a relay)",
		needs: "User namespaces; `nodejs npm default-jdk-headless maven curl`; " +
			"for its sidecars also root, `kube-apiserver` and etcd",
		packages: "e2e/ordinary",
		paths:    "gateway/xds proxy/detect",
		filter:   "TestOrdinary/calls/$CASE",
		setup: []string{
			apiServer,
			"HANSE_ORDINARY_SHORT=$SHORT",
			"HANSE_ORDINARY_RELAY=$RELAY",
			"HANSE_ORDINARY_WRITE=$PWD/.run/ordinary.md",
		},
		long: once,
	},
	{
		target:   "e2e-vm",
		about:    "Test traffic capture on a VM, and bursts of connections through throttled processes, as root",
		needs:    "Root; `nftables iproute2 curl`; the cgroup controller `cpu`",
		packages: "e2e/vm",
		paths:    capture + " " + proxy,
		stage:    "processes",
		ci:       "RUN='TestPoliciesHoldForOtherMachines|TestPortsAreClosedAtBoot'",
		long:     once,
	},
	{
		target:   "e2e-ingress",
		about:    "Take an ingress through changes and failures",
		packages: "e2e/ingress",
		paths:    "gateway/xds/ingress* proxy/*.go proxy/supervisor gateway/passwords cli/convert",
		long:     once,
	},
	{
		target: "e2e-browser",
		about: "Use an application behind an ingress in Chromium: a login, a websocket, events, an upload and " +
			"gRPC-Web (CHROMIUM=PATH)",
		needs:    "`chromium`",
		packages: "e2e/ingress",
		paths:    "gateway/xds/ingress*",
		filter:   "TestBrowser",
		setup:    []string{"CHROMIUM=${CHROMIUM:-chromium}"},
		long:     once,
	},
	{
		target:   "e2e-global",
		about:    "Test GlobalNames, cluster drains and shared certificates in three clusters (RUN=drain for one part)",
		needs:    "`unbound pebble lego`, `kube-apiserver`, etcd",
		packages: "e2e/global",
		paths:    "cluster-agent/global cluster-agent/dns/public federation/change/drain",
		setup:    []string{apiServer, "RUN=TestGlobal/$RUN"},
		long:     once,
	},
	{
		target:   "e2e-postgres",
		about:    "Switch a PostgreSQL primary and standby over, also in a partition",
		needs:    "Root; `postgresql`",
		packages: "e2e/postgres",
		paths:    "federation/change/switchover",
		long:     once,
	},
	{
		target: "e2e-identities",
		about: "Test SVIDs with java-spiffe, py-spiffe, go-spiffe, OpenSSL, nginx and PostgreSQL through CA " +
			"rotations, as root",
		needs:    "Root; `default-jdk-headless maven python3-venv openssl postgresql`; nginx or apt",
		packages: "e2e/trust",
		paths: "trust/svid proxy/workloadapi deploy/scripts/spiffe.sh docs/guides/spiffe.md " +
			"docs/operations/certificates.md",
		filter: "TestIdentities",
		setup:  []string{"HANSE_SPIFFE=$(deploy/scripts/spiffe.sh)"},
		long:   once,
	},
	{
		target:   "e2e-vault",
		about:    "Test a cluster CA as an intermediate of a real Vault (VAULT=path)",
		needs:    "`vault openssl`",
		packages: "e2e/trust",
		paths:    "trust/upstream",
		filter:   "TestVault",
		setup: []string{
			`HANSE_VAULT=$(command -v "${VAULT:-vault}" || true)`,
			`HANSE_VAULT=$(realpath "${HANSE_VAULT:?not found: install Vault, or set VAULT=path}")`,
		},
		long: once,
	},
	{
		target: "e2e-changes",
		about: "Check previews, undo and apply --verify against real requests " +
			"(CHANGES=300 generated ones, from SEED=1)",
		needs:    "An idle machine",
		packages: "e2e/changes",
		paths:    "federation/change/impact federation/change/verify",
		flags:    "-changes ${CHANGES:-300} -seed ${SEED:-1}",
		long:     once,
	},
	{
		target: "e2e-truth",
		about: "Inject incidents in a random graph of services, and check that status names each origin and that " +
			"the counts are the applications' (SEED=2 for another graph, PROMETHEUS=/usr/bin/prometheus for the " +
			"alerts, UI=1 for the web UI in Chromium)",
		needs:    "An idle machine; `prometheus` for the alert rules, which `make test-long` includes",
		packages: "e2e/truth",
		paths:    traffic + " deploy/prometheus",
		filter:   "Origins",
		flags:    truthFlags + " -all ${UI:+-browser}",
		long:     []string{prometheus},
	},
	{
		target: "e2e-errors",
		about: "Check that each of 50 generated outages is an error of 'hanse check' after 30 s " +
			"(ROUNDS=1 for ten, SEED=2 for others)",
		needs:    "An idle machine",
		packages: "e2e/truth",
		paths:    traffic,
		filter:   "OutagesAreErrors",
		flags:    "-timeout 0 -seed ${SEED:-1} -outages ${ROUNDS:-5}",
		long:     once,
	},
	{
		target: "e2e-healthy",
		about: "Check that an hour of healthy traffic with rolling deployments gives no finding " +
			"(LASTS=5m for less; SEED and PROMETHEUS as for truth)",
		needs:    "As for `truth`",
		packages: "e2e/truth",
		paths:    traffic + " deploy/prometheus",
		filter:   "Health",
		flags:    "-timeout 0 " + truthFlags + " -healthy ${LASTS:-1h}",
		long:     []string{prometheus},
	},
	{
		target:   "e2e-ui",
		about:    "Test the web UI in Chromium, against fake responses and a real federation (TEST=part_of_a_name)",
		needs:    "`nodejs npm chromium`",
		packages: "e2e/page",
		paths:    "ui",
		recipe:   true,
		long:     once,
	},
	{
		target: "e2e-login",
		about: "Test hanse login and --rest-cert with a real OpenID Connect provider in Chromium " +
			"(TEST=part_of_a_name)",
		needs:  "`nodejs npm chromium openssl`",
		paths:  "trust/login trust/oidc cli/login* ui/e2e/login.spec.ts",
		recipe: true,
		long:   once,
	},
	{
		target:   "e2e-relay",
		about:    "Test clusters without an inbound address: relays, and an HTTP proxy",
		needs:    "User namespaces",
		packages: "e2e/relay",
		paths:    "proxy/tunnel internal/connect",
		long:     once,
	},
	{
		target:   "e2e-nginx",
		about:    "Run the guide for moving from ingress-nginx forwards and back under load",
		needs:    "`kube-apiserver`, etcd, `kubectl openssl curl`",
		packages: "e2e/kube/nginx",
		paths:    "cli/convert/nginx cluster-agent/kube/ingressv1 docs/guides/ingress-objects.md",
		setup:    []string{apiServer},
		long:     once,
	},

	{
		target: "e2e-kube",
		about: "Test against real Kubernetes clusters, as root (CLUSTERS=3, NODES=2, PROXY_MODE=iptables, CNI=ptp, " +
			"RUN=TestMCS; KUBECONFIGS=a,b for clusters that are there)",
		needs:    realClusters,
		packages: kube,
		paths: capture + " " + installer + " deploy/helm deploy/selftest cluster-agent/kube cluster-agent/mcs " +
			"cluster-agent/source/kube cluster-agent/attest cluster-agent/dns cluster-agent/meshclient " +
			"cluster-agent/vip cmd/hanse/dns cmd/hanse/proxy cmd/hanse-proxy internal/kubeclient " +
			"gateway/xds/pod_* proxy/interception e2e/kube/coredns e2e/kube/helpers " +
			"tools/kubernetes.* tools/kube-router.* docs/operations/recovery-kubernetes.md",
		stage: "kube",
		// One lab of two clusters, set up by 'hanse install'. After a failure its state is unknown, so no further
		// test starts. RULES are those of TestMCS that need pods or DNS, and one for each type of import.
		ci: "HANSE_KUBE_INSTALL=1 INTERRUPT=0 FAILFAST=1 RULES=4,12,16,17,18,19,21,22,23,24,25,26,27 " +
			`RUN='^Test(Shop|MCS|PodNames|GuardsOnThePathsOfPods)\b|^TestLabelDoesNoHarm/^(scale|deselect)|` +
			`^TestRecovery/^access'`,
		long: []string{"CLUSTERS=3", "RUN=TestHealthyRollouts HEALTHY_FOR=1h"},
	},
	{
		target: "e2e-shop",
		about: "Install Hanse in two real Kubernetes clusters, put an unchanged application into the mesh with one " +
			"label, and check what it gains, as root ('make demo-kube')",
		needs:    realClusters,
		packages: kube,
		filter:   "TestShop",
		setup:    []string{"HANSE_KUBE_INSTALL=1"},
	},
	{
		target: "e2e-install",
		about: "Install, interrupt, extend, upgrade and uninstall a federation in three real Kubernetes clusters, " +
			"as root (RUN=TestInstallThree)",
		needs:    realClusters,
		packages: kube,
		paths: installer + " deploy/helm deploy/image deploy/scripts/push.sh deploy/scripts/registry.sh " +
			"deploy/sample docs/get-started/kubernetes.md",
		recipe: true,
		long:   once,
	},
	{
		target: "e2e-helm",
		about: "Upgrade from the newest release with Helm and roll back, under load in two real Kubernetes " +
			"clusters, as root",
		needs:    realClusters,
		packages: kube,
		paths:    "deploy/helm",
		filter:   "TestHelmRollback",
		setup:    []string{helm, foundedByRelease},
		long:     once,
	},
	{
		target: "e2e-release",
		about: "Upgrade a cluster and its sidecars from the newest release and roll back, under load in two real " +
			"Kubernetes clusters, as root",
		needs:    realClusters + ", Git history",
		packages: kube,
		paths:    wire + " " + injection + " api/released/commit deploy/helm",
		filter:   "TestFromTheReleaseAndBack|TestSidecarsOfTheRelease",
		setup:    []string{foundedByRelease},
		long:     once,
	},
	{
		target: "e2e-recovery",
		about: "Run the page on recovery in three real Kubernetes clusters, then in two of two nodes each, as root " +
			"(INTERRUPT=0 omits Ctrl-C)",
		needs:    realClusters,
		packages: kube,
		paths:    installer + " deploy/helm federation/node/recovery docs/operations/recovery-kubernetes.md",
		recipe:   true,
		long:     once,
	},
	{
		target: "e2e-mesh",
		about:  "Test injected sidecars in two real Kubernetes clusters of two nodes, as root (RUN=TestMesh/scraper)",
		needs: realClusters + "; " +
			"`postgresql redis-tools mariadb-server-core mariadb-client-core`",
		packages: kube,
		paths:    capture + " " + injection + " deploy/helm",
		filter:   "TestMesh|TestTTLMark|TestLabel",
		setup:    []string{kubeRouter, "NODES=${NODES:-2}", "PROXY_MODE=${PROXY_MODE:-nftables,iptables}"},
		long:     once,
	},
	{
		target: "e2e-networkpolicies",
		about: "Send requests between two real Kubernetes clusters that forbid all traffic which no NetworkPolicy " +
			"allows, as root",
		needs:    realClusters,
		packages: kube,
		paths:    "cluster-agent/kube/netpol",
		filter:   "TestNetworkPolicies",
		setup:    []string{kubeRouter},
		long:     once,
	},
	{
		target:   "e2e-traces",
		about:    "Check traces of requests between two real Kubernetes clusters in a real Jaeger, as root",
		needs:    realClusters,
		packages: kube,
		paths:    "federation/tracing internal/otlp deploy/scripts/jaeger.sh tools/jaeger.*",
		filter:   "TestTraces",
		setup:    []string{"HANSE_JAEGER=$(deploy/scripts/jaeger.sh)"},
		long:     once,
	},
	{
		target: "e2e-gateway-api",
		about: "Run Gateway API's mesh conformance suite, and routes to a ServiceImport, in two real Kubernetes " +
			"clusters, as root",
		needs:    realClusters,
		packages: kube,
		paths:    "cluster-agent/kube/gatewayapi e2e/kube/conformance",
		filter:   "TestGatewayAPI",
		setup:    []string{"HANSE_CONFORMANCE=$PWD/bin/conformance"},
		long:     once,
	},
	{
		target: "e2e-kube-ingress",
		about: "Run Gateway API's conformance suite for Gateways, and an ingress through outages, in two real " +
			"Kubernetes clusters, as root",
		needs:    realClusters,
		packages: kube,
		paths:    "cluster-agent/kube/gatewayapi cluster-agent/ingress cmd/hanse/ingress e2e/kube/conformance",
		filter:   "TestIngress",
		setup:    []string{"HANSE_CONFORMANCE=$PWD/bin/conformance"},
		long:     once,
	},
	{
		target: "e2e-kube-controlplane",
		about: "Check that random faults of nodes, agents and API servers fail no request in two real Kubernetes " +
			"clusters, as root (FAULTS=20, SEED=1)",
		needs:    realClusters + ", `strace`, and the cgroup controller `cpu`",
		packages: kube,
		paths:    "cluster-agent/source cluster-agent/uplink cluster-agent/kube/standby proxy/peerprobe",
		filter:   "TestControlPlaneFaults",
		setup:    []string{"FAULTS=${FAULTS:-20}"},
		long:     once,
	},
	{
		target: "e2e-istio",
		about: "Run the guide from Istio forwards and back under load, in one real Kubernetes cluster with an " +
			"imitated Istio, as root",
		needs:    realClusters + ", `kubectl`, an idle machine",
		packages: kube,
		paths:    "cli/convert docs/get-started/migrating.md",
		filter:   "TestMoveFromIstio",
		setup:    []string{"HANSE_ISTIO_GUIDE=1"},
		long:     once,
	},
	{
		target: "e2e-flagger",
		about: "Promote and roll back versions with a real Flagger in real Kubernetes clusters, as root " +
			"(FLAGGER=DIR)",
		needs:    realClusters + ", [Flagger](#flagger-cert-manager-and-calico)",
		packages: kube,
		paths:    "deploy/flagger docs/guides/canary-rollouts.md",
		filter:   "TestFlagger",
		setup:    []string{`HANSE_FLAGGER=$(realpath -e "${FLAGGER` + directoryOf + `}")`},
		long:     once,
	},
	{
		target:   "e2e-cert-manager",
		about:    "Issue and renew certificates with a real cert-manager and pebble, as root (CERT_MANAGER=DIR)",
		needs:    realClusters + ", [cert-manager](#flagger-cert-manager-and-calico)",
		packages: kube,
		paths:    "trust/upstream/certmanager docs/guides/ingress.md docs/guides/global-names.md",
		filter:   "TestCertManager",
		setup:    []string{`HANSE_CERT_MANAGER=$(realpath -e "${CERT_MANAGER` + directoryOf + `}")`},
		long:     once,
	},
	{
		target: "e2e-calico",
		about: "Install and test Hanse on a real Calico in each data plane, as root " +
			"(CALICO=DIR, MODE=iptables or ebpf)",
		needs:    realClusters + ", [Calico](#flagger-cert-manager-and-calico)",
		packages: kube,
		paths:    capture + " docs/operations/platforms.md",
		recipe:   true,
		long:     once,
	},

	{
		target: "bench-cost",
		about: "Measure the costs of idle processes, large federations and requests against the last release, as " +
			"root, with valgrind (RUN=TestProbes for some rows, RUN=/this for one build)",
		needs:    "Root, Git history, `valgrind`, `kube-apiserver`, etcd",
		packages: "e2e/cost",
		setup:    []string{apiServer},
		flags:    "-timeout 3h",
	},
	{
		target:   "bench-relay",
		about:    "Measure what a relay costs, and how soon its loss or a cluster's removal takes effect",
		packages: "e2e/relay",
		flags:    "-run '^$' -bench . -benchtime 1x",
	},
	{
		target: "bench-mesh",
		about: "Measure an injected sidecar beside a pod without one and a bare Envoy, as root " +
			"(SHORT=1 without 10,000 Services)",
		needs:    realClusters,
		packages: kube,
		filter:   "TestSidecarCost",
		setup:    []string{"HANSE_BENCH_MESH=1"},
	},
	{
		target: "bench-peers",
		needs:  "`nginx wrk etcd-server`, `kube-apiserver`",
		recipe: true,
	},
}

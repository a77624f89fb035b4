// Package archtest owns the rules of the source tree: which package may import which, what pure packages must not do, and that every package's
// comment says what it owns. Its tests read the sources with go/parser, so that a cached result cannot be stale.
package archtest

// module is the import path of the repository's root.
const module = "github.com/hanse-mesh/hanse/"

// findings is the package that any other may import, because all of them can report problems.
const findings = "api/finding"

// rule lists the packages of this module that a package may import. If path ends in "/...", it applies to every package under the folder.
type rule struct {
	path string
	// pure packages have no goroutine, lock, clock, random source, file, socket, log or environment.
	pure bool
	// ours are import paths within the module; a trailing "/..." admits the folder.
	ours []string
}

// rules has a row for each package. The first matching row counts; a package without one fails the test.
var rules = []rule{
	{path: "api/gen/..."},
	{path: "api/client"},
	{path: "api/finding", pure: true},
	{path: "api/model", pure: true},
	{path: "api/policy", pure: true, ours: []string{"api/model", "internal/treap", "internal/textfile", "internal/pemtext"}},
	{path: "api/policy/lint", pure: true, ours: []string{"api/model", "api/policy"}},
	{path: "api/codec", pure: true, ours: []string{"api/model", "api/policy", "api/gen/..."}},

	{path: "trust/bundle", pure: true, ours: []string{"api/..."}},
	{path: "trust/records", pure: true, ours: []string{"api/..."}},
	{path: "trust/token", pure: true, ours: []string{"api/model"}},
	{path: "trust/jwt", pure: true, ours: []string{"api/model", "api/policy"}},
	{path: "trust/identity/identitytest", ours: []string{"trust/identity", "internal/clock", "internal/fixture"}},
	{path: "trust/jwt/jwttest", ours: []string{"internal/fixture"}},
	{path: "trust/upstream/certmanager", ours: []string{"trust/upstream", "internal/clock"}},
	{path: "trust/upstream", ours: []string{"api/model", "internal/connect", "internal/pki", "internal/textfile", "internal/userfile", "internal/pemtext"}},
	{path: "trust/proof/...", ours: []string{"api/...", "trust/jwt", "trust/proof/...", "internal/fixture", "internal/userfile", "internal/pemtext"}},
	{path: "trust/oidc", ours: []string{"api/model", "api/policy", "trust/jwt", "internal/..."}},
	{path: "trust/login", ours: []string{"trust/jwt", "internal/..."}},
	{path: "trust/login/logintest", ours: []string{"trust/jwt/jwttest", "internal/..."}},
	{path: "trust/foreign", ours: []string{"api/model", "api/policy", "internal/..."}},
	{path: "trust/foreign/foreigntest"},
	{path: "trust/authz", pure: true, ours: []string{"api/model", "api/policy"}},
	{path: "trust/svid", ours: []string{"api/model"}},
	{path: "trust/rpc", ours: []string{"api/...", "trust/ca", "trust/identity", "trust/token", "internal/..."}},
	{path: "trust/bundle/confirm", ours: []string{"api/...", "trust/bundle", "internal/..."}},
	{path: "trust/ca", ours: []string{"api/...", "trust/svid", "trust/bundle", "trust/token", "trust/records", "internal/..."}},
	{path: "trust/identity", ours: []string{"api/...", "trust/bundle", "trust/token", "trust/records", "internal/..."}},

	{path: "federation/access", pure: true, ours: []string{"api/model", "api/policy"}},
	{path: "federation/auditlog", pure: true, ours: []string{"api/model"}},
	{path: "federation/auditlog/export", ours: []string{"api/model", "federation/auditlog", "federation/state", "internal/..."}},
	{path: "federation/catalog", pure: true, ours: []string{"api/...", "trust/bundle", "trust/authz", "trust/records"}},
	{path: "federation/view", pure: true, ours: []string{"api/...", "federation/catalog", "federation/state"}},
	{path: "federation/upgrade", pure: true, ours: []string{"api/model", "federation/view"}},
	{path: "federation/monitor", ours: []string{
		"api/...", "federation/catalog", "federation/diagnose", "federation/graph", "federation/graph/history",
		"federation/overview", "federation/rollout", "federation/state", "federation/view", "internal/...",
		"federation/change/impact",
	}},
	{path: "federation/diagnose", pure: true, ours: []string{
		"api/model", "api/policy/...", "federation/access", "federation/view", "gateway/route", "internal/nodename",
	}},
	{path: "federation/change/analyze", pure: true, ours: []string{
		"api/model", "federation/view", "api/policy/...", "trust/authz", "gateway/route", "gateway/snapshot",
		"federation/diagnose", "federation/change/impact",
	}},
	{path: "federation/change/impact", pure: true, ours: []string{
		"api/model", "api/policy", "federation/access", "federation/change/simulate", "federation/view",
		"gateway/route",
		"gateway/snapshot", "trust/authz",
	}},
	{path: "federation/change/verify", pure: true, ours: []string{
		"api/model", "federation/change/impact", "federation/rollout", "federation/view", "internal/chance",
	}},
	{path: "federation/overview", pure: true, ours: []string{"api/model", "api/policy", "federation/view", "federation/diagnose"}},
	{path: "federation/graph", pure: true, ours: []string{"api/model", "api/policy", "federation/view", "federation/diagnose"}},
	{path: "federation/graph/render", pure: true, ours: []string{"api/model", "federation/graph"}},
	{path: "federation/graph/history", ours: []string{"api/model", "federation/graph", "internal/..."}},
	{path: "federation/scope", ours: []string{
		"api/...", "federation/access", "federation/diagnose", "federation/graph", "federation/graph/history",
		"federation/overview", "federation/state", "federation/view",
	}},
	{path: "federation/change/drain", pure: true, ours: []string{
		"api/...", "federation/change/simulate", "federation/view",
	}},
	{path: "federation/change/switchover", pure: true, ours: []string{"api/...", "federation/view", "gateway/route"}},
	{path: "federation/change/simulate", pure: true, ours: []string{
		"api/model", "federation/view", "api/policy", "gateway/route",
	}},
	{path: "federation/node", ours: []string{
		"api/...", "federation/backup", "federation/state", "trust/ca", "trust/identity", "trust/rpc", "trust/token",
		"internal/...",
	}},
	{path: "federation/node/recovery", ours: []string{"api/...", "federation/backup", "federation/consensus", "federation/node", "federation/state", "trust/...", "internal/..."}},
	{path: "federation/bundles", ours: []string{"api/model", "federation/state", "trust/bundle", "trust/svid"}},
	{path: "federation/feed", pure: true, ours: []string{"api/codec", "api/model", "api/policy", "federation/catalog"}},
	{path: "federation/gossip/overlay", pure: true},
	{path: "federation/gossip/protocol", pure: true, ours: []string{"api/model", "federation/catalog"}},
	{path: "federation/rollout", pure: true, ours: []string{"api/model", "api/policy", "federation/state", "internal/chance"}},
	{path: "federation/rollout/driver", ours: []string{"api/model", "api/policy", "federation/rollout", "federation/state", "internal/..."}},
	{path: "federation/tracing", pure: true, ours: []string{"api/model", "internal/otlp"}},
	{path: "federation/tracing/follow", ours: []string{"api/model", "federation/tracing", "internal/..."}},
	{path: "federation/state", pure: true, ours: []string{
		"api/...", "federation/access", "trust/bundle", "trust/authz", "internal/treap",
	}},
	{path: "federation/backup", pure: true, ours: []string{"api/model", "api/policy", "federation/state"}},
	{path: "federation/backup/schedule", ours: []string{"federation/backup", "federation/state", "internal/..."}},
	{path: "federation/gossip", ours: []string{
		"api/...", "federation/catalog", "federation/gossip/overlay", "federation/gossip/protocol", "internal/...",
	}},
	{path: "federation/consensus", ours: []string{"api/...", "federation/state", "internal/..."}},
	{path: "federation/grpcapi", ours: []string{
		"api/...", "federation/catalog", "federation/feed", "federation/node", "federation/state", "trust/bundle",
		"trust/authz", "trust/records", "trust/token", "internal/...",
	}},
	{path: "federation/server", ours: []string{
		"api/...", "trust/...", "gateway/keypair", "gateway/telemetry", "federation/...", "ui", "internal/...",
	}},
	{path: "federation/rest", ours: []string{
		"federation/upgrade", "trust/ca",
		"api/...", "federation/monitor", "federation/view", "federation/access", "federation/backup",
		"federation/catalog", "federation/diagnose", "federation/graph", "federation/graph/history",
		"federation/overview",
		"federation/rollout", "federation/change/drain", "federation/change/simulate", "federation/state",
		"federation/tracing", "federation/change/switchover",
		"trust/bundle", "trust/authz", "trust/foreign", "trust/jwt", "trust/token", "gateway/explain", "gateway/tap",
		"internal/...", "federation/change/impact", "federation/scope",
	}},

	{path: "gateway/capture", pure: true, ours: []string{"api/model", "internal/treap"}},
	{path: "gateway/capture/nft", ours: []string{"gateway/capture", "internal/..."}},
	{path: "gateway/route", pure: true, ours: []string{"api/...", "trust/authz"}},
	{path: "gateway/snapshot", pure: true, ours: []string{
		"api/...", "trust/authz", "gateway/capture", "gateway/reflex", "gateway/route", "internal/treap",
		"internal/immutable",
	}},
	{path: "gateway/explain", pure: true, ours: []string{
		"api/...", "trust/authz", "gateway/capture", "gateway/reflex", "gateway/route", "gateway/snapshot",
	}},
	{
		path: "gateway/xds", pure: true,
		ours: []string{
			"api/...", "trust/authz", "gateway/accesslog", "gateway/capture", "gateway/meter", "gateway/snapshot",
			"gateway/reflex", "gateway/route", "gateway/sessions", "gateway/xds/...", "internal/pemtext",
		},
	},
	{path: "gateway/xds/conf", pure: true, ours: []string{"api/model", "gateway/reflex"}},
	{path: "gateway/sessions", pure: true, ours: []string{"trust/authz"}},
	{path: "gateway/reflex", pure: true},
	{path: "proxy/gates", ours: []string{"gateway/reflex", "gateway/xds/resource", "internal/..."}},
	{
		path: "gateway/xds/resource", pure: true,
		ours: []string{
			"api/model", "api/policy", "gateway/accesslog", "gateway/capture", "gateway/meter", "gateway/sessions",
			"gateway/xds/conf",
		},
	},
	{path: "gateway/xds/mtls", pure: true, ours: []string{"gateway/xds/conf", "gateway/xds/resource"}},
	{path: "gateway/xds/passthrough", pure: true, ours: []string{
		"gateway/capture", "gateway/xds/conf", "gateway/xds/mtls", "gateway/xds/resource",
	}},
	{path: "proxy/interception", pure: true, ours: []string{
		"api/model", "gateway/accesslog", "gateway/capture", "gateway/xds/...",
	}},
	{path: "proxy/underway", pure: true, ours: []string{"api/model", "gateway/meter", "gateway/xds/resource"}},
	{
		path: "proxy/adapt", pure: true,
		ours: []string{
			"api/model", "gateway/accesslog", "gateway/meter", "gateway/xds/conf", "gateway/xds/resource",
			"gateway/reflex", "gateway/sessions", "gateway/xds/passthrough", "internal/pemtext",
		},
	},
	{path: "proxy/envoytest", ours: []string{"api/model", "gateway/...", "proxy/...", "internal/..."}},
	{path: "proxy/ondemand", pure: true, ours: []string{
		"api/model", "gateway/capture", "gateway/xds/...", "proxy/interception",
	}},
	{path: "proxy/detect", ours: []string{"api/model"}},
	{
		path: "proxy/bootstrap", pure: true,
		ours: []string{"api/...", "gateway/reflex", "gateway/xds/conf"},
	},
	{path: "gateway/publish", ours: []string{
		"api/...", "gateway/capture", "gateway/snapshot", "gateway/xds/...", "internal/...",
	}},
	{path: "gateway/serve", ours: []string{"api/...", "gateway/snapshot", "gateway/xds/resource", "internal/..."}},
	{path: "proxy/xdsclient", ours: []string{"api/...", "gateway/xds/resource", "internal/..."}},
	{path: "proxy/tunnel", ours: []string{"api/model", "trust/identity", "gateway/xds/resource", "internal/..."}},
	{path: "proxy/peerprobe", ours: []string{"api/...", "trust/identity", "internal/..."}},
	{path: "proxy/enroll", ours: []string{"api/...", "internal/counters", "gateway/tap", "internal/..."}},
	{
		path: "proxy",
		ours: []string{
			"api/model", "trust/...", "proxy/adapt", "gateway/capture", "proxy/enroll", "proxy/envoy",
			"proxy/peerprobe", "proxy/interception",
			"gateway/keypair", "proxy/ondemand", "gateway/tap", "gateway/xds/...", "internal/...",
		},
	},
	{path: "proxy/supervisor", ours: []string{"api/model", "trust/...", "gateway/...", "proxy/...", "internal/..."}},
	{path: "gateway/passwords"},
	{path: "gateway/keypair", ours: []string{"api/model", "trust/authz", "trust/identity", "internal/..."}},
	{path: "gateway/keypair/keypairtest", ours: []string{"gateway/keypair", "internal/fixture"}},
	{path: "proxy/workloadapi", ours: []string{"api/...", "trust/identity", "trust/rpc", "trust/svid", "internal/..."}},
	{path: "gateway/accesslog", pure: true, ours: []string{"api/model", "gateway/reflex"}},
	{
		path: "gateway/meter", pure: true,
		ours: []string{"api/model", "gateway/accesslog", "gateway/capture", "gateway/reflex"},
	},
	{path: "proxy/envoy/stats", pure: true},
	{path: "gateway/telemetry", ours: []string{"gateway/accesslog", "internal/..."}},
	{path: "gateway/tap", ours: []string{"api/model", "gateway/accesslog"}},
	{path: "proxy/health", ours: []string{"internal/..."}},
	{path: "proxy/envoy/shm", pure: true},
	{path: "proxy/envoy", ours: []string{"proxy/envoy/shm", "internal/..."}},

	{path: "cluster-agent/agent", ours: []string{"api/...", "trust/...", "gateway/...", "cluster-agent/...", "internal/..."}},
	{path: "cluster-agent/kube", ours: []string{"api/model", "gateway/snapshot", "cluster-agent/...", "internal/..."}},
	{path: "cluster-agent/source", ours: []string{"api/...", "gateway/capture"}},
	{path: "cluster-agent/kube/anchors", ours: []string{"api/model", "internal/..."}},
	{path: "cluster-agent/kube/policies", ours: []string{"api/model", "api/policy", "internal/..."}},
	{path: "cluster-agent/attest", ours: []string{"api/model", "internal/..."}},
	{path: "cluster-agent/kube/inject", pure: true, ours: []string{"api/model", "trust/svid", "gateway/capture"}},
	{path: "cluster-agent/kube/inject/webhook", ours: []string{"api/model", "api/policy", "cluster-agent/kube/inject", "cluster-agent/kube/standby", "internal/..."}},
	{path: "cluster-agent/kube/netpol", pure: true, ours: []string{"api/model", "gateway/capture"}},
	{path: "cluster-agent/kube/netpol/survey", ours: []string{
		"api/model", "gateway/route", "gateway/snapshot", "cluster-agent/calls", "cluster-agent/kube/netpol",
		"cluster-agent/kube/standby", "internal/...",
	}},
	{path: "cluster-agent/meshclient", ours: []string{"api/model", "gateway/capture", "gateway/route", "gateway/snapshot", "internal/..."}},
	{path: "cluster-agent/taps", ours: []string{"api/model", "gateway/capture", "gateway/snapshot", "gateway/tap"}},
	{path: "cluster-agent/calls", ours: []string{"api/model", "internal/counters"}},
	{path: "cluster-agent/registry", ours: []string{
		"api/...", "trust/jwt", "trust/oidc", "trust/proof/...", "trust/svid", "trust/rpc", "gateway/capture",
		"gateway/meter", "cluster-agent/outlier", "cluster-agent/source", "cluster-agent/store",
		"internal/...",
	}},
	{path: "cluster-agent/mcs", pure: true, ours: []string{"api/model"}},
	{path: "cluster-agent/mcs/apply", ours: []string{"api/model", "cluster-agent/mcs", "internal/..."}},
	{path: "cluster-agent/kube/ingressv1", pure: true, ours: []string{
		"api/model", "api/policy", "gateway/capture", "internal/pemtext",
	}},
	{path: "cluster-agent/kube/gatewayapi", ours: []string{
		"api/model", "api/policy", "cluster-agent/kube/ingressv1", "gateway/capture", "gateway/snapshot",
		"internal/...",
	}},
	{path: "cluster-agent/ingress", ours: []string{
		"api/model", "api/policy", "cluster-agent/kube/gatewayapi", "gateway/capture", "gateway/keypair",
		"gateway/passwords", "internal/...",
	}},
	{path: "cluster-agent/source/kube", ours: []string{"api/...", "cluster-agent/kube/gatewayapi", "cluster-agent/kube/inject", "cluster-agent/kube/netpol", "cluster-agent/source", "cluster-agent/mcs", "gateway/capture", "internal/..."}},
	{path: "cluster-agent/export", pure: true, ours: []string{"api/...", "internal/immutable"}},
	{path: "cluster-agent/pair", ours: []string{
		"api/model", "trust/identity", "trust/token", "cluster-agent/site", "cluster-agent/store", "internal/...",
	}},
	{path: "cluster-agent/store", ours: []string{"api/model", "trust/ca", "trust/identity", "internal/..."}},
	{path: "cluster-agent/store/storetest", ours: []string{"trust/ca", "cluster-agent/store", "internal/..."}},
	{path: "cluster-agent/uplink/publisher", pure: true, ours: []string{"api/model"}},
	{path: "cluster-agent/outlier", pure: true, ours: []string{"api/model", "api/policy", "internal/chance"}},
	{path: "cluster-agent/uplink", ours: []string{
		"api/...", "cluster-agent/source", "cluster-agent/uplink/publisher", "internal/...",
	}},
	{path: "cluster-agent/probe", ours: []string{
		"api/model", "api/policy", "cluster-agent/global", "cluster-agent/probe/verdict", "internal/...",
	}},
	{path: "cluster-agent/global", pure: true, ours: []string{
		"api/...", "cluster-agent/probe/verdict", "gateway/route", "gateway/snapshot",
	}},
	{path: "cluster-agent/kube/dnsendpoint", ours: []string{"api/model", "internal/..."}},
	{path: "cluster-agent/probe/verdict", pure: true, ours: []string{"api/..."}},
	{path: "cluster-agent/vip", pure: true, ours: []string{"api/model"}},
	// site makes all decisions of an agent. Of packages that do I/O it uses types and names, not what they do.
	{path: "cluster-agent/site", ours: []string{
		"cluster-agent/outlier", "cluster-agent/store",
		"api/...", "trust/authz", "trust/bundle", "trust/foreign", "trust/identity", "trust/jwt", "trust/records", "federation/catalog", "federation/state", "gateway/capture", "gateway/explain", "gateway/route", "gateway/snapshot",
		"cluster-agent/export", "cluster-agent/global", "cluster-agent/mcs", "cluster-agent/source",
		"cluster-agent/probe/verdict", "cluster-agent/vip", "internal/...",
	}},
	{path: "cluster-agent/site/coretest", ours: []string{
		"gateway/explain", "cluster-agent/site", "cluster-agent/site/sitetest", "cluster-agent/store",
		"internal/...",
	}},
	{path: "cluster-agent/site/sitetest", ours: []string{
		"api/...", "trust/bundle", "trust/ca", "trust/records", "trust/identity", "trust/token", "federation/catalog",
		"federation/state", "cluster-agent/source", "cluster-agent/probe/verdict", "internal/...",
	}},
	{path: "cluster-agent/rotation", ours: []string{
		"api/model", "trust/bundle", "trust/ca", "trust/svid", "trust/upstream", "cluster-agent/site",
		"cluster-agent/registry", "internal/...",
	}},
	{path: "cluster-agent/kube/standby", ours: []string{"cluster-agent/store", "trust/ca", "internal/..."}},
	{path: "cluster-agent/mcs/control", ours: []string{"api/model", "cluster-agent/mcs", "cluster-agent/site", "cluster-agent/source/kube", "internal/..."}},
	{path: "cluster-agent/nodecapture", ours: []string{"gateway/capture/...", "internal/..."}},
	{
		path: "proxy/vmcapture",
		ours: []string{
			"api/model", "gateway/capture/...", "proxy/envoy", "proxy", "gateway/xds/...",
			"cluster-agent/dns/...", "internal/...",
		},
	},
	{path: "cluster-agent/dns", pure: true, ours: []string{"api/model"}},
	{path: "cluster-agent/dns/check", ours: []string{"api/model", "internal/..."}},
	{path: "cluster-agent/dns/public", ours: []string{
		"api/model", "cluster-agent/dns", "cluster-agent/global", "cluster-agent/probe", "cluster-agent/probe/verdict",
		"internal/...",
	}},
	{path: "cluster-agent/dns/sockets", ours: []string{"cluster-agent/dns", "internal/..."}},
	{path: "cluster-agent/dns/serve", ours: []string{"api/model", "cluster-agent/dns", "cluster-agent/dns/sockets", "internal/..."}},

	{path: "ui"},

	// internal is leaf code without domain words, except for the problems that every role reports.
	{path: "internal/treap", pure: true},
	{path: "internal/counters", pure: true},
	{path: "internal/textfile", pure: true},
	{path: "internal/pemtext", pure: true},
	{path: "internal/pki", pure: true},
	{path: "internal/immutable", pure: true},
	{path: "internal/fixture", ours: []string{"internal/pemtext"}},
	{path: "internal/fetch", ours: []string{"internal/..."}},
	{path: "internal/endpoint", ours: []string{"internal/process"}},
	{path: "internal/connect", ours: []string{"internal/process"}},
	{path: "internal/chance", pure: true},
	{path: "internal/milestones", pure: true},
	{path: "internal/nodename", pure: true},
	{path: "internal/otlp", pure: true},
	{path: "internal/redact", pure: true},
	{path: "internal/userfile", ours: []string{"internal/textfile"}},
	{path: "internal/process/processtest", ours: []string{"internal/process"}},
	{path: "internal/kubeclient/kubetest", ours: []string{"internal/fixture", "internal/freeport"}},
	{path: "internal/kubeclient", ours: []string{"internal/process"}},
	{path: "internal/process"},
	{path: "internal/problems", ours: []string{"api/model", "internal/clock", "internal/process"}},
	{path: "internal/reconcile", ours: []string{"internal/backoff", "internal/clock", "internal/problems"}},
	{path: "internal/run", ours: []string{"internal/clock"}},
	{path: "internal/..."},
	// A role imports the parts that it wires, and no other role. The commands of operators import no role.
	{path: "cli/command", ours: []string{"api/...", "trust/identity", "trust/token", "internal/..."}},
	{path: "cli/convert", pure: true, ours: []string{
		"api/model", "api/policy", "gateway/capture", "internal/textfile",
	}},
	{path: "cli/convert/nginx", pure: true, ours: []string{
		"api/model", "api/policy", "cluster-agent/kube/ingressv1", "cli/convert", "internal/textfile",
	}},
	{path: "cli/output", ours: []string{"internal/..."}},
	{path: "cli/client", ours: []string{
		"api/...", "trust/...", "federation/rest", "federation/tracing", "deploy/pods", "ui", "cli/command",
		"internal/...",
	}},
	{path: "cli", ours: []string{
		"deploy/pods", "proxy/envoy", "proxy/underway",
		"api/...", "trust/...", "gateway/...", "federation/...", "cluster-agent/kube/inject", "cluster-agent/site",
		"deploy/federate", "deploy/selftest/...", "deploy/topology", "deploy/install", "deploy/helm", "ui",
		"cli/command", "cli/...", "internal/...",
		"cluster-agent/store",
	}},
	{path: "cmd/hanse/server", ours: []string{
		"api/...", "trust/...", "gateway/...", "federation/...", "ui", "cli/command", "cli/output", "internal/...",
	}},
	{path: "cmd/hanse/agent", ours: []string{
		"api/...", "trust/...", "gateway/...", "cluster-agent/...", "cli/command", "internal/...",
	}},
	{path: "cmd/hanse/proxy", ours: []string{
		"api/...", "trust/...", "gateway/...", "proxy/...", "cli/command", "internal/...",
	}},
	{path: "cmd/hanse/ingress", ours: []string{
		"api/model", "cluster-agent/ingress", "cluster-agent/kube/standby", "gateway/keypair", "proxy", "cli/command",
		"internal/...",
	}},
	{path: "cmd/hanse/capture", ours: []string{
		"api/...", "gateway/capture/...", "cluster-agent/...", "proxy/vmcapture", "cli/command", "internal/...",
	}},
	{path: "cmd/hanse/dns", ours: []string{"api/...", "cluster-agent/dns/...", "cli/command", "internal/..."}},
	{path: "cmd/hanse-proxy", ours: []string{"cmd/hanse/proxy", "cli/command", "internal/process"}},
	// Commands, deployment tools and test suites may import everything.
	{path: "cmd/...", ours: []string{"..."}},
	{path: "deploy/helm"},
	{path: "deploy/install", ours: []string{
		"api/model", "api/policy", "cluster-agent/store", "deploy/helm", "deploy/pods", "federation/node",
		"gateway/capture", "internal/process", "trust/bundle", "trust/ca",
	}},
	{path: "deploy/topology", pure: true, ours: []string{"api/model", "internal/nodename"}},
	{path: "deploy/selftest/plan", pure: true, ours: []string{"api/model", "api/policy", "gateway/capture", "federation/diagnose", "cluster-agent/kube/inject"}},
	{path: "deploy/selftest/probe", ours: []string{"deploy/selftest/plan", "internal/..."}},
	{path: "deploy/selftest", ours: []string{
		"api/model", "deploy/contexts", "deploy/selftest/plan", "federation/diagnose", "internal/kubeclient",
	}},
	{path: "deploy/pods", ours: []string{"api/model", "internal/kubeclient", "internal/process"}},
	{path: "deploy/federate", ours: []string{
		"api/model", "deploy/contexts", "deploy/helm", "deploy/install", "deploy/pods", "deploy/selftest/...",
		"deploy/topology", "federation/backup", "federation/node", "trust/ca", "trust/token", "internal/process",
	}},
	{path: "deploy/local", ours: []string{"internal/fleet", "internal/freeport", "proxy/envoy/shm"}},
	{path: "tools/openapi", ours: []string{"api/policy", "federation/rest"}},
	{path: "deploy/...", ours: []string{"deploy/..."}},
	{path: "tools/..."},
	{path: "e2e/checks", pure: true},
	{path: "e2e/checks/plan", ours: []string{"e2e/checks"}},
	{path: "e2e/...", ours: []string{"..."}},
}

// ranks orders the top-level folders: a package must not import one from a folder with a higher rank.
var ranks = map[string]int{
	"api": 0, "internal": 0, "ui": 0, "trust": 1, "gateway": 2, "federation": 3, "cluster-agent": 4, "proxy": 5,
	"deploy": 6, "cli": 7, "cmd": 8, "tools": 8, "e2e": 8,
}

// exclusive names the only folders whose code may import a third-party module.
var exclusive = map[string][]string{
	"github.com/hashicorp/raft":       {"federation/consensus"},
	"github.com/hashicorp/raft-wal":   {"federation/consensus"},
	"github.com/hashicorp/memberlist": {"federation/gossip"},
	"github.com/danielgtaylor/huma":   {"federation/rest"},
	"github.com/go-jose/go-jose":      {"trust/jwt", "trust/svid", "trust/foreign"},
	"github.com/spf13/cobra":          {"cli", "cmd/hanse", "cmd/hanse-proxy"},
	"github.com/vishvananda/netlink":  {"proxy/vmcapture", "e2e/wan"},
	"github.com/libp2p/go-yamux":      {"proxy/tunnel"},
	"github.com/google/nftables":      {"gateway/capture/nft"},
	"helm.sh/helm":                    {"deploy/helm"},
	// A main package cannot be imported, which keeps the registry client out of the hanse binary.
	"github.com/google/go-containerregistry": {"deploy/image/push"},
	"github.com/fluxcd/cli-utils":            {"internal/gitopstest"},
	"github.com/yuin/gopher-lua":             {"internal/gitopstest"},
	// Kubernetes' client is heavy and does I/O.
	"k8s.io/client-go": {
		"cluster-agent/kube", "cluster-agent/source/kube", "cluster-agent/ingress", "deploy/install", "deploy/selftest",
		"cluster-agent/mcs/apply", "cluster-agent/dns/serve", "cluster-agent/nodecapture", "trust/upstream/certmanager",
		"internal/kubeclient", "federation/server", "cli", "cmd/hanse", "e2e/global", "e2e/kube",
	},
	"sigs.k8s.io/mcs-api/pkg/client": {"cluster-agent/source/kube", "cluster-agent/mcs/apply", "cluster-agent/dns/serve", "internal/kubeclient", "cmd/hanse", "e2e/kube"},
	"github.com/miekg/dns":           {"cluster-agent/dns", "proxy/vmcapture", "cmd/hanse", "e2e"},
	"github.com/vishvananda/netns":   {"e2e/wan"},
	"github.com/envoyproxy/go-control-plane/envoy": {
		"gateway/xds", "proxy/adapt", "proxy/envoytest", "proxy/bootstrap", "gateway/serve", "gateway/publish",
		"proxy/gates", "proxy/interception",
		"proxy/xdsclient", "cmd/hanse", "e2e",
	},
	"github.com/envoyproxy/go-control-plane/pkg": {"gateway/serve", "gateway/publish"},
}

// compiler are the packages with which the agent computes Envoy's configuration, and notCompiling the folders that may
// not import them, whatever their rows admit. The proxy may be of another release than the agent, so both share only
// what the packages below gateway/xds declare.
var (
	compiler     = []string{"gateway/xds", "gateway/snapshot", "gateway/publish"}
	notCompiling = []string{"proxy", "cli", "cmd/hanse/proxy", "cmd/hanse-proxy"}
)

// notInPods are beginnings of import paths on which cmd/hanse-proxy must not depend, even indirectly: every pod would pay for their initialization.
var notInPods = []string{"k8s.io/client-go", "helm.sh/", module + "federation/", module + "deploy/"}

// impure maps the standard packages that a pure package must not import to the reason.
var impure = map[string]string{
	"os":           "it reads the environment or files",
	"net":          "it opens sockets",
	"net/http":     "it opens sockets",
	"log":          "it logs",
	"log/slog":     "it logs",
	"sync":         "it locks",
	"sync/atomic":  "it shares memory",
	"math/rand":    "it is random",
	"math/rand/v2": "it is random",
	"crypto/rand":  "it is random",
	"context":      "it waits",
}

// impureCalls are functions of otherwise harmless packages that a pure package must not call.
var impureCalls = map[string]bool{
	"time.Now": true, "time.Since": true, "time.Until": true, "time.After": true, "time.Sleep": true,
	"time.NewTimer": true, "time.NewTicker": true, "time.AfterFunc": true, "time.Tick": true,
}

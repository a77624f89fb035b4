package diagnose

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/finding"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/view"
)

// fault is a report and the finding that it must cause.
type fault struct {
	report   Report
	severity Severity
	code     Code
	subject  string
	// says are texts of the finding.
	says []string
	// more is how many findings follow from the same fault.
	more int
}

const day = 24 * time.Hour

// confinedToEU is an outage of a service in eu, whose clients may not leave their region.
func confinedToEU(r *Report) {
	down := offer("eu", model.ProtocolHTTP, "us")
	down.Capacity[0].Ready = 0
	cluster("eu", gateway("gw", false))(r)
	cluster("us", gateway("gw", false))(r)
	service("cart", down, offer("us", model.ProtocolHTTP, "eu"))(r)
	failover("home", policy.FailoverPolicySpec{Failover: []policy.RegionOrder{{From: "*", Only: true}}})(r)
}

// cartUnder is a service that is ready in eu and us, with a policy for all clients.
func cartUnder(o policy.RegionOrder, inUS ...model.SiteProblem) func(*Report) {
	return func(r *Report) {
		o.From = policy.Any
		cluster("eu", gateway("gw", false))(r)
		cluster("us", gateway("gw", false), func(c *Cluster) { c.Status.SetProblems(inUS) })(r)
		service("cart", offer("eu", model.ProtocolHTTP, "us"), offer("us", model.ProtocolHTTP, "eu"))(r)
		failover("writer", policy.FailoverPolicySpec{Namespace: "shop", Services: []string{"cart"}, Failover: []policy.RegionOrder{o}})(r)
	}
}

var faults = map[string]fault{
	"a paused switchover": {with(cartUnder(policy.RegionOrder{Active: "eu", Paused: true})), Error, "switchover-paused", "FailoverPolicy/writer", []string{"eu was active"}, 0},
	"two policies with an active cluster": {
		with(cartUnder(policy.RegionOrder{Active: "us"}),
			failover("a", policy.FailoverPolicySpec{Namespace: "shop", Services: []string{"cart"}, Failover: []policy.RegionOrder{{From: policy.Any, Active: "eu"}}})),
		Error, "writer-conflict", "FailoverPolicy/a", []string{"FailoverPolicy writer", "eu active instead of us"}, 0,
	},
	"an active cluster without the service": {
		with(cluster("ap"), cartUnder(policy.RegionOrder{Active: "ap"})), Warning, "failover-blocked", "service/shop/cart", []string{"hanse switchover writer"}, 0,
	},
	"a silent former primary": {
		with(node("n1", age("eu", time.Minute)), cartUnder(policy.RegionOrder{Active: "us"}), func(r *Report) { r.Clusters.Value()[0].Feed.AgeSeconds = 60 }),
		Warning, "importers-disagree", "service/shop/cart", []string{"two writers"}, 1,
	},
	"a failback that only some wait for": {
		with(cartUnder(policy.RegionOrder{Failback: &policy.Failback{Manual: true}},
			model.SiteProblem{Code: model.ProblemFailbackPending, Subject: model.RecordKey(model.ServiceKey{Namespace: "shop", Name: "cart"}), Related: "cluster/eu", Text: "has recovered"})),
		Warning, "importers-disagree", "service/shop/cart", []string{"those in us avoid eu"}, 1,
	},
	"outage under a strict order":     {with(confinedToEU, called("shop/other", model.Calls{Requests: 1})), Warning, "failover-blocked", "service/shop/cart", []string{"clients in eu:"}, 0},
	"before its failures are counted": {with(confinedToEU, called("shop/cart", model.Calls{Requests: 1})), Error, "failover-blocked", "service/shop/cart", nil, 0},
	"a joiner is no voter":            {with(node("n1"), node("n2"), node("n3", dead, func(n *Node, _ *NodeSelf) { n.Joining = true })), Error, "node-dead", "node/n3", []string{"joining in"}, 0},
	"gossip port closed": {
		with(node("n1", func(_ *Node, s *NodeSelf) { s.Settled = true }), node("n2", func(_ *Node, s *NodeSelf) { s.Settled = true })),
		Error, "gossip-blocked", "node/n2", []string{"node n1 does not reach"}, 1,
	},
	"failing requests": {with(window{}.broken("web", "cart", 50).report), Error, "requests-failing", "service/shop/cart", []string{"hanse top shop/cart"}, 0},
	"rejected requests": {
		with(window{}.seen("web", "cart", "cart-1", model.OutcomeRateLimited, 5).report), Warning, "requests-rejected", "service/shop/cart", []string{"service account shop/web"}, 0,
	},
	"retried requests": {
		with(window{}.seen("web", "cart", "cart-1", model.OutcomeError, 5).seen("web", "cart", "", model.OutcomeRetried, 5).report), Warning, "failures-retried", "service/shop/cart", nil, 0,
	},
	"a service that hangs": {with(window{}.hung("web", "cart").report), Error, "requests-cancelled",
		"service/shop/cart", nil, 0},
	"a slow service": {with(window{}.sent("web", "cart", 0, 300).report), Warning, "service-slow", "service/shop/cart", []string{"303 ms"}, 0},
	"a rollout that was rolled back": {
		with(node("n1"), func(r *Report) {
			r.Rollouts = Have([]Rollout{{Name: "good"}, {Name: "cart", Stopped: "50.0 % of the canary's calls failed"}})
		}), Warning, "rollout-stopped", "Rollout/cart", []string{"50.0 %"}, 0,
	},
	"no leader": {with(node("n1", led("")), node("n2", led(""))), Error, "no-leader", "federation", []string{"n1 has no leader"}, 0},
	"two leaders": {
		with(node("n1"), node("n2", led("n2"))), Warning, "leader-disputed", "federation", []string{"n2 follows n2", "n1 follows n1"}, 0,
	},
	"one node knows no leader": {with(node("n1"), node("n2", led(""))), Warning, "leader-disputed", "federation", []string{"n2 has no leader"}, 0},
	"a dead node": {
		with(node("n1"), node("n2"), node("n3"), node("n5"), node("n4", dead)), Error, "node-dead", "node/n4", []string{"voter in region eu-west", "n4:7703"}, 0,
	},
	"a node's slow disk": {
		report: with(node("n1", func(_ *Node, s *NodeSelf) {
			s.Troubles = []string{"of a later release", "slow"}
			s.TroubleCodes = []string{"unknown", "node-disk-slow"}
		})),
		severity: Warning, code: "node-disk-slow", subject: "node/n1", more: 1,
	},
	"no copy of a snapshot": {
		report:   with(node("n1", copied(2*day, 0)), node("n2", copied(2*day, 0))),
		severity: Warning, code: "snapshot-not-copied", subject: "federation", says: []string{"hanse snapshot save"},
	},
	"no copy of a snapshot on the first day": {
		report:   with(node("n1", copied(time.Hour, 0))),
		severity: Info, code: "snapshot-not-copied", subject: "federation",
	},
	"an old copy of a snapshot": {
		report:   with(node("n1", copied(90*day, 40*day)), node("n2", copied(90*day, 0))),
		severity: Warning, code: "snapshot-not-copied", subject: "federation", says: []string{"all later changes"},
	},
	"an old snapshot": {
		report: with(node("n1", func(_ *Node, s *NodeSelf) {
			s.Troubles = []string{"its last snapshot is 3h0m0s old"}
			s.TroubleCodes = []string{string(model.ProblemSnapshotOld)}
		})),
		severity: Warning, code: "snapshot-old", subject: "node/n1",
	},
	"a NetworkPolicy that denies failover": {
		report:   with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemFailoverDenied, Text: "text"}))),
		severity: Warning, code: "failover-denied", subject: "cluster/eu",
	},
	"a damaged stored file": {
		report:   with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemStoredFile, Text: "text"}))),
		severity: Warning, code: "agent-stored-file", subject: "cluster/eu",
	},
	"a proxy of a release before the previous one": {
		report:   with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemProxyUnsupported, Text: "text"}))),
		severity: Error, code: "protocol-gap", subject: "cluster/eu",
	},
	"an Envoy that keeps exiting": {
		report:   with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemEnvoyRestarting, Text: "text"}))),
		severity: Warning, code: "envoy-restarting", subject: "cluster/eu",
	},
	"a proxy that refuses requests": {
		report:   with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemRequestsRefused, Text: "text"}))),
		severity: Warning, code: "requests-refused", subject: "cluster/eu",
	},
	"an application that listens past its proxy": {
		report:   with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemPortOpen, Text: "text"}))),
		severity: Error, code: "port-open", subject: "cluster/eu",
	},
	"a route that ends failover": {
		report:   with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemRouteNoFailover, Text: "text"}))),
		severity: Warning, code: "route-no-failover", subject: "cluster/eu",
	},
	"an undecodable resource": {
		report:   with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemConfigUndecodable, Text: "text"}))),
		severity: Warning, code: "config-undecodable", subject: "cluster/eu",
	},
	"a node that cannot send traces": {
		with(node("n1", func(_ *Node, s *NodeSelf) { s.Troubles = []string{"the collector does not answer"} })), Warning, "node-trouble", "node/n1", []string{"collector"}, 0,
	},
	"a voter that gossips, and is out of Raft": {
		with(node("n1", func(_ *Node, s *NodeSelf) { s.Unreached = []string{"n3"} }), node("n2"), node("n3")), Error, "node-cut-off", "node/n3", []string{"over Raft"}, 1,
	},
	"one more and no quorum": {with(node("n1"), node("n2"), node("n3", dead)), Error, "quorum-at-risk", "federation", []string{"1 of 3", "n3"}, 1},
	"a lost quorum, before gossip has noticed the second voter": {
		report:   with(node("n1", led("")), node("n2", led("")), node("n3", dead)),
		severity: Error, code: "no-leader", subject: "federation", more: 1,
	},
	"a node that lags": {with(node("n1"), node("n2", func(_ *Node, s *NodeSelf) { s.Behind = time.Minute })), Warning, "node-behind", "node/n2", []string{"1m0s"}, 0},

	"a node's clock": {
		with(node("n1"), node("n2"), node("n3", ahead(10*time.Second))), Warning, "clock-skew", "node/n3", []string{"10s ahead of"}, 0,
	},
	"an agent's clock": {
		with(node("n1"), cluster("eu", agent(func(a *AgentSelf) { a.Clock.Ahead = -45 * time.Second }))),
		Error, "clock-skew", "agent/eu", []string{"45s behind"}, 0,
	},
	"an agent's clock without nodes": {
		with(cluster("eu", agent(func(a *AgentSelf) { a.Clock.Ahead = 10 * time.Second }))), Warning, "clock-skew", "agent/eu", nil, 0,
	},
	"the asker's clock": {
		with(node("n1", ahead(time.Minute)), node("n2", ahead(time.Minute))), Warning, "own-clock-skew", "this machine", []string{"1m0s behind"}, 0,
	},

	"nodes differ": {with(node("n1"), node("n2", func(_ *Node, s *NodeSelf) { s.Version = "v2" })), Info, "version-differs", "nodes", []string{"n2 runs v2"}, 0},
	"an upgrade that nobody has committed to": {with(node("n1", knows(5)), node("n2", knows(6))), Info, "upgrade-open", "nodes", []string{"versions up to 5", "write version 4"}, 0},
	"an agent is older": {
		with(node("n1"), cluster("eu", agent(func(a *AgentSelf) { a.Version = "v0" }))), Info, "version-differs", "agent/eu", []string{"runs v0", "v1"}, 0,
	},
	"an unsupported node": {
		report: with(node("n1"),
			node("n2", func(n *Node, _ *NodeSelf) { n.ProtocolMax = model.PreviousVersion - 1 })),
		severity: Error, code: "protocol-gap", subject: "node/n2",
	},
	"a refused agent": {
		report: with(cluster("eu"), node("n1", func(_ *Node, s *NodeSelf) {
			s.RefusedAgents = []model.SiteProblem{{Related: "eu", Text: "it runs 0.4.0"}}
		})),
		severity: Error, code: "protocol-gap", subject: "agent/eu",
	},

	"a node's certificate ended": {with(node("n1", certified(now.Add(-90*day), now.Add(-time.Hour)))), Error, "certificate-expired", "node/n1", []string{"1h0m0s ago"}, 0},
	"a node's certificate soon":  {with(node("n1", certified(now.Add(-80*day), now.Add(10*day)))), Warning, "certificate-expiring", "node/n1", nil, 0},
	"by the nodes' clocks": {
		with(node("n1", ahead(time.Hour), certified(now.Add(-day), now.Add(30*time.Minute)))), Error, "certificate-expired", "node/n1", nil, 1,
	},
	"a proxy's certificate":  {with(cluster("eu", holds1("proxy web-1", -time.Minute))), Error, "certificate-expired", "proxy/eu/web-1", []string{"1m0s ago"}, 0},
	"an agent's certificate": {with(cluster("eu", holds1("agent", time.Hour))), Warning, "certificate-expiring", "agent/eu", []string{"(agent)"}, 0},
	"a root":                 {with(cluster("eu", holds1("ca", 100*day))), Warning, "certificate-expiring", "trust-domain/eu.test", nil, 0},
	"a root that is listed": {
		with(func(r *Report) { r.Roots = Have([]Root{{"eu.test", "1", now.Add(day)}}) }),
		Warning, "certificate-expiring", "trust-domain/eu.test", nil, 0,
	},
	"by the last status": {
		with(cluster("eu", unasked, status(func(s *model.SiteStatus) { s.EarliestExpiry = now.Add(-time.Second) }))),
		Error, "certificate-expired", "cluster/eu", nil, 1,
	},
	"by the last status, of certificates with a short life": {
		with(cluster("eu", unasked, status(func(s *model.SiteStatus) { s.EarliestExpiry, s.CertificateSeconds = now.Add(20*time.Minute), 3600 }))),
		Warning, "not-looked-at", "agent/eu", nil, 0,
	},
	"by the last status, of certificates with a short life that end": {
		with(cluster("eu", unasked, status(func(s *model.SiteStatus) { s.EarliestExpiry, s.CertificateSeconds = now.Add(10*time.Minute), 3600 }))),
		Warning, "certificate-expiring", "cluster/eu", nil, 1,
	},
	"a former admin's token": {
		report:   with(token(model.Token{ID: "x", Kind: model.TokenOperator, Owner: "certificate:ann"})),
		severity: Warning, code: "token-orphaned", subject: "token/x", says: []string{"certificate:ann"},
	},
	"an operator's token": {with(token(model.Token{ID: "x", Kind: model.TokenOperator, Label: "ann", ExpiresAt: now.Add(day)})), Warning, "token-expiring", "token/x", []string{"ann"}, 0},
	"an ended token":      {with(token(model.Token{ID: "x", Kind: model.TokenOperator, ExpiresAt: now.Add(-day)})), Info, "token-expired", "token/x", nil, 0},

	"a refused credential": {
		with(node("n1", func(_ *Node, s *NodeSelf) { s.Refused = []string{"a token was revoked"} })), Info, "credential-refused", "node/n1", []string{"was revoked"}, 0,
	},
	"a provider that no node reaches": {
		with(node("n1", provider(false)), node("n2", provider(true))), Error, "provider-unreachable", "IdentityProvider/corp",
		[]string{"node n1: timeout; its users cannot sign in", "node n2: timeout; the node uses the cached keys"}, 0,
	},
	"a provider that has given keys": {with(node("n1", provider(true))), Warning, "provider-unreachable", "IdentityProvider/corp", []string{"cached keys"}, 0},

	"a lost region": {
		with(node("n1", age("eu", 0), age("us", 20*time.Second)), in("us-west", node("n2", dead)), node("n3"), node("n4"), node("n5"), cluster("eu", unasked), cluster("us", unasked),
			verdict("eu", "us", "gw-1", Unreached), verdict("us", "eu", "gw-1", Reached), service("cart", offer("us", "", "eu")), openShop),
		Error, "region-lost", "region/us-west", []string{"down or cut off", "cluster us"}, 7,
	},
	"a lost cluster": {
		with(node("n1", age("eu", 0), age("us", 20*time.Second)), cluster("eu"), cluster("us"), verdict("eu", "us", "gw-1", Unreached), func(r *Report) {
			r.Clusters.Value()[0].Paths = Lack[[]Path]("old")
		}), Error, "cluster-lost", "cluster/us", nil, 3,
	},

	"a removal that a restore has undone": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemRemovalKept, Subject: "cluster/us"}))),
		Error, "removal-undone", "cluster/us", []string{"blocked by cluster eu", "hanse leave"}, 0,
	},
	"a switchover that a restore has undone": {
		with(cluster("eu", reports(model.SiteProblem{
			Code: model.ProblemSwitchoverUndone, Subject: "FailoverPolicy/db", Text: "names a former writer",
		}))),
		Error, "switchover-undone", "FailoverPolicy/db", []string{"former writer", "hanse switchover"}, 0,
	},
	"a node with an older state": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemStateOlder, Subject: "cluster/eu", Text: "its node has an older state"}))),
		Error, "state-older", "cluster/eu", []string{"--from-copy"}, 0,
	},
	"an agent near its memory limit": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemMemoryLow, Subject: "cluster/eu", Text: "512 MiB"}))),
		Warning, "agent-memory-low", "cluster/eu", []string{"512 MiB"}, 0,
	},
	"an agent's full disk": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemDiskFailing, Subject: "cluster/eu", Text: "no space left on device"}))),
		Error, "agent-disk-failing", "cluster/eu", []string{"no space left"}, 0,
	},
	"pods without a sidecar": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemSidecarMissing, Subject: "pods/eu/shop/cart", Text: "shop/cart has 2 pods without a sidecar"}))),
		Warning, "sidecar-missing", "pods/eu/shop/cart", []string{"2 pods", "rollout restart"}, 0,
	},
	"a mistyped label": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemLabelInvalid, Subject: "pods/eu/shop/*", Text: `namespace shop: "Strict" is not known`}))),
		Error, "label-invalid", "pods/eu/shop/*", []string{"Strict", "kubectl label"}, 0,
	},
	"pods with an old sidecar": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemSidecarOutdated, Subject: "pods/eu/shop/cart", Text: "shop/cart has 1 pod with a sidecar of version v1"}))),
		Info, "sidecar-outdated", "pods/eu/shop/cart", []string{"version v1", "rollout restart"}, 0,
	},
	"clients without a sidecar": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemPlainClients, Subject: "pods/eu/shop/cart", Text: "shop/cart has received plain text from jobs/report"}))),
		Info, "plain-clients", "pods/eu/shop/cart", []string{"jobs/report", "strict"}, 0,
	},
	"plain text to a strict pod": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemStrictRejected, Subject: "pods/eu/shop/cart", Text: "port 8080"}))),
		Warning, "strict-rejected", "pods/eu/shop/cart", []string{"port 8080", "plain-ports"}, 0,
	},
	"TLS to an HTTP port": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemWrongProtocol, Subject: "pods/eu/shop/cart", Text: "port 8080"}))),
		Warning, "wrong-protocol", "pods/eu/shop/cart", []string{"port 8080", "appProtocol"}, 0,
	},
	"a masked connect()": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemConnectMasked, Subject: "pods/eu/shop/cart", Text: "port 5432"}))),
		Info, "connect-masked", "pods/eu/shop/cart", []string{"port 5432", "capture-exclude"}, 0,
	},
	"a port without a protocol": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemPortOpaque, Subject: "pods/eu/shop/cart", Text: "port 8080"}))),
		Info, "port-opaque", "pods/eu/shop/cart", []string{"port 8080", "detect-protocols"}, 0,
	},
	"a forgotten drain": {
		with(cluster("eu", func(c *Cluster) { c.LocalDrain = &model.Drain{Since: time.Unix(1, 0), Local: true} })),
		Warning, "cluster-drained", "cluster/eu", []string{"more than a day", "--local", "undrain"}, 0,
	},
	"a machine that cannot enrol": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemEnrolment, Subject: "EnrolmentRule/carts", Text: "its JWT expired"}))),
		Warning, "enrolment-refused", "EnrolmentRule/carts", []string{"JWT expired"}, 0,
	},
	"a rotation that is held up": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemCARotation, Text: "Vault is sealed"}))),
		Warning, "ca-rotation", "cluster/eu", []string{"sealed", "hanse keys status"}, 0,
	},
	"a backup from before a rotation": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemBackupOutdated, Text: "text"}))),
		Info, "agent-backup-outdated", "cluster/eu", []string{"hanse agent backup"}, 0,
	},
	"a backup that cannot restore": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemBackupUnusable, Text: "text"}))),
		Warning, "agent-backup-unusable", "cluster/eu", []string{"hanse agent backup"}, 0,
	},
	"a standby agent that cannot take over": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemStandbyStale, Text: "text"}))),
		Warning, "standby-stale", "cluster/eu", []string{"hanse agent promote --force"}, 0,
	},
	"a standby agent with other settings": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemStandbyUnfit, Text: "text"}))),
		Warning, "standby-unfit", "cluster/eu", []string{"the same settings"}, 0,
	},
	"an agent with damaged files": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemFilesDamaged, Text: "text"}))),
		Error, "agent-files-damaged", "cluster/eu", []string{"hanse agent promote"}, 0,
	},
	"an agent that no proxy reaches": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemAgentIsolated, Text: "text"}))),
		Warning, "agent-isolated", "cluster/eu", []string{"--agent", "hanse workload revoke"}, 0,
	},
	"a lost revocation": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemRevocationKept, Text: "text"}))),
		Warning, "revocation-kept", "cluster/eu", []string{"--force"}, 0,
	},
	"an outdated agent": {
		with(cluster("eu", func(c *Cluster) { c.Agent = Have(AgentSelf{Outdated: "restore a backup"}) })), Error, "ca-invalid", "cluster/eu", []string{"restore a backup"}, 0,
	},
	"the deadlines of an agent that is down": {
		with(node("n1", age("eu", time.Minute)), cluster("eu", func(c *Cluster) {
			c.Status = &model.SiteStatus{EarliestExpiry: time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC)}
		})),
		Warning, "feed-silent", "cluster/eu", []string{"fail from 2099-01-01", "tokens after 2099-01-31"}, 0,
	},
	"the consequences of a Kubernetes agent that is down": {
		with(node("n1", age("eu", time.Minute)), cluster("eu", func(c *Cluster) {
			c.Status = &model.SiteStatus{EarliestExpiry: time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC), Kubernetes: true}
		})),
		Warning, "feed-silent", "cluster/eu", []string{"no pod with a sidecar", "cluster's identity", "from 2099"}, 0,
	},
	"a CA that peers reject": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemCAInvalid, Text: "the upstream certificate expired"}))),
		Error, "ca-invalid", "cluster/eu", []string{"expired", "hanse keys status"}, 0,
	},
	"connections that stay after a failback": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemStranded, Subject: "service/shop/cart", Text: "connections stay in us"}))),
		Warning, "connections-stranded", "service/shop/cart", []string{"stay in us", "reconnect"}, 0,
	},
	"a manual failback that is due": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemFailbackPending, Subject: "service/shop/cart", Text: "has recovered"}))),
		Info, "failback-pending", "service/shop/cart", []string{"hanse failback"}, 0,
	},
	"an ingress that is missing from a GlobalName": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemGlobalName, Subject: "GlobalName/shop", Text: "shop.test cannot use cluster eu"}))),
		Warning, "global-name", "GlobalName/shop", []string{"cluster eu", "hanse resolve"}, 0,
	},
	"a foreign bundle that was never fetched": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemForeignMissing, Subject: "ForeignTrustDomain/p", Text: "status 503"}))),
		Error, "foreign-bundle-missing", "ForeignTrustDomain/p", []string{"cluster eu: status 503"}, 0,
	},
	"a foreign bundle that cannot be refreshed": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemForeignOld, Subject: "ForeignTrustDomain/p", Text: "status 503"}))),
		Warning, "foreign-bundle-old", "ForeignTrustDomain/p", []string{"cluster eu: status 503"}, 0,
	},
	"a network that rewrites TTLs": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemMarkLost, Subject: "cluster/eu", Text: "reached the agent with 64"}))),
		Warning, "mark-lost", "cluster/eu", []string{"with 64", "inbound: dedicated"}, 0,
	},
	"sidecars under a socket load balancer": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemSocketLBBypass, Subject: "cluster/eu", Text: "in the pod of web"}))),
		Error, "socket-lb", "cluster/eu", []string{"pod of web", "hostNamespaceOnly"}, 0,
	},
	"a mistyped key": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemLabelUnknown, Subject: "pods/eu/shop/web", Text: "hanse.dev/mseh"}))),
		Warning, "label-unknown", "pods/eu/shop/web", []string{"mseh"}, 0,
	},
	"a policy object without permission": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemObjectRejected, Subject: "object/eu/RateLimit/shop/a", Text: "is not in force"}))),
		Error, "object-rejected", "object/eu/RateLimit/shop/a", []string{"not in force"}, 0,
	},
	"a NetworkPolicy that blocks the agent": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemNetworkPolicy, Subject: "namespace/eu/shop", Text: "blocked by NetworkPolicy shop/deny"}))),
		Error, "sidecar-blocked", "namespace/eu/shop", []string{"shop/deny"}, 0,
	},
	"a gateway that bypasses NetworkPolicies": {
		with(cluster("eu", reports(model.SiteProblem{
			Code: model.ProblemIsolationBypassed, Subject: "cluster/eu", Text: "egress gateways ignore NetworkPolicies",
		}))),
		Warning, "isolation-bypassed", "cluster/eu", []string{"NetworkPolicies"}, 0,
	},
	"an omitted listener": {
		with(cluster("eu", reports(model.SiteProblem{Code: model.ProblemConfigOmitted, Subject: "proxy/eu/w", Text: "the port is taken"}))),
		Error, "config-omitted", "proxy/eu/w", []string{"taken"}, 0,
	},
	"no egress": {
		with(cluster("eu", status(func(s *model.SiteStatus) {
			s.SetProblems([]model.SiteProblem{{Code: model.ProblemPodsCutOff, Subject: "cluster/eu", Text: "no pod of Deployment hanse-egress is ready"}})
		}))),
		Error, "pods-cut-off", "cluster/eu", []string{"hanse-egress"}, 0,
	},
	"a lost workload": {
		with(cluster("eu", status(func(s *model.SiteStatus) {
			s.SetProblems([]model.SiteProblem{{Code: model.ProblemWorkloadLost, Subject: "proxy/eu/cart-1", Related: "service/shop/cart", Text: "it was lost at 12:00"}})
		}))),
		Warning, "workload-lost", "proxy/eu/cart-1", []string{"lost at 12:00", "deregister eu/cart-1"}, 0,
	},

	"never published": {with(node("n1"), cluster("eu", func(c *Cluster) { c.Feed = nil })), Warning, "never-published", "cluster/eu", []string{"1h0m0s"}, 0},
	"silent":          {with(node("n1", age("eu", time.Minute)), node("n2", age("eu", 11*time.Second)), cluster("eu")), Warning, "feed-silent", "cluster/eu", []string{"11s", "n1: 1m0s"}, 0},
	"stale":           {with(node("n1", age("eu", 6*time.Minute)), cluster("eu")), Error, "feed-stale", "cluster/eu", []string{"6m0s"}, 0},
	"stuck at one node": {
		with(node("n1", age("eu", time.Second)), node("n2", age("eu", time.Minute)), cluster("eu")), Warning, "feed-stuck", "node/n2", []string{"cluster eu", "1m0s old here"}, 0,
	},
	"a clone": {
		with(node("n1", age("eu", 0)), node("n2", sees(Sight{Cluster: "eu", Instance: "a", Rivals: []string{"b"}})), cluster("eu")),
		Error, "two-publishers", "cluster/eu", []string{"n2", "a is publishing, b also trying"}, 0,
	},
	"too much": {with(node("n1", sees(Sight{Cluster: "eu", SlowedDown: true})), cluster("eu")), Warning, "slowed-down", "cluster/eu", []string{"n1"}, 0},
	"mass removal": {
		with(cluster("us", reported(model.ProblemRemovalsHeld, "cluster/eu",
			"12 of 13 services of cluster eu vanished at once"))),
		Warning, "mass-removal-held", "cluster/eu", []string{"12 of 13", "agent of us"}, 0,
	},
	"a refused record": {
		with(cluster("eu", func(c *Cluster) { c.Refused = []string{`gateways: gateway "g": port is 0`} })), Error, "record-refused", "record/eu/gateways", []string{"port is 0"}, 0,
	},
	"a refused record, by its agent": {
		with(cluster("eu", reported(model.ProblemRecordRefused, "record/eu/gateways",
			`the federation refuses gateways: gateway "g": port is 0`))),
		Error, "record-refused", "record/eu/gateways", []string{"port is 0"}, 0,
	},
	"a record that importers refuse": {
		with(cluster("us", reported(model.ProblemRecordRefused, "record/eu/service/shop/cart",
			"service/shop/cart of eu: the signature is not its agent's"))),
		Error, "record-refused", "record/eu/service/shop/cart", []string{"by cluster us"}, 0,
	},
	"a service that importers refuse": {
		with(cluster("us", reported(model.ProblemRecordRefused, "record/eu/service/shop/cart",
			`service cart.shop of cluster "eu" is refused: the cluster is not a member`))),
		Error, "record-refused", "record/eu/service/shop/cart", nil, 0,
	},
	"a foreign identity": {
		with(cluster("eu", func(c *Cluster) {
			c.Refused = []string{`service/shop/cart: identity "spiffe://us.test/ns/shop/sa/cart" of service cart.shop is not the cluster's to claim: it must be its own`}
		})), Error, "identity-denied", "record/eu/service/shop/cart", []string{"us.test"}, 0,
	},

	"nack": {
		with(cluster("eu", proxy(model.ProxyStatus{Workload: "w", Connected: true, Ready: true, Nacks: []model.Nack{{TypeURL: "LDS", Reason: "cannot bind"}}}))),
		Error, "nack", "proxy/eu/w", []string{"cannot bind", "LDS"}, 0,
	},
	"proxy away and probed": {
		with(cluster("eu", proxy(model.ProxyStatus{Workload: "w", Ready: true, Reason: "its Envoy responds"}))),
		Warning, "proxy-away", "proxy/eu/w", []string{"its Envoy responds"}, 0,
	},
	"proxy away": {with(cluster("eu", proxy(model.ProxyStatus{Workload: "w", Ready: true}))), Warning, "proxy-away", "proxy/eu/w", nil, 0},
	"an agent that never started": {with(cluster("eu"), token(model.Token{ID: "new", Kind: model.TokenCluster, Cluster: "us", CreatedAt: now.Add(-6 * time.Minute), ExpiresAt: now.Add(time.Hour)})),
		Warning, "never-joined", "cluster/us", []string{"its agent has never connected", "join token new was created for it 6m0s ago"}, 0},
	"proxy unready for a reason": {with(cluster("eu", proxy(model.ProxyStatus{Workload: "w", Connected: true, Reason: "connection refused"}))), Warning, "proxy-unready", "proxy/eu/w",
		[]string{"receives no new requests: connection refused"}, 0},
	"proxy unready": {with(cluster("eu", proxy(model.ProxyStatus{Workload: "w", Connected: true}))), Warning, "proxy-unready", "proxy/eu/w", []string{"'hanse get workload eu/w -o yaml'"}, 0},
	"Envoy outdated": {
		with(cluster("eu", proxy(model.ProxyStatus{Workload: "w", Connected: true, Ready: true, RestartPending: true}))),
		Info, "envoy-outdated", "proxy/eu/w", nil, 0,
	},
	"proxy draining": {with(cluster("eu", proxy(model.ProxyStatus{Workload: "w", Connected: true, Draining: true}))), Info, "proxy-draining", "proxy/eu/w", nil, 0},
	"a proxy's trouble": {with(cluster("eu", reported(model.ProblemProxyTrouble, "proxy/eu/w",
		"proxy w says: it may open 1024 files: too few"))),
		Warning, "proxy-trouble", "proxy/eu/w", []string{"1024 files"}, 0},
	"an unknown upstream": {
		with(cluster("eu", unknownUpstream("carrt"))),
		Warning, "upstream-unknown", "proxy/eu/w", []string{"shop/carrt"}, 0,
	},
	"a caller that no rule lets in": {
		with(cluster("eu", unknownUpstream("cart")),
			cluster("us", gateway("g", false)), openShop, service("cart", offer("us", model.ProtocolHTTP, "ap"))),
		Error, "caller-denied", "proxy/eu/w", []string{"shop/cart", "cluster us exports it to: ap"}, 0,
	},
	"a wrong port of an upstream": {with(cluster("eu", reported(model.ProblemUpstreamWrong, "proxy/eu/w",
		`w: upstream cart.shop: service has no port "x": give one of http`))),
		Error, "upstream-wrong", "proxy/eu/w", []string{`no port "x"`}, 0},

	"no gateway": {with(cluster("eu"), cluster("us"), openShop, service("cart", offer("eu", "", "us"))), Error, "gateway-missing", "cluster/eu", []string{"(1)"}, 0},
	"a gateway that nobody reaches": {
		with(cluster("eu", unasked), cluster("us"), verdict("eu", "us", "gw-1", Unreached), verdict("eu", "us", "gw-2", Reached)),
		Error, "gateway-unreachable", "gateway/us/gw-1", []string{"unreachable from eu", "since 2026"}, 1,
	},
	"a gateway that one does not reach": {
		with(cluster("eu", says(Path{To: "us", Gateway: "gw-1", State: Unreached, Reason: "refused"}), says(Path{To: "us", Gateway: "gw-2", State: Reached})),
			cluster("ap", says(Path{To: "us", Gateway: "gw-1", State: Reached})), verdict("eu", "us", "gw-1", Reached)),
		Warning, "gateway-unreachable", "gateway/us/gw-1", []string{"unreachable from eu; reachable from ap", "refused"}, 0,
	},
	"an unused gateway that was reached only before its failure": {
		with(cluster("eu", says(Path{To: "us", Gateway: "gw-1", State: Unreached, Since: now.Add(-time.Minute)}), says(Path{To: "us", Gateway: "gw-2", State: Reached})),
			cluster("ap", says(Path{To: "us", Gateway: "gw-1", State: Reached, Unused: true, Probed: now.Add(-2 * time.Minute)}))),
		Error, "gateway-unreachable", "gateway/us/gw-1", []string{"unreachable from eu"}, 0,
	},
	"an unused gateway that one has reached since": {
		with(cluster("eu", says(Path{To: "us", Gateway: "gw-1", State: Unreached, Since: now.Add(-time.Minute)}), says(Path{To: "us", Gateway: "gw-2", State: Reached})),
			cluster("ap", says(Path{To: "us", Gateway: "gw-1", State: Reached, Unused: true, Probed: now}))),
		Warning, "gateway-unreachable", "gateway/us/gw-1", []string{"unreachable from eu; reachable from ap"}, 0,
	},
	"a cluster that reaches nobody": {
		with(cluster("eu", says(Path{To: "us", Gateway: "gw-1", State: Unreached}), says(Path{To: "ap", Gateway: "gw-1", State: Unreached})),
			cluster("ap", says(Path{To: "us", Gateway: "gw-1", State: Reached}), says(Path{To: "eu", Gateway: "gw-1", State: Reached})), cluster("us")),
		Error, "cluster-isolated", "cluster/eu", []string{"(2)", "other clusters can"}, 2,
	},
	"a cluster that one does not reach": {
		with(cluster("eu", says(Path{To: "us", Gateway: "gw-1", State: Unreached})), cluster("ap", says(Path{To: "us", Gateway: "gw-1", State: Reached}))),
		Error, "gateway-unreachable", "gateway/us/gw-1", nil, 0,
	},
	"unreachable, as its agent reports": {
		with(cluster("eu", unasked, reported(model.ProblemGatewayUnreachable, "gateway/us/gw-1",
			"gateway gw-1 of us is unreachable")), func(r *Report) { r.Verdicts = Lack[[]Path]("old") }),
		Error, "gateway-unreachable", "gateway/us/gw-1", []string{"unreachable from eu"}, 2,
	},
	"a shift":            {with(cluster("eu", shift(model.ProblemTrafficShifted))), Warning, "traffic-shifted", "service/shop/cart", []string{"eu fails"}, 0},
	"a gateway drains":   {with(cluster("eu", gateway("gw-1", true), gateway("gw-2", false))), Warning, "gateway-draining", "gateway/eu/gw-1", nil, 0},
	"all gateways drain": {with(cluster("eu", gateway("gw-1", true))), Error, "no-gateway-in-rotation", "cluster/eu", nil, 1},
	"a gateway that is not published": {
		with(cluster("eu", reported(model.ProblemGatewayNotPublished, "gateway/eu/gw-1",
			"gateway gw-1 is not published: it advertises no address or no port"))),
		Error, "gateway-not-published", "gateway/eu/gw-1", []string{"no address"}, 0,
	},
	"a bad way": {with(cluster("eu", says(Path{To: "us", Gateway: "gw-1", State: Reached, Degraded: true}))), Warning, "path-degraded", "path/eu/us", []string{"gw-1"}, 0},
	"a bad way, as its agent reports": {
		with(cluster("eu", unasked, reported(model.ProblemPathDegraded, "gateway/us/gw-1",
			"the path to gateway gw-1 of us is degraded"))),
		Warning, "path-degraded", "path/eu/us", []string{"gw-1"}, 1,
	},

	"a port of two protocols": {
		with(cluster("eu", gateway("g", false)), cluster("us", gateway("g", false)), openShop, service("cart", offer("eu", model.ProtocolHTTP, "us"), offer("us", model.ProtocolTCP, "eu"))),
		Error, "port-conflict", "service/shop/cart", []string{"port 80 is http in cluster eu", "port 80 is tcp in cluster us"}, 0,
	},
	"nothing ready": {
		with(cluster("eu", gateway("g", false)), cluster("us"), openShop, service("cart", view.Offer{Cluster: "eu", ImportedBy: []model.ClusterName{"us"}})),
		Warning, "nothing-ready", "service/shop/cart", nil, 0,
	},
	"a silent authorizer": {
		with(cluster("eu"), unanswered(false, "")), Error, "authorizer-silent", "AuthorizationPolicy/refunds",
		[]string{"ExternalAuthorizer opa", "503", "3 requests to shop/cart in cluster eu"}, 0,
	},
	"a silent authorizer that may be": {
		with(cluster("eu"), unanswered(true, "")), Warning, "authorizer-silent", "AuthorizationPolicy/refunds",
		[]string{"allowed without a check"}, 0,
	},
	"a silent authorizer of a policy that is tried": {
		with(cluster("eu"), unanswered(false, policy.ModeDryRun)), Warning, "authorizer-silent", "AuthorizationPolicy/refunds",
		[]string{"dry-run"}, 0,
	},
	"nothing ready while calls fail": {
		with(cluster("eu", gateway("g", false)), cluster("us"), openShop, service("cart", view.Offer{Cluster: "eu", ImportedBy: []model.ClusterName{"us"}}),
			called("shop/cart", model.Calls{Requests: 9, ServerErrors: 1})),
		Error, "nothing-ready", "service/shop/cart", []string{"requests to shop/cart failed"}, 0,
	},
	"nothing ready while callers give up": {
		with(cluster("eu", gateway("g", false)), cluster("us"), openShop, service("cart", view.Offer{Cluster: "eu", ImportedBy: []model.ClusterName{"us"}}),
			called("shop/cart", model.Calls{Cancelled: 3})),
		Error, "nothing-ready", "service/shop/cart", []string{"requests to shop/cart failed or got no response"}, 0,
	},
	"an unknown upstream while calls fail": {
		with(cluster("eu", unknownCart), called("shop/cart", model.Calls{Connections: 2, Refused: 1})), Error, "upstream-unknown", "proxy/eu/w", nil, 0,
	},
	"an unknown upstream while others call it": {
		with(cluster("eu", unknownCart), func(r *Report) {
			r.Calls = Have(Calls{Pairs: []model.PairCalls{{CallPair: model.CallPair{Service: "shop/cart", CallerCluster: "us"}, Calls: model.Calls{Connections: 1, Refused: 1}}}})
		}), Warning, "upstream-unknown", "proxy/eu/w", nil, 0,
	},
	"nothing ready, and only others are called": {
		with(cluster("eu", gateway("g", false)), cluster("us"), openShop, service("cart", view.Offer{Cluster: "eu", ImportedBy: []model.ClusterName{"us"}}),
			called("shop/pay", model.Calls{Connections: 9, Refused: 9}), called("shop/cart", model.Calls{Requests: 9, ClientErrors: 9})),
		Warning, "nothing-ready", "service/shop/cart", nil, 0,
	},
	"nothing ready, and nobody knows of calls": {
		with(cluster("eu"), openShop, service("cart", view.Offer{Cluster: "eu"}), func(r *Report) { r.Calls = Lack[Calls]("old nodes") }),
		Warning, "not-looked-at", "calls", []string{"old nodes"}, 1,
	},
	"a port of two protocols, as an agent reports": {
		with(cluster("eu", reported(model.ProblemPortConflict, "service/shop/cart",
			"port 80 is http in cluster eu but tcp in cluster us"))),
		Error, "port-conflict", "service/shop/cart", []string{"tcp in cluster us"}, 0,
	},
	"a port of two protocols in one site": {
		with(cluster("eu", reported(model.ProblemPortConflict, "service/shop/cart",
			"workload c-2 declares port 80 as tcp"))),
		Error, "port-conflict", "service/shop/cart", []string{"c-2"}, 0,
	},
	"no rule": {
		with(cluster("eu", reported(model.ProblemExportRuleMissing, "service/shop/cart",
			"no export rule opens it"))),
		Error, "export-rule-missing", "service/shop/cart/eu", []string{"no export rule"}, 0,
	},
	"no rule, but it is published": {
		with(cluster("eu"), service("cart", offer("eu", ""))), Error, "export-rule-missing", "service/shop/cart/eu", []string{"no export rule"}, 0,
	},
	"a closed namespace": {
		with(cluster("eu", reported(model.ProblemNamespaceClosed, "service/hr/cart",
			"the join token does not allow namespace hr"))),
		Error, "namespace-closed", "service/hr/cart/eu", []string{"namespace hr"}, 0,
	},
	"nobody may call": {
		with(cluster("eu"), service("cart", offer("eu", "")), rule("moon", policy.ExportRuleSpec{From: []string{"eu"}, Namespaces: []string{"shop"}, To: []string{"moon"}})),
		Warning, "nobody-may-call", "service/shop/cart/eu", nil, 1,
	},
	"nobody imports": {
		with(cluster("eu"), cluster("us"), service("cart", offer("eu", "")), openShop,
			importRule("bank-only", policy.ImportRuleSpec{To: []string{"us"}, From: []string{"*"}, Namespaces: []string{"bank"}})),
		Warning, "nobody-imports", "service/shop/cart/eu", nil, 0,
	},
	"a wrong cluster in an import rule": {
		with(cluster("eu"), importRule("r", policy.ImportRuleSpec{To: []string{"mon"}, From: []string{"eu"}, Namespaces: []string{"shop"}})),
		Error, "unknown-cluster", "ImportRule/r", []string{"mon"}, 0,
	},
	"a wrong service in an import rule": {
		with(cluster("eu"), importRule("r", policy.ImportRuleSpec{To: []string{"eu"}, From: []string{"*"}, Namespaces: []string{"shop"}, Services: []string{"carrt"}})),
		Warning, "unknown-service", "ImportRule/r", []string{"carrt"}, 0,
	},
	"a workload that is not exported": {
		with(cluster("eu", reported(model.ProblemWorkloadNotExported, "proxy/eu/c-1",
			"workload c-1 is not exported: it declares no port"))),
		Error, "workload-not-exported", "proxy/eu/c-1", []string{"no port"}, 0,
	},

	"a wrong region": {
		with(cluster("eu"), cluster("us"), failover("default", order("eu-west", "us-wset"))), Error, "unknown-region", "FailoverPolicy/default", []string{"us-wset", `did you mean "us-west"`}, 0,
	},
	"a region by the labels of nodes": {
		with(cluster("eu"), cluster("us"), service("cart", labelled(offer("us", model.ProtocolHTTP, "eu"), "us-east-1")), failover("default", order("eu-west", "us-east-1"))),
		Warning, "node-region", "FailoverPolicy/default", []string{"us-east-1"}, 1,
	},
	"a region by the labels of nodes where nothing is offered": {
		with(cluster("eu", func(c *Cluster) {
			c.Gateways = []model.Gateway{{Name: "g", Locality: model.Locality{Region: "eu-west", NodeRegion: "eu-central-1"}}}
		}), failover("default", order("eu-central-1", "eu-west"))),
		Warning, "node-region", "FailoverPolicy/default", []string{"eu-central-1"}, 0,
	},
	"a step that passes over a cluster of the region": {
		with(cluster("eu"), cluster("eu2", func(c *Cluster) { c.Region = "eu-west" }), failover("f", steps("eu"))), Warning, "passed-over", "FailoverPolicy/f", []string{"eu2"}, 0,
	},
	"a lifted only": {
		with(cluster("eu"), failover("f", steps("eu")), failover("residency", policy.FailoverPolicySpec{Failover: []policy.RegionOrder{{From: "eu-west", Only: true}}})),
		Warning, "only-lifted", "FailoverPolicy/f", []string{"residency"}, 0,
	},
	"a route by the client's identity header": {
		with(cluster("eu"), func(r *Report) {
			store(r, policy.HTTPRoute{Name: "r", Spec: policy.HTTPRouteSpec{
				ParentRefs: []policy.ParentReference{{Kind: policy.RefService, Namespace: "shop", Name: "cart"}},
				Rules: []policy.HTTPRouteRule{{
					Matches:     []policy.HTTPRouteMatch{{Headers: []policy.HTTPValueMatch{{Name: "x-forwarded-client-cert", Value: "a"}}}},
					BackendRefs: []policy.HTTPBackendRef{{Name: "cart"}},
				}},
			}})
		}), Warning, "client-header", "HTTPRoute/r", []string{"x-forwarded-client-cert"}, 0,
	},
	"a wrong cluster in a step": {
		with(cluster("eu"), cluster("us"), failover("f", steps("us", "uss"))), Error, "unknown-cluster", "FailoverPolicy/f", []string{"uss", `did you mean "us"`}, 0,
	},
	"a region of nodes alone": {
		with(cluster("us"), node("n1"), failover("default", order("us-west", "eu-west"))), Error, "unknown-region", "FailoverPolicy/default", []string{"eu-west"}, 0,
	},
	"a wrong cluster": {
		with(cluster("eu"), rule("r", policy.ExportRuleSpec{From: []string{"eu"}, Namespaces: []string{"shop"}, To: []string{"mon"}})),
		Error, "unknown-cluster", "ExportRule/r", []string{"mon"}, 0,
	},
	"a wrong namespace": {
		with(cluster("eu"), rule("r", policy.ExportRuleSpec{From: []string{"*"}, Namespaces: []string{"shoop"}, To: []string{"*"}})),
		Warning, "rule-opens-nothing", "ExportRule/r", []string{"shoop", "eu may export shop"}, 0,
	},
	"a wrong service in a rule": {
		with(cluster("eu"), rule("r", policy.ExportRuleSpec{From: []string{"*"}, Namespaces: []string{"shop"}, Services: []string{"carrt"}, To: []string{"*"}})),
		Warning, "unknown-service", "ExportRule/r", []string{"carrt"}, 0,
	},
	"a wrong service in a failover policy": {
		with(cluster("eu"), failover("p", policy.FailoverPolicySpec{Namespace: "shop", Services: []string{"carrt"}, Failover: []policy.RegionOrder{{From: "eu-west", Only: true}}})),
		Warning, "unknown-service", "FailoverPolicy/p", []string{"carrt"}, 0,
	},

	"a policy for pods without a sidecar": {
		with(cluster("eu"), service("cart", offer("eu", "http", "eu")), openShop, authorization("closed"), func(r *Report) { r.Services.Value()[0].Offers[0].Terminated = []model.Capacity{{}} }),
		Warning, "policy-bypassed", "AuthorizationPolicy/closed", []string{"cluster.local", "shop/cart in eu"}, 1,
	},
	"a policy in Kubernetes": {
		with(cluster("eu", status(func(s *model.SiteStatus) { s.Kubernetes = true })), authorization("closed")),
		Info, "policy-bypassed", "AuthorizationPolicy/closed", []string{"in Kubernetes (eu)"}, 0,
	},
	"a route to a namespace without the policy": {
		with(cluster("eu"), authorization("closed"), func(r *Report) {
			store(r, policy.HTTPRoute{Name: "away", Spec: policy.HTTPRouteSpec{
				ParentRefs: []policy.ParentReference{{Kind: policy.RefService, Namespace: "shop", Name: "cart"}},
				Rules:      []policy.HTTPRouteRule{{BackendRefs: []policy.HTTPBackendRef{{Namespace: "lab", Name: "cart"}}}},
			}})
		}), Warning, "policy-escaped", "AuthorizationPolicy/closed", []string{"HTTPRoute/away", "not to lab/cart"}, 0,
	},
	"a stored pattern that is misleading": {
		with(cluster("eu"), denying(policy.RequestMatch{Paths: []string{"/users/{id}"}})),
		Warning, "policy-ineffective", "AuthorizationPolicy/deny", nil, 0,
	},
	"a misspelt port in a policy": {
		with(cluster("eu"), service("cart", offer("eu", "http", "eu")), openShop, authorization("closed"), func(r *Report) {
			p := *policy.Find[policy.AuthorizationPolicy](r.Policies.Value(), "closed")
			p.Spec.Target = policy.Target{Namespaces: []string{"shop"}, Services: []string{"cart"}, Ports: []string{"htpp"}}
			store(r, p)
		}), Warning, "unknown-name", "AuthorizationPolicy/closed", []string{`a port "htpp"`}, 1,
	},
	"a misspelt service in a rate limit": {
		with(cluster("eu"), service("cart", offer("eu", "http", "eu")), openShop, func(r *Report) {
			store(r, policy.RateLimit{Name: "busy", Spec: policy.RateLimitSpec{
				Target: policy.Target{Namespaces: []string{"shop"}, Services: []string{"crat"}}, Limits: []policy.CallLimit{{Per: policy.PerWorkload, Requests: 1, Every: "1s"}},
			}})
		}), Warning, "unknown-name", "RateLimit/busy", []string{`did you mean "cart"?`}, 1,
	},
	"a target that no agent has": {
		report: with(cluster("eu"), func(r *Report) {
			store(r, policy.AuthorizationPolicy{Name: "closed", Spec: policy.AuthorizationPolicySpec{
				Target: policy.Target{Namespaces: []string{"hr"}}, Action: policy.ActionAllow,
			}})
			r.Served = policy.Served{r.KeysToAsk()[0]: nil}
		}),
		severity: Warning, code: "unknown-name", subject: "AuthorizationPolicy/closed",
	},
	"a stored provider without audiences": {
		report: with(cluster("eu"), func(r *Report) {
			spec := policy.JWTProviderSpec{Issuer: "a", JWKSURL: "https://a.example"}
			store(r, policy.JWTProvider{Name: "corp", Spec: spec})
		}),
		severity: Warning, code: "restriction-missing", subject: "JWTProvider/corp", says: []string{"anyAudience"},
	},
	"a Gateway without proxies": {
		with(cluster("eu"), func(r *Report) {
			store(r, policy.Gateway{Name: "public", Spec: policy.GatewaySpec{Namespace: "shop", Listeners: []policy.GatewayListener{{Name: "http", Port: 80, Protocol: policy.ListenerHTTP}}}})
		}), Warning, "ingress-missing", "Gateway/public", []string{"no proxy"}, 0,
	},
	"a route without a parent": {
		with(cluster("eu"), func(r *Report) {
			store(r, policy.HTTPRoute{Name: "front", Spec: policy.HTTPRouteSpec{
				ParentRefs: []policy.ParentReference{{Kind: policy.RefGateway, Namespace: "shop", Name: "public"}}, Rules: []policy.HTTPRouteRule{{BackendRefs: []policy.HTTPBackendRef{{Name: "cart"}}}},
			}})
		}), Warning, "ingress-missing", "HTTPRoute/front", []string{"shop/public"}, 0,
	},
	"a policy without effect": {
		with(cluster("eu", status(func(s *model.SiteStatus) {
			s.SetProblems([]model.SiteProblem{{Code: model.ProblemPolicyIneffective, Subject: "AuthorizationPolicy/p", Text: "port db serves TCP sessions"}})
		}))),
		Warning, "policy-ineffective", "AuthorizationPolicy/p", []string{"TCP sessions"}, 0,
	},
	"a provider without keys in one cluster": {
		with(cluster("eu", status(func(s *model.SiteStatus) {
			s.SetProblems([]model.SiteProblem{{Code: model.ProblemKeysMissing, Subject: "JWTProvider/corp", Text: "its keys cannot be fetched: 502"}})
		}))),
		Error, "provider-unreachable", "JWTProvider/corp", []string{"cluster eu", "502"}, 0,
	},
	"a policy that names no provider": {
		with(cluster("eu"), func(r *Report) {
			store(r, policy.AuthorizationPolicy{Name: "users", Spec: policy.AuthorizationPolicySpec{
				Target: policy.Target{Namespaces: []string{"shop"}}, Action: policy.ActionAllow,
				Rules: []policy.AuthorizationRule{{Tokens: []policy.TokenMatch{{Provider: "crop"}}}},
			}})
		}), Warning, "unknown-name", "AuthorizationPolicy/users", []string{`no JWTProvider "crop"`}, 0,
	},
	"a wrong cluster in an authorization policy": {
		with(cluster("eu"), authorization("closed", "mon")), Error, "unknown-cluster", "AuthorizationPolicy/closed", []string{"mon"}, 0,
	},

	"a wrong cluster in a traffic policy": {
		with(cluster("eu"), func(r *Report) {
			store(r, policy.TrafficPolicy{Name: "slow", Spec: policy.TrafficPolicySpec{
				Target: policy.Target{Namespaces: []string{"shop"}}, From: []string{"mon"}, Timeouts: &policy.TrafficTimeouts{},
			}})
		}), Error, "unknown-cluster", "TrafficPolicy/slow", []string{"mon"}, 0,
	},

	"a CA that was replaced": {
		with(cluster("eu", reported(model.ProblemBundleRefused, "trust/us.test",
			"the bundle that trust domain us.test shows now is refused: no signature"))),
		Error, "bundle-refused", "trust/us.test", []string{"cluster eu"}, 0,
	},

	"an unknown code": {
		with(cluster("eu", reported("ice", "", "the harbour is frozen"))),
		Warning, "site-problem", "cluster/eu", []string{"harbour"}, 0,
	},

	"nothing was asked": {with(func(r *Report) { r.Services = Known[[]view.Service]{} }), Warning, "not-looked-at", "services", []string{"not requested"}, 0},
	"an agent that is too old for one question": {
		with(cluster("eu", func(c *Cluster) { c.Paths = Lack[[]Path]("old") })), Warning, "not-looked-at", "agent/eu/gateways", []string{"old"}, 0,
	},
	"an agent without a session": {with(cluster("eu", unasked)), Warning, "not-looked-at", "agent/eu", []string{"no session", "clock", "ways"}, 0},
	"a node without a clock": {
		with(node("n1", func(_ *Node, s *NodeSelf) { s.Clock = Lack[Clock]("old") })), Warning, "not-looked-at", "node/n1/clock", []string{"old"}, 0,
	},
	"a node without a certificate": {
		with(node("n1", func(_ *Node, s *NodeSelf) { s.Certificate = Known[Validity]{} })), Warning, "not-looked-at", "node/n1/certificate", nil, 0,
	},
	"a node that says nothing": {
		with(func(r *Report) {
			entry := model.Node{Name: "n1", ProtocolMax: model.CurrentVersion}
			r.Nodes = Have([]Node{{Node: view.Node{Node: entry, Alive: true}, Self: Lack[NodeSelf]("timeout")}})
		}),
		Warning, "not-looked-at", "node/n1", []string{"timeout", "clock"}, 0,
	},
}

func led(leader string) func(*Node, *NodeSelf) {
	return func(_ *Node, s *NodeSelf) { s.Leader = leader }
}

// knows gives a node a build that knows newer commands than the federation writes.
func knows(version uint32) func(*Node, *NodeSelf) {
	return func(n *Node, s *NodeSelf) { n.CommandMax, s.CommandVersion = 4, version }
}

func certified(from, until time.Time) func(*Node, *NodeSelf) {
	return func(_ *Node, s *NodeSelf) { s.Certificate = Have(Validity{from, until}) }
}

// unknownCart gives a cluster a workload that calls the service cart, which the cluster does not know.
func unknownCart(c *Cluster) {
	c.Status.Problems = []model.SiteProblem{{Code: model.ProblemUpstreamUnknown, Subject: "proxy/eu/w", Related: "service/shop/cart"}}
}

// unanswered is a policy whose authorizer has not answered about three calls.
func unanswered(failOpen bool, mode string) func(*Report) {
	return func(r *Report) {
		service("opa", offer("eu", model.ProtocolGRPC, "us"))(r)
		gateway("g", false)(&r.Clusters.Value()[0])
		store(r, policy.ExternalAuthorizer{Name: "opa", Spec: policy.ExternalAuthorizerSpec{
			Service: policy.AuthorizerService{Namespace: "shop", Name: "opa", Port: "main"}, Protocol: policy.AskGRPC, FailOpen: failOpen,
		}})
		store(r, policy.AuthorizationPolicy{Name: "refunds", Spec: policy.AuthorizationPolicySpec{
			Target: policy.Target{Namespaces: []string{"shop"}}, Action: policy.ActionCustom, Authorizer: "opa", Mode: mode,
			Rules: []policy.AuthorizationRule{{}},
		}})
		r.Calls = Have(Calls{Refusals: []model.RuleRefusals{
			{CallRule: model.CallRule{Service: "shop/cart", Cluster: "eu", Policy: "refunds"}, Refusals: model.Refusals{Refused: 3, Unanswered: 3}},
			{CallRule: model.CallRule{Service: "shop/cart", Cluster: "eu", Policy: "gone"}, Refusals: model.Refusals{Refused: 3, Unanswered: 3}},
		}})
	}
}

// holds1 gives a cluster one certificate more.
func holds1(of string, left time.Duration) func(*Cluster) {
	return agent(func(a *AgentSelf) {
		a.Certificates = append(a.Certificates, Certificate{Of: of, Until: now.Add(left)})
	})
}

// provider is one whose keys a node cannot get now.
func provider(held bool) func(*Node, *NodeSelf) {
	return func(_ *Node, s *NodeSelf) { s.Providers = []Provider{{Name: "corp", Held: held, Failure: "timeout"}} }
}

// denying adds a policy that denies some requests to the namespace shop.
func denying(m policy.RequestMatch) func(*Report) {
	return func(r *Report) {
		store(r, policy.AuthorizationPolicy{Name: "deny", Spec: policy.AuthorizationPolicySpec{
			Target: policy.Target{Clusters: []string{"eu"}, Namespaces: []string{"shop"}}, Action: policy.ActionDeny, Rules: []policy.AuthorizationRule{{To: []policy.RequestMatch{m}}},
		}})
	}
}

func shift(code model.ProblemCode) func(*Cluster) {
	return func(c *Cluster) {
		c.Status.Problems = []model.SiteProblem{{Code: code, Subject: "service/shop/cart", Related: "cluster/eu", Text: "60 % go to us: eu fails 48 %"}}
	}
}

func TestRemediesNameTheirPolicy(t *testing.T) {
	pending := model.SiteProblem{Code: model.ProblemFailbackPending, Subject: "service/shop/cart", Related: "cluster/eu"}
	found := slices.Concat(
		Diagnose(with(cartUnder(policy.RegionOrder{Failback: &policy.Failback{Manual: true}}, pending))),
		Diagnose(with(cartUnder(policy.RegionOrder{Active: "eu", Paused: true}))))
	for _, k := range []finding.Kind{finding.FailbackPending, finding.ImportersDisagree, finding.SwitchoverPaused} {
		if !slices.ContainsFunc(found, func(f Finding) bool {
			return f.Code == k.Code && strings.Contains(f.Remedy, " writer")
		}) {
			t.Errorf("%s does not name the policy: %v", k.Code, found)
		}
	}
}

package model

import (
	"cmp"
	"slices"
	"strings"
)

// SiteProblem is something wrong at a site, as its agent reports it.
type SiteProblem struct {
	// Code is the kind of problem.
	Code ProblemCode `json:"code" doc:"Stable code for the kind of problem, for example upstream-unknown"`
	// Subject is the object with the problem, as TYPE/NAME, for example proxy/eu/cart-1; the functions below make subjects.
	Subject string `json:"subject" doc:"The affected resource as TYPE/NAME, for example proxy/eu/cart-1"`
	// Related is a second object, in the same form: for example the service that the proxy calls.
	Related string `json:"related,omitempty" doc:"Related resources, for example the proxy's upstream service"`
	// Text tells people what is wrong and what to do. Programs must not read it.
	Text string `json:"text" doc:"Human-readable description of the problem and how to fix it"`
}

// ProblemCode names a kind of problem. Codes travel between releases: none ever changes its meaning.
type ProblemCode string

// All codes. Each is that of a finding with Reported, or has a row in shownAs.
const (
	// ProblemExportRuleMissing and ProblemNamespaceClosed: the rules of the federation do not let the service be exported.
	ProblemExportRuleMissing ProblemCode = "export-rule-missing"
	ProblemNamespaceClosed   ProblemCode = "namespace-closed"
	// ProblemExportInvalid: the service's record would be refused everywhere.
	ProblemExportInvalid ProblemCode = "export-invalid"
	// ProblemExportPartial: a part of the service is not published.
	ProblemExportPartial ProblemCode = "export-partial"
	// ProblemPortConflict: workloads or clusters of the service disagree on a port.
	ProblemPortConflict ProblemCode = "port-conflict"
	// ProblemPortUnusable: a port of the service is not called at some workload or cluster.
	ProblemPortUnusable ProblemCode = "port-unusable"
	// ProblemWorkloadNotExported: the workload does not count for its service's record.
	ProblemWorkloadNotExported ProblemCode = "workload-not-exported"
	// ProblemGatewayNotPublished: other clusters are not told of this gateway of the site.
	ProblemGatewayNotPublished ProblemCode = "gateway-not-published"
	// ProblemRecordRefused: nodes or importers do not accept the record.
	ProblemRecordRefused ProblemCode = "record-refused"
	// ProblemIdentityDenied: the record names an identity that its cluster may not claim.
	ProblemIdentityDenied ProblemCode = "identity-denied"
	// ProblemBundleRefused: the bundle of the trust domain is not accepted.
	ProblemBundleRefused ProblemCode = "bundle-refused"
	// ProblemTrafficShifted: requests avoid a zone or cluster that is ready, but fails or is slow. It lasts until all have returned, because only
	// then is an overload known to have ended.
	ProblemTrafficShifted ProblemCode = "traffic-shifted"
	// ProblemGatewayUnreachable and ProblemPathDegraded: calls avoid this gateway of another cluster.
	ProblemGatewayUnreachable ProblemCode = "gateway-unreachable"
	ProblemPathDegraded       ProblemCode = "path-degraded"
	// ProblemUpstreamUnknown: the proxy's workload calls a service that the site does not know, the related one.
	ProblemUpstreamUnknown ProblemCode = "upstream-unknown"
	// ProblemUpstreamWrong: an upstream of the proxy names a port that the service does not have, or binds one that cannot be used.
	ProblemUpstreamWrong ProblemCode = "upstream-wrong"
	// ProblemUpstreamDenied: the proxy's workload may not call a service outside the federation, the related one.
	ProblemUpstreamDenied ProblemCode = "upstream-denied"
	// ProblemProxyTrouble: the proxy has trouble with its machine, or its registration is refused.
	ProblemProxyTrouble ProblemCode = "proxy-trouble"
	// ProblemProxyUnregistered: a pod has run for a while with a sidecar that is not registered.
	ProblemProxyUnregistered ProblemCode = "proxy-unregistered"
	// ProblemWorkloadLost: the proxy ended without withdrawing its workload and has not come back. The related object is the workload's service, if it has one.
	ProblemWorkloadLost ProblemCode = "workload-lost"
	// ProblemClaimDoubted: a pod's proxy claims to serve a service that does not select the pod.
	ProblemClaimDoubted ProblemCode = "claim-doubted"
	// ProblemKubernetes: the agent may not read something in its Kubernetes cluster, or does not find it there.
	ProblemKubernetes ProblemCode = "kubernetes"
	// ProblemPodsCutOff: pods of the Kubernetes cluster cannot call other clusters, as none of the pods that they need for it is ready.
	ProblemPodsCutOff ProblemCode = "pods-cut-off"
	// ProblemRemovalsHeld: services of another cluster vanished at once, and stay in force for a while.
	ProblemRemovalsHeld ProblemCode = "removals-held"
	// ProblemPolicyIneffective: a policy has no effect at this site, or less than it says.
	ProblemPolicyIneffective ProblemCode = "policy-ineffective"
	// ProblemPolicyBypassed: clients can reach an application that the policy selects without passing its sidecar.
	ProblemPolicyBypassed ProblemCode = "policy-bypassed"
	// ProblemPolicyEscaped: a route object leads requests past a policy.
	ProblemPolicyEscaped ProblemCode = "policy-escaped"
	// ProblemKeysMissing: nobody's token of the JWT provider counts at this site, as its keys are not known. ProblemKeysOld: they cannot be renewed, and the
	// last known ones count.
	ProblemKeysMissing ProblemCode = "keys-missing"
	ProblemKeysOld     ProblemCode = "keys-old"
	// ProblemRemovalKept: a restore has brought back a cluster whose removal the agent knows of, and the agent keeps it out.
	ProblemRemovalKept ProblemCode = "removal-kept"
	// ProblemSwitchoverUndone: a recovery has brought back a former single writer, and the agent keeps the later one.
	ProblemSwitchoverUndone ProblemCode = "switchover-undone"
	// ProblemStateOlder: the agent's node has an older state than the agent, which does not follow it.
	ProblemStateOlder ProblemCode = "state-older"
	// ProblemMemoryLow: the agent is near its memory limit.
	ProblemMemoryLow ProblemCode = "memory-low"
	// ProblemDiskFailing: the agent cannot write to its data directory.
	ProblemDiskFailing ProblemCode = "disk-failing"
	// ProblemSidecarMissing and ProblemSidecarOutdated: pods of a labelled namespace have no sidecar, or one of another release than the agent.
	ProblemSidecarMissing  ProblemCode = "sidecar-missing"
	ProblemSidecarOutdated ProblemCode = "sidecar-outdated"
	// ProblemStrictRejected: pods in strict mode close connections in plain text.
	ProblemStrictRejected ProblemCode = "strict-rejected"
	// ProblemWrongProtocol: clients send another protocol to a port that is declared as HTTP.
	ProblemWrongProtocol ProblemCode = "wrong-protocol"
	// ProblemConnectMasked: sidecars have accepted connections to servers outside the mesh that are down.
	ProblemConnectMasked ProblemCode = "connect-masked"
	// ProblemPortOpaque: a Service port of pods with sidecars declares no protocol.
	ProblemPortOpaque ProblemCode = "port-opaque"
	// ProblemPlainClients: clients without a sidecar connect to pods with one, which strict mode would prevent.
	ProblemPlainClients ProblemCode = "plain-clients"
	// ProblemLabelInvalid: a label or annotation of Hanse has an unknown value.
	ProblemLabelInvalid ProblemCode = "label-invalid"
	// ProblemLabelUnknown: the key of a label or annotation has Hanse's prefix, but no meaning.
	ProblemLabelUnknown ProblemCode = "label-unknown"
	// ProblemObjectRejected: the federation has not accepted a policy object of the cluster.
	ProblemObjectRejected ProblemCode = "object-rejected"
	// ProblemSocketLB: the cluster's network replaces the addresses of Services in connect(), which would hide them from sidecars.
	ProblemSocketLB ProblemCode = "socket-lb"
	// ProblemSocketLBBypass: it does so in pods with a sidecar, and the operator has not allowed that.
	ProblemSocketLBBypass ProblemCode = "socket-lb-bypass"
	// ProblemMarkLost: the cluster's network rewrites the TTL that marks mTLS to sidecars.
	ProblemMarkLost ProblemCode = "mark-lost"
	// ProblemNetworkPolicy: Kubernetes NetworkPolicies block connections that the sidecars of a namespace need.
	ProblemNetworkPolicy ProblemCode = "network-policy"
	// ProblemFailoverDenied: Kubernetes NetworkPolicies deny connections that a failover would need.
	ProblemFailoverDenied ProblemCode = "failover-denied"
	// ProblemIsolationBypassed: a gateway carries connections within a cluster that its NetworkPolicies may not allow.
	ProblemIsolationBypassed ProblemCode = "isolation-bypassed"
	// ProblemEnrolment: machines cannot enrol or renew by an EnrolmentRule.
	ProblemEnrolment ProblemCode = "enrolment-refused"
	// ProblemGlobalName: a GlobalName lists the cluster, but its ingress cannot be in the answer.
	ProblemGlobalName ProblemCode = "global-name"
	// ProblemCARotation: a rotation or renewal of the cluster's CA is held up. ProblemCAInvalid: some peers reject what that CA signs.
	ProblemCARotation ProblemCode = "ca-rotation"
	ProblemCAInvalid  ProblemCode = "ca-invalid"
	// ProblemBackupOutdated: the last backup of a VM site's agent lacks some machines. If the agent knows of no backup: its CA has recently rotated by itself.
	ProblemBackupOutdated ProblemCode = "agent-backup-outdated"
	// ProblemBackupUnusable: the last backup of a VM site's agent could no longer restore the site.
	ProblemBackupUnusable ProblemCode = "agent-backup-unusable"
	// ProblemFilesDamaged: files of the active one of a VM site's two agents are missing or damaged.
	ProblemFilesDamaged ProblemCode = "files-damaged"
	// ProblemStandbyStale: the standby agent of a VM site could not take over.
	ProblemStandbyStale ProblemCode = "standby-stale"
	// ProblemStandbyUnfit: the standby agent of a VM site has its files, but would not serve as the active one does.
	ProblemStandbyUnfit ProblemCode = "standby-unfit"
	// ProblemAgentIsolated: proxies cannot reach the agent, which keeps their workloads registered.
	ProblemAgentIsolated ProblemCode = "agent-isolated"
	// ProblemRevocationKept: another cluster no longer lists a revocation, and the site still enforces it.
	ProblemRevocationKept ProblemCode = "revocation-kept"
	// ProblemForeignMissing: the site has no valid root of a foreign trust domain. ProblemForeignOld: it cannot refresh the bundle, and uses the last good one.
	ProblemForeignMissing ProblemCode = "foreign-bundle-missing"
	ProblemForeignOld     ProblemCode = "foreign-bundle-old"
	// ProblemControllerFailing: a control loop fails, so that changes do not take effect. ProblemControllerDegraded: one fails that traffic does not depend on.
	ProblemControllerFailing  ProblemCode = "controller-failing"
	ProblemControllerDegraded ProblemCode = "controller-degraded"
	// ProblemConfigOmitted: Envoy's configuration lacks something that the proxy has declared. ProblemServiceOmitted: it lacks a service that the proxy may never use.
	ProblemConfigOmitted  ProblemCode = "config-omitted"
	ProblemServiceOmitted ProblemCode = "service-omitted"
	// ProblemStranded: TCP connections to the service stay in a cluster, the related one, that gets no new ones.
	ProblemStranded ProblemCode = "connections-stranded"
	// ProblemFailbackPending: the service has recovered in the related cluster, and the site's clients wait for a manual failback.
	ProblemFailbackPending ProblemCode = "failback-pending"
	// ProblemStoredFile: one of the agent's stored files is damaged, or cannot be read or copied.
	ProblemStoredFile ProblemCode = "stored-file"
	// ProblemEnvoyRestarting: the proxy's Envoy keeps exiting, or cannot be started again.
	ProblemEnvoyRestarting ProblemCode = "envoy-restarting"
	// ProblemProxyUnsupported: the agent rejects the proxy, because its release is older than the previous one.
	ProblemProxyUnsupported ProblemCode = "proxy-unsupported"
	// ProblemConfigUndecodable: the proxy cannot decode a resource from its agent.
	ProblemConfigUndecodable ProblemCode = "config-undecodable"
	// ProblemPortOpen: other machines can connect to an application past the proxy that enforces its policies.
	ProblemPortOpen ProblemCode = "port-open"
	// ProblemRequestsRefused: the proxy refuses requests, because its application fails or hangs.
	ProblemRequestsRefused ProblemCode = "requests-refused"
	// ProblemRouteNoFailover: a route object sends the requests for an exported Service, the related one, to
	// backends that cannot fail over.
	ProblemRouteNoFailover ProblemCode = "route-no-failover"
	// ProblemNodeTrouble: a node's background work fails, such as its backups.
	ProblemNodeTrouble ProblemCode = "node-trouble"
	// ProblemNodeDiskSlow: writes to a node's Raft log are repeatedly slow.
	ProblemNodeDiskSlow ProblemCode = "node-disk-slow"
	// ProblemAgentRefused: a node refuses the agent of the cluster in Related, because of its release.
	ProblemAgentRefused ProblemCode = "agent-refused"
	// ProblemSnapshotOld: a node's last scheduled snapshot is older than two intervals.
	ProblemSnapshotOld ProblemCode = "snapshot-old"
	// ProblemMore stands for the problems that a full list leaves out.
	ProblemMore ProblemCode = "more-problems"
)

// ProxySubject names a workload's proxy. The subject of a service is its RecordKey.
func ProxySubject(c ClusterName, workload string) string {
	return "proxy/" + string(c) + "/" + workload
}

// GatewaySubject names a cluster's gateway.
func GatewaySubject(c ClusterName, gateway string) string {
	return "gateway/" + string(c) + "/" + gateway
}

// RecordSubject names a record that a cluster publishes.
func RecordSubject(c ClusterName, key string) string { return "record/" + string(c) + "/" + key }

// ClusterSubject names a cluster.
func ClusterSubject(c ClusterName) string { return "cluster/" + string(c) }

// ControllerSubject names a control loop of a cluster's agent.
func ControllerSubject(c ClusterName, name string) string {
	return "controller/" + string(c) + "/" + name
}

// PolicySubject names a policy.
func PolicySubject(kind, name string) string { return kind + "/" + name }

// TrustSubject names a trust domain.
func TrustSubject(domain string) string { return "trust/" + domain }

// SortProblems sorts by text, as lists of texts were always sorted, and leaves each problem in once.
func SortProblems(list []SiteProblem) []SiteProblem {
	slices.SortFunc(list, func(a, b SiteProblem) int {
		return cmp.Or(strings.Compare(a.Text, b.Text), strings.Compare(string(a.Code), string(b.Code)), strings.Compare(a.Subject, b.Subject),
			strings.Compare(a.Related, b.Related))
	})
	return slices.Compact(list)
}

// ProblemTexts are the problems' texts; nil when there is none.
func ProblemTexts(list []SiteProblem) []string {
	var out []string
	for _, p := range list {
		out = append(out, p.Text)
	}
	return out
}

// CodesOfProblems returns the problems' codes, in the order of ProblemTexts. Proxies and nodes send the two as separate
// lists, as 0.5.0 reads them.
func CodesOfProblems(list []SiteProblem) []string {
	var out []string
	for _, p := range list {
		out = append(out, string(p.Code))
	}
	return out
}

// SetProblems puts the problems of a site into its status, shortened: with their codes, and as the texts that the REST
// API and 0.5.0 read.
func (s *SiteStatus) SetProblems(list []SiteProblem) {
	list = ShortenProblems(list, MaxListed)
	held := func(p SiteProblem) bool { return p.Code == ProblemRemovalsHeld }
	others := slices.DeleteFunc(slices.Clone(list), held)
	removals := slices.DeleteFunc(list, func(p SiteProblem) bool { return !held(p) })
	s.Dropped, s.Held = ProblemTexts(others), ProblemTexts(removals)
	s.Problems = slices.Concat(others, removals)
}

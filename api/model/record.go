package model

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// Version orders the published states of one origin, which is a cluster that publishes: the state with the larger (Incarnation, Epoch, Seq) replaces
// the other as a whole. It has no wall-clock time.
type Version struct {
	// Incarnation is the Raft index at which the cluster joined.
	Incarnation uint64
	// Epoch grows each time the origin's publisher starts; an epoch begins with the full state.
	Epoch uint64
	// Seq counts the batches within an epoch, from 1.
	Seq uint64
}

// Compare orders versions; the result is as of cmp.Compare.
func (v Version) Compare(o Version) int {
	return cmp.Or(cmp.Compare(v.Incarnation, o.Incarnation), cmp.Compare(v.Epoch, o.Epoch), cmp.Compare(v.Seq, o.Seq))
}

// Validate refuses numbers of 2^63 and more: nobody counts so far, but a negative number that was converted to an unsigned type is as large, and such
// a version would win over all others for ever.
func (v Version) Validate() error {
	if max(v.Incarnation, v.Epoch, v.Seq) > math.MaxInt64 {
		return fmt.Errorf("version %d.%d.%d has a number of 2^63 or more: it was negative, or overflowed", v.Incarnation, v.Epoch, v.Seq)
	}
	return nil
}

// IsZero reports whether v is the zero version, which precedes every published state.
func (v Version) IsZero() bool { return v == Version{} }

// SameEpoch reports whether a batch can lead from one version to the other.
func (v Version) SameEpoch(o Version) bool {
	return v.Incarnation == o.Incarnation && v.Epoch == o.Epoch
}

// The keys of records that exist once per origin.
const (
	GatewaysKey      = "gateways"
	StatusKey        = "status"
	serviceKeyPrefix = "service/"
	verdictKeyPrefix = "verdicts/"
)

// RecordKey returns the key of a service's record within its origin: "service/NAMESPACE/NAME".
func RecordKey(k ServiceKey) string { return serviceKeyPrefix + k.Namespace + "/" + k.Name }

// CutRecordKey returns the service when key is a service record's.
func CutRecordKey(key string) (ServiceKey, bool) {
	rest, ok := strings.CutPrefix(key, serviceKeyPrefix)
	namespace, name, both := strings.Cut(rest, "/")
	k := ServiceKey{Namespace: namespace, Name: name}
	if !ok || !both || k.Validate() != nil {
		return ServiceKey{}, false
	}
	return k, true
}

// VerdictKey returns the key of an origin's verdicts on one other cluster's gateways: "verdicts/CLUSTER".
func VerdictKey(cluster ClusterName) string { return verdictKeyPrefix + string(cluster) }

// CutVerdictKey returns the cluster that is judged when key is a verdicts record's.
func CutVerdictKey(key string) (ClusterName, bool) {
	name, ok := strings.CutPrefix(key, verdictKeyPrefix)
	if !ok || ValidateLabel("cluster", name) != nil {
		return "", false
	}
	return ClusterName(name), true
}

// SignedRecord is a record as the bytes that the origin's agent marshalled and signed. Nodes store, compare and forward the bytes unchanged.
type SignedRecord struct {
	Key       string
	Record    []byte
	Signature []byte
}

// Batch is a change of one origin's records from version From to version To or, when Full, all of its records at To.
type Batch struct {
	Origin ClusterName
	// From is the version that the receiver must hold. It is ignored when Full.
	From Version
	To   Version
	Full bool
	// Upserts and Removals touch different keys.
	Upserts  []SignedRecord
	Removals []string
	// ProducedAt is the origin's clock when it last confirmed this state. A batch with From == To and no records only
	// refreshes it.
	ProducedAt time.Time
	// Instance is the random ID of the publishing process. One epoch from two instances shows that an agent was cloned.
	Instance string
	// Confirmed is set when the origin's operator has confirmed that records which the batch removes, or leaves out, are gone on purpose: importers then
	// do not keep them for a while.
	Confirmed bool
}

// Capacity is the number of a service's workloads in one locality of one cluster, all and ready.
type Capacity struct {
	Locality Locality `json:"locality"`
	Ready    uint32   `json:"ready"`
	Total    uint32   `json:"total"`
}

// ServiceRecord is one exported service of one cluster, without any endpoint address.
type ServiceRecord struct {
	Service ServiceKey `json:"service"`
	// Ports are sorted by number, UDP last; those of Export are the same.
	Ports []Port `json:"ports"`
	// Identities are the SPIFFE IDs that servers behind the passthrough SNI may present, sorted; empty when there are none.
	Identities []string `json:"identities"`
	// Capacity counts the workloads behind the passthrough SNI, which have an Envoy of their own. It is sorted by locality, each of which stands once.
	Capacity []Capacity `json:"capacity"`
	// Terminated counts the workloads behind the terminated SNI, for which the cluster's gateways answer as GatewayServiceAccount. It is sorted like
	// Capacity.
	Terminated []Capacity `json:"terminated,omitempty"`
	// Export is the service's export by the Multi-Cluster Services API; nil for one that is not exported by a Kubernetes cluster.
	Export *ServiceExport `json:"export,omitempty"`
}

// NoneReady reports whether not one of the service's workloads is ready, by the word of its cluster.
func (r *ServiceRecord) NoneReady() bool {
	ready := func(c Capacity) bool { return c.Ready > 0 }
	return !slices.ContainsFunc(r.Capacity, ready) && !slices.ContainsFunc(r.Terminated, ready)
}

// Gateway is one east-west gateway of a cluster.
type Gateway struct {
	Name string `json:"name"`
	// Address is an IP address or a host name.
	Address  string      `json:"address"`
	Port     uint16      `json:"port"`
	Locality Locality    `json:"locality"`
	Draining bool        `json:"draining"`
	Relay    bool        `json:"relay,omitempty" doc:"The gateway accepts tunnels from gateways without an inbound address"`
	Via      ClusterName `json:"via,omitempty" doc:"The cluster that the address belongs to, and that relays connections to this one"`
}

// Nack is a configuration that an Envoy refused, with its reason.
type Nack struct {
	TypeURL string    `json:"typeUrl"`
	Reason  string    `json:"reason"`
	At      time.Time `json:"at"`
}

// ProxyStatus is the state of one proxy of a site.
type ProxyStatus struct {
	Workload string `json:"workload"`
	// Namespace decides who may read the workload.
	Namespace string `json:"namespace,omitempty" doc:"The workload's namespace"`
	// Owner is Workload.Owner.
	Owner string `json:"owner,omitempty" doc:"For an injected sidecar, the pod's Deployment or other controller as NAMESPACE/NAME"`
	// Ingress is the path of Workload.IngressGateway.
	Ingress string `json:"ingress,omitempty" doc:"For an ingress, its Gateway as NAMESPACE/NAME"`
	// Declared is set for a workload that an operator has registered: it has no proxy that could be connected.
	Declared  bool `json:"declared,omitempty"`
	Connected bool `json:"connected"`
	Ready     bool `json:"ready"`
	// Reason says why it is not ready, or the result of peer probes while it is disconnected.
	Reason string `json:"reason,omitempty"`
	// Passing is set for a workload that has just started, or a pod that ends, as in every rollout: that it is not ready is no fault yet.
	Passing bool `json:"passing,omitempty" doc:"The pod is starting or terminating, as during a rolling update, so not being ready is not yet a problem"`
	// Draining is set when new calls are kept away on purpose.
	Draining     bool   `json:"draining,omitempty"`
	Nacks        []Nack `json:"nacks,omitempty"`
	EnvoyVersion string `json:"envoyVersion,omitempty"`
	// RestartPending is set when its Envoy still has the settings of the older release that started it: it keeps them until it is restarted.
	RestartPending bool `json:"restartPending,omitempty"`
}

// SiteStatus is the state of a cluster's agent and proxies, for operators. It is not sent to importers.
type SiteStatus struct {
	AgentVersion string        `json:"agentVersion"`
	Proxies      []ProxyStatus `json:"proxies" doc:"Up to 100 workloads, those with faults first; /v1/workloads lists all"`
	Totals       *ProxyTotals  `json:"totals,omitempty" doc:"Counts of all workloads"`
	// EarliestExpiry is the time at which the cluster's first certificate expires: until then, it can do without a control plane.
	EarliestExpiry     time.Time `json:"earliestExpiry,omitzero"`
	CertificateSeconds uint32    `json:"certificateSeconds,omitempty" doc:"Lifetime of newly issued workload certificates in the cluster, in seconds"`
	Revoked            *uint32   `json:"revoked,omitempty" doc:"Revoked workloads whose certificates have not expired"`
	// Unmeshed tells where policies can be bypassed in a Kubernetes cluster.
	Unmeshed        []string `json:"unmeshed,omitempty" doc:"Kubernetes Services with endpoints that have no injected sidecar, as NAMESPACE/NAME or NAMESPACE/*"`
	UnmeshedKnown   bool     `json:"unmeshedKnown,omitempty" doc:"True if unmeshed is complete"`
	UnexportedReady uint32   `json:"unexportedReady,omitempty" doc:"Ready workloads of services that are not exported"`
	UnexportedTotal uint32   `json:"unexportedTotal,omitempty" doc:"All workloads of services that are not exported"`
	// Dropped lists records and exports that were refused, with the reasons.
	Dropped []string `json:"dropped,omitempty"`
	// Introduced are the trust domains whose first bundle came from the federation's nodes, and was not pinned by an operator.
	Introduced []string `json:"introduced,omitempty"`
	// Held lists records of other clusters that vanished all at once and are therefore kept for a while, and until when.
	Held []string `json:"held,omitempty"`
	// Problems are what Dropped and then Held say, with codes.
	Problems []SiteProblem `json:"problems,omitempty" doc:"The contents of dropped and held, with machine-readable codes"`
	// Protocol is read through AgentProtocol.
	Protocol uint32 `json:"protocol,omitempty" doc:"The newest protocol version that the cluster's agent and its standby support. Absent for agents of 0.5.0"`
	// Enforces is policy.Features.
	Enforces   []string `json:"enforces,omitempty" doc:"The policy kinds that the cluster's proxies fully enforce, in addition to export and import rules"`
	Kubernetes bool     `json:"kubernetes,omitempty" doc:"The cluster runs on Kubernetes"`
}

// VerdictSet holds the results of a cluster's own probes of one other cluster's gateways.
type VerdictSet struct {
	// Cluster is the cluster whose gateways are judged.
	Cluster ClusterName
	// Verdicts are sorted by gateway, address and port. An address without a result yet is missing.
	Verdicts []Verdict
	// Unshared is set if other agents have no use for the verdicts: only nodes get them, for operators.
	Unshared bool
}

// Verdict is one cluster's probe result for one gateway address.
type Verdict struct {
	Gateway string
	// Address is an IP address.
	Address string
	Port    uint16
	Bad     bool
	// Since is the time of the result by the prober's clock. It must not be used for ordering: clocks differ.
	Since time.Time
}

// Record is the content of a SignedRecord: exactly one of Service, Gateways, Status, Verdicts, Revocations and Global is set.
type Record struct {
	Cluster ClusterName
	// Version is the version of the batch that carried this record first: it keeps an older record from being replayed over this one.
	Version     Version
	Service     *ServiceRecord
	Gateways    []Gateway
	Status      *SiteStatus
	Verdicts    *VerdictSet
	Revocations *RevocationPart
	Global      *GlobalRecord
}

// Key returns the record's key within its origin.
func (r Record) Key() string {
	switch {
	case r.Service != nil:
		return RecordKey(r.Service.Service)
	case r.Global != nil:
		return GlobalKey
	case r.Status != nil:
		return StatusKey
	case r.Verdicts != nil:
		return VerdictKey(r.Verdicts.Cluster)
	case r.Revocations != nil:
		return RevocationKey(r.Revocations.Part)
	default:
		return GatewaysKey
	}
}

// Refusal is a record of a cluster that the federation does not accept, and why.
type Refusal struct {
	Key    string
	Reason string
}

package model

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The limits of one cluster's revocations. Every Envoy that accepts the cluster's workloads gets those that are active.
const (
	// MaxRevokedWorkloads and MaxRevokedCertificates bound the active revocations.
	MaxRevokedWorkloads    = 2000
	MaxRevokedCertificates = 10_000
	// MaxWorkloadCertificates is the largest number of unexpired certificates that one workload is given.
	MaxWorkloadCertificates = 64
	// MaxRevocationParts is the largest number of records that a list is split into.
	MaxRevocationParts = 256
)

const (
	// RevocationKept is the time for which a revocation stays in its cluster's list. It is the age up to which an agent's backup connects without a new token.
	RevocationKept = AgentTTL + AgentGrace
	// WorkloadGrace is the time after the expiry of its last certificate in which an enrolled key gets another. A revocation must outlast it.
	WorkloadGrace = 30 * 24 * time.Hour
)

// ManyTrustDomains is the number of trust domains above which a revocation does not rebuild a gateway's HTTP ports.
const ManyTrustDomains = 100

// The questions about revocations.
const (
	// QueryTokens lists a site's workload tokens: WorkloadTokensRequest, WorkloadTokens.
	QueryTokens QueryKind = "tokens"
	// QueryRevoke revokes workloads or a workload token: RevokeRequest, Revoked.
	QueryRevoke QueryKind = "revoke"
	// QueryRevocations asks what a site has of another one's revocations: RevocationsRequest, RevocationsHeld.
	QueryRevocations QueryKind = "revocations"
)

// Revocations is the list of workloads and workload tokens that a cluster has revoked. It is not changed once it is shared.
type Revocations struct {
	// Number orders the lists of one membership. It is 0 if the cluster has never revoked anything.
	Number    uint64            `json:"number"`
	Workloads []RevokedWorkload `json:"workloads,omitempty"`
	Tokens    []RevokedToken    `json:"tokens,omitempty"`
	// Signatures are by the keys of the cluster's CA, over the CRL that lists Serials.
	Signatures [][]byte `json:"signatures,omitempty"`
}

// RevokedWorkload is an enrolment that an operator has ended.
type RevokedWorkload struct {
	Workload       string `json:"workload"`
	Namespace      string `json:"namespace"`
	ServiceAccount string `json:"serviceAccount"`
	// Generation distinguishes the revoked certificates from those of a later workload with the same name: see WorkloadCertificate.
	Generation uint64 `json:"generation,omitempty"`
	// At is the time of the revocation, in whole milliseconds. It increases with each revocation of a cluster.
	At time.Time `json:"at"`
	// Until is the time after which no peer accepts the certificates anyway. Then the cluster clears it and Serials. The entry stays, so that an agent
	// that is restored from a backup does not enrol the workload again.
	Until   time.Time `json:"until,omitzero"`
	Serials [][]byte  `json:"serials,omitempty"`
	// KeyHashes are the SHA-256 of the workload's last public keys and of its machine's credential, and PodUID is that of its pod. They cannot enrol again.
	KeyHashes [][]byte `json:"keyHashes,omitempty"`
	PodUID    string   `json:"podUid,omitempty"`
	// Permanent keeps the entry in the list: the workload enrolled by an EnrolmentRule, and its machine can always get a new proof.
	Permanent bool `json:"permanent,omitempty"`
}

// Active reports whether peers must still reject the workload's certificates.
func (w RevokedWorkload) Active() bool { return !w.Until.IsZero() }

// Subject returns the subject that the revoked proxy's certificates had up to 0.3.0, as Envoy prints it (RFC 2253).
func (w RevokedWorkload) Subject() string {
	subject := "CN=" + w.Workload + ",O=Hanse"
	if w.Generation == 0 {
		return subject
	}
	return "serialNumber=" + strconv.FormatUint(w.Generation, 10) + "," + subject
}

// SubjectSerial returns the serialNumber attribute in the subjects of a workload's certificates. It lets a revocation cover them without the name that the
// machine has chosen.
func SubjectSerial(workload string, generation uint64) string {
	return fmt.Sprintf("%.12x", sha256.Sum256(fmt.Append(nil, workload, "/", generation)))
}

// RevokedToken is a workload token that an operator has ended.
type RevokedToken struct {
	ID string    `json:"id"`
	At time.Time `json:"at"`
}

// Active returns the workloads whose certificates peers must reject.
func (r Revocations) Active() []RevokedWorkload {
	return slices.DeleteFunc(slices.Clone(r.Workloads), func(w RevokedWorkload) bool { return !w.Active() })
}

// Serials returns the serial numbers of the revoked certificates, in the order of the list.
func (r Revocations) Serials() [][]byte {
	var out [][]byte
	for _, w := range r.Workloads {
		out = append(out, w.Serials...)
	}
	return out
}

// Without returns the entries that still matter at a time and that another list lacks, in whole or in part. They have only the serial numbers that it lacks.
func (r Revocations) Without(other Revocations, at time.Time) (out Revocations) {
	workloads, tokens := map[string]RevokedWorkload{}, map[string]bool{}
	for _, w := range other.Workloads {
		workloads[w.Subject()] = w
	}
	for _, w := range r.Workloads {
		o, listed := workloads[w.Subject()]
		if w.Serials = without(w.Serials, o.Serials); !w.Until.After(at) {
			w.Serials = nil
		}
		matters := w.Permanent || w.Until.After(at) || w.At.Add(RevocationKept).After(at)
		if matters && !listed || len(w.Serials) > 0 {
			out.Workloads = append(out.Workloads, w)
		}
	}
	for _, t := range other.Tokens {
		tokens[t.ID] = true
	}
	for _, t := range r.Tokens {
		if !tokens[t.ID] && t.At.Add(RevocationKept).After(at) {
			out.Tokens = append(out.Tokens, t)
		}
	}
	return out
}

func without(list, other [][]byte) [][]byte {
	return slices.DeleteFunc(slices.Clone(list), func(v []byte) bool {
		return slices.ContainsFunc(other, func(o []byte) bool { return bytes.Equal(o, v) })
	})
}

// Empty reports whether the list has no entries.
func (r Revocations) Empty() bool { return len(r.Workloads)+len(r.Tokens) == 0 }

// CheckLimits returns an error if more is revoked than Envoys are given.
func (r Revocations) CheckLimits() error {
	if workloads, certificates := len(r.Active()), len(r.Serials()); workloads > MaxRevokedWorkloads || certificates > MaxRevokedCertificates {
		return fmt.Errorf("%d revoked workloads with %d unexpired certificates exceed the limit of %d workloads with %d certificates",
			workloads, certificates, MaxRevokedWorkloads, MaxRevokedCertificates)
	}
	return nil
}

// RevocationPart is the content of one record of a list of revocations, which can be larger than a record.
type RevocationPart struct {
	Revocations
	// Part counts from 0; Parts is the number of all.
	Part, Parts uint32
	// Relayed is a revocation record of another cluster, which the nodes have lost. A part that has one has no entries.
	Relayed *SignedRecord `json:"relayed,omitempty"`
}

const revocationKeyPrefix = "revocations/"

// RevocationKey returns the record key of a part. Keys sort in the order of the parts.
func RevocationKey(part uint32) string { return fmt.Sprintf("%s%03d", revocationKeyPrefix, part) }

// IsRevocationKey reports whether a record key is that of a part of the origin's revocations.
func IsRevocationKey(key string) bool { return strings.HasPrefix(key, revocationKeyPrefix) }

// WorkloadCertificate describes a certificate that a site's CA has issued to a workload.
type WorkloadCertificate struct {
	// Workload is its name at the site.
	Workload string
	SPIFFEID string
	// Generation is 0 unless a workload of the same name was revoked before.
	Generation uint64
	// KeyHash is the SHA-256 of the public key, PKIX DER.
	KeyHash  []byte
	Serial   []byte
	NotAfter time.Time
	// Application is set if the key is the application's, not the proxy's.
	Application bool
}

// WorkloadToken is a workload token without its secret.
type WorkloadToken struct {
	Cluster        ClusterName `json:"cluster" doc:"The cluster whose agent issued the token"`
	ID             string      `json:"id"`
	Namespace      string      `json:"namespace"`
	ServiceAccount string      `json:"serviceAccount"`
	Services       []string    `json:"services,omitempty" doc:"The services that the token may register. * means any service in the namespace"`
	Gateway        bool        `json:"gateway,omitempty" doc:"Whether the token enrolls gateways"`
	Uses           int         `json:"uses" doc:"Maximum number of workloads that the token may enroll"`
	Used           int         `json:"used" doc:"Number of workloads that the token has enrolled"`
	CreatedAt      time.Time   `json:"createdAt"`
	ExpiresAt      time.Time   `json:"expiresAt"`
	Revoked        bool        `json:"revoked,omitempty"`
}

// IsWorkloadTokenID reports whether an ID has the form of a workload token's, which is longer than that of the federation's tokens.
func IsWorkloadTokenID(id string) bool {
	return len(id) == 16 && strings.Trim(id, "0123456789abcdef") == ""
}

// WorkloadTokensRequest asks for a site's workload tokens.
type WorkloadTokensRequest struct {
	// ID, if it is set, selects one token.
	ID string `json:"id,omitempty"`
}

// WorkloadTokens lists workload tokens, the newest of each site first.
type WorkloadTokens struct {
	Items    []WorkloadToken `json:"items"`
	Warnings []string        `json:"warnings,omitempty" doc:"Why the list is incomplete"`
}

// RevokeRequest names a workload or a workload token to revoke.
type RevokeRequest struct {
	// Cluster, if it is set, must be the site's.
	Cluster  ClusterName `json:"cluster,omitempty"`
	Workload string      `json:"workload,omitempty"`
	Token    string      `json:"token,omitempty"`
	// Enrolled also revokes the workloads that Token has enrolled.
	Enrolled bool  `json:"enrolled,omitempty"`
	DryRun   bool  `json:"dryRun,omitempty"`
	Actor    Actor `json:"actor,omitzero"`
	// Force revokes Workload by its name alone if the agent has no record of it.
	Force bool `json:"force,omitempty"`
}

// Revoked is the result of a revocation.
type Revoked struct {
	Cluster   ClusterName `json:"cluster"`
	Token     string      `json:"token,omitempty" doc:"The workload token that is revoked"`
	Workloads []string    `json:"workloads" doc:"The workloads that this request revokes"`
	Changed   bool        `json:"changed" doc:"False if everything was already revoked"`
	DryRun    bool        `json:"dryRun,omitempty" doc:"Whether this was a dry run that changed nothing"`
	Number    uint64      `json:"number,omitempty" doc:"The version of the cluster's revocation list"`
	Sessions  uint64      `json:"sessions" doc:"Upper bound on the number of open TCP connections, from any client, that are closed within a minute"`
	Pending   []string    `json:"pending,omitempty" doc:"The clusters, and the proxies as CLUSTER/NAME, that may still serve the revoked workloads. Repeat the request to check again"`
	Warnings  []string    `json:"warnings,omitempty" doc:"Where the revocation is not enforced, or not yet"`
}

// AddStale adds the workloads of a cluster whose Envoys lack the revocation.
func (r *Revoked) AddStale(cluster ClusterName, workloads []string) {
	for _, w := range workloads {
		r.Pending = append(r.Pending, string(cluster)+"/"+w)
	}
	if len(workloads) > 0 {
		r.Warnings = append(r.Warnings, fmt.Sprintf("in cluster %s, the Envoy of %s lacks the revocation, and may "+
			"accept the certificates: start or reconnect its proxy, or stop its machine or pod",
			cluster, Few(workloads, len(workloads))))
	}
}

// RevocationsRequest asks a site about the revocations of a cluster.
type RevocationsRequest struct {
	Cluster ClusterName `json:"cluster"`
	// Number, if it is set, makes the agent wait briefly for a list that is at least as new.
	Number uint64 `json:"number,omitempty"`
}

// RevocationsHeld answers a RevocationsRequest.
type RevocationsHeld struct {
	// Number is that of the list that the site enforces.
	Number uint64 `json:"number"`
	// Sessions is an upper bound of the TCP connections of the site's callers that another revocation of that cluster closes.
	Sessions uint64 `json:"sessions"`
	// Stale names the first workloads whose Envoys lack the list, or another change of who may call them.
	Stale []string `json:"stale,omitempty"`
	// Streams is always set. Only 0.5.0 reads it.
	Streams bool `json:"streams,omitempty"`
}

package model

import "time"

const (
	// QueryCA asks for the state of a cluster's CA: no request, SiteCA.
	QueryCA QueryKind = "ca"
	// QueryChangeCA changes a cluster's CA: CAChange, CAChanged.
	QueryChangeCA QueryKind = "change-ca"
	// KindClusterCA is a cluster's CA in the audit log, by the cluster's name.
	KindClusterCA = "ClusterCA"
)

// JWTKey is a key that verifies a trust domain's JWT-SVIDs.
type JWTKey struct {
	ID string
	// PublicKey is PKIX DER.
	PublicKey []byte
}

// CAStep is the stage of a CA's rotation.
type CAStep string

// The steps.
const (
	CASettled     CAStep = "settled"
	CARequested   CAStep = "requested"
	CAUnconfirmed CAStep = "unconfirmed"
	CAPublishing  CAStep = "publishing"
	CARetiring    CAStep = "retiring"
)

// CAStatus is the state of a cluster's CA.
type CAStatus struct {
	Step           CAStep    `json:"step" doc:"settled: one key; requested: a new key waits for the upstream CA's certificate; unconfirmed: the replacement of a compromised key waits for an admin; publishing: a new root is being distributed; retiring: the new key signs, and former roots stay until their certificates expire"`
	Fingerprint    string    `json:"fingerprint" doc:"Hex-encoded SHA-256 of the root certificate whose key signs"`
	Since          time.Time `json:"since" doc:"When that key began to sign"`
	Next           string    `json:"next,omitempty" doc:"The fingerprint of the root that will replace it"`
	Waiting        string    `json:"waiting,omitempty" doc:"What the rotation waits for"`
	RetiresAt      time.Time `json:"retiresAt,omitzero" doc:"When the last former root leaves the bundle"`
	RotatesAt      time.Time `json:"rotatesAt,omitzero" doc:"When the next automatic rotation is due"`
	BackupAfter    time.Time `json:"backupAfter,omitzero" doc:"Backups of the agent from before this time lack the newest key; absent if it has the first one"`
	Upstream       string    `json:"upstream,omitempty" doc:"The CA that has certified the key; absent if it is self-signed"`
	UpstreamExpiry time.Time `json:"upstreamExpiry,omitzero" doc:"When the upstream CA's certificate for the key expires"`
	Proxies        int       `json:"proxies" doc:"Connected proxies"`
	Renewed        int       `json:"renewed" doc:"Connected proxies whose certificate is from the key that signs"`
	Problem        string    `json:"problem,omitempty"`
}

// SiteCA is an agent's report on its own CA and on those of other clusters.
type SiteCA struct {
	Status CAStatus `json:"status"`
	// Index is the newest index of the federation's state that all of the site's Envoys have.
	Index uint64 `json:"index"`
	// Rejected are the members whose bundle, as the federation holds it, the site does not accept.
	Rejected []ClusterName `json:"rejected,omitempty"`
}

// CAAction is a kind of change to a cluster's CA.
type CAAction string

// The actions.
const (
	CARotate         CAAction = "rotate"
	CASelfSign       CAAction = "self-sign"
	CAReplace        CAAction = "replace"
	CARequest        CAAction = "request"
	CARequestRenewal CAAction = "request-renewal"
	CAInstall        CAAction = "install"
	CACancel         CAAction = "cancel"
)

// CAChange is an order to a cluster's agent.
type CAChange struct {
	Action CAAction `json:"action"`
	// Certificates are the PEM text for CAInstall.
	Certificates string `json:"certificates,omitempty"`
	DryRun       bool   `json:"dryRun,omitempty"`
}

// CAChanged is the result of a CAChange.
type CAChanged struct {
	Status CAStatus `json:"status"`
	// CSR is the PEM result of CARequest and CARequestRenewal.
	CSR string `json:"csr,omitempty"`
	// Bundle is the one that CAReplace has prepared.
	Bundle   SignedBundle `json:"bundle,omitzero"`
	Warnings []string     `json:"warnings,omitempty"`
}

package model

import "time"

// QueryForeign asks for an agent's bundles of foreign trust domains: no request, a list of ForeignBundle.
const QueryForeign QueryKind = "foreign"

// ForeignBundle is the state of a foreign trust domain's bundle in one cluster.
type ForeignBundle struct {
	TrustDomain string      `json:"trustDomain"`
	Cluster     ClusterName `json:"cluster"`
	Sequence    uint64      `json:"sequence,omitempty" doc:"The bundle's sequence number, if it has one"`
	Roots       []string    `json:"roots,omitempty" doc:"SHA-256 fingerprints of the trusted root certificates"`
	AgeSeconds  *int64      `json:"ageSeconds,omitempty" doc:"Time since the last successful fetch. Absent before the first, and without an endpoint"`
	ExpiresAt   time.Time   `json:"expiresAt,omitzero" doc:"When the last root expires"`
	Problem     string      `json:"problem,omitempty" doc:"Why the bundle is missing, outdated, incomplete or unknown"`
}

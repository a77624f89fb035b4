package model

import "net/netip"

// PodReport holds the observations of a captured pod's sidecar.
type PodReport struct {
	// PlainClients are the addresses of recent clients without a sidecar, each with the pod's port.
	PlainClients []netip.AddrPort
	Rejections   []Rejection
	// Protocols has the results of protocol detection, by the pod's port.
	Protocols map[uint16]Protocol
}

// Rejection describes connections that a sidecar has closed without forwarding them.
type Rejection struct {
	Reason RejectionReason
	From   netip.Addr
	To     netip.AddrPort
	// AtLeast is their number, rounded down to a power of ten so that reports seldom change.
	AtLeast uint64
}

// RejectionReason is the reason for a Rejection.
type RejectionReason string

// The reasons.
const (
	// RejectedStrict is plain text to a pod in strict mode.
	RejectedStrict RejectionReason = "strict"
	// RejectedProtocol is another protocol than HTTP on an HTTP port, from a pod with a sidecar. RejectedPlainProtocol is the same without mTLS.
	RejectedProtocol      RejectionReason = "protocol"
	RejectedPlainProtocol RejectionReason = "plain-protocol"
	// RejectedUnreachable is the application's connection to a host that the sidecar could not connect to.
	RejectedUnreachable RejectionReason = "unreachable"
)

// MaxRejections is the largest number of Rejections in a report.
const MaxRejections = 64

// Package capture owns the conventions of transparent proxies: the ports, group and TTLs that nftables rules and Envoy's listeners agree on, the labels
// that turn capture on, and what an agent knows of its cluster's captured pods.
//
// It is pure.
package capture

import "fmt"

// The ports of a capturing proxy. In a pod they are fixed, and an application cannot use them.
const (
	// HealthPort serves health, metrics and the pod's rewritten probes. Plain text to it is not captured.
	HealthPort = 7720
	// TLSPort receives mTLS: marked connections are redirected to it, and with a dedicated port clients connect to it directly.
	TLSPort = 7721
	// OutboundPort receives the application's connections, on loopback.
	OutboundPort = 7723
	// ResumePort receives the first connection to a service again, on loopback, once Envoy has the service's listener.
	ResumePort = 7724
	// PlainPort receives all inbound connections without the mark.
	PlainPort = 7725
)

// Group is the primary group ID of a pod's proxy, whose connections are not captured. A user ID would not do: distroless applications have the proxy's,
// and OpenShift gives one to all containers of a pod.
const Group = 57721

// Connections carry signals in their IP TTL (hop limit), because that socket option needs no privilege and survives NAT.
const (
	// MarkTTL marks mTLS to a pod's application port. A dedicated port would be blocked by every NetworkPolicy that lists ports, and detecting TLS
	// delays servers that speak first. Operating systems start at 64, 128 or 255. The mark only selects the listener: the certificate authenticates.
	MarkTTL = 190
	// LowestMarkTTL is the lowest TTL with which a marked connection may arrive.
	LowestMarkTTL = 160
	// ReturnTTL marks Envoy's connection to its own application. Envoy dials the client's address, and the rules swap source and destination, so that
	// the application sees the client's address although Envoy has no capability.
	ReturnTTL = 1
	// ResumeTTL marks Envoy's connection to the original destination of a first connection, which the rules redirect to ResumePort.
	ResumeTTL = 2
)

// The labels and annotations of namespaces and pods.
const (
	// LabelMesh has a Mode. That of a pod overrides that of its namespace.
	LabelMesh = "hanse.dev/mesh"
	// LabelSidecar is set by injection, to the version of Hanse. It decides whether clients use mTLS, so that an agent's restart or a missing
	// registration never turns requests into plain text.
	LabelSidecar = "hanse.dev/sidecar"
	// AnnotationPlainPorts lists, separated by commas, the ports of a pod that accept plain text in ModeStrict.
	AnnotationPlainPorts = "hanse.dev/plain-ports"
	// AnnotationSkipped is set on a pod that has no sidecar although its labels ask for one. Its value is the reason.
	AnnotationSkipped = "hanse.dev/skipped"
	// AnnotationFailover, if "false" on an exported Service, keeps its ordinary name in its own cluster.
	// On a route object or an Ingress, it keeps the Service backends there.
	AnnotationFailover = "hanse.dev/failover"
	// AnnotationDetect, if "true", turns on protocol detection. That of a Service overrides that of its namespace.
	AnnotationDetect = "hanse.dev/detect-protocols"
)

// Mode is a value of LabelMesh.
type Mode string

// The modes.
const (
	// ModeEnabled accepts mTLS and plain text.
	ModeEnabled Mode = "enabled"
	// ModeStrict accepts mTLS only.
	ModeStrict   Mode = "strict"
	ModeDisabled Mode = "disabled"
)

// Meshed reports whether the mode asks for a sidecar.
func (m Mode) Meshed() bool { return m == ModeEnabled || m == ModeStrict }

// Validate returns an error for an unknown mode. The empty one is that of an absent label.
func (m Mode) Validate() error {
	if m == "" || m == ModeDisabled || m.Meshed() {
		return nil
	}
	return fmt.Errorf("label %s: %q is not known: specify %s, %s or %s", LabelMesh, m, ModeEnabled, ModeStrict, ModeDisabled)
}

// Strict reports whether sidecars accept only mTLS. An unknown mode does so too, because it may be a mistyped ModeStrict.
func (m Mode) Strict() bool { return m == ModeStrict || m.Validate() != nil }

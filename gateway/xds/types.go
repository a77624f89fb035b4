// Package xds owns the translation of a snapshot into Envoy's resources.
//
// The package is large because resources refer to each other by name: a listener to its routes, these to clusters, and all to secrets. What is made
// together is changed together.
//
// It is pure. A role (roles.go) lists sections (sections.go), which are built once and shared by all Envoys that have them.
package xds

import (
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/hanse-mesh/hanse/api/model"
)

// The resource types that Hanse serves, in the order in which additions are sent (make before break); removals go the other way.
const (
	SecretType   = "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret"
	ClusterType  = "type.googleapis.com/envoy.config.cluster.v3.Cluster"
	EndpointType = "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment"
	ListenerType = "type.googleapis.com/envoy.config.listener.v3.Listener"
	RouteType    = "type.googleapis.com/envoy.config.route.v3.RouteConfiguration"
)

// Types lists the resource types in sending order.
var Types = []string{SecretType, ClusterType, EndpointType, ListenerType, RouteType}

// Target identifies the Envoy that resources are for. It is derived from the client's certificate, never from what its Envoy says of itself.
type Target struct {
	// Workload is the ID of a workload or gateway of the snapshot.
	Workload string
}

// Resource is one marshalled resource. It is immutable and shared by all streams that receive it.
type Resource struct {
	Name string
	// Version is a content digest. An endpoint resource's version also covers its cluster, because Envoy warms a changed cluster
	// until its endpoints are delivered again.
	Version string
	Body    *anypb.Any
	// mark is the resource's part of Resources.Digest; when it is zero, Digest computes it each time.
	mark mark
	// wire is the result of Encoded, and shares its memory with Body; when it is nil, Encoded computes it each time.
	wire []byte
}

// Resources are complete sets by type URL, each sorted by name.
type Resources map[string][]*Resource

// Problem is a part of the snapshot that could not be offered to the target.
type Problem struct {
	Code    model.ProblemCode `json:"-"`
	Subject string
	Reason  string
	// denied, in place of Reason, is the SNI of a port that the Envoy must not reach. That reason names the workload, which shared sections do not know.
	denied string
}

// DefaultSecret names the proxy's own certificate and key; the proxy itself serves it. TrustSecret names the shared validation
// context of all bundles; the agent serves it, and with it contexts of fewer bundles whose names begin with TrustSecret+"|".
const (
	DefaultSecret = "default"
	TrustSecret   = "trust"
)

// UpstreamHTTP2 reports whether Envoys speak HTTP/2 to each other for calls of the protocol.
func UpstreamHTTP2(p model.Protocol) bool { return p.IsHTTP() }

// Package resource owns what an agent sends to a proxy: encoded xDS resources, their sets, the tables among them, and
// the names that tell their purposes. Agents and proxies of different releases rely on these names.
package resource

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// The resource types that Hanse serves.
const (
	SecretType   = "type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret"
	ClusterType  = "type.googleapis.com/envoy.config.cluster.v3.Cluster"
	EndpointType = "type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment"
	ListenerType = "type.googleapis.com/envoy.config.listener.v3.Listener"
	RouteType    = "type.googleapis.com/envoy.config.route.v3.RouteConfiguration"
)

// Types lists the resource types in the order in which additions are sent. Removals go the other way.
var Types = []string{SecretType, ClusterType, EndpointType, ListenerType, RouteType}

// Resource is one marshalled resource. It is immutable and shared by all streams that receive it.
type Resource struct {
	Name string
	// Version is a content digest. An endpoint resource's version also covers its cluster, because Envoy warms a
	// changed cluster until its endpoints are delivered again.
	Version string
	Body    *anypb.Any
	// mark is the resource's part of Set.Digest; when it is zero, Digest computes it each time.
	mark Mark
	// wire is the result of Encoded, and shares its memory with Body; when it is nil, Encoded computes it each time.
	wire []byte
}

// New returns a resource with its mark and its encoding, so that neither is computed for each Envoy.
func New(name, version string, body *anypb.Any) *Resource {
	r := &Resource{Name: name, Version: version, Body: body}
	r.mark = r.Mark()
	r.wire = r.Encoded()
	r.Body = &anypb.Any{TypeUrl: body.GetTypeUrl(), Value: r.wire[len(r.wire)-len(body.GetValue()):]}
	return r
}

// Encode marshals a message: see Versioned.
func Encode(name string, m proto.Message, covers ...string) *Resource {
	return Versioned(name, conf.Pack(m), covers...)
}

// Versioned returns a resource with a marshalled body. Its version is a digest of the body and of covers: further
// strings whose change must reach the Envoy.
func Versioned(name string, body *anypb.Any, covers ...string) *Resource {
	sum := sha256.New()
	sum.Write(body.GetValue())
	for _, c := range covers {
		sum.Write([]byte{0})
		sum.Write([]byte(c))
	}
	return New(name, hex.EncodeToString(sum.Sum(nil)[:16]), body)
}

// Encoded returns the resource as an entry of DeltaDiscoveryResponse.resources in the wire format, so that a response
// is a concatenation of such entries. The body comes last. The bytes must not be changed.
func (r *Resource) Encoded() []byte {
	if r.wire != nil {
		return r.wire
	}
	const entryField, versionField, bodyField, nameField, typeField, valueField = 2, 1, 2, 3, 1, 2
	value := r.Body.GetValue()
	text := func(field protowire.Number, s string) []byte {
		return protowire.AppendString(protowire.AppendTag(nil, field, protowire.BytesType), s)
	}
	// nested returns the beginning of a field that consists of head and value.
	nested := func(field protowire.Number, head ...[]byte) []byte {
		all := slices.Concat(head...)
		tag := protowire.AppendTag(nil, field, protowire.BytesType)
		return append(protowire.AppendVarint(tag, uint64(len(all)+len(value))), all...)
	}
	body := nested(bodyField, text(typeField, r.Body.GetTypeUrl()), nested(valueField))
	head := nested(entryField, text(versionField, r.Version), text(nameField, r.Name), body)
	return slices.Clip(slices.Concat(head, value))
}

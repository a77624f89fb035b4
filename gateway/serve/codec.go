package serve

import (
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// abort is a message that codec fails to encode. Only that ends a stream whose handler is waiting for a request.
type abort struct{ reason error }

// codec is gRPC's codec for Protocol Buffers, and also sends a response without copying its resources. A response is megabytes when a proxy connects: encoding it
// for each stream took most of an agent's memory and CPU.
type codec struct{ encoding.CodecV2 }

// A stream cannot choose its codec, so it is replaced for all servers, which gRPC permits only during initialization.
func init() { encoding.RegisterCodecV2(codec{encoding.GetCodecV2(proto.Name)}) }

// Marshal returns the wire format of a message.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	switch v := v.(type) {
	case *response:
		out := append(make(mem.BufferSlice, 0, 1+len(v.resources)), mem.SliceBuffer(v.head()))
		for _, one := range v.resources {
			out = append(out, mem.SliceBuffer(one.Encoded()))
		}
		return out, nil
	case abort:
		return nil, v.reason
	}
	return c.CodecV2.Marshal(v)
}

// head returns the fields of the DeltaDiscoveryResponse other than its resources, in the wire format. With the generated message, and without
// spareMaps, a change takes a fifth longer to reach 200 clients.
func (r *response) head() []byte {
	const versionField, typeField, nonceField, removedField, controlPlaneField, identifierField = 1, 4, 5, 6, 7, 1
	const tags = 16
	out := make([]byte, 0, tags+len(r.typeURL)+len(r.nonce)+len(r.identifier))
	text := func(field protowire.Number, s string) {
		out = protowire.AppendString(protowire.AppendTag(out, field, protowire.BytesType), s)
	}
	text(typeField, r.typeURL)
	text(nonceField, r.nonce)
	for _, name := range r.removed {
		text(removedField, name)
	}
	if r.more {
		text(versionField, resource.Partial)
	}
	if r.identifier != "" {
		size := protowire.SizeTag(identifierField) + protowire.SizeBytes(len(r.identifier))
		out = protowire.AppendVarint(protowire.AppendTag(out, controlPlaneField, protowire.BytesType), uint64(size))
		text(identifierField, r.identifier)
	}
	return out
}

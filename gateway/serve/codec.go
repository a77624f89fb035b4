package serve

import (
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"

	"github.com/hanse-mesh/hanse/gateway/xds"
)

// outgoing is a response as codec takes it.
type outgoing struct {
	response
	identifier string
	// more is set when further responses of the same change follow.
	more bool
}

// codec is gRPC's codec for Protocol Buffers, and also sends an outgoing without copying its resources. A response is megabytes when a proxy connects: encoding it
// for each stream took most of an agent's memory and CPU.
type codec struct{ encoding.CodecV2 }

// A stream cannot choose its codec, so it is replaced for all servers, which gRPC permits only during initialization.
func init() { encoding.RegisterCodecV2(codec{encoding.GetCodecV2(proto.Name)}) }

// Marshal returns the wire format of a message.
func (c codec) Marshal(v any) (mem.BufferSlice, error) {
	r, ours := v.(*outgoing)
	if !ours {
		return c.CodecV2.Marshal(v)
	}
	head := &discovery.DeltaDiscoveryResponse{TypeUrl: r.typeURL, Nonce: r.nonce, RemovedResources: r.removed}
	if r.more {
		head.SystemVersionInfo = xds.Partial
	}
	if r.identifier != "" {
		head.ControlPlane = &corev3.ControlPlane{Identifier: r.identifier}
	}
	out, err := c.CodecV2.Marshal(head)
	out = slices.Grow(out, len(r.resources))
	for _, one := range r.resources {
		out = append(out, mem.SliceBuffer(one.Encoded()))
	}
	return out, err
}

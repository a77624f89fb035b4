package xds

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

const typePrefix = "type.googleapis.com/"

// pack wraps a message for a field of an open type. It fails only on strings that are not UTF-8; the empty Any that it then returns
// has no type, so that Envoy refuses the whole resource rather than take it with a part missing.
func pack(m proto.Message) *anypb.Any {
	body, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		return &anypb.Any{}
	}
	return &anypb.Any{TypeUrl: typePrefix + string(m.ProtoReflect().Descriptor().FullName()), Value: body}
}

// extend merges a message into a packed one of the same type: its repeated fields are appended (Protocol Buffers, Encoding, "Last One Wins"). It
// fails as pack does.
func extend(body *anypb.Any, m proto.Message) {
	var err error
	if body.Value, err = (proto.MarshalOptions{Deterministic: true}).MarshalAppend(body.Value, m); err != nil {
		body.TypeUrl = ""
	}
}

// resource marshals a message: see packed.
func resource(name string, m proto.Message, covers ...string) *Resource {
	return packed(name, pack(m), covers...)
}

// packed returns a resource with a marshalled body. Its version is a digest of the body and of covers: further strings whose change must reach the
// Envoy.
func packed(name string, body *anypb.Any, covers ...string) *Resource {
	sum := sha256.New()
	sum.Write(body.GetValue())
	for _, c := range covers {
		sum.Write([]byte{0})
		sum.Write([]byte(c))
	}
	return NewResource(name, hex.EncodeToString(sum.Sum(nil)[:16]), body)
}

// NewResource returns a resource with its mark and its encoding, so that neither is computed for each Envoy.
func NewResource(name, version string, body *anypb.Any) *Resource {
	r := &Resource{Name: name, Version: version, Body: body}
	r.mark, r.wire = markOf(r), r.Encoded()
	r.Body = &anypb.Any{TypeUrl: body.GetTypeUrl(), Value: r.wire[len(r.wire)-len(body.GetValue()):]}
	return r
}

// Encoded returns the resource as an entry of DeltaDiscoveryResponse.resources in the wire format, so that a response is a concatenation of such entries. The body
// comes last. The bytes must not be changed.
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
		return append(protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.BytesType), uint64(len(all)+len(value))), all...)
	}
	body := nested(bodyField, text(typeField, r.Body.GetTypeUrl()), nested(valueField))
	return slices.Clip(slices.Concat(nested(entryField, text(versionField, r.Version), text(nameField, r.Name), body), value))
}

// digest identifies a list of strings, none of which may contain a zero byte.
func digest(parts ...string) string {
	sum := sha256.New()
	for _, p := range parts {
		sum.Write([]byte(p))
		sum.Write([]byte{0})
	}
	return hex.EncodeToString(sum.Sum(nil)[:16])
}

func seconds(n int64) *durationpb.Duration { return &durationpb.Duration{Seconds: n} }

func duration(d time.Duration) *durationpb.Duration { return durationpb.New(d) }

func u32(n uint32) *wrapperspb.UInt32Value { return wrapperspb.UInt32(n) }

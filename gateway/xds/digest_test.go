package xds

import (
	"bytes"
	"testing"

	discoveryv3 "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

func TestDigestTellsSetsApart(t *testing.T) {
	one := func(typeURL, name, version string) *resource.Resource {
		return resource.New(name, version, &anypb.Any{TypeUrl: typeURL})
	}
	set := func(list ...*resource.Resource) resource.Set {
		out := resource.Set{}
		for _, r := range list {
			out[r.Body.GetTypeUrl()] = append(out[r.Body.GetTypeUrl()], r)
		}
		return out
	}
	a, b := one(resource.ClusterType, "a", "1"), one(resource.ClusterType, "b", "2")
	sets := map[string]resource.Set{
		"none": {}, "a": set(a), "a and b": set(a, b),
		"versions swapped": set(one(resource.ClusterType, "a", "2"), one(resource.ClusterType, "b", "1")),
		"another type":     set(one(resource.EndpointType, "a", "1")),
		"another version":  set(one(resource.ClusterType, "a", "2")),
		"another name":     set(one(resource.ClusterType, "a1", "")), "twice": set(a, a),
	}
	seen := map[string]string{}
	for name, r := range sets {
		if other, taken := seen[r.Digest()]; taken {
			t.Errorf("%s has the digest of %s", name, other)
		}
		seen[r.Digest()] = name
	}
	bare := &resource.Resource{Name: b.Name, Version: b.Version, Body: b.Body}
	if got := set(bare, a).Digest(); got != sets["a and b"].Digest() {
		t.Error("the order, or how a resource was made, changes the digest")
	}
	if len(sets["a"].Digest()) != 32 {
		t.Errorf("a digest is %q", sets["a"].Digest())
	}
}

func TestEncodedIsAnEntryOfAResponse(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var wire []byte
		want := &discoveryv3.DeltaDiscoveryResponse{}
		for range rapid.IntRange(1, 3).Draw(t, "resources") {
			body := &anypb.Any{
				TypeUrl: rapid.SampledFrom(resource.Types).Draw(t, "type"),
				Value:   bytes.Repeat([]byte{7}, rapid.IntRange(0, 20000).Draw(t, "size")),
			}
			r := resource.New(rapid.String().Draw(t, "name"), rapid.String().Draw(t, "version"), body)
			if !proto.Equal(r.Body, body) {
				t.Fatalf("the body has become %v", r.Body)
			}
			wire, want.Resources = append(wire, r.Encoded()...), append(want.Resources, &discoveryv3.Resource{Name: r.Name, Version: r.Version, Resource: body})
		}
		got := &discoveryv3.DeltaDiscoveryResponse{}
		if err := proto.Unmarshal(wire, got); err != nil || !proto.Equal(got, want) {
			t.Fatalf("decoded %v (%v), want %v", got, err, want)
		}
	})
}

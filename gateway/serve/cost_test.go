package serve

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"
	"google.golang.org/grpc/encoding"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// tap opens a stream on the cache without a server.
func tap(t rapid.TB, c *Cache, class, typeURL string, names ...string) *session {
	s := c.open(class, func(*session) {})
	if err := s.request(&discovery.DeltaDiscoveryRequest{TypeUrl: typeURL, ResourceNamesSubscribe: names}, time.Time{}); err != nil {
		t.Fatal(err)
	}
	return s
}

// drain returns the responses that are due, and acknowledges them.
func drain(t rapid.TB, s *session) []response {
	responses, _, err := s.due(time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range responses {
		s.answer(r.typeURL, r.nonce, nil)
	}
	return responses
}

func TestAResponseCopiesNoResource(t *testing.T) {
	shared := resource.New("shared", "1", &anypb.Any{TypeUrl: cds, Value: []byte("body")})
	parts, err := encoding.GetCodecV2("proto").Marshal(&response{typeURL: cds, resources: []*resource.Resource{shared}})
	if err != nil || &parts[len(parts)-1].ReadOnlyData()[0] != &shared.Encoded()[0] {
		t.Fatalf("the response has a copy of the resource, or failed: %v", err)
	}
}

func TestAResponseIsADeltaDiscoveryResponse(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringN(0, 200, -1)
		r := response{typeURL: text.Draw(t, "type"), nonce: text.Draw(t, "nonce"), removed: rapid.SliceOf(text).Draw(t, "removed"), identifier: text.Draw(t, "identifier")}
		got, want := &discovery.DeltaDiscoveryResponse{}, &discovery.DeltaDiscoveryResponse{TypeUrl: r.typeURL, Nonce: r.nonce, RemovedResources: r.removed}
		if r.more = rapid.Bool().Draw(t, "more"); r.more {
			want.SystemVersionInfo = resource.Partial
		}
		if r.identifier != "" {
			want.ControlPlane = &corev3.ControlPlane{Identifier: r.identifier}
		}
		if err := proto.Unmarshal(r.head(), got); err != nil || !proto.Equal(got, want) {
			t.Fatalf("got %v (%v), want %v", got, err, want)
		}
	})
}

func TestUnrelatedChangeWakesNobody(t *testing.T) {
	c := NewCache()
	first := resource.Set{cds: set(cds, "a=1", "b=1"), eds: set(eds, "a=1", "b=1")}
	c.Set("x", first)
	c.Set("y", first)
	a, b, other, all := tap(t, c, "x", eds, "a"), tap(t, c, "x", eds, "b"), tap(t, c, "y", eds, "a"), tap(t, c, "x", cds)
	for _, s := range []*session{a, b, other, all} {
		drain(t, s)
	}
	woken := c.replace(map[string]resource.Layers{"x": {{cds: set(cds, "a=1", "b=1"), eds: set(eds, "a=2", "b=1")}}})
	if !slices.Equal(woken, []*session{a}) {
		t.Errorf("%d streams are woken, want only the one that has asked for the changed resource", len(woken))
	}
}

func TestAClientThatNeverAnswersLosesItsStream(t *testing.T) {
	r := newRig(t)
	c := r.open(t, "w")
	c.subscribe(cds)
	r.cache.Set("w", resource.Set{cds: set(cds, "a=1", "b=1")})
	c.expectNoAck("Cluster a=1 b=1")
	// Room is left for two responses of two resources. To send all the others would take seconds.
	r.cache.mu.Lock()
	r.cache.classes["w"].sessions[0].subscription(cds).owed += maxOwed - 2*(1+2)
	r.cache.mu.Unlock()
	r.cache.Set("w", resource.Set{cds: set(cds, "a=2", "b=2")})
	c.expectNoAck("Cluster a=2 b=2")
	r.cache.Set("w", resource.Set{cds: set(cds, "a=3", "b=2")})
	if _, err := c.stream.Recv(); !strings.Contains(fmt.Sprint(err), "not acknowledged") {
		t.Fatalf("a response past the limit gives %v", err)
	}
	r.events.wait(t, "closed w", 1)
}

func TestNothingIsLeftOfClosedStreamsAndDroppedSets(t *testing.T) {
	c := NewCache()
	c.Set("x", nil)
	s := c.open("x", nil)
	c.Drop("x")
	c.close(s)
	equal(t, "number of classes", len(c.classes), 0)
}

// Whatever is set, in whichever layers, and whenever the client reads: it is sent only what it lacks, and ends up with exactly what it wants of the last set.
func TestClientConverges(t *testing.T) {
	all := []string{"a", "b", "c", "d", "e"}
	rapid.Check(t, func(t *rapid.T) {
		c, names := NewCache(), rapid.SliceOfDistinct(rapid.SampledFrom(all), rapid.ID).Draw(t, "subscribed")
		s, held := tap(t, c, "w", cds, names...), map[string]string{}
		for range rapid.IntRange(1, 12).Draw(t, "sets") {
			if rapid.IntRange(0, 4).Draw(t, "dropped") == 0 {
				c.Drop("w")
			}
			want, layers := map[string]string{}, resource.Layers{{}, {}}[:rapid.IntRange(1, 2).Draw(t, "layers")]
			for _, n := range all {
				version := fmt.Sprint(rapid.IntRange(1, 2).Draw(t, "version"))
				for _, l := range layers {
					if !rapid.Bool().Draw(t, "there") {
						continue
					}
					if l[cds] = append(l[cds], res(cds, n, version)); len(names) == 0 || slices.Contains(names, n) {
						want[n] = version
					}
				}
			}
			c.SetAll(map[string]resource.Layers{"w": layers})
			if rapid.Bool().Draw(t, "read") {
				if apply(t, held, drain(t, s)); !maps.Equal(held, want) || !s.settled() || s.ordered[0].stale != nil {
					t.Fatalf("the client holds %v, want %v; settled: %v", held, want, s.settled())
				}
			}
		}
	})
}

func apply(t *rapid.T, held map[string]string, responses []response) {
	for _, r := range responses {
		for _, one := range r.resources {
			if held[one.Name] == one.Version {
				t.Fatalf("%s=%s is sent although the client holds it", one.Name, one.Version)
			}
			held[one.Name] = one.Version
		}
		for _, n := range r.removed {
			// The first response tells of the subscribed names that do not exist.
			if _, ok := held[n]; !ok && r.nonce != "1" {
				t.Fatalf("%s is removed although the client does not hold it", n)
			}
			delete(held, n)
		}
	}
}

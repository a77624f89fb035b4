package xds

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	"google.golang.org/protobuf/encoding/protojson"

	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// An Envoy that release 81530d1 started ends the sessions of each listener that changes. The files hold the listeners of that release.
func TestListenersOfBootstrap1StayAsTheyWere(t *testing.T) {
	for _, c := range goldens() {
		t.Run(c.name, func(t *testing.T) {
			workload(c.s, c.workload).Bootstrap = 1
			r, _ := Generate(seal(c.s), Target{Workload: c.workload})
			text, err := os.ReadFile(filepath.Join("testdata", "bootstrap1", c.name+".json"))
			if err != nil {
				t.Fatal(err)
			}
			var released []any
			if err := json.Unmarshal(text, &released); err != nil {
				t.Fatal(err)
			}
			if len(released) != len(r[resource.ListenerType]) {
				t.Fatalf("%d listeners, want %d", len(r[resource.ListenerType]), len(released))
			}
			for i, one := range r[resource.ListenerType] {
				body, err := protojson.Marshal(one.Body)
				if err != nil {
					t.Fatal(err)
				}
				var got any
				if err := json.Unmarshal(body, &got); err != nil {
					t.Fatal(err)
				}
				if !reflect.DeepEqual(got, released[i]) {
					t.Errorf("listener %s is not as it was:\n%s", one.Name, body)
				}
			}
		})
	}
}

// Services of that release had session affinity at egress gateways alone.
func TestListenersOfBootstrap1KnowNoCallers(t *testing.T) {
	listeners := func(s *snapshot.Snapshot, id string, affinity bool) resource.Set {
		for _, sp := range s.Services {
			sp.Affinity = affinity
		}
		for _, b := range s.Terminated {
			b.Affinity = affinity
		}
		workload(s, id).Bootstrap = 1
		r, _ := Generate(seal(s), Target{Workload: id})
		return resource.Set{resource.ListenerType: r[resource.ListenerType]}
	}
	for id, s := range map[string]func() *snapshot.Snapshot{"web-1": example, "open-1": example, "gateway-1": plainExample} {
		with, without := listeners(s(), id, true), listeners(s(), id, false)
		if len(with[resource.ListenerType]) == 0 || with.Digest() != without.Digest() {
			t.Errorf("%s: listeners differ", id)
		}
	}
}

// Such an Envoy would also replace endpoints whose locality changes, and close connections to them.
func TestEndpointsOfBootstrap1StayWhereTheyWere(t *testing.T) {
	s := example()
	workload(s, "web-1").Bootstrap = 1
	r, _ := Generate(seal(s), Target{Workload: "web-1"})
	groups := 0
	for _, one := range r[resource.EndpointType] {
		var a endpointv3.ClusterLoadAssignment
		if err := one.Body.UnmarshalTo(&a); err != nil {
			t.Fatal(err)
		}
		for _, g := range a.GetEndpoints() {
			if l := g.GetLocality(); l.GetSubZone() != "alpha" && l.GetSubZone() != "beta" && l.GetSubZone() != "gamma" || strings.Contains(l.GetZone(), "/") {
				t.Errorf("%s is in %v", one.Name, l)
			}
			groups++
		}
	}
	if groups == 0 {
		t.Error("there are no endpoints")
	}
}

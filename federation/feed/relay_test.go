package feed

import (
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/catalog"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

func TestAnAgentKnowsRelaysThatExportNothing(t *testing.T) {
	source := catalog.New(catalog.Limits{})
	feed, filter := New(source), Filter{Origin: model.Cluster{Name: "alpha", Incarnation: 1}, Importer: "beta"}
	imports := catalog.NewImports(catalog.Limits{}, func(_ model.ClusterName, r model.SignedRecord) (model.Record, error) {
		return codec.UnmarshalRecord(r.Record)
	}, nil)
	version := model.Version{Incarnation: 1, Epoch: 1}
	for i, relay := range []bool{false, true, true, false, true} {
		g := model.Gateway{Name: "gw", Address: "192.0.2.1", Port: uint16(1 + i), Locality: model.Locality{Region: "eu"}, Relay: relay} //nolint:gosec // It is small.
		b := model.Batch{Origin: "alpha", Full: i == 0, From: version}
		version.Seq++
		b.To, b.Upserts = version, []model.SignedRecord{{Key: model.GatewaysKey, Record: fixture.Must(codec.MarshalRecord(model.Record{Cluster: "alpha", Gateways: []model.Gateway{g}}))}}
		source.Merge(b)
		u := feed.Follow(filter)
		if u.Batch != nil {
			if _, gap, err := imports.Apply(*u.Batch, time.Time{}); gap || err != nil {
				t.Fatalf("step %d: gap %v, %v", i, gap, err)
			}
		}
		if u.Dropped {
			imports.Drop("alpha", time.Time{})
		}
		// Without a service, they are not gateways to probe.
		if got := imports.All(); relay != (len(got) == 1) || relay && (len(got[0].Records) > 0 || len(got[0].Relays) != 1 || got[0].Relays[0] != g) {
			t.Errorf("step %d: the agent holds %+v", i, got)
		}
	}
}

package view

import (
	"testing"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/state"
)

func TestRecordsAreDecodedOnceWhileEachLookReadsThem(t *testing.T) {
	record := func(version string) model.SignedRecord {
		data, err := codec.MarshalRecord(model.Record{Cluster: "eu", Version: model.Version{Incarnation: 1, Epoch: 1, Seq: 1}, Status: &model.SiteStatus{AgentVersion: version}})
		if err != nil {
			t.Fatal(err)
		}
		return model.SignedRecord{Key: model.StatusKey, Record: data}
	}
	var m Cache
	read := func(r model.SignedRecord) *model.SiteStatus {
		got, err := m.decode(r)
		if err != nil {
			t.Fatal(err)
		}
		return got.Status
	}
	held, old, changed := &state.View{}, record("v1"), record("v2")
	by := m.At(Source{}, held)
	first := read(old)
	if m.At(Source{}, held); read(old) != first || read(changed).AgentVersion != "v2" {
		t.Error("a record is decoded anew, or taken for another")
	}
	m.At(Source{}, held)
	if m.At(Source{}, held); read(old) == first || len(m.now) != 1 {
		t.Error("what a look does not read is not forgotten")
	}
	if callers := by.importers(); m.At(Source{}, held).importers() != callers || m.At(Source{}, &state.View{}).importers() == callers {
		t.Error("who may call whom does not follow the state")
	}
}

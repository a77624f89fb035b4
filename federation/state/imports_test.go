package state

import "testing"

func TestAgentsGetImportRulesWithoutLabels(t *testing.T) {
	put := PutPolicy{Kind: "ImportRule", Name: "i", JSON: []byte(`{"name":"i","labels":{"a":"b"},"spec":{"to":["eu"],"from":["*"],"namespaces":["shop"]}}`)}
	s := New(fakeRule)
	s.view.Federation = "hanse"
	if r := s.Apply(1, Entry{Version: 4, Command: put}); r.Err != nil {
		t.Fatal(r.Err)
	}
	v := s.View()
	if got := v.ImportList(); len(got) != 1 || got[0].Spec.To[0] != "eu" {
		t.Fatalf("%+v", got)
	}
	told, err := ViewFromProto(v.Proto(false))
	if err != nil || told.Imports.Len() != 1 || told.Imports.At("i").Labels != nil {
		t.Errorf("%v: an agent is told %+v", err, told.Imports)
	}
}

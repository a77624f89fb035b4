package policy

import (
	"reflect"
	"slices"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestANewKindIsANovelty(t *testing.T) {
	d := DocumentOf(ClusterDrain{Name: "a"})
	if got := d.Novelty(); got != (Novelty{}) {
		t.Fatalf("a released kind is %+v", got)
	}
	row := &table[slices.IndexFunc(table, func(row Descriptor) bool { return row.Kind == d.Kind })]
	row.Since = model.CurrentVersion
	defer func() { row.Since = 0 }()
	if got := d.Novelty(); got != (Novelty{Version: model.CurrentVersion, Name: "kind ClusterDrain"}) {
		t.Errorf("a new kind is %+v", got)
	}
}

// A field without omitempty would be in every stored policy, none of which the previous release could read.
func TestNewFieldsAreOptional(t *testing.T) {
	for typ, s := range shapes {
		for i, r := range s.rules {
			isStruct := typ.Field(i).Type.Kind() == reflect.Struct // omitempty has no effect on these.
			if r.tag.Get("since") != "" && (r.since == 0 || !r.optional || isStruct) {
				t.Errorf("%s.%s needs a number in since, omitempty, and a pointer if it is a struct", typ, r.name)
			}
		}
	}
}

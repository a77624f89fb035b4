package install

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestANewStatusIsNoChange(t *testing.T) {
	object := func(spec, status string) *unstructured.Unstructured {
		return &unstructured.Unstructured{Object: map[string]any{"spec": spec, "status": status}}
	}
	if !same(object("a", "starting"), object("a", "ready")) || same(object("a", "ready"), object("b", "ready")) {
		t.Error("only the spec should count")
	}
}

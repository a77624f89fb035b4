package policy

import (
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
)

// Every kind has the field by which its objects are kept to their namespace, as text or as a list.
func TestObjectKindsNameTheirNamespace(t *testing.T) {
	for _, k := range ObjectKinds() {
		if k.Kind.Descriptor().Shared {
			continue
		}
		at := reflect.TypeOf(k.Kind.Descriptor().New().Spec())
		path := strings.Split(k.Namespaces, ".")
		for _, name := range path {
			f, ok := at.FieldByNameFunc(func(n string) bool {
				f, _ := at.FieldByName(n)
				return jsonName(f) == name
			})
			if !ok {
				t.Fatalf("%s has no field %s", k.Kind, k.Namespaces)
			}
			at = f.Type
		}
		want := reflect.Slice
		if path[len(path)-1] == "namespace" {
			want = reflect.String
		}
		if at.Kind() != want {
			t.Errorf("%s.%s is a %s", k.Kind, k.Namespaces, at.Kind())
		}
	}
}

// An object may name its own namespace or none, in every field that names one.
func TestObjectsStayInTheirNamespace(t *testing.T) {
	for text, refused := range map[string]string{
		`{"service":{"name":"cart"},"canary":{"name":"next"}}`:                       "",
		`{"service":{"namespace":"shop"},"canary":{"namespace":"shop"}}`:             "",
		`{"service":{"namespace":"bank"},"canary":{"name":"next"}}`:                  "spec.service.namespace",
		`{"service":{"name":"cart"},"canary":{"namespace":"bank","name":"next"}}`:    "spec.canary.namespace",
		`{"service":{"name":"cart"},"stable":{"namespace":"bank"},"canary":{"x":1}}`: "spec.stable.namespace",
	} {
		_, err := ObjectText("eu", model.PolicyObject{Kind: string(KindRollout), Namespace: "shop", Name: "cart", Spec: []byte(text)})
		if (err == nil) != (refused == "") || err != nil && !strings.Contains(err.Error(), refused) {
			t.Errorf("%s: %v, want %q", text, err, refused)
		}
		if _, err := ObjectText("eu", model.PolicyObject{Kind: string(KindRollout), Namespace: model.SystemNamespace, Name: "cart", Spec: []byte(text)}); err != nil {
			t.Errorf("%s in the system namespace: %v", text, err)
		}
	}
}

// Law: whatever an object is called, its document has a name and labels that documents can have, and no other object has the same name.
func TestLawObjectsHaveDocumentsOfTheirOwn(t *testing.T) {
	label := rapid.StringMatching(`[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?`)
	name := rapid.StringMatching(`[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?(\.[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?){0,3}`)
	taken := map[string][3]string{}
	rapid.Check(t, func(t *rapid.T) {
		o := [3]string{label.Draw(t, "cluster"), label.Draw(t, "namespace"), name.Draw(t, "name")}
		document := ObjectDocument(model.ClusterName(o[0]), o[1], o[2])
		if err := model.ValidateLabel("name", document); err != nil {
			t.Fatal(err)
		}
		if err := ObjectLabels(model.ClusterName(o[0]), o[1], o[2]).validate(); err != nil {
			t.Fatal(err)
		}
		if other, is := taken[document]; is && other != o {
			t.Fatalf("%v and %v have the same document %s", o, other, document)
		}
		taken[document] = o
	})
}

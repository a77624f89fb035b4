package kube

import (
	"cmp"
	"reflect"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// objectKey names an object of one kind; namespace is empty for cluster-wide kinds.
type objectKey struct{ namespace, name string }

func (k objectKey) compare(o objectKey) int {
	return cmp.Or(strings.Compare(k.namespace, o.namespace), strings.Compare(k.name, o.name))
}

func keyOf(o metav1.Object) objectKey { return objectKey{o.GetNamespace(), o.GetName()} }

// table holds the used fields of the objects of one kind, and reports each change. It is not safe for concurrent use.
type table[O metav1.Object, V any] struct {
	// read extracts the fields. It returns false for an object to leave out.
	read func(O) (V, bool)
	// changed is called for each value that is new, different or gone; at least one of was and is is set.
	changed func(k objectKey, was, is *V)
	held    map[objectKey]V
}

func newTable[O metav1.Object, V any](read func(O) (V, bool), changed func(objectKey, *V, *V)) *table[O, V] {
	return &table[O, V]{read: read, changed: changed, held: map[objectKey]V{}}
}

// put stores an object. If its used fields are the same as before, that is no change.
func (t *table[O, V]) put(object O) {
	k := keyOf(object)
	is, counts := t.read(object)
	if !counts {
		t.drop(k)
		return
	}
	t.set(k, is)
}

func (t *table[O, V]) set(k objectKey, is V) {
	was, known := t.held[k]
	if known && reflect.DeepEqual(was, is) {
		return
	}
	t.held[k] = is
	if known {
		t.changed(k, &was, &is)
	} else {
		t.changed(k, nil, &is)
	}
}

func (t *table[O, V]) drop(k objectKey) {
	if was, known := t.held[k]; known {
		delete(t.held, k)
		t.changed(k, &was, nil)
	}
}

// replace stores the complete list of objects: those that it does not name are gone, and the others are changes only where they differ.
func (t *table[O, V]) replace(all []O) {
	gone := make(map[objectKey]struct{}, len(t.held))
	for k := range t.held {
		gone[k] = struct{}{}
	}
	for _, object := range all {
		delete(gone, keyOf(object))
		t.put(object)
	}
	for k := range gone {
		t.drop(k)
	}
}

func (t *table[O, V]) putAny(object any) {
	if o, ok := object.(O); ok {
		t.put(o)
	}
}

func (t *table[O, V]) dropAny(object any) {
	if o, ok := object.(O); ok {
		t.drop(keyOf(o))
	}
}

func (t *table[O, V]) replaceAny(all []any) {
	objects := make([]O, 0, len(all))
	for _, object := range all {
		if o, ok := object.(O); ok {
			objects = append(objects, o)
		}
	}
	t.replace(objects)
}

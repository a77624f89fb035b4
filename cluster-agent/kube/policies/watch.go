package policies

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/internal/kubeclient"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/run"
)

// key names an object of one kind.
type key struct{ namespace, name string }

// object is the part of an object that is used.
type object struct {
	key
	uid     types.UID
	created time.Time
	// version orders the states of one object.
	version    uint64
	generation int64
	spec       json.RawMessage
	status     objectStatus
}

// kind holds the objects of one kind.
type kind struct {
	policy.ObjectKind
	resource schema.GroupVersionResource
	objects  map[key]object
	// seen is true once they were listed, denied while there is no definition, or no right to read them.
	seen, denied bool
	// changed is true until the present objects were sent.
	changed bool
	// absence belongs to the sender.
	absence absence
}

func newKind(of policy.ObjectKind) *kind {
	return &kind{
		ObjectKind: of, objects: map[key]object{},
		resource: schema.GroupVersionResource{Group: policy.ObjectGroup, Version: policy.ObjectVersion, Resource: of.Plural()},
	}
}

// watch lists and watches one kind until ctx ends.
func (k *Keeper) watch(ctx context.Context, one *kind) error {
	return kubeclient.Watch[*unstructured.Unstructured]{
		Source: kubeclient.SourceOf(&unstructured.Unstructured{}, k.cfg.Client.Resource(one.resource)), Client: k.cfg.Client,
		Store: store{k, one}, Report: func(_ string, err error) { k.read(one, err) },
	}.Run(ctx)
}

// read records the outcome of a request. A cluster without the definitions has no such objects, which is no problem.
func (k *Keeper) read(one *kind, err error) {
	k.mu.Lock()
	before := one.denied
	one.denied = apierrors.IsNotFound(err) || apierrors.IsForbidden(err)
	if one.denied && !before {
		run.Signal(k.wake)
	}
	k.mu.Unlock()
	switch {
	case err == nil || apierrors.IsNotFound(err):
		k.report(one.Plural(), "")
	case apierrors.IsForbidden(err):
		k.report(one.Plural(), fmt.Sprintf("the agent may not list and watch %s.%s: grant it both verbs, "+
			"as "+process.Installer()+" does; until then the policies remain unchanged",
			one.Plural(), policy.ObjectGroup))
	default:
		k.report(one.Plural(), fmt.Sprintf("%s.%s cannot be read; the policies remain unchanged in the meantime", one.Plural(), policy.ObjectGroup))
	}
}

// store takes the objects that a reflector reads.
type store struct {
	keeper *Keeper
	kind   *kind
}

// Put takes a new object, or a new state of one.
func (s store) Put(u *unstructured.Unstructured) {
	s.keeper.mu.Lock()
	defer s.keeper.mu.Unlock()
	s.put(u)
	s.tell()
}

// Delete removes an object.
func (s store) Delete(u *unstructured.Unstructured) {
	s.keeper.mu.Lock()
	defer s.keeper.mu.Unlock()
	s.drop(key{u.GetNamespace(), u.GetName()})
	s.tell()
}

// Replace takes the result of a list. From then on the kind counts as seen. A list counts whatever its objects' versions are: they go back when the API
// server's etcd is restored from a snapshot.
func (s store) Replace(all []*unstructured.Unstructured, _ string) {
	s.keeper.mu.Lock()
	defer s.keeper.mu.Unlock()
	for k, was := range s.kind.objects {
		was.version = 0
		s.kind.objects[k] = was
	}
	gone := maps.Clone(s.kind.objects)
	for _, u := range all {
		delete(gone, key{u.GetNamespace(), u.GetName()})
		s.put(u)
	}
	for o := range gone {
		s.drop(o)
	}
	s.kind.changed = s.kind.changed || !s.kind.seen
	s.kind.seen = true
	s.tell()
}

func (s store) tell() {
	if s.kind.changed {
		run.Signal(s.keeper.wake)
	}
}

// put stores an object, unless a newer state is known. Who has deleted an object means it to end now, whatever its finalizers wait for.
func (s store) put(u *unstructured.Unstructured) {
	o := readObject(u)
	if u.GetDeletionTimestamp() != nil {
		s.drop(o.key)
		return
	}
	was, known := s.kind.objects[o.key]
	if known && was.uid == o.uid && o.version < was.version {
		return
	}
	s.kind.objects[o.key] = o
	if !known || was.uid != o.uid || was.generation != o.generation || !bytes.Equal(was.spec, o.spec) {
		s.kind.changed = true
	}
}

func (s store) drop(o key) {
	if _, known := s.kind.objects[o]; known {
		delete(s.kind.objects, o)
		s.kind.changed = true
	}
}

func readObject(u *unstructured.Unstructured) object {
	o := object{key: key{u.GetNamespace(), u.GetName()}, uid: u.GetUID(), created: u.GetCreationTimestamp().Time, generation: u.GetGeneration()}
	// API servers number the versions, so that an older state that arrives late can be told.
	o.version, _ = strconv.ParseUint(u.GetResourceVersion(), 10, 64)
	o.spec, _ = json.Marshal(u.Object["spec"])
	if fields, ok := u.Object["status"].(map[string]any); ok {
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(fields, &o.status)
	}
	return o
}

// changed reports whether there is something that was not sent yet.
func (k *Keeper) changed() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.ContainsFunc(k.kinds, func(one *kind) bool { return one.changed })
}

// readable reports whether all objects that can be read were read.
func (k *Keeper) readable() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return !slices.ContainsFunc(k.kinds, func(one *kind) bool { return !one.seen && !one.denied })
}

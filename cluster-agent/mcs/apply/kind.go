package apply

import (
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/mcs"
	"github.com/hanse-mesh/hanse/internal/kubeclient"
)

// objectKey names an object of one kind.
type objectKey struct{ namespace, name string }

func (k objectKey) String() string { return k.namespace + "/" + k.name }

func keyOf(o metav1.Object) objectKey { return objectKey{o.GetNamespace(), o.GetName()} }

// part is the main part of an object, or its status: each is written by itself.
type part int

const (
	main part = iota
	status
)

// held is the state of an object at the API server, as far as it is used.
type held struct {
	version string
	uid     types.UID
	// digests are those of the parts that the agent writes.
	digests [2]digest
	// conditions are the agent's; their times are needed.
	conditions []metav1.Condition
	// derived holds the addresses that the API server has given a derived Service; nil for everything else, and while it has given none.
	derived *derived
	// ready are the addresses to which the EndpointSlice of a derived Service leads new connections, separated by spaces; those of other objects
	// are left out.
	ready string
	// lists is the kind's number of lists when the agent itself wrote the object; 0 for what was read.
	lists int
}

type derived struct {
	service model.ServiceKey
	mcs.Derived
}

// wish is the state that the agent wants for a part of an object.
type wish struct {
	want digest
	// got is the state that the API server makes of it: a definition that lacks a field of ours drops it each time, and writing again would not help.
	got digest
	// met is true once the part had that state. If it differs later, somebody else has changed it.
	met bool
	// uid is that of the object when it was met.
	uid types.UID
}

// writing is a write that is under way: the object's version before it, and the one in which it was deleted meanwhile.
type writing struct{ known, deleted string }

// kind is one kind of objects, with the state of the agent's objects of it.
type kind struct {
	// resource is "PLURAL.GROUP", as kubectl and roles name it; name is one object's in errors.
	resource, name string
	source         kubeclient.Source
	// writes has no remove for a kind of which the agent makes no objects.
	writes
	read func(metav1.Object) held

	mu      sync.Mutex
	seen    bool
	trouble error
	// lists is the number of lists that were asked for.
	lists int
	// objects are pointers: a map keeps room for twice as many as it has.
	objects map[objectKey]*held
	wishes  [2]map[objectKey]wish
	// writing are the objects that are being written.
	writing map[objectKey]writing
	fights  map[objectKey]fight
	// quotas are those of namespaces that let no more objects in, refused the derived Services that the API server does not take.
	quotas  map[string]*quota
	refused map[objectKey]refused
}

// ready returns the reason why the agent's objects of the kind are not known, or nil. Once read, they stay known until they are read again.
func (k *kind) ready() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case k.seen:
		return nil
	case k.trouble != nil:
		return k.trouble
	default:
		return errUnread
	}
}

// reference returns a reference to an object, with its UID if it exists.
func (k *kind) reference(key objectKey) corev1.ObjectReference {
	k.mu.Lock()
	defer k.mu.Unlock()
	is, _ := k.object(key)
	return corev1.ObjectReference{APIVersion: mcsv1beta1.GroupVersion.String(), Kind: k.name, Namespace: key.namespace, Name: key.name, UID: is.uid}
}

// object returns the known state of an object, and whether it exists. It is called with mu held.
func (k *kind) object(key objectKey) (held, bool) {
	if is := k.objects[key]; is != nil {
		return *is, true
	}
	return held{}, false
}

// addresses returns the addresses that the API server has given the derived Services, and the reasons why it does not take others.
func (k *kind) addresses() map[model.ServiceKey]mcs.Derived {
	k.mu.Lock()
	defer k.mu.Unlock()
	out := map[model.ServiceKey]mcs.Derived{}
	for _, r := range k.refused {
		out[r.service] = mcs.Derived{Refused: r.why}
	}
	for _, is := range k.objects {
		if is.derived != nil {
			out[is.derived.service] = is.derived.Derived
		}
	}
	return out
}

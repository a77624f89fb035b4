package serve

import (
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/run"
)

// table holds the objects of one kind by the service that they belong to, and marks the services that change. The lock of facts guards it.
type table[T metav1.Object] struct {
	facts *facts
	// serviceName returns the name of an object's service, which is in the object's namespace.
	serviceName func(T) string
	// services has each object's service, objects each service's objects by name.
	services map[types.NamespacedName]model.ServiceKey
	objects  map[model.ServiceKey]map[string]T
	listed   bool
}

func newTable[T metav1.Object](f *facts, serviceName func(T) string) *table[T] {
	return &table[T]{facts: f, serviceName: serviceName, services: map[types.NamespacedName]model.ServiceKey{}, objects: map[model.ServiceKey]map[string]T{}}
}

func (t *table[T]) Put(o T)    { t.change(func() { t.put(o) }) }
func (t *table[T]) Delete(o T) { t.change(func() { t.drop(nameOf(o)) }) }

func (t *table[T]) Replace(all []T, _ string) {
	t.change(func() {
		for name := range t.services {
			t.drop(name)
		}
		for _, o := range all {
			t.put(o)
		}
		t.listed = true
	})
}

func (t *table[T]) change(do func()) {
	t.facts.mu.Lock()
	defer t.facts.mu.Unlock()
	do()
	run.Signal(t.facts.wake)
}

func (t *table[T]) put(o T) {
	// A changed label moves an EndpointSlice to another service.
	t.drop(nameOf(o))
	service := model.ServiceKey{Namespace: o.GetNamespace(), Name: t.serviceName(o)}
	if t.objects[service] == nil {
		t.objects[service] = map[string]T{}
	}
	t.services[nameOf(o)], t.objects[service][o.GetName()], t.facts.dirty[service] = service, o, true
}

func (t *table[T]) drop(name types.NamespacedName) {
	service, known := t.services[name]
	if !known {
		return
	}
	delete(t.services, name)
	if delete(t.objects[service], name.Name); len(t.objects[service]) == 0 {
		delete(t.objects, service)
	}
	t.facts.dirty[service] = true
}

func nameOf(o metav1.Object) types.NamespacedName {
	return types.NamespacedName{Namespace: o.GetNamespace(), Name: o.GetName()}
}

// stripImport and stripSlice remove the fields from which no DNS record is made.
func stripImport(o *mcsv1beta1.ServiceImport) {
	o.ObjectMeta, o.Status = bare(o.ObjectMeta), mcsv1beta1.ServiceImportStatus{}
	o.Spec = mcsv1beta1.ServiceImportSpec{Type: o.Spec.Type, IPs: o.Spec.IPs, Ports: o.Spec.Ports}
}

func stripSlice(o *discoveryv1.EndpointSlice) {
	labels := map[string]string{}
	for _, name := range []string{mcsv1beta1.LabelServiceName, mcsv1beta1.LabelSourceCluster} {
		labels[name] = o.Labels[name]
	}
	o.ObjectMeta = bare(o.ObjectMeta)
	o.Labels = labels
	for i, e := range o.Endpoints {
		o.Endpoints[i] = discoveryv1.Endpoint{Addresses: e.Addresses, Hostname: e.Hostname, Conditions: discoveryv1.EndpointConditions{Ready: e.Conditions.Ready}}
	}
}

func bare(m metav1.ObjectMeta) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: m.Namespace, Name: m.Name, UID: m.UID, ResourceVersion: m.ResourceVersion}
}

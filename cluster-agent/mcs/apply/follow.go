package apply

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/internal/kubeclient"
	"github.com/hanse-mesh/hanse/internal/process"
)

// follow lists and watches one kind until ctx ends.
func (a *Applier) follow(ctx context.Context, k *kind) {
	_ = kubeclient.Watch[metav1.Object]{
		Source: k.source, Client: a.cfg.Client, Store: store{a, k}, Listing: k.begins,
		Strip: func(o metav1.Object) { o.SetManagedFields(nil) }, Report: func(_ string, err error) { a.report(k, err) },
	}.Run(ctx)
}

// report records why a kind cannot be read. The state that was read before stays valid.
func (a *Applier) report(k *kind, err error) {
	k.mu.Lock()
	before := k.trouble
	k.trouble = unreadable(k, err)
	news := fmt.Sprint(before) != fmt.Sprint(k.trouble)
	k.mu.Unlock()
	if news {
		// The next Apply returns it.
		a.notify()
	}
}

// unreadable adds the remedy to the error of a kind that cannot be read.
func unreadable(k *kind, err error) error {
	switch {
	case err == nil, errors.Is(err, kubeclient.ErrNotServed):
		return err
	case apierrors.IsForbidden(err):
		return fmt.Errorf("%s cannot be read: grant the agent's ServiceAccount the verbs "+
			"list and watch for them in a ClusterRole, "+
			"as "+process.Installer()+" does: %w", k.resource, err)
	default:
		return fmt.Errorf("%s cannot be read: %w", k.resource, err)
	}
}

// store passes the objects that a reflector reads on to a kind.
type store struct {
	applier *Applier
	kind    *kind
}

func (s store) Put(o metav1.Object) {
	if s.kind.put(o) {
		s.applier.notify()
	}
}

func (s store) Delete(o metav1.Object) {
	if s.kind.drop(o) {
		s.applier.notify()
	}
}

// Replace takes the result of a list. From then on the kind is known.
func (s store) Replace(all []metav1.Object, version string) {
	s.kind.replace(all, version)
	s.applier.notify()
}

package install

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Forwarding is the change of a cluster's DNS by which it asks Hanse for clusterset.local; it may be empty.
type Forwarding struct {
	// Note says why nothing is done, or what is left to do.
	Note string
	// Installed is the address of the name server if it exists already.
	Installed string
	rules     []nameRule
}

// Changes reports whether Forward changes anything.
func (f Forwarding) Changes() bool { return len(f.rules) > 0 }

// Objects names the objects that Forward changes.
func (f Forwarding) Objects() []string {
	out := make([]string, len(f.rules))
	for i, r := range f.rules {
		out[i] = r.object()
	}
	return out
}

// PlanForward finds out where the cluster's DNS can be told of the name server.
func (i *Installer) PlanForward(ctx context.Context) (Forwarding, error) {
	rules, note, err := i.rules(ctx)
	if apierrors.IsForbidden(err) {
		return Forwarding{Note: mayNotRead}, nil
	}
	if err != nil || len(rules) == 0 {
		return Forwarding{Note: note}, err
	}
	server, err := i.NameServer(ctx)
	if err != nil {
		return Forwarding{}, err
	}
	var missing []nameRule
	var rights []right
	for _, r := range rules {
		o, err := i.get(ctx, r.kind, r.namespace, r.name)
		if apierrors.IsForbidden(err) {
			return Forwarding{Note: mayNotRead}, nil
		}
		if err != nil {
			return Forwarding{}, err
		}
		if o != nil {
			same, err := r.isSet(o, cmp.Or(server, notThereYet))
			if err != nil {
				return Forwarding{}, err
			}
			if same {
				continue
			}
		}
		missing, rights = append(missing, r), append(rights, r.right(o == nil))
	}
	if len(missing) == 0 {
		return Forwarding{}, nil
	}
	return Forwarding{Note: note, Installed: server, rules: missing}, i.check(ctx, rights)
}

const mayNotRead = "the cluster's DNS was not changed, because you are not allowed to read its configuration"

// notThereYet stands for the name server's address before it is installed.
const notThereYet = "192.0.2.0"

// Forward has the cluster's DNS ask the name server for clusterset.local.
func (i *Installer) Forward(ctx context.Context, f Forwarding, server string) error {
	if server == "" {
		return nil
	}
	for _, r := range f.rules {
		if err := i.setRule(ctx, r, server); err != nil {
			return err
		}
	}
	return nil
}

// Unforward takes that back.
func (i *Installer) Unforward(ctx context.Context) error {
	for _, r := range nameRules {
		if err := i.setRule(ctx, r, ""); err != nil {
			return err
		}
	}
	return nil
}

// forwarded returns the rights that Unforward needs.
func (i *Installer) forwarded(ctx context.Context) ([]right, error) {
	var out []right
	for _, r := range nameRules {
		o, err := i.get(ctx, r.kind, r.namespace, r.name)
		if apierrors.IsForbidden(err) || err == nil && o == nil {
			continue
		}
		if err != nil {
			return nil, err
		}
		if same, err := r.isSet(o, ""); err == nil && !same {
			out = append(out, r.right(false))
		}
	}
	return out, nil
}

// nameRule is a place in the configuration of a cluster's DNS where names can be sent to a name server of their own.
type nameRule struct {
	// who reads the configuration; empty if nobody needs to hear of the change.
	who                   string
	kind, namespace, name string
	// set writes the rule for clusterset.local into the object, or takes it out if there is no server. Everything else stays as it is.
	set func(o *unstructured.Unstructured, server string) error
}

func (r nameRule) object() string {
	return r.kind + " " + strings.TrimPrefix(r.namespace+"/"+r.name, "/")
}

func (r nameRule) right(isNew bool) right {
	k, _ := kindNamed(r.kind)
	verb := "update"
	if isNew {
		verb = "patch"
	}
	return right{verb, k.group, k.resource, r.namespace, r.name}
}

// isSet reports whether the object is as set would leave it.
func (r nameRule) isSet(o *unstructured.Unstructured, server string) (bool, error) {
	after := o.DeepCopy()
	if err := r.set(after, server); err != nil {
		return false, fmt.Errorf("%s: %w", r.object(), err)
	}
	return reflect.DeepEqual(o.Object, after.Object), nil
}

// setRule writes a rule, or takes it out. Somebody else may change the object at the same time: the API server tells, and it is done again.
func (i *Installer) setRule(ctx context.Context, r nameRule, server string) error {
	for range 5 {
		o, err := i.get(ctx, r.kind, r.namespace, r.name)
		if server == "" && apierrors.IsForbidden(err) {
			// Whoever joined the cluster with these rights has written nothing there.
			return nil
		}
		if err != nil || o == nil && server == "" {
			return err
		}
		isNew := o == nil
		if isNew {
			o = &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": r.kind}}
			o.SetNamespace(r.namespace)
			o.SetName(r.name)
		} else if same, err := r.isSet(o, server); err != nil || same {
			return err
		}
		if err := r.set(o, server); err != nil {
			return fmt.Errorf("%s: %w", r.object(), err)
		}
		if isNew {
			_, err = i.of(r.kind, r.namespace).Apply(ctx, r.name, o, metav1.ApplyOptions{FieldManager: Manager})
		} else {
			_, err = i.of(r.kind, r.namespace).Update(ctx, o, metav1.UpdateOptions{FieldManager: Manager})
		}
		if apierrors.IsConflict(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("change %s: %w", r.object(), err)
		}
		switch {
		case r.who == "":
		case server == "":
			i.Say("%s no longer forwards clusterset.local", r.who)
		default:
			i.Say("%s now uses %s for clusterset.local", r.who, server)
		}
		return nil
	}
	return fmt.Errorf("%s keeps being modified concurrently: rerun the command", r.object())
}

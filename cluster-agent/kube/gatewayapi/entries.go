package gatewayapi

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
)

// Controller is the controllerName of the status entries for parents that are services.
const Controller gatewayv1.GatewayController = "hanse.dev/mesh"

// maxMessage bounds a condition's message in characters, well below the API server's limit.
const maxMessage = 4096

// The condition types that all kinds share. Each is also its own reason if it holds.
const accepted, resolvedRefs, programmed = "Accepted", "ResolvedRefs", "Programmed"

func condition[T, R ~string](of T, holds bool, reason R, message ...string) metav1.Condition {
	c := metav1.Condition{Type: string(of), Status: metav1.ConditionFalse, Reason: string(reason), Message: fmt.Sprintf("%.*s", maxMessage, strings.Join(message, "; "))}
	if holds {
		c.Status = metav1.ConditionTrue
	}
	return c
}

// unless returns a condition that holds, with a message, unless there is a fault. While the fault is only pending, the condition is Unknown: Argo CD
// reports a Gateway as degraded if ResolvedRefs is False.
func unless(f Fault, of, message string) metav1.Condition {
	c := condition(of, f.Reason == "", cmp.Or(f.Reason, of), cmp.Or(f.Message, message))
	if f.isPending() {
		c.Status = metav1.ConditionUnknown
	}
	return c
}

// occasional are the condition types that are present only while they hold.
var occasional = []string{
	string(gatewayv1.RouteConditionPartiallyInvalid), string(gatewayv1.ListenerConditionConflicted), string(gatewayv1.ListenerConditionOverlappingTLSConfig),
	string(gatewayv1.GatewayConditionInsecureFrontendValidationMode),
}

// merged returns a copy of conditions with new ones set. Transition times and the types of other controllers stay.
func merged(before []metav1.Condition, generation int64, now time.Time, conditions ...metav1.Condition) []metav1.Condition {
	out := slices.DeleteFunc(slices.Clone(before), func(c metav1.Condition) bool {
		return slices.Contains(occasional, c.Type) && meta.FindStatusCondition(conditions, c.Type) == nil
	})
	for _, c := range conditions {
		c.ObservedGeneration, c.LastTransitionTime = generation, metav1.NewTime(now)
		meta.SetStatusCondition(&out, c)
	}
	return out
}

// entry is an element of a route's status.parents or a policy's status.ancestors.
type entry struct {
	ParentRef      gatewayv1.ParentReference   `json:"parentRef,omitzero"`
	AncestorRef    gatewayv1.ParentReference   `json:"ancestorRef,omitzero"`
	ControllerName gatewayv1.GatewayController `json:"controllerName"`
	Conditions     []metav1.Condition          `json:"conditions"`
}

// sharedList is a list of entries in a status that several controllers write.
type sharedList struct {
	own []entry
	// foreign are the entries of other controllers, verbatim, because they may have newer fields.
	foreign []any
}

func readShared(list []any) (out sharedList) {
	for _, item := range list {
		if e := recode[entry](item); e.ControllerName == Controller || e.ControllerName == IngressController {
			out.own = append(out.own, e)
		} else {
			out.foreign = append(out.foreign, item)
		}
	}
	return out
}

// updated returns an entry whose conditions are merged with those that the list has for its reference.
func (l sharedList) updated(e entry, generation int64, now time.Time) entry {
	var before []metav1.Condition
	for _, o := range l.own {
		if reflect.DeepEqual(o.ParentRef, e.ParentRef) && reflect.DeepEqual(o.AncestorRef, e.AncestorRef) {
			before = o.Conditions
		}
	}
	e.Conditions = merged(before, generation, now, e.Conditions...)
	return e
}

// has reports whether Hanse's entries are these already, in any order: another controller may sort the list.
func (l sharedList) has(entries []entry) bool {
	return len(entries) == len(l.own) && !slices.ContainsFunc(entries, func(e entry) bool {
		return !slices.ContainsFunc(l.own, func(o entry) bool { return reflect.DeepEqual(e, o) })
	})
}

// with returns the whole list with Hanse's entries replaced.
func (l sharedList) with(entries []entry) []any {
	out := append([]any{}, l.foreign...)
	for _, e := range entries {
		out = append(out, e)
	}
	return out
}

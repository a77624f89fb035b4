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

	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// Controller is the controllerName of Hanse's entries in a route's status.
const Controller gatewayv1.GatewayController = "hanse.dev/mesh"

// maxMessage bounds a condition's message in characters, well below the API server's limit.
const maxMessage = 4096

// entries returns the status entries that the route should have.
func (r Route) entries(outcome snapshot.RouteStatus, now time.Time) (out []gatewayv1.RouteParentStatus) {
	for i, ref := range r.parents {
		entry := gatewayv1.RouteParentStatus{ParentRef: ref, ControllerName: Controller}
		if at := slices.IndexFunc(r.own, func(e gatewayv1.RouteParentStatus) bool { return reflect.DeepEqual(e.ParentRef, ref) }); at >= 0 {
			entry.Conditions = slices.Clone(r.own[at].Conditions)
		}
		conditions := r.conditions(outcome.Parents[i])
		for _, c := range conditions {
			c.ObservedGeneration, c.LastTransitionTime = r.Object.Generation, metav1.NewTime(now)
			meta.SetStatusCondition(&entry.Conditions, c)
		}
		if partial := string(gatewayv1.RouteConditionPartiallyInvalid); meta.FindStatusCondition(conditions, partial) == nil {
			meta.RemoveStatusCondition(&entry.Conditions, partial)
		}
		out = append(out, entry)
	}
	return out
}

func (r Route) conditions(p snapshot.ParentStatus) []metav1.Condition {
	var invalid []string
	for i, rule := range r.Object.Rules {
		if rule.Invalid != "" {
			// The specification prescribes the first two words.
			invalid = append(invalid, fmt.Sprintf("Dropped Rule %d, whose requests fail: %s", i+1, rule.Invalid))
		}
	}
	out := []metav1.Condition{
		condition(gatewayv1.RouteConditionAccepted, true, gatewayv1.RouteReasonAccepted, append([]string{"The route is accepted"}, p.Notes...)...),
		condition(gatewayv1.RouteConditionResolvedRefs, p.Reason == "", cmp.Or(gatewayv1.RouteConditionReason(p.Reason), gatewayv1.RouteReasonResolvedRefs),
			cmp.Or(p.Unresolved, "All backends of valid rules are resolved")),
	}
	switch {
	case p.Detached != "":
		out[0] = condition(gatewayv1.RouteConditionAccepted, false, gatewayv1.RouteReasonNoMatchingParent, p.Detached)
	case len(invalid) == 0:
	case len(invalid) == len(r.Object.Rules):
		out[0] = condition(gatewayv1.RouteConditionAccepted, false, gatewayv1.RouteReasonUnsupportedValue, invalid...)
	default:
		out = append(out, condition(gatewayv1.RouteConditionPartiallyInvalid, true, gatewayv1.RouteReasonUnsupportedValue, invalid...))
	}
	return out
}

func condition(of gatewayv1.RouteConditionType, holds bool, reason gatewayv1.RouteConditionReason, message ...string) metav1.Condition {
	c := metav1.Condition{Type: string(of), Status: metav1.ConditionFalse, Reason: string(reason), Message: fmt.Sprintf("%.*s", maxMessage, strings.Join(message, "; "))}
	if holds {
		c.Status = metav1.ConditionTrue
	}
	return c
}

// has reports whether the route has these entries already, in any order: another controller may sort the list.
func (r Route) has(entries []gatewayv1.RouteParentStatus) bool {
	return len(entries) == len(r.own) && !slices.ContainsFunc(entries, func(e gatewayv1.RouteParentStatus) bool {
		return !slices.ContainsFunc(r.own, func(o gatewayv1.RouteParentStatus) bool { return reflect.DeepEqual(e, o) })
	})
}

package inject

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/hanse-mesh/hanse/api/model"
)

// replacement is an existing pod, and the same pod with a sidecar.
type replacement struct{ before, after corev1.PodSpec }

// Forecast returns the reasons for which a namespace would reject its pods once they are recreated with sidecars.
// It also warns of the settings of Istio that would have no effect.
func Forecast(pods []corev1.Pod, quotas []corev1.ResourceQuota, c Config) (warnings []string) {
	if _, err := Pod(&corev1.Pod{}, c); err != nil {
		return []string{"all new pods will be rejected: " + err.Error()}
	}
	var replacements []replacement
	var ignored []string
	rejected := map[string][]string{}
	for _, pod := range pods {
		if hasSidecar(&pod) || c.skipReason(&pod) != "" {
			continue
		}
		if c.ignoresIstio(&pod) {
			ignored = append(ignored, pod.Name)
		}
		_, denied := Pod(&pod, c)
		added, err := c.containers(&pod, pod.Annotations, "")
		if err := cmp.Or(denied, err); err != nil {
			rejected[err.Error()] = append(rejected[err.Error()], pod.Name)
			continue
		}
		r := replacement{before: pod.Spec, after: pod.Spec}
		r.after.InitContainers = slices.Concat(added, pod.Spec.InitContainers)
		replacements = append(replacements, r)
	}
	for reason, names := range rejected {
		warnings = append(warnings, fmt.Sprintf("pods like %s will be rejected: %s", model.Few(names, 1), reason))
	}
	if len(ignored) > 0 {
		const format = "pods like %s have Istio's opt-out or exclusions: to keep them, label the namespace %s=true"
		warnings = append(warnings, fmt.Sprintf(format, model.Few(ignored, 1), LabelIstioSettings))
	}
	for _, quota := range quotas {
		warnings = append(warnings, quotaWarnings(quota, replacements)...)
	}
	slices.Sort(warnings)
	return warnings
}

// charge returns a pod's usage of each entry that a ResourceQuota can have for the resource.
func (d dimension) charge(spec corev1.PodSpec) map[corev1.ResourceName]int64 {
	a := d.effective(spec)
	return map[corev1.ResourceName]int64{
		d.name:               a.request,
		"requests." + d.name: a.request,
		"limits." + d.name:   a.limit,
	}
}

// quotaWarnings names the entries of a quota that the sidecars exceed, or in which they take the room that a rolling
// update needs for one more pod.
func quotaWarnings(quota corev1.ResourceQuota, replacements []replacement) (warnings []string) {
	for _, d := range dimensions {
		for name, hard := range quota.Spec.Hard {
			var added, surgeBefore, surge int64
			for _, r := range replacements {
				if inScope(r.after, quota.Spec) {
					before, after := d.charge(r.before)[name], d.charge(r.after)[name]
					added += after - before
					surgeBefore = max(surgeBefore, before)
					surge = max(surge, after)
				}
			}
			status := quota.Status.Used[name]
			used, limit := status.ScaledValue(d.scale), hard.ScaledValue(d.scale)
			if added > 0 && (used+added > limit || used+surgeBefore <= limit && used+added+surge > limit) {
				warnings = append(warnings, fmt.Sprintf(
					"ResourceQuota %s will reject pods: %s is limited to %s, but with sidecars the pods need %s, "+
						"and %s during a rolling update",
					quota.Name, name, &hard, d.quantity(used+added), d.quantity(used+added+surge)))
			}
		}
	}
	return warnings
}

// inScope reports whether a quota counts a pod.
func inScope(pod corev1.PodSpec, quota corev1.ResourceQuotaSpec) bool {
	var scopes []corev1.ScopedResourceSelectorRequirement
	for _, name := range quota.Scopes {
		scopes = append(scopes, corev1.ScopedResourceSelectorRequirement{ScopeName: name})
	}
	if quota.ScopeSelector != nil {
		scopes = append(scopes, quota.ScopeSelector.MatchExpressions...)
	}
	return !slices.ContainsFunc(scopes, func(s corev1.ScopedResourceSelectorRequirement) bool {
		return !matches(pod, s)
	})
}

func matches(pod corev1.PodSpec, s corev1.ScopedResourceSelectorRequirement) bool {
	switch s.ScopeName {
	case corev1.ResourceQuotaScopeTerminating:
		return pod.ActiveDeadlineSeconds != nil
	case corev1.ResourceQuotaScopeNotTerminating:
		return pod.ActiveDeadlineSeconds == nil
	case corev1.ResourceQuotaScopeNotBestEffort:
		return qosClass(pod) != corev1.PodQOSBestEffort
	case corev1.ResourceQuotaScopePriorityClass:
		class := pod.PriorityClassName
		selected := class != "" && (len(s.Values) == 0 || slices.Contains(s.Values, class))
		negated := s.Operator == corev1.ScopeSelectorOpNotIn || s.Operator == corev1.ScopeSelectorOpDoesNotExist
		return selected != negated
	}
	return false
}

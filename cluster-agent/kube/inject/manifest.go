package inject

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
)

// templates has the path of the pod or pod template in each kind of workload.
var templates = map[schema.GroupKind][]string{
	{Kind: "Pod"}:                        nil,
	{Kind: "ReplicationController"}:      {"spec", "template"},
	{Group: "apps", Kind: "Deployment"}:  {"spec", "template"},
	{Group: "apps", Kind: "ReplicaSet"}:  {"spec", "template"},
	{Group: "apps", Kind: "StatefulSet"}: {"spec", "template"},
	{Group: "apps", Kind: "DaemonSet"}:   {"spec", "template"},
	{Group: "batch", Kind: "Job"}:        {"spec", "template"},
	{Group: "batch", Kind: "CronJob"}:    {"spec", "jobTemplate", "spec", "template"},
}

// Outcome is the result of Manifest.
type Outcome struct {
	// Injected counts the workloads that have a sidecar now; Skipped names the others, each with the reason.
	Injected int
	Skipped  []string
}

// ManifestError is the failure of one workload.
type ManifestError struct {
	// Path leads to the workload through lists, as in "items", "[2]". It is empty for the object itself.
	Path []string
	Err  error
}

func (e *ManifestError) Error() string { return e.Err.Error() }

func (e *ManifestError) Unwrap() error { return e.Err }

// Manifest adds sidecars to a decoded Kubernetes object in place, if it is a workload or a list with workloads. Its
// error is a *ManifestError.
func Manifest(content any, c Config) (Outcome, error) {
	var out Outcome
	err := out.add(content, nil, schema.GroupKind{}, c)
	return out, err
}

func (o *Outcome) addAll(items []any, at []string, kind schema.GroupKind, c Config) error {
	for i, item := range items {
		if err := o.add(item, append(slices.Clip(at), fmt.Sprintf("[%d]", i)), kind, c); err != nil {
			return err
		}
	}
	return nil
}

// add takes the kind for an object without one: the API server omits it from the items of a PodList.
func (o *Outcome) add(content any, at []string, kind schema.GroupKind, c Config) error {
	if items, isArray := content.([]any); isArray {
		return o.addAll(items, at, schema.GroupKind{}, c)
	}
	fields, _ := content.(map[string]any)
	object := unstructured.Unstructured{Object: fields}
	if object.GetKind() != "" {
		kind = object.GroupVersionKind().GroupKind()
	}
	if items, isList := fields["items"].([]any); isList && strings.HasSuffix(kind.Kind, "List") {
		kind.Kind = strings.TrimSuffix(kind.Kind, "List")
		return o.addAll(items, append(slices.Clip(at), "items"), kind, c)
	}
	if err := o.addWorkload(object, kind, c); err != nil {
		return &ManifestError{Path: at, Err: err}
	}
	return nil
}

// addWorkload ignores an object of another kind.
func (o *Outcome) addWorkload(object unstructured.Unstructured, kind schema.GroupKind, c Config) error {
	path, isWorkload := templates[kind]
	if !isWorkload {
		return nil
	}
	name := kind.Kind + " " + object.GetName() + object.GetGenerateName()
	found, _, _ := unstructured.NestedFieldNoCopy(object.Object, path...)
	template, _ := found.(map[string]any)
	if _, ok := template["spec"].(map[string]any); !ok {
		return fmt.Errorf("%s has no %s", name, strings.Join(slices.Concat(path, []string{"spec"}), "."))
	}
	c.Namespace = object.GetNamespace()
	switch skipped, err := patchTemplate(template, c); {
	case err != nil:
		return fmt.Errorf("%s: %w", name, err)
	case skipped != "":
		o.Skipped = append(o.Skipped, name+" gets no sidecar: "+skipped)
	default:
		o.Injected++
	}
	return nil
}

// patchTemplate applies the result of Pod to a pod or pod template.
func patchTemplate(template map[string]any, c Config) (skipped string, err error) {
	whole := map[string]any{"metadata": template["metadata"], "spec": template["spec"]}
	if whole["metadata"] == nil {
		whole["metadata"] = map[string]any{}
	}
	text, err := json.Marshal(whole)
	if err != nil {
		return "", err
	}
	var pod corev1.Pod
	if err := json.Unmarshal(text, &pod); err != nil {
		return "", err
	}
	result, err := Pod(&pod, c)
	if err != nil || len(result.Patch) == 0 {
		return result.Skipped, err
	}
	if text, err = apply(result.Patch, text); err != nil {
		return "", err
	}
	// Unlike encoding/json, it does not round large integers.
	err = utiljson.Unmarshal(text, &whole)
	maps.Copy(template, whole)
	return "", err
}

func apply(operations []Operation, document []byte) ([]byte, error) {
	text, err := json.Marshal(operations)
	if err != nil {
		return nil, err
	}
	patch, err := jsonpatch.DecodePatch(text)
	if err != nil {
		return nil, err
	}
	return patch.Apply(document)
}

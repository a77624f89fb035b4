package policy

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// The API group and version of policies as Kubernetes objects.
const (
	ObjectGroup   = "policy.hanse.dev"
	ObjectVersion = "v1"
)

// ObjectKind is a kind of document that can also be written as a Kubernetes object.
type ObjectKind struct {
	Kind Kind
	// Namespaces is the field of the spec that names the namespaces which a document is about, or the one, if it ends with "namespace". It is empty for a shared kind.
	Namespaces string
	// Others are further fields that may name the namespace, and no other one.
	Others []string
}

// ObjectKinds lists these kinds. Documents about access are not among them: who may write objects in a cluster must not decide who may write here.
func ObjectKinds() []ObjectKind {
	var out []ObjectKind
	for _, d := range table {
		if fields := d.NamespaceFields; len(fields) > 0 {
			out = append(out, ObjectKind{Kind: d.Kind, Namespaces: fields[0], Others: append([]string(nil), fields[1:]...)})
		} else if d.Shared {
			out = append(out, ObjectKind{Kind: d.Kind})
		}
	}
	return out
}

// ObjectKindNamed finds the kind of object with a name.
func ObjectKindNamed(name string) (ObjectKind, bool) {
	for _, k := range ObjectKinds() {
		if string(k.Kind) == name {
			return k, true
		}
	}
	return ObjectKind{}, false
}

// Singular returns the kind's name in lower case, Plural the name by which the API server serves it.
func (k ObjectKind) Singular() string { return strings.ToLower(string(k.Kind)) }

// Plural returns for example "authorizationpolicies".
func (k ObjectKind) Plural() string { return plural(k.Singular()) }

// The labels of a document that stands for a Kubernetes object: the cluster, the namespace and the name of that.
const (
	LabelCluster   = "hanse.dev/cluster"
	LabelNamespace = "hanse.dev/namespace"
	LabelName      = "hanse.dev/name"
)

// ObjectLabels returns the labels of the document for an object. Objects can have longer names than labels have values: such a name is cut.
func ObjectLabels(cluster model.ClusterName, namespace, name string) Labels {
	name = strings.TrimRight(name[:min(len(name), maxLabelValue)], "-.")
	return Labels{LabelCluster: string(cluster), LabelNamespace: namespace, LabelName: name}
}

// ObjectDocument returns the name of the document for an object: the object's own, shortened where needed, and ten characters that differ for each
// cluster, namespace and name. The same manifest in several clusters thus makes several documents.
func ObjectDocument(cluster model.ClusterName, namespace, name string) string {
	const most, characters = 63, 10
	sum := sha256.Sum256([]byte(string(cluster) + "/" + namespace + "/" + name))
	hash := strings.ToLower(base32.HexEncoding.WithPadding(base32.NoPadding).EncodeToString(sum[:])[:characters])
	name = strings.ReplaceAll(name, ".", "-")
	return strings.TrimRight(name[:min(len(name), most-characters-1)], "-") + "-" + hash
}

// DocumentFor returns the document that stands for an object. That of a shared kind has the object's own name, by which policies refer to it. Outside the system
// namespace it has not, so that such an object, which is rejected, can never delete or retain another's document.
func DocumentFor(cluster model.ClusterName, o model.PolicyObject) model.Ref {
	if Kind(o.Kind).Descriptor().Shared && o.Namespace == model.SystemNamespace {
		return model.Ref{Kind: o.Kind, Name: o.Name}
	}
	return model.Ref{Kind: o.Kind, Name: ObjectDocument(cluster, o.Namespace, o.Name)}
}

// Owner returns the cluster that has a document as a Kubernetes object, and the object as NAMESPACE/NAME; false if the labels name none.
func (l Labels) Owner() (cluster model.ClusterName, object string, ok bool) {
	if l[LabelCluster] == "" || l[LabelNamespace] == "" || l[LabelName] == "" {
		return "", "", false
	}
	return model.ClusterName(l[LabelCluster]), l[LabelNamespace] + "/" + l[LabelName], true
}

// ObjectText returns the document for an object as JSON, not checked yet. Objects of the system namespace may be about every namespace. All others
// are about their own, which is filled in where the spec names none.
func ObjectText(cluster model.ClusterName, o model.PolicyObject) ([]byte, error) {
	kind, ok := ObjectKindNamed(o.Kind)
	if !ok {
		return nil, fmt.Errorf("kind: %.40q is not supported as a Kubernetes object: upgrade the federation's nodes, or use 'hanse apply'", o.Kind)
	}
	var spec map[string]any
	if err := json.Unmarshal(o.Spec, &spec); err != nil || spec == nil {
		return nil, fmt.Errorf("spec: is missing: specify the spec of the %s", o.Kind)
	}
	if o.Namespace != model.SystemNamespace {
		if err := kind.confine(spec, o.Namespace); err != nil {
			return nil, err
		}
	}
	return json.Marshal(map[string]any{
		"kind": o.Kind, "name": DocumentFor(cluster, o).Name, "labels": ObjectLabels(cluster, o.Namespace, o.Name), "spec": spec,
	})
}

// confine fills the namespace in, and refuses any other one. What is no set of fields or no name is left for the document's own check.
func (k ObjectKind) confine(spec map[string]any, namespace string) error {
	if k.Namespaces == "" {
		return fmt.Errorf("metadata.namespace: %s is shared by all namespaces: create it in namespace %s", k.Kind.Descriptor().Noun, model.SystemNamespace)
	}
	for _, field := range k.Others {
		outer, inner, _ := strings.Cut(field, ".")
		fields, _ := spec[outer].(map[string]any)
		if name := fields[inner]; name != nil && name != namespace {
			return strayed(field, namespace, name)
		}
	}
	path := strings.Split(k.Namespaces, ".")
	last := path[len(path)-1]
	for _, field := range path[:len(path)-1] {
		if spec[field] == nil {
			spec[field] = map[string]any{}
		}
		inner, ok := spec[field].(map[string]any)
		if !ok {
			return nil
		}
		spec = inner
	}
	var named []any
	switch given := spec[last].(type) {
	case nil:
	case []any:
		named = given
	default:
		named = []any{given}
	}
	for _, name := range named {
		if name != namespace {
			return strayed(k.Namespaces, namespace, name)
		}
	}
	switch {
	case len(named) > 0:
	case last == "namespace":
		spec[last] = namespace
	default:
		spec[last] = []any{namespace}
	}
	return nil
}

// strayed returns the error for an object that is about another namespace than its own.
func strayed(field, namespace string, named any) error {
	return fmt.Errorf("spec.%s: an object in namespace %s applies only to that namespace, but this field refers to %.80q: omit the field, or create the object in namespace %s",
		field, namespace, fmt.Sprint(named), model.SystemNamespace)
}

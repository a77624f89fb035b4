package policy

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// routeGroup is the API group of Gateway API's routes.
const routeGroup = "gateway.networking.k8s.io"

// The fields of a Kubernetes manifest. Others are errors, because a misspelled namespace would move a policy.
var (
	manifestFields = []string{"apiVersion", "kind", "metadata", "spec", "status"}
	metadataFields = []string{
		"name", "namespace", "labels", "annotations", "generateName", "uid", "selfLink", "resourceVersion", "generation", "creationTimestamp",
		"deletionTimestamp", "deletionGracePeriodSeconds", "finalizers", "ownerReferences", "managedFields",
	}
)

// MetadataFields returns the names of the fields in a Kubernetes object's metadata.
func MetadataFields() []string { return slices.Clone(metadataFields) }

// istioKinds maps Istio's kinds to what 'hanse convert' makes of them.
var istioKinds = map[string]string{
	"VirtualService": "an HTTPRoute or TCPRoute", "DestinationRule": "a TrafficPolicy and Services", "ServiceEntry": "an ExternalService",
	"AuthorizationPolicy": "Hanse's AuthorizationPolicy", "RequestAuthentication": "a JWTProvider", "PeerAuthentication": "a namespace label",
}

// ManifestName returns the name of the document for a namespaced manifest: NAMESPACE--NAME, with a hash if that is too long or ambiguous.
func ManifestName(namespace, name string) string {
	joined := namespace + "--" + name
	if len(joined) > maxLabelValue || strings.Contains(name, ".") || strings.Contains(namespace, "--") {
		return ObjectDocument("", namespace, joined)
	}
	return joined
}

// manifestHeader is the part of a manifest's metadata that a document keeps.
type manifestHeader struct {
	name, namespace string
	labels          Labels
}

// fromManifest returns the fields of the document for a Kubernetes manifest. namespace is the one for manifests that name none.
func fromManifest(fields map[string]any, namespace string) (map[string]any, []fault) {
	kind, faults := manifestKind(fields)
	if len(faults) > 0 {
		return nil, faults
	}
	h, faults := readMetadata(fields["metadata"])
	faults = append(unknownFields(fields, manifestFields), below("metadata", faults)...)
	spec, ok := fields["spec"].(map[string]any)
	if !ok {
		faults = append(faults, fault{[]string{"spec"}, "is missing: specify the spec of the " + string(kind)})
	}
	if len(faults) > 0 {
		return nil, faults
	}
	if kind.ofGatewayAPI() {
		// Generators write null for these optional fields of a reference.
		eachObject(spec, "", func(_ string, o map[string]any) {
			maps.DeleteFunc(o, func(name string, value any) bool { return value == nil && (name == "group" || name == "kind") })
		})
	}
	name, faults := h.scope(kind, spec, cmp.Or(h.namespace, namespace, "default"))
	return map[string]any{"kind": string(kind), "name": name, "labels": fields["metadata"].(map[string]any)["labels"], "spec": spec}, faults
}

// scope limits a spec to a namespace, and returns the document's name.
func (h manifestHeader) scope(kind Kind, spec map[string]any, namespace string) (name string, faults []fault) {
	object, _ := ObjectKindNamed(string(kind))
	switch namespaced := object.Namespaces != ""; {
	case kind == KindGateway:
		spec["namespace"], spec["name"] = namespace, h.name
	case kind.IsRoute():
		faults = scopeParents(spec, namespace)
	case !namespaced && h.namespace != "" && h.namespace != model.SystemNamespace:
		return "", []fault{{[]string{"metadata", "namespace"}, kind.Descriptor().Noun + " is not limited to a namespace: remove this field"}}
	case !namespaced:
		return h.name, nil
	case namespace != model.SystemNamespace:
		if err := object.confine(spec, namespace); err != nil {
			faults = []fault{{text: err.Error()}}
		}
	}
	return ManifestName(namespace, h.name), faults
}

func (k Kind) ofGatewayAPI() bool { return k.IsRoute() || k == KindGateway }

// manifestKind checks the API group too, because other meshes have kinds of the same names.
func manifestKind(fields map[string]any) (Kind, []fault) {
	name, isText := fields["kind"].(string)
	version, _ := fields["apiVersion"].(string)
	group, _, _ := strings.Cut(version, "/")
	kind, wanted, text := Kind(name), ObjectGroup+"/"+ObjectVersion, ""
	switch istio := strings.HasSuffix(group, ".istio.io"); {
	case kind.Known() && version == wanted, kind.ofGatewayAPI() && group == routeGroup:
		return kind, nil
	case istio && istioKinds[name] != "":
		text = convertAdvice(name)
	case istio:
		text = fmt.Sprintf("Istio's %.40q has no equivalent: 'hanse convert -f FILE' translates the kinds that have one", name)
	case kind.Known():
		if kind.ofGatewayAPI() {
			wanted = routeGroup + "/v1"
		}
		return "", []fault{{[]string{"apiVersion"}, fmt.Sprintf("%.80q is not supported: Hanse reads the %s of %s", version, kind, wanted)}}
	case name == "" || version == "" || group == ObjectGroup:
		return "", []fault{unknownKind(name, isText)}
	default:
		text = fmt.Sprintf("%.40q of %.80q is not a Hanse policy: move it to a file for 'kubectl apply'", name, version)
	}
	return "", []fault{{[]string{"kind"}, text}}
}

func convertAdvice(kind string) string {
	return fmt.Sprintf("this is Istio's %s: 'hanse convert -f FILE' translates it to %s", kind, istioKinds[kind])
}

func readMetadata(content any) (h manifestHeader, faults []fault) {
	fields, _ := content.(map[string]any)
	read := func(name string, to any) []fault {
		return below(name, decode(fields[name], reflect.ValueOf(to).Elem()))
	}
	faults = slices.Concat(unknownFields(fields, metadataFields), read("name", &h.name), read("namespace", &h.namespace), read("labels", &h.labels))
	switch {
	case len(faults) > 0:
	case h.name == "":
		faults = []fault{{[]string{"name"}, "is missing"}}
	case !hostPattern.MatchString(h.name):
		faults = []fault{{[]string{"name"}, fmt.Sprintf("%.80q is not a valid name: use lower-case letters, digits, '-' and '.'", h.name)}}
	case h.namespace != "" && model.ValidateLabel("", h.namespace) != nil:
		faults = []fault{{[]string{"namespace"}, fmt.Sprintf("%.80q is not a valid namespace: use up to 63 lower-case letters, digits and '-'", h.namespace)}}
	}
	return h, faults
}

func unknownFields(fields map[string]any, known []string) (faults []fault) {
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains(known, name) {
			faults = append(faults, fault{[]string{name}, "unknown field" + didYouMean(name, known)})
		}
	}
	return faults
}

// scopeParents fills in the namespace of a route's parents. A service in another namespace makes it a consumer route, which a document cannot express.
func scopeParents(spec map[string]any, namespace string) (faults []fault) {
	parents, _ := spec["parentRefs"].([]any)
	for i, item := range parents {
		at := []string{"spec", "parentRefs", "[" + strconv.Itoa(i) + "]"}
		switch parent, ok := item.(map[string]any); {
		case !ok:
		case parent["kind"] == nil || parent["kind"] == RefGateway:
			if parent["kind"] = RefGateway; parent["namespace"] == nil {
				parent["namespace"] = namespace
			}
			scopeBackends(spec, namespace)
		case parent["namespace"] == nil || parent["namespace"] == namespace:
			parent["namespace"] = namespace
		default:
			faults = append(faults, fault{join(at, "namespace"), fmt.Sprintf("this consumer route is only for callers in namespace %s, but 'hanse apply' would apply it "+
				"to all callers: use 'kubectl apply' in the callers' clusters", namespace)})
		}
	}
	return faults
}

// scopeBackends fills in the namespace of a route's backends. In a document they would default to that of the Gateway, not of the route.
func scopeBackends(spec map[string]any, namespace string) {
	eachObject(spec, "", func(field string, o map[string]any) {
		if (field == "backendRefs" || field == "backendRef") && o["namespace"] == nil {
			o["namespace"] = namespace
		}
	})
}

// eachObject visits the objects in generic JSON, each with the name of the field that holds it or its list.
func eachObject(content any, field string, visit func(field string, object map[string]any)) {
	switch v := content.(type) {
	case []any:
		for _, item := range v {
			eachObject(item, field, visit)
		}
	case map[string]any:
		visit(field, v)
		for name, item := range v {
			eachObject(item, name, visit)
		}
	}
}

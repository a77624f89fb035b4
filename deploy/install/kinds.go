package install

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/hanse-mesh/hanse/deploy/helm"
)

// kind is where the API server keeps the objects of a kind.
type kind struct {
	name          string
	group         string
	resource      string
	clusterScoped bool
	// anywhere is whether the chart makes some in namespaces of the users.
	anywhere bool
	// namespace is that of all its objects, if it is not helm.Namespace.
	namespace string
}

const webhookKind = "MutatingWebhookConfiguration"

// installed are the kinds of what the chart makes, in the order of creation.
var installed = []kind{
	{name: "Namespace", resource: "namespaces", clusterScoped: true},
	{name: "CustomResourceDefinition", group: "apiextensions.k8s.io", resource: "customresourcedefinitions", clusterScoped: true},
	{name: "ServiceAccount", resource: "serviceaccounts"},
	{name: "Secret", resource: "secrets"},
	{name: "ConfigMap", resource: "configmaps"},
	{name: "ClusterRole", group: "rbac.authorization.k8s.io", resource: "clusterroles", clusterScoped: true},
	{name: "ClusterRoleBinding", group: "rbac.authorization.k8s.io", resource: "clusterrolebindings", clusterScoped: true},
	{name: "Role", group: "rbac.authorization.k8s.io", resource: "roles"},
	{name: "RoleBinding", group: "rbac.authorization.k8s.io", resource: "rolebindings", anywhere: true},
	{name: "ValidatingAdmissionPolicy", group: "admissionregistration.k8s.io", resource: "validatingadmissionpolicies", clusterScoped: true},
	{name: "ValidatingAdmissionPolicyBinding", group: "admissionregistration.k8s.io", resource: "validatingadmissionpolicybindings", clusterScoped: true},
	{name: "PodDisruptionBudget", group: "policy", resource: "poddisruptionbudgets"},
	{name: "NetworkPolicy", group: "networking.k8s.io", resource: "networkpolicies", anywhere: true},
	{name: "Service", resource: "services"},
	{name: webhookKind, group: "admissionregistration.k8s.io", resource: "mutatingwebhookconfigurations", clusterScoped: true},
	{name: "DaemonSet", group: "apps", resource: "daemonsets", namespace: helm.CaptureNamespace},
	{name: "Deployment", group: "apps", resource: "deployments"},
	{name: "StatefulSet", group: "apps", resource: "statefulsets"},
	{name: "GatewayClass", group: "gateway.networking.k8s.io", resource: "gatewayclasses", clusterScoped: true},
}

// kinds are those of installed that the cluster knows.
func (f Found) kinds() []kind {
	return slices.DeleteFunc(slices.Clone(installed), func(k kind) bool { return f.lacks(k.name) })
}

// optionalAPIs are the kinds that API servers may lack.
var optionalAPIs = []string{"admissionregistration.k8s.io/v1/ValidatingAdmissionPolicy", "gateway.networking.k8s.io/v1/GatewayClass"}

// lacks reports whether the cluster does not serve a kind. A policy's binding comes with the policy.
func (f Found) lacks(kind string) bool {
	return slices.ContainsFunc(optionalAPIs, func(api string) bool { return strings.HasPrefix(kind, path.Base(api)) && !slices.Contains(f.APIs, api) })
}

// others are kinds that are only read or edited.
var others = []kind{
	{name: "Pod", resource: "pods"},
	{name: "DNS", group: "operator.openshift.io", resource: "dnses", clusterScoped: true},
	{name: "PersistentVolumeClaim", resource: "persistentvolumeclaims"},
	{name: "PersistentVolume", resource: "persistentvolumes", clusterScoped: true},
	{name: "StorageClass", group: "storage.k8s.io", resource: "storageclasses", clusterScoped: true},
	{name: "Node", resource: "nodes", clusterScoped: true},
}

func kindNamed(name string) (kind, bool) {
	for _, table := range [][]kind{installed, others} {
		for _, k := range table {
			if k.name == name {
				return k, true
			}
		}
	}
	return kind{}, false
}

func (k kind) gvr() schema.GroupVersionResource {
	return schema.GroupVersionResource{Group: k.group, Version: "v1", Resource: k.resource}
}

// place is the namespace in which all installed objects of the kind are; empty when there is no such one.
func (k kind) place() string {
	if k.clusterScoped || k.anywhere {
		return ""
	}
	return cmp.Or(k.namespace, helm.Namespace)
}

// kindOf finds an object's kind. The chart makes no others: a test holds it to that.
func kindOf(o *unstructured.Unstructured) (kind, error) {
	k, ok := kindNamed(o.GetKind())
	if !ok || o.GroupVersionKind().Group != k.group || o.GroupVersionKind().Version != "v1" {
		return kind{}, fmt.Errorf("unknown kind %s %s", o.GetAPIVersion(), o.GetKind())
	}
	return k, nil
}

// of is the objects of a kind that is in the tables.
func (i *Installer) of(name, namespace string) dynamic.ResourceInterface {
	k, _ := kindNamed(name)
	return i.in(k, namespace)
}

func (i *Installer) in(k kind, namespace string) dynamic.ResourceInterface {
	if k.clusterScoped {
		return i.Objects.Resource(k.gvr())
	}
	return i.Objects.Resource(k.gvr()).Namespace(namespace)
}

package ingress

import (
	"fmt"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/intstr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/gatewayapi"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// Manager is the controller's name as a field manager, in the label app.kubernetes.io/managed-by, and of its Lease.
const Manager = "hanse-ingress-controller"

const (
	labelManagedBy = "app.kubernetes.io/managed-by"
	labelGateway   = gatewayv1.GroupName + "/gateway-name"

	defaultShutdownDelay = 30 * time.Second
	// exitTime is the part of the grace period in which Envoy exits after its drain.
	exitTime = 15 * time.Second
)

// kind is a kind of object that each Gateway has one of.
type kind struct{ name, group, plural string }

var (
	serviceKind    = kind{"Service", "", "services"}
	accountKind    = kind{"ServiceAccount", "", "serviceaccounts"}
	deploymentKind = kind{"Deployment", "apps", "deployments"}
	budgetKind     = kind{"PodDisruptionBudget", "policy", "poddisruptionbudgets"}
	// kinds is the order of writing, which ends at the first failure. The Service carries the report, and pods must not run as a foreign service account.
	kinds = []kind{serviceKind, accountKind, deploymentKind, budgetKind}
)

func (k kind) resource() schema.GroupVersionResource {
	return schema.GroupVersionResource{Group: k.group, Version: "v1", Resource: k.plural}
}

// manifest is an object for server-side apply.
type manifest struct {
	metav1.TypeMeta
	Metadata metav1.ObjectMeta `json:"metadata"`
	Spec     any               `json:"spec,omitempty"`
}

type fields = map[string]any

// accountOf returns the namespace and name of all of a Gateway's objects.
func accountOf(g *gatewayv1.Gateway) model.ServiceKey {
	return model.ServiceKey{Namespace: g.Namespace, Name: model.IngressAccount(g.Name)}
}

// manifestOf returns a Gateway's object of a kind; nil if it has none. A Deployment lacks its replicas.
func manifestOf(k kind, g *gatewayapi.Gateway, template corev1.PodTemplateSpec) *manifest {
	m := &manifest{TypeMeta: metav1.TypeMeta{APIVersion: k.resource().GroupVersion().String(), Kind: k.name}, Metadata: metadataOf(g.Source, metav1.ObjectMeta{})}
	m.Metadata.Namespace, m.Metadata.Name = g.Source.Namespace, accountOf(g.Source).Name
	m.Metadata.OwnerReferences = []metav1.OwnerReference{{APIVersion: gatewayv1.GroupVersion.String(), Kind: "Gateway", Name: g.Source.Name, UID: g.Source.UID, Controller: new(true)}}
	switch {
	case k == accountKind:
	case k == serviceKind:
		m.Spec = serviceSpec(g)
		inheritAnnotations(m.Metadata.Annotations, g.Source)
	case !g.Parameters.Deploy:
		return nil
	case k == budgetKind:
		m.Spec = fields{"selector": selectorOf(g.Source), "maxUnavailable": 1, "unhealthyPodEvictionPolicy": "AlwaysAllow"}
	default:
		m.Spec = fields{"selector": selectorOf(g.Source), "template": podOf(g, template), "strategy": fields{"rollingUpdate": fields{"maxUnavailable": 0}}}
	}
	return m
}

func selectorOf(g *gatewayv1.Gateway) *metav1.LabelSelector {
	return &metav1.LabelSelector{MatchLabels: map[string]string{gatewayapi.LabelIngress: accountOf(g).Name}}
}

// metadataOf returns the labels and annotations of the Gateway's infrastructure, overridden by those of base and the controller's own.
func metadataOf(g *gatewayv1.Gateway, base metav1.ObjectMeta) metav1.ObjectMeta {
	out := metav1.ObjectMeta{Labels: map[string]string{}, Annotations: map[string]string{}}
	if infrastructure := g.Spec.Infrastructure; infrastructure != nil {
		for key, value := range infrastructure.Labels {
			out.Labels[string(key)] = string(value)
		}
		for key, value := range infrastructure.Annotations {
			out.Annotations[string(key)] = string(value)
		}
	}
	maps.Copy(out.Labels, base.Labels)
	maps.Copy(out.Annotations, base.Annotations)
	delete(out.Annotations, gatewayapi.AnnotationReport)
	out.Labels[labelManagedBy], out.Labels[gatewayapi.LabelIngress] = Manager, accountOf(g).Name
	if len(content.IsLabelValue(g.Name)) == 0 {
		out.Labels[labelGateway] = g.Name
	}
	return out
}

// inheritAnnotations adds a Gateway's own annotations to those of its Service. Istio does so, and an internal load balancer must not become public when
// its Gateway changes the class.
func inheritAnnotations(annotations map[string]string, g *gatewayv1.Gateway) {
	for key, value := range g.Annotations {
		if _, set := annotations[key]; !set && !policy.AboutItsObject(key) {
			annotations[key] = value
		}
	}
}

func serviceSpec(g *gatewayapi.Gateway) corev1.ServiceSpec {
	p := g.Parameters
	s := corev1.ServiceSpec{Type: p.ServiceType, Selector: selectorOf(g.Source).MatchLabels, IPFamilyPolicy: new(corev1.IPFamilyPolicyPreferDualStack)}
	for _, port := range g.Ports() {
		s.Ports = append(s.Ports, corev1.ServicePort{Name: fmt.Sprint("tcp-", port), Protocol: corev1.ProtocolTCP, Port: port, TargetPort: intstr.FromInt32(port)})
	}
	if s.Type != corev1.ServiceTypeClusterIP {
		s.ExternalTrafficPolicy = p.ExternalTrafficPolicy
	}
	if s.Type == corev1.ServiceTypeLoadBalancer && p.LoadBalancerClass != "" {
		s.LoadBalancerClass = &p.LoadBalancerClass
	}
	// externalIPs would let a Gateway's author intercept the cluster's traffic to any address.
	if s.Type == corev1.ServiceTypeLoadBalancer && len(g.Requested) > 0 {
		s.LoadBalancerIP = g.Requested[0] //nolint:staticcheck // Its replacements are each provider's annotations.
	}
	return s
}

// podOf returns a Gateway's pod. It depends on no listener, route or certificate, so that their changes restart nothing.
func podOf(g *gatewayapi.Gateway, template corev1.PodTemplateSpec) corev1.PodTemplateSpec {
	pod := corev1.PodTemplateSpec{ObjectMeta: metadataOf(g.Source, template.ObjectMeta), Spec: *template.Spec.DeepCopy()}
	pod.Labels[capture.LabelMesh] = string(capture.ModeDisabled)
	pod.Spec.ServiceAccountName = accountOf(g.Source).Name
	for i := range pod.Spec.TopologySpreadConstraints {
		pod.Spec.TopologySpreadConstraints[i].LabelSelector = selectorOf(g.Source)
	}
	delay := defaultShutdownDelay
	if g.Parameters.ShutdownDelay != nil {
		delay = g.Parameters.ShutdownDelay.Duration
	}
	drain := max(delay, time.Second)
	pod.Spec.TerminationGracePeriodSeconds = new(int64((delay + drain + exitTime).Seconds()))
	proxy := &pod.Spec.Containers[0]
	proxy.Args = append(proxy.Args, "--ingress="+g.Object.Key.Path(), "--ingress-shutdown-delay="+delay.String(), "--drain-time="+drain.String())
	if g.Parameters.Resources != nil {
		proxy.Resources = *g.Parameters.Resources
	}
	return pod
}

package ingress

import (
	"maps"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/hanse-mesh/hanse/cluster-agent/kube/gatewayapi"
)

func TestAGatewayFromIstioStaysInternal(t *testing.T) {
	const internal = "service.beta.kubernetes.io/azure-load-balancer-internal"
	source := &gatewayv1.Gateway{ObjectMeta: metav1.ObjectMeta{Name: "inner", Namespace: "shop", Annotations: map[string]string{
		internal: "true", "note": "outer", "networking.istio.io/service-type": "ClusterIP", "argocd.argoproj.io/tracking-id": "x", gatewayapi.AnnotationReport: "forged",
	}}}
	source.Spec.GatewayClassName, source.Spec.Infrastructure = "hanse", &gatewayv1.GatewayInfrastructure{Annotations: map[gatewayv1.AnnotationKey]gatewayv1.AnnotationValue{"note": "inner"}}
	class := &gatewayv1.GatewayClass{ObjectMeta: metav1.ObjectMeta{Name: "hanse"}, Spec: gatewayv1.GatewayClassSpec{ControllerName: gatewayapi.IngressController}}
	g := gatewayapi.Objects{Classes: []*gatewayv1.GatewayClass{class}, Gateways: []*gatewayv1.Gateway{source}}.Resolve()[0]
	service := manifestOf(serviceKind, g, corev1.PodTemplateSpec{})
	if !maps.Equal(service.Metadata.Annotations, map[string]string{internal: "true", "note": "inner"}) || service.Spec.(corev1.ServiceSpec).Type != corev1.ServiceTypeClusterIP {
		t.Errorf("%+v", service)
	}
}

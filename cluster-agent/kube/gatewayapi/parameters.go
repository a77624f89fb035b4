package gatewayapi

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"
	"sigs.k8s.io/yaml"

	"github.com/hanse-mesh/hanse/api/policy"
)

// Parameters are the settings of a Gateway that Gateway API has no fields for. Each is a key with a YAML value in the ConfigMap of a parametersRef, which
// spares a definition. The Gateway's keys override those of its class.
type Parameters struct {
	// Deploy is false for users who run the pods themselves.
	Deploy bool
	// Replicas applies only when the Deployment is created.
	Replicas              int32
	ServiceType           corev1.ServiceType
	ExternalTrafficPolicy corev1.ServiceExternalTrafficPolicy
	LoadBalancerClass     string
	Resources             *corev1.ResourceRequirements
	// ShutdownDelay is the time for which a terminating pod still accepts connections.
	ShutdownDelay    *metav1.Duration
	TrustedAddresses []string
	ProxyProtocol    bool
	Requests         policy.GatewayRequests
	VerbatimPaths    bool
}

func (p *Parameters) fields() map[string]any {
	return map[string]any{
		"deploy": &p.Deploy, "replicas": &p.Replicas, "serviceType": &p.ServiceType, "externalTrafficPolicy": &p.ExternalTrafficPolicy, "loadBalancerClass": &p.LoadBalancerClass,
		"resources": &p.Resources, "shutdownDelay": &p.ShutdownDelay, "trustedAddresses": &p.TrustedAddresses, "proxyProtocol": &p.ProxyProtocol,
		"mergeSlashes": &p.Requests.MergeSlashes, "forwardClientCertificate": &p.Requests.ForwardClientCertificate,
		"verbatimPaths": &p.VerbatimPaths,
	}
}

func (o Objects) classParameters(class *gatewayv1.GatewayClass) (Parameters, Fault) {
	p, f := Parameters{Deploy: true, Replicas: 2, ServiceType: corev1.ServiceTypeLoadBalancer}, Fault{}
	if ref := class.Spec.ParametersRef; ref != nil {
		f = o.override(&p, reference{}.target(gatewayv1.ObjectReference{Group: ref.Group, Kind: ref.Kind, Namespace: ref.Namespace, Name: gatewayv1.ObjectName(ref.Name)}))
	}
	return p, f
}

func (o Objects) gatewayParameters(class *gatewayv1.GatewayClass, g *gatewayv1.Gateway) (Parameters, Fault) {
	p, f := o.classParameters(class)
	// A Gateway that Istio kept inside the cluster must not get a load balancer when it changes the class.
	p.ServiceType = cmp.Or(corev1.ServiceType(g.Annotations["networking.istio.io/service-type"]), p.ServiceType)
	if g.Spec.Infrastructure != nil && g.Spec.Infrastructure.ParametersRef != nil {
		ref := g.Spec.Infrastructure.ParametersRef
		f = cmp.Or(f, o.override(&p, reference{ServiceKey: keyOf(g)}.target(gatewayv1.ObjectReference{Group: ref.Group, Kind: ref.Kind, Name: gatewayv1.ObjectName(ref.Name)})))
	}
	return p, f
}

func (o Objects) override(p *Parameters, from reference) Fault {
	const invalid = gatewayv1.GatewayReasonInvalidParameters
	if !from.is(configMapKind) {
		return fault(invalid, "parametersRef names %s: specify a ConfigMap, and for a GatewayClass its namespace", from)
	}
	data, err := o.ConfigMap(from.ServiceKey)
	if err != nil {
		return fault(invalid, "%s %v", from, err)
	}
	if err := cmp.Or(p.decode(data), p.checkClients(), p.check()); err != nil {
		return fault(invalid, "%s: %v", from, err)
	}
	return Fault{}
}

// decode sets all valid keys, so that a mistake in one does not change how running proxies find their clients' addresses.
func (p *Parameters) decode(data map[string]string) (first error) {
	fields := p.fields()
	for _, key := range slices.Sorted(maps.Keys(data)) {
		if field, known := fields[key]; !known {
			first = cmp.Or(first, fmt.Errorf("unknown key %s: use %s", key, strings.Join(slices.Sorted(maps.Keys(fields)), ", ")))
		} else if err := yaml.UnmarshalStrict([]byte(data[key]), field); err != nil {
			first = cmp.Or(first, fmt.Errorf("%s: %w", key, err))
		}
	}
	return first
}

// checkClients also removes what is invalid, which Envoy would reject.
func (p *Parameters) checkClients() (first error) {
	p.TrustedAddresses = slices.DeleteFunc(p.TrustedAddresses, func(text string) bool {
		if r := policy.AddressRange(text); r.IsValid() && !r.Addr().Is4In6() {
			return false
		}
		first = cmp.Or(first, fmt.Errorf("trustedAddresses: %q is not an IP address or a CIDR range", text))
		return true
	})
	if p.ProxyProtocol && len(p.TrustedAddresses) == 0 {
		p.ProxyProtocol, first = false, cmp.Or(first, errors.New("proxyProtocol requires trustedAddresses"))
	}
	return first
}

func (p *Parameters) check() error {
	switch {
	case p.Replicas < 0:
		return errors.New("replicas must not be negative")
	case !slices.Contains([]corev1.ServiceType{corev1.ServiceTypeLoadBalancer, corev1.ServiceTypeNodePort, corev1.ServiceTypeClusterIP}, p.ServiceType):
		return errors.New("serviceType must be LoadBalancer, NodePort or ClusterIP")
	case !slices.Contains([]corev1.ServiceExternalTrafficPolicy{"", corev1.ServiceExternalTrafficPolicyCluster, corev1.ServiceExternalTrafficPolicyLocal}, p.ExternalTrafficPolicy):
		return errors.New("externalTrafficPolicy must be Cluster or Local")
	case p.ShutdownDelay != nil && (p.ShutdownDelay.Duration < 0 || p.ShutdownDelay.Duration > time.Hour):
		return errors.New("shutdownDelay must be from 0s to 1h")
	}
	return nil
}

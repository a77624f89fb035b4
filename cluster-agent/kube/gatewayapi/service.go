package gatewayapi

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/hanse-mesh/hanse/api/policy"
)

// AnnotationReport is the annotation of a Gateway's Service that holds a Report as JSON. It outlasts restarts of both processes, and affects only statuses.
const AnnotationReport = "hanse.dev/ingress-report"

// LabelIngress selects a Gateway's pods. Its value is their service account, because a Gateway's name may be too long.
const LabelIngress = "hanse.dev/ingress"

// Report is the ingress controller's status of a Gateway, for the agent, which reads no Secrets.
type Report struct {
	// Certificates has an entry for each of Gateway.Certificates and Gateway.Passwords.
	Certificates map[string]CertificateReport `json:"certificates,omitempty"`
	// Error is the reason why the proxies cannot be deployed.
	Error string `json:"error,omitempty"`
	// Problems are the controller's own, such as watches that fail.
	Problems []string `json:"problems,omitempty"`
}

// CertificateReport is the state of a Secret.
type CertificateReport struct {
	// NotAfter is the end date of the pair that proxies get; zero if there is none. With an Error, that is the last good pair.
	NotAfter time.Time `json:"notAfter,omitzero"`
	Error    string    `json:"error,omitempty"`
}

// Service is the Service of a Gateway's proxies.
type Service struct {
	// Ready is set if it has a ready endpoint.
	Ready bool

	owner     types.UID
	addresses []string
	ports     []int32
	report    Report
}

// ReadService translates a Service; nil if no Gateway owns it.
func ReadService(s *corev1.Service) *Service {
	owner := metav1.GetControllerOfNoCopy(s)
	if owner == nil || owner.Kind != policy.RefGateway {
		return nil
	}
	out := &Service{owner: owner.UID, addresses: slices.Clone(s.Spec.ExternalIPs)}
	for _, in := range s.Status.LoadBalancer.Ingress {
		out.addresses = append(out.addresses, cmp.Or(in.IP, in.Hostname))
	}
	if s.Spec.Type != corev1.ServiceTypeLoadBalancer && len(out.addresses) == 0 {
		out.addresses = slices.Clone(s.Spec.ClusterIPs)
	}
	out.addresses = slices.DeleteFunc(out.addresses, func(a string) bool { return a == "" || a == corev1.ClusterIPNone })
	for _, p := range s.Spec.Ports {
		out.ports = append(out.ports, p.Port)
	}
	// Without a report, certificates are pending.
	_ = json.Unmarshal([]byte(s.Annotations[AnnotationReport]), &out.report)
	return out
}

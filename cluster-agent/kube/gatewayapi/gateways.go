package gatewayapi

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/ingressv1"
)

// IngressController is the controllerName of Hanse's GatewayClasses.
const IngressController = ingressv1.Controller

// Objects are the objects of a cluster that define its Gateways, in any order. The agent and the ingress controller resolve them with the same code, so that
// they agree on which Gateway may use which key.
type Objects struct {
	Classes  []*gatewayv1.GatewayClass
	Gateways []*gatewayv1.Gateway
	Sets     []*gatewayv1.ListenerSet
	Grants   []Grant
	// The Ingresses of an IngressClass go to the Gateway that it names.
	IngressClasses []*networkingv1.IngressClass
	Ingresses      []*networkingv1.Ingress
	// Namespaces has the labels of each namespace.
	Namespaces map[string]labels.Set
	ConfigMap  func(model.ServiceKey) (map[string]string, error)
}

// Fault is the reason and the message of a condition that does not hold; zero if it holds.
type Fault struct{ Reason, Message string }

func fault[R ~string](reason R, format string, args ...any) Fault {
	return Fault{string(reason), fmt.Sprintf(format, args...)}
}

// isPending reports whether the fault has the reason Pending, which Gateways and listeners share.
func (f Fault) isPending() bool { return f.Reason == string(gatewayv1.ListenerReasonPending) }

// worse returns the first of two faults, but prefers one that is not merely pending.
func worse(first, second Fault) Fault {
	if first.Reason == "" || first.isPending() && second.Reason != "" && !second.isPending() {
		return second
	}
	return first
}

// Gateway is a Gateway of one of Hanse's classes, with its references resolved.
type Gateway struct {
	Source     *gatewayv1.Gateway
	Object     *policy.GatewayObject
	Parameters Parameters
	// Requested are the IP addresses in spec.addresses.
	Requested []string
	// Rejected is the reason why nothing is deployed for it. Proxies that exist already go on serving it.
	Rejected Fault

	// faults correspond to Object.Listeners.
	faults []listenerFaults
	// unresolved is the fault of the backend client certificate's reference.
	unresolved Fault
	// sets are the permitted ListenerSets, and denied the others that name it.
	sets, denied []*gatewayv1.ListenerSet
	ingresses    []*ingressv1.Served
}

// Resolve returns Hanse's Gateways, sorted by namespace and name.
func (o Objects) Resolve() (out []*Gateway) {
	o.Sets = oldestFirst(o.Sets)
	for _, class := range o.Classes {
		for _, source := range o.Gateways {
			if class.Spec.ControllerName == IngressController && string(source.Spec.GatewayClassName) == class.Name {
				out = append(out, o.gateway(class, source))
			}
		}
	}
	slices.SortFunc(out, func(a, b *Gateway) int { return a.Object.Key.Compare(b.Object.Key) })
	return out
}

func (o Objects) gateway(class *gatewayv1.GatewayClass, source *gatewayv1.Gateway) *Gateway {
	g := &Gateway{Source: source, Object: &policy.GatewayObject{Key: keyOf(source), Generation: source.Generation, Documents: source.Annotations[policy.AnnotationRouteDocuments] == "true"}}
	g.Parameters, g.Rejected = o.gatewayParameters(class, source)
	g.Rejected = cmp.Or(g.readAddresses(), g.Rejected)
	g.Object.Clients = policy.GatewayClients{TrustedAddresses: g.Parameters.TrustedAddresses, ProxyProtocol: g.Parameters.ProxyProtocol}
	g.Object.Requests = g.Parameters.Requests
	g.Object.VerbatimPaths = g.Parameters.VerbatimPaths
	if tls := source.Spec.TLS; tls != nil && tls.Backend != nil && tls.Backend.ClientCertificateRef != nil {
		var secret model.ServiceKey
		secret, g.unresolved = o.secret(g.referrer(), *tls.Backend.ClientCertificateRef, string(gatewayv1.GatewayReasonInvalidClientCertificateRef))
		if !secret.IsZero() {
			g.Object.BackendCertificate = secret.Path()
		}
	}
	for _, l := range source.Spec.Listeners {
		o.addListener(g, g.referrer(), l)
	}
	o.addSets(g)
	o.addIngresses(g)
	splitGroups(g.Object.Listeners)
	return g
}

func (o Objects) addSets(g *Gateway) {
	allowed := ptr.Deref(ptr.Deref(g.Source.Spec.AllowedListeners, gatewayv1.AllowedListeners{}).Namespaces, gatewayv1.ListenerNamespaces{})
	// An invalid selector selects nothing.
	namespaces, _ := o.selected(ptr.Deref(allowed.From, gatewayv1.NamespacesFromNone), allowed.Selector, g.Source.Namespace)
	for _, set := range o.Sets {
		ref := set.Spec.ParentRef
		switch p := readParent(gatewayv1.ParentReference{Group: ref.Group, Kind: ref.Kind, Namespace: ref.Namespace, Name: ref.Name}, set.Namespace); {
		case p.Kind != policy.RefGateway || p.Service() != g.Object.Key:
		case slices.Contains(namespaces, policy.Any) || slices.Contains(namespaces, set.Namespace):
			g.sets = append(g.sets, set)
			for _, l := range set.Spec.Listeners {
				o.addListener(g, reference{policy.RefListenerSet, keyOf(set)}, gatewayv1.Listener(l))
			}
		default:
			g.denied = append(g.denied, set)
		}
	}
}

func (g *Gateway) referrer() reference { return reference{policy.RefGateway, g.Object.Key} }

func (g *Gateway) readAddresses() Fault {
	for i, a := range g.Source.Spec.Addresses {
		switch ip, err := netip.ParseAddr(a.Value); {
		case ptr.Deref(a.Type, gatewayv1.IPAddressType) != gatewayv1.IPAddressType, a.Value != "" && err != nil:
			return fault(gatewayv1.GatewayReasonUnsupportedAddress, "spec.addresses[%d] is not an IP address of type IPAddress", i)
		case a.Routability != "":
			// The Service's type decides who reaches it.
			return fault(gatewayv1.GatewayReasonUnsupportedAddress,
				"spec.addresses[%d].routability is not supported: set the parameter serviceType instead", i)
		case a.Value != "":
			g.Requested = append(g.Requested, ip.String())
		}
	}
	return Fault{}
}

// Certificates returns the Secrets whose keys the Gateway's proxies may have, as NAMESPACE/NAME and sorted.
func (g *Gateway) Certificates() (out []string) {
	for _, l := range g.Object.Listeners {
		out = append(out, l.Certificates(g.Source.Namespace)...)
	}
	if g.Object.BackendCertificate != "" {
		out = append(out, g.Object.BackendCertificate)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Ports returns the sorted ports of the listeners with a supported protocol.
func (g *Gateway) Ports() (out []int32) {
	for _, l := range g.Object.Listeners {
		if l.Supported() {
			out = append(out, l.Port)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func keyOf(o metav1.Object) model.ServiceKey {
	return model.ServiceKey{Namespace: o.GetNamespace(), Name: o.GetName()}
}

// oldestFirst returns objects in Gateway API's order of precedence.
func oldestFirst[T metav1.Object](list []T) []T {
	return slices.SortedFunc(slices.Values(list), func(a, b T) int {
		return cmp.Or(a.GetCreationTimestamp().Compare(b.GetCreationTimestamp().Time), strings.Compare(keyOf(a).Path(), keyOf(b).Path()))
	})
}

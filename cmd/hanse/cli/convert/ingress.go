package convert

import (
	"cmp"
	"maps"
	"regexp"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// ingress is the Gateway that replaces one set of Istio's gateway pods. It has the servers of all Istio Gateways that select them, and so keeps their one
// address. It is in the pods' namespace, where their certificates and policies are, and by which other policies know them.
type ingress struct {
	model.ServiceKey
	// selector is that of the Istio Gateways, and pods has all that is known of the pods' labels.
	selector, pods labels
	// accounts are the pods' service accounts, as far as they are known.
	accounts []string
	// isDefault is set for one of defaultGateways.
	isDefault bool
	// service is the pods' Service; nil if the input lacks it.
	service   *service
	sources   []*object
	servers   []server
	listeners []policy.GatewayListener
	// clientCAs has the ConfigMap for each port that requires client certificates.
	clientCAs map[int32]*node
}

// defaultGateways are the gateways that istioctl and Istio's chart install.
var defaultGateways = []struct {
	pods     labels
	accounts []string
	// namespace is empty for the root namespace.
	namespace string
}{
	{labels{"istio": "ingressgateway", "app": "istio-ingressgateway"}, []string{"istio-ingressgateway-service-account", "istio-ingressgateway"}, ""},
	{labels{"istio": "ingress", "app": "istio-ingress"}, []string{"istio-ingress"}, "istio-ingress"},
}

var innerGateway = regexp.MustCompile(`egress|eastwest`)

func (c *converter) gateway(o *object) {
	selector := o.spec.get("selector").labels()
	if innerGateway.MatchString(selector["istio"] + selector["app"]) {
		o.spec.drop(Omitted, "is no ingress: Hanse's own gateways connect clusters, and an ExternalService can use the egress gateway")
		return
	} else if c.WithoutGateways {
		o.spec.drop(Omitted, "becomes a Kubernetes object: specify --manifests FILE")
		return
	}
	in := c.ingressFor(o, selector)
	before := len(in.servers)
	for _, n := range o.spec.get("servers").items() {
		in.addServer(n)
	}
	if len(in.servers) == before {
		o.spec.note(Omitted, "has no server that can be converted")
		return
	}
	if in.sources = append(in.sources, o); before == 0 {
		c.ingresses = append(c.ingresses, in)
	}
	o.spec.note(Differs, "is served by the Gateway %s, at a new address: convert it together with all Gateways, VirtualServices and policies of its pods", in.Path())
}

// ingressFor returns the ingress for the pods that a Gateway selects; a new one if no earlier Gateway has selected them.
func (c *converter) ingressFor(o *object, selector labels) *ingress {
	in := &ingress{ServiceKey: model.ServiceKey{Namespace: c.RootNamespace}, selector: selector, pods: selector, clientCAs: map[int32]*node{}}
	for _, d := range defaultGateways {
		if len(selector) > 0 && selector.selects(d.pods) {
			in.Namespace, in.pods, in.accounts, in.isDefault = cmp.Or(d.namespace, in.Namespace), d.pods, d.accounts, true
		}
	}
	pods := filter(c.workloads, func(w workload) bool { return len(selector) > 0 && selector.selects(w.podLabels) })
	if len(pods) > 0 {
		in.Namespace, in.pods, in.accounts = pods[0].namespace, pods[0].podLabels, mapped(pods, func(w workload) string { return w.account })
	}
	in.service = cmp.Or(filter(c.services, func(s *service) bool {
		return s.parent == nil && len(s.Selector) > 0 && (s.Selector.selects(in.pods) || len(selector) > 0 && selector.selects(s.Selector)) && (len(pods) == 0 || s.Namespace == in.Namespace)
	})...)
	if in.service != nil {
		in.Namespace = in.service.Namespace
	}
	if in.Name = asName(o.name); slices.ContainsFunc(c.ingresses, func(other *ingress) bool { return other.ServiceKey == in.ServiceKey }) {
		in.Name = asName(o.namespace + "-" + o.name)
	}
	return cmp.Or(append(filter(c.ingresses, func(other *ingress) bool { return other.Namespace == in.Namespace && maps.Equal(other.pods, in.pods) }), in)...)
}

func (in *ingress) target() policy.Target {
	return policy.Target{Namespaces: []string{in.Namespace}, Gateways: []string{in.Name}}
}

func (in *ingress) parent(listener string) policy.ParentReference {
	return policy.ParentReference{Kind: policy.RefGateway, Namespace: in.Namespace, Name: in.Name, SectionName: listener}
}

type fields = map[string]any

// writeIngress adds the objects of an ingress, and the routes that redirect to HTTPS.
func (c *converter) writeIngress(in *ingress) {
	from := in.sources[0].spec
	if err := invalid(policy.Gateway{Name: in.Name, Spec: policy.GatewaySpec{Namespace: in.Namespace, Listeners: in.listeners}}); err != nil {
		from.fail("the Gateway %s would be invalid: %v", in.Path(), err)
	}
	spec := fields{"gatewayClassName": "hanse", "listeners": in.listeners}
	if infrastructure := c.infrastructure(in); len(infrastructure) > 0 {
		spec["infrastructure"] = infrastructure
	}
	if perPort := in.clientValidation(); len(perPort) > 0 {
		spec["tls"] = fields{"frontend": fields{"default": fields{}, "perPort": perPort}}
	}
	c.Manifests = append(c.Manifests, Manifest{
		APIVersion: "gateway.networking.k8s.io/v1", Kind: policy.RefGateway, Spec: spec,
		Metadata: metadata{Name: in.Name, Namespace: in.Namespace, Annotations: labels{policy.AnnotationRouteDocuments: "true"}},
	})
	for _, l := range in.listeners {
		hosts := mapped(filter(in.servers, func(s server) bool { return s.redirects && s.listener == l.Name }), func(s server) string { return s.host })
		toHTTPS := policy.HTTPRouteFilter{Type: policy.FilterRedirect, RequestRedirect: &policy.HTTPRequestRedirectFilter{Scheme: "https", StatusCode: 301}}
		for i, names := range hostnameLists(hosts) {
			c.emit(from, Looser, policy.DocumentOf(policy.HTTPRoute{Name: in.sources[0].policyName("redirect", l.Name, ordinal(i)), Spec: policy.HTTPRouteSpec{
				ParentRefs: []policy.ParentReference{in.parent(l.Name)}, Hostnames: names, Rules: []policy.HTTPRouteRule{{Filters: []policy.HTTPRouteFilter{toHTTPS}}},
			}}))
		}
	}
}

// infrastructure returns that field of the Gateway, and adds the ConfigMap with its parameters.
func (c *converter) infrastructure(in *ingress) fields {
	out := fields{}
	annotations, parameters := in.exposure()
	if len(annotations) > 0 {
		out["annotations"] = annotations
	}
	if c.mergesSlashes() {
		parameters["mergeSlashes"] = "true"
	}
	if hops := c.meshSetting("defaultConfig", "gatewayTopology"); hops.given() {
		hops.note(Omitted, "list the load balancers in the Gateway's parameter trustedAddresses, and set proxyProtocol if they use it")
	}
	if name := model.IngressAccount(in.Name); len(parameters) > 0 {
		out["parametersRef"] = fields{"group": "", "kind": "ConfigMap", "name": name}
		c.Manifests = append(c.Manifests, Manifest{APIVersion: "v1", Kind: "ConfigMap", Metadata: metadata{Name: name, Namespace: in.Namespace}, Data: parameters})
	}
	return out
}

// exposure returns what keeps the pods' Service private, and what lets them see their clients' addresses.
func (in *ingress) exposure() (annotations, parameters labels) {
	if in.service == nil {
		effect := Looser
		if in.isDefault {
			effect = Differs
		}
		in.sources[0].spec.note(effect, "the Gateway gets a public load balancer: add the Service of Istio's gateway to the input if that is internal")
		return nil, labels{}
	}
	o := in.service.of
	annotations = o.root.get("metadata", "annotations").labels()
	maps.DeleteFunc(annotations, func(key, _ string) bool { return policy.AboutItsObject(key) })
	if ranges := o.spec.get("loadBalancerSourceRanges"); ranges.given() {
		ranges.note(Looser, "is not carried over: write an AuthorizationPolicy with from.addresses for the Gateway %s", in.Path())
	}
	parameters = labels{"serviceType": cmp.Or(o.spec.get("type").text(), "ClusterIP")}
	for _, name := range []string{"externalTrafficPolicy", "loadBalancerClass"} {
		if value := o.spec.get(name).text(); value != "" {
			parameters[name] = value
		}
	}
	return annotations, parameters
}

// clientValidation returns the Gateway's tls.frontend.perPort.
func (in *ingress) clientValidation() (out []fields) {
	for _, port := range slices.Sorted(maps.Keys(in.clientCAs)) {
		ref := fields{"group": "", "kind": "ConfigMap", "name": in.clientCAs[port].text() + "-cacert"}
		out = append(out, fields{"port": port, "tls": fields{"validation": fields{"caCertificateRefs": []fields{ref}}}})
		for _, s := range filter(in.servers, func(s server) bool { return s.port == port && s.get("tls", "mode").text() == "SIMPLE" }) {
			s.note(Stricter, "needs client certificates too, because they are required for a whole port: move it to another Gateway")
		}
	}
	return out
}

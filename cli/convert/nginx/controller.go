package nginx

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cli/convert"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/ingressv1"
)

// controller is an installation of ingress-nginx. The objects that the input lacks are nil.
type controller struct {
	workload *appsv1.Deployment
	flags    map[string]string
	config   *corev1.ConfigMap
}

// flagsOf returns the flags of ingress-nginx in a workload; nil if it runs something else.
func flagsOf(w *appsv1.Deployment) map[string]string {
	for _, container := range w.Spec.Template.Spec.Containers {
		args := slices.Concat(container.Command, container.Args)
		if !slices.Contains(args, "/nginx-ingress-controller") {
			continue
		}
		flags := map[string]string{}
		last := ""
		for _, arg := range args {
			flag, isFlag := strings.CutPrefix(strings.ReplaceAll(arg, "$(POD_NAMESPACE)", w.Namespace), "--")
			name, value, assigned := strings.Cut(flag, "=")
			switch {
			case !isFlag:
				flags[last] = flag
			case assigned:
				flags[name] = value
			default:
				flags[name] = "true"
				last = name
			}
		}
		return flags
	}
	return nil
}

// usualConfig matches the names that the chart and the static manifests give the controller's ConfigMap.
var usualConfig = regexp.MustCompile(`(ingress-nginx|nginx-ingress)-controller$|^nginx-configuration$`)

func (in *input) controllerOf(class string) (c controller, err error) {
	for _, w := range in.workloads {
		if flags := flagsOf(w); flags != nil && cmp.Or(flags["ingress-class"], DefaultClass) == class {
			if c.workload != nil {
				return c, fmt.Errorf("%s and %s both serve the class %s: pass one", c.workload.Name, w.Name, class)
			}
			c = controller{workload: w, flags: flags, config: find(in.configMaps, flags["configmap"])}
		}
	}
	if c.workload != nil {
		return c, nil
	}
	for _, m := range in.configMaps {
		if usualConfig.MatchString(m.Name) {
			if c.config != nil {
				return c, errors.New("several ConfigMaps may be ingress-nginx's: pass its Deployment too")
			}
			c.config = m
		}
	}
	return c, nil
}

func isTrue(value string) bool {
	on, _ := strconv.ParseBool(value)
	return on
}

func (m *move) checkFlags() {
	if m.workload == nil {
		m.noteInput(convert.Omitted, "the input lacks ingress-nginx's Deployment or DaemonSet, "+
			"so its flags are not checked: pass it too")
		return
	}
	for _, container := range m.workload.Spec.Template.Spec.Containers {
		for _, mount := range container.VolumeMounts {
			if strings.HasPrefix(mount.MountPath, "/etc/nginx/template") {
				m.note(m.workload, convert.Looser,
					"its own template may have access restrictions, which are not carried over")
			}
		}
	}
	var omitted []string
	for _, name := range slices.Sorted(maps.Keys(m.flags)) {
		value := m.flags[name]
		row := flagSettings.Of(name)
		ports := find(m.configMaps, value)
		unused := value == "" || value == "false" || value == "nginx.ingress.kubernetes.io" ||
			ports != nil && len(ports.Data) == 0
		switch {
		case name == "" || row.Effect == "":
		case row.Text == "" || unused && row.Names != "":
			omitted = append(omitted, "--"+name)
		default:
			m.noteSetting(m.workload, "--"+name, row)
		}
	}
	if len(omitted) > 0 {
		m.note(m.workload, convert.Omitted, "flags without an effect: %s", strings.Join(omitted, ", "))
	}
}

// isAsInHanse reports whether a key of the ConfigMap has a value with which it changes nothing.
func isAsInHanse(key, value string) bool {
	switch key {
	case "ssl-protocols":
		return value != "TLSv1.3"
	case "forwarded-for-header":
		return strings.EqualFold(value, "x-forwarded-for")
	case "proxy-add-original-uri-header":
		return !isTrue(value)
	case "annotations-risk-level":
		return value == "Critical"
	}
	return value == ""
}

// readConfig copies the keys that Ingresses depend on, and notes the others.
func (m *move) readConfig() {
	if m.config == nil {
		if m.workload == nil || m.flags["configmap"] != "" {
			m.noteInput(convert.Looser,
				"the input lacks ingress-nginx's ConfigMap, which may have access restrictions for all Ingresses: "+
					"pass it too")
		}
		return
	}
	var omitted []string
	for _, key := range slices.Sorted(maps.Keys(m.config.Data)) {
		value := m.config.Data[key]
		switch row := configSettings.Of(key); {
		case !ingressv1.Ignores(key):
			m.defaults[key] = value
		case row.Effect == "":
		case row.Effect == convert.Omitted || isAsInHanse(key, strings.TrimSpace(value)):
			omitted = append(omitted, key)
		default:
			m.noteSetting(m.config, key, row)
		}
	}
	if len(omitted) > 0 {
		m.note(m.config, convert.Omitted, "keys without an effect: %s", strings.Join(omitted, ", "))
	}
	m.readClients(m.config.Data)
}

func (m *move) readClients(data map[string]string) {
	switch forwarded := isTrue(data["use-forwarded-headers"]); {
	case isTrue(data["use-proxy-protocol"]):
		m.parameters["proxyProtocol"] = "true"
		if forwarded {
			m.note(m.config, convert.Broken, "use-forwarded-headers: beside the PROXY protocol, X-Forwarded-Proto is "+
				"not read, so redirects to HTTPS loop if TLS ends before the Gateway: remove one of the two")
		}
	case forwarded:
	case isTrue(data["enable-real-ip"]):
		m.note(m.config, convert.Looser, "enable-real-ip: the addresses in proxy-real-ip-cidr can also set "+
			"X-Forwarded-Proto, -Host and -Port: check that your load balancer replaces these headers")
	default:
		return
	}
	var trusted []string
	for entry := range strings.SplitSeq(cmp.Or(data["proxy-real-ip-cidr"], "0.0.0.0/0"), ",") {
		addresses := policy.AddressRange(strings.TrimSpace(entry))
		if !addresses.IsValid() {
			m.note(m.config, convert.Stricter, "proxy-real-ip-cidr: %q is not an address or a CIDR range", entry)
			continue
		}
		if addresses.Bits() == 0 {
			m.note(m.config, convert.Differs, "proxy-real-ip-cidr: every client can state its address, "+
				"as before: narrow the parameter trustedAddresses to your load balancers")
		}
		trusted = append(trusted, strconv.Quote(addresses.String()))
	}
	m.parameters["trustedAddresses"] = "[" + strings.Join(trusted, ", ") + "]"
}

// service returns the Service through which clients reach the controller, or nil.
func (m *move) service() *corev1.Service {
	if published := find(m.services, m.flags["publish-service"]); published != nil {
		return published
	}
	for _, s := range m.services {
		servesHTTP := slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == 80 })
		if m.selectsController(s) && servesHTTP || m.config != nil && keyOf(s) == keyOf(m.config) {
			return s
		}
	}
	return nil
}

// readService makes the Gateway's load balancer like the controller's, so that an internal one does not become public.
func (m *move) readService() {
	s := m.service()
	if s == nil {
		m.parameters["serviceType"] = string(corev1.ServiceTypeClusterIP)
		m.noteInput(convert.Differs, "the input lacks ingress-nginx's Service, so the Gateway gets "+
			"no load balancer: pass it too, or change the parameter serviceType")
		return
	}
	m.parameters["serviceType"] = string(cmp.Or(s.Spec.Type, corev1.ServiceTypeClusterIP))
	if s.Spec.ExternalTrafficPolicy != "" {
		m.parameters["externalTrafficPolicy"] = string(s.Spec.ExternalTrafficPolicy)
	}
	if s.Spec.LoadBalancerClass != nil {
		m.parameters["loadBalancerClass"] = *s.Spec.LoadBalancerClass
	}
	for key, value := range s.Annotations {
		if !policy.AboutItsObject(key) {
			m.balancer[key] = value
		}
	}
	if len(m.balancer) > 0 {
		m.note(s, convert.Differs, "its annotations are copied to the Gateway: "+
			"remove those that name an address, a port or an existing load balancer")
	}
	m.checkPorts(s)
	if len(s.Spec.LoadBalancerSourceRanges) > 0 {
		m.note(s, convert.Looser, "loadBalancerSourceRanges: write an AuthorizationPolicy for the Gateway")
	}
}

func (m *move) selectsController(s *corev1.Service) bool {
	return m.workload != nil && s.Namespace == m.workload.Namespace && len(s.Spec.Selector) > 0 &&
		labels.SelectorFromSet(s.Spec.Selector).Matches(labels.Set(m.workload.Spec.Template.Labels))
}

// checkPorts notes the addresses and ports that differ: the Gateway has one Service, with ports 80 and 443.
func (m *move) checkPorts(s *corev1.Service) {
	plain := false
	for _, p := range s.Spec.Ports {
		switch {
		case p.Port == 80:
			plain = true
		case p.Port != ingressv1.HTTPSPort:
			m.note(s, convert.Stricter, "port %d is not served: add a listener to the Gateway", p.Port)
		case slices.Contains([]string{"http", "80"}, p.TargetPort.String()):
			m.note(s, convert.Stricter, "its load balancer terminates TLS: add an HTTP listener on port 443")
		}
	}
	if !plain {
		m.note(s, convert.Looser, "the Gateway also serves port 80: replace its listener with an HTTPS one")
	}
	for _, other := range m.services {
		exposed := other.Spec.Type == corev1.ServiceTypeLoadBalancer || other.Spec.Type == corev1.ServiceTypeNodePort
		if other != s && exposed && m.selectsController(other) {
			m.note(other, convert.Stricter, "it is not carried over: add a Service that selects the Gateway's pods")
		}
	}
}

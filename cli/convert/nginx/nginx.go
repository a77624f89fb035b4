// Package nginx owns the preparation of a move from ingress-nginx: the objects with which a Gateway serves its
// Ingresses too, and the list of what would differ. That list comes from the translation that agents use.
package nginx

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cli/convert"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/ingressv1"
)

// DefaultClass is the class that ingress-nginx serves by default.
const DefaultClass = "nginx"

// Options are the facts that manifests do not contain.
type Options struct {
	// Namespace is that of manifests without one.
	Namespace string
	// Class is the class of ingress-nginx.
	Class string
	// Gateway is the Gateway to create.
	Gateway model.ServiceKey
}

// Result is a prepared move.
type Result struct {
	// Objects are for 'kubectl apply'.
	Objects []any
	Notes   []convert.Note
	// Ingresses is the number of those in the class, and Alike that of those without a difference.
	Ingresses, Alike int
	// Blocked is the number of those with a note that needs review. A note about the controller concerns them all.
	Blocked int
}

// move is the state of one conversion.
type move struct {
	Options
	Result
	*input
	controller
	// defaults is the data of the class's ConfigMap, and parameters that of the Gateway's.
	defaults, parameters map[string]string
	// balancer has the annotations of the Gateway's Service.
	balancer map[string]string
	// differs is set if a flag or a key of the ConfigMap has another effect in Hanse.
	differs bool
}

// Convert prepares the move of one class. The files should have the controller's ConfigMap, workload and Service.
func Convert(files []convert.File, options Options) (Result, error) {
	in, err := read(files, options.Namespace)
	if err != nil {
		return Result{}, err
	}
	m := &move{
		Options: options, input: in,
		defaults: map[string]string{}, parameters: map[string]string{}, balancer: map[string]string{},
	}
	if m.controller, err = in.controllerOf(options.Class); err != nil {
		return Result{}, err
	}
	m.selectIngresses()
	if len(m.ingresses) == 0 {
		return Result{}, fmt.Errorf("the input has no Ingress of the class %s: see --ingress-class", m.Class)
	}
	m.checkFlags()
	m.readConfig()
	m.readService()
	m.judgeIngresses()
	// Envoy's normalization would route /a\b and /.;x/a/b as /a/b, past the guard that nginx applies to them.
	m.parameters["verbatimPaths"] = "true"
	m.mergeSlashes()
	m.Objects = m.objects()
	slices.SortStableFunc(m.Notes, func(a, b convert.Note) int {
		return cmp.Or(strings.Compare(a.File, b.File), a.Line-b.Line)
	})
	return m.Result, nil
}

func (m *move) note(o metav1.Object, effect convert.Effect, format string, args ...any) {
	source := m.sources[o]
	n := convert.Note{
		File: source.file, Line: source.line, Object: source.kind + " " + keyOf(o).Path(),
		Effect: effect, Text: fmt.Sprintf(format, args...),
	}
	if !slices.Contains(m.Notes, n) {
		m.Notes = append(m.Notes, n)
	}
}

// noteInput adds a note that is about no single object.
func (m *move) noteInput(effect convert.Effect, text string) {
	m.Notes = append(m.Notes, convert.Note{Effect: effect, Text: text})
}

// noteSetting notes a flag or a key of the controller as its row says.
func (m *move) noteSetting(o metav1.Object, name string, row convert.Setting) {
	m.note(o, row.Effect, "%s: %s", name, row.Text)
	m.differs = m.differs || row.Effect == convert.Differs
}

// classes returns the results of ingressv1.ClassOf that the controller serves.
func (m *move) classes() []string {
	if isTrue(m.flags["watch-ingress-without-class"]) {
		return []string{m.Class, ingressv1.NoClass}
	}
	return []string{m.Class}
}

// selectIngresses keeps the controller's Ingresses, in their order of precedence.
func (m *move) selectIngresses() {
	var own []*networkingv1.Ingress
	for _, in := range m.ingresses {
		if class := ingressv1.ClassOf(in); slices.Contains(m.classes(), class) {
			own = append(own, in)
		} else {
			m.note(in, convert.Omitted, "its class is %s, not %s", class, m.Class)
		}
	}
	m.ingresses = ingressv1.OldestFirst(own)
}

// judgeIngresses notes and counts the Ingresses. The notes so far are about the controller.
func (m *move) judgeIngresses() {
	allBlocked := slices.ContainsFunc(m.Notes, convert.Note.NeedsReview)
	t := ingressv1.Translation{Gateway: m.Gateway, Classes: map[string]*networkingv1.IngressClass{}, Compare: true}
	t.ConfigMap = func(name model.ServiceKey) (map[string]string, error) {
		if name == m.defaultsName() {
			return m.defaults, nil
		}
		return m.configMap(name)
	}
	t.Roots = func(name model.ServiceKey) (string, error) {
		data, err := m.configMap(name)
		return data["ca.crt"], err
	}
	for _, name := range m.classes() {
		t.Classes[name] = m.ingressClass()
	}
	for _, l := range m.listeners() {
		t.Declared = append(t.Declared, &policy.ListenerObject{GatewayListener: l, Namespaces: []string{policy.Any}})
	}
	t.Translate(m.ingresses)
	m.Ingresses = len(t.Served)
	for _, s := range t.Served {
		before := len(m.Notes)
		m.judge(s)
		m.judgeHosts(s, t.Served)
		m.judgeClientCA(s)
		switch own := m.Notes[before:]; {
		case allBlocked || slices.ContainsFunc(own, convert.Note.NeedsReview):
			m.Blocked++
		case len(own) == 0 && !m.differs:
			m.Alike++
		}
		for _, text := range s.Unknown {
			m.note(s.Ingress, convert.Omitted, "%s", text)
		}
		if len(s.Ignored) > 0 {
			m.note(s.Ingress, convert.Omitted, "annotations without an effect: %s", strings.Join(s.Ignored, ", "))
		}
		if err := m.sources[s.Ingress].unknownField(); err != nil {
			m.note(s.Ingress, convert.Omitted, "%s", strings.TrimPrefix(err.Error(), "json: "))
		}
	}
}

// mergeSlashes makes the Gateway route //api/a as /api/a, as nginx does, if any Ingress has a path that could miss it.
func (m *move) mergeSlashes() {
	below := func(p networkingv1.HTTPIngressPath) bool { return strings.Trim(p.Path, "/") != "" }
	hasPath := func(r networkingv1.IngressRule) bool {
		return r.HTTP != nil && slices.ContainsFunc(r.HTTP.Paths, below)
	}
	for _, in := range m.ingresses {
		if slices.ContainsFunc(in.Spec.Rules, hasPath) {
			m.parameters["mergeSlashes"] = "true"
			m.noteInput(convert.Differs, "the Gateway merges slashes to route as nginx does, but all its backends "+
				"get the merged path: if one needs //, remove the parameter mergeSlashes")
			return
		}
	}
}

// judgeClientCA notes what the Secret of auth-tls-secret has, or may have, and its copy in a ConfigMap lacks.
func (m *move) judgeClientCA(s *ingressv1.Served) {
	name := s.ClientCA().Path()
	copied := find(m.configMaps, name)
	if copied == nil {
		return
	}
	_, revokes := copied.Data[ingressv1.RevocationKey]
	original := find(m.secrets, name)
	if original == nil {
		if !revokes {
			m.note(s.Ingress, convert.Differs, "ConfigMap %s has no ca.crl, so no client certificate is revoked: "+
				"pass the Secret of that name too, or check that it has none", name)
		}
		return
	}
	keys := slices.AppendSeq(slices.Collect(maps.Keys(original.Data)), maps.Keys(original.StringData))
	for _, key := range slices.Sorted(slices.Values(keys)) {
		if row := secretSettings.Of(key); row.Effect != "" {
			m.note(s.Ingress, row.Effect, "key %s of Secret %s %s", key, name, row.Text)
		} else if key == ingressv1.RevocationKey && !revokes {
			m.note(s.Ingress, convert.Looser, "revoked client certificates are accepted: "+
				"copy ca.crl from Secret %s to the ConfigMap of that name", name)
		}
	}
}

// judge notes the Events that an Ingress would get, and what an agent cannot know.
func (m *move) judge(s *ingressv1.Served) {
	for _, reason := range s.Reasons {
		m.note(s.Ingress, convert.Stricter, "requests fail, because %s", reason)
	}
	for _, host := range slices.Sorted(maps.Keys(s.ClosedHosts)) {
		m.note(s.Ingress, convert.Stricter, "requests for host %s fail, because %s", host, s.ClosedHosts[host])
	}
	for _, text := range s.Warnings {
		effect := convert.Differs
		if slices.Contains(s.Failures, text) {
			effect = convert.Stricter
		} else if slices.Contains(s.Weakenings, text) {
			effect = convert.Looser
		}
		m.note(s.Ingress, effect, "%s", text)
	}
	for _, text := range s.Differences {
		m.note(s.Ingress, convert.Differs, "%s", text)
	}
	for _, o := range s.Routes {
		if o.Kind == policy.KindTLSRoute && m.workload != nil && !isTrue(m.flags["enable-ssl-passthrough"]) {
			m.note(s.Ingress, convert.Stricter, "ssl-passthrough takes effect, but is off in ingress-nginx: remove it")
		}
		for _, b := range o.Backends() {
			if found := find(m.services, b.Service().Path()); found != nil {
				m.judgeBackend(s, found, b.Port)
			}
		}
	}
}

// judgeBackend notes a backend that only ingress-nginx can reach. A named port has the number 0.
func (m *move) judgeBackend(s *ingressv1.Served, backend *corev1.Service, port int32) {
	numbered := func(p corev1.ServicePort) bool { return p.Port == port }
	switch {
	case backend.Spec.Type == corev1.ServiceTypeExternalName:
		m.note(s.Ingress, convert.Stricter, "requests fail, because Service %s has the type ExternalName: "+
			"use an HTTPRoute to an ExternalService", backend.Name)
	case port != 0 && !slices.ContainsFunc(backend.Spec.Ports, numbered):
		m.note(s.Ingress, convert.Stricter, "requests fail, because Service %s has no port %d: "+
			"name its port, not its targetPort", backend.Name, port)
	}
}

// judgeHosts notes the hosts of an Ingress that another one closes.
func (m *move) judgeHosts(s *ingressv1.Served, all []*ingressv1.Served) {
	for _, other := range all {
		for _, o := range other.Routes {
			sameHost := func(own *policy.RouteObject) bool { return slices.Equal(own.Hostnames, o.Hostnames) }
			closes := other != s && o.Ingress.HostClosedBy != "" && o.Ingress.ClientCA == ""
			if closes && slices.ContainsFunc(s.Routes, sameHost) {
				m.note(s.Ingress, convert.Stricter, "requests fail, because Ingress %s closes a host of both",
					o.Ingress.HostClosedBy)
			}
		}
	}
}

package xds

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/api/policy/lint"
	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/pemtext"
	"github.com/hanse-mesh/hanse/internal/process/processtest"
)

var coveredEntries = []string{"VM sidecar", "Injected sidecar", "Plain pod", "Ingress"}

// coverageSection is one kind in testdata/coverage.yaml.
type coverageSection struct {
	Kind        policy.Kind
	TCP         bool
	Only, Agent string
	With        map[policy.Kind]any
	Examples    []any
	Elsewhere   map[string]string
}

// coveredSite is cluster beta, in which the Envoys of one entry serve and call shop/cart.
type coveredSite struct {
	Base, Ingress map[policy.Kind]any
	Sections      []coverageSection

	in       snapshot.Inputs
	exports  []policy.Export
	exposure policy.Exposure
	// admissions are those before an example is added. The agent numbers listeners by comparing them with the next.
	admissions snapshot.Admissions
}

func newCoveredSite(t *testing.T, entry, port string) *coveredSite {
	s := &coveredSite{in: snapshot.Inputs{
		Federation: "acme", Cluster: "beta", TrustDomain: "beta.acme", System: snapshot.SystemRoots(anyRoot),
		Members:  map[model.ClusterName]model.Cluster{},
		Gateways: map[model.ClusterName][]route.GatewayPoint{"alpha": {{Address: "192.0.2.1", Port: 1}}, "gamma": {{Address: "192.0.2.2", Port: 1}}},
		Bundles:  []model.Bundle{{TrustDomain: "partner.example", Roots: [][]byte{{1}}}}, EgressPorts: map[snapshot.EgressPort]uint16{},
	}}
	for name, region := range map[model.ClusterName]string{"alpha": "us", "beta": "eu", "gamma": "ap"} {
		s.in.Members[name] = model.Cluster{Name: name, TrustDomain: string(name) + ".acme", Region: region, ExportNamespaces: []string{"*"}}
		s.in.Bundles = append(s.in.Bundles, model.Bundle{TrustDomain: string(name) + ".acme", Roots: [][]byte{{1}}})
	}
	target, parent := "services: [cart]", "kind: Service, namespace: shop, name: cart"
	if entry == "Ingress" {
		target, parent = "gateways: [public]", "kind: Gateway, namespace: shop, name: public"
	}
	client := s.deploy(entry)
	text, err := os.ReadFile("testdata/coverage.yaml")
	filled := strings.NewReplacer("$TARGET", target, "$PARENT", parent, "$PORT", strconv.Quote(port), "$ROOTS",
		strconv.Quote(anyRoot), "$CLIENT", strconv.Quote(client))
	if err := cmp.Or(err, yaml.Unmarshal([]byte(filled.Replace(string(text))), s)); err != nil {
		t.Fatal(err)
	}
	if entry == "Ingress" {
		maps.Copy(s.Base, s.Ingress)
	}
	return s
}

// deploy adds the services and the entry's Envoys, and returns the identity of its requests.
func (s *coveredSite) deploy(entry string) string {
	in, ip := &s.in, netip.MustParseAddr("10.0.0.1")
	ports := []model.Port{tcpPort(5432), httpPort(8080), {Name: "grpc", Number: 9090, Protocol: model.ProtocolGRPC}}
	proxy := model.Workload{
		ID: "proxy", Namespace: "shop", ServiceAccount: "cart", Locality: here, Address: ip.String(), InboundPort: 7721,
		Bootstrap: model.BootstrapVersion, Health: model.WorkloadHealth{Ready: true},
	}
	pod, captured := &capture.Pod{}, &model.WorkloadCapture{PodIPs: []netip.Addr{ip}, Destinations: []netip.AddrPort{netip.MustParseAddrPort("198.51.100.1:443")}}
	var upstreams []model.Upstream
	for _, name := range []string{"cart", "next", "login", "far"} {
		w := proxy
		w.ID, w.Service, w.Export, w.Plain, ip = name, model.ServiceKey{Namespace: "shop", Name: name}, true, true, ip.Next()
		for _, p := range ports {
			w.Ports = append(w.Ports, model.WorkloadPort{Port: p, Target: loopback(p.Number)})
			if name == "cart" {
				pod.Ports = append(pod.Ports, capture.Port{Service: w.Service, Number: p.Number, Target: p.Number})
			}
			if bind := uint16(20000 + len(upstreams)); name == "cart" || name == "far" && p.Number == 8080 {
				upstreams = append(upstreams, model.Upstream{Service: w.Service, Port: portText(p.Number), Bind: loopback(bind)})
				captured.Destinations = append(captured.Destinations, netip.AddrPortFrom(ip, p.Number))
				in.EgressPorts[snapshot.EgressPort{Service: w.Service, Number: p.Number}] = bind
			}
		}
		in.Capture.Addresses = in.Capture.Addresses.With(capture.Key(ip), &capture.Address{IP: ip, Service: w.Service, Ports: []uint16{5432, 8080, 9090}, Federated: name == "far"})
		if name != "far" {
			s.export(w, ports)
		}
	}
	return s.addProxies(entry, proxy, upstreams, captured, pod)
}

func (s *coveredSite) addProxies(entry string, proxy model.Workload, upstreams []model.Upstream, captured *model.WorkloadCapture, pod *capture.Pod) string {
	in, cart, ports := &s.in, &s.in.Workloads[0], s.exports[0].Ports
	switch entry {
	case "VM sidecar":
		cart.Plain, proxy.Upstreams = false, upstreams
	case "Injected sidecar":
		cart.Plain, cart.Captured, proxy.Capture, in.Capture.Pods = false, true, captured, in.Capture.Pods.With(proxy.ID, pod)
		in.Capture.Services = in.Capture.Services.With("shop/cart", &capture.Service{Key: cart.Service, Ports: ports, Exported: true, Failover: true})
		in.Capture.Namespaces = in.Capture.Namespaces.With("shop", 1)
		s.exposure.Unmeshed = map[model.ClusterName][]string{in.Cluster: nil}
	case "Plain pod":
		gate := proxy
		gate.ID, gate.Gateway = "gate", &model.WorkloadGateway{Bind: loopback(8443)}
		proxy.Namespace, proxy.ServiceAccount, proxy.Egress = model.SystemNamespace, model.EgressServiceAccount, &model.WorkloadEgress{Bind: "::"}
		in.Workloads = append(in.Workloads, gate)
	default:
		cart.Plain, proxy.Ingress = false, &model.WorkloadIngress{Gateway: "public", Bind: "::"}
	}
	// An unready workload makes requests spill over.
	unready := *cart
	unready.ID, unready.Address, unready.Health.Ready, unready.Ports = "unready", "10.0.1.1", false, nil
	for _, p := range ports {
		unready.Ports = append(unready.Ports, model.WorkloadPort{Port: p, Target: loopback(p.Number + 1)})
	}
	if in.Workloads = slices.Concat([]model.Workload{unready}, in.Workloads, []model.Workload{proxy}); cart.Plain || cart.Captured {
		in.Pods, in.Workloads = []model.ServicePods{{Service: cart.Service, Workloads: in.Workloads[:2]}}, in.Workloads[2:]
		s.exposure.Kubernetes = []model.ClusterName{in.Cluster}
	}
	return proxy.SPIFFEID(in.TrustDomain)
}

// export adds a workload, and sidecars for its service in the other clusters.
func (s *coveredSite) export(w model.Workload, ports []model.Port) {
	s.in.Workloads, s.exports = append(s.in.Workloads, w), append(s.exports, policy.Export{Service: w.Service, Cluster: policy.Any, Ports: ports})
	for name := range s.in.Gateways {
		c := s.in.Members[name]
		s.in.Imports = append(s.in.Imports, snapshot.Import{Cluster: name, Record: &model.ServiceRecord{
			Service: w.Service, Ports: ports, Identities: []string{w.SPIFFEID(c.TrustDomain)},
			Capacity: []model.Capacity{{Locality: model.Locality{Region: c.Region}, Ready: snapshot.DefaultSlots + 1, Total: snapshot.DefaultSlots + 1}},
		}})
	}
}

// parseSpec returns a document if 'hanse apply' accepts it.
func parseSpec(kind policy.Kind, spec any) (policy.Document, error) {
	text, _ := json.Marshal(map[string]any{"kind": kind, "name": "public", "spec": spec})
	d, err := policy.ParseJSON(kind, text)
	if err == nil {
		_, err = d.Validate(nil)
	}
	return d, err
}

// configure returns a digest of the configuration of the entry's Envoys, and its snapshot.
func (s *coveredSite) configure(set policy.Set) (digest string, built *snapshot.Snapshot) {
	in := s.in
	in.Policies, in.Exports, in.Takes, in.Failover = new(set.Enforced()), policy.Of[policy.ExportRule](set), policy.Of[policy.ImportRule](set), policy.Of[policy.FailoverPolicy](set)
	in.Policies.Keys = map[string]string{"public": "{}"}
	built = snapshot.Build(in)
	admissions, _ := s.admissions.Next(built)
	built.Withdrawn = admissions.Withdrawn()
	var g Generator
	g.Update(built)
	for _, w := range built.Workloads {
		if w.ID == "proxy" || w.Available() && built.Workload("proxy").Ingress == nil {
			digest += g.Configuration(w.ID).Digest
		}
	}
	return digest, built
}

func (s *coveredSite) documents(t *testing.T, section coverageSection) (set policy.Set) {
	for _, documents := range []map[policy.Kind]any{s.Base, section.With} {
		for kind, spec := range documents {
			d, err := parseSpec(kind, spec)
			if err != nil {
				t.Fatal(err)
			}
			set = set.With(d)
		}
	}
	return set
}

// answers returns the best answer of a section's examples for each field that they set.
func (s *coveredSite) answers(t *testing.T, section coverageSection, fields map[string]reflect.StructTag) map[string]string {
	set := s.documents(t, section)
	out, order := map[string]string{}, []string{"", "rejected", "reported", "limited", "silent", "yes"}
	_, base := s.configure(set)
	s.admissions, _ = snapshot.Admissions{}.Next(base)
	without, _ := s.configure(set)
	for i, example := range section.Examples {
		answer, configured := "rejected", ""
		if d, err := parseSpec(section.Kind, example); err == nil {
			configured, answer = s.judge(t, set, d)
		} else if i == 0 && section.Kind != policy.KindTLSRoute {
			t.Fatal(err)
		}
		differs := func() (valid, different bool) {
			d, err := parseSpec(section.Kind, example)
			if err != nil {
				return false, false
			}
			digest, _ := s.configure(set.With(d))
			return true, digest != configured
		}
		eachValue(example, "", fields, func(path string, in map[string]any, name string) {
			switch {
			case answer == "silent" && strings.HasPrefix(path, section.Agent+"."):
				out[path] = "agent"
			case answer != "rejected" && answer != "reported" && out[path] != "yes" && configured != without && matters(in, name, fields[path], differs):
				out[path] = "yes"
			case slices.Index(order, answer) > slices.Index(order, out[path]):
				out[path] = answer
			}
		})
	}
	return out
}

// judge returns the configuration with a valid document, and whether 'hanse apply' and 'hanse check' report that a part of it has no effect.
func (s *coveredSite) judge(t *testing.T, set policy.Set, d policy.Document) (digest, answer string) {
	set, subject := set.With(d), model.PolicySubject(string(d.Kind), d.Name())
	digest, built := s.configure(set)
	findings := diagnose.Diagnose(diagnose.Report{Clusters: diagnose.Have([]diagnose.Cluster{}), Policies: diagnose.Have(set)})
	switch answer = "silent"; {
	case slices.ContainsFunc(built.Problems, func(p model.SiteProblem) bool {
		return p.Code == model.ProblemPolicyIneffective && p.Subject == subject
	}):
		answer = "reported"
	case slices.ContainsFunc(findings, func(f diagnose.Finding) bool { return f.Code == "policy-ineffective" && f.Subject == subject }):
		answer = "limited" // The finding is the same at all entries, so the field may still work at this one.
	}
	warnings := lint.New(lint.Federation{Policies: set, Catalog: lint.Catalog{Services: policy.NewServiceIndex(s.exports), Exposure: s.exposure}}).Document(d)
	if slices.ContainsFunc(warnings, func(f lint.Finding) bool { return f.Code == lint.NoEffect || f.Code == lint.Limited }) != (answer != "silent") {
		t.Errorf("apply reports %v, but the agent reports %v", warnings, built.Problems)
	}
	return digest, answer
}

// matters reports whether the removal of a value, or another one, changes the configuration. A value without any valid alternative, such as a filter's
// type, only names its siblings.
func matters(in map[string]any, name string, tag reflect.StructTag, differs func() (valid, different bool)) bool {
	was, fixed := in[name], true
	defer func() { in[name] = was }()
	others := []any{nil, false, true, 2, 7, 502, "7s", "other", "/other", "other.example.org", "10.9.0.0/16", "spiffe://beta.acme/ns/a/sa/b", "2101-01-01T00:00:00Z"}
	for value := range strings.SplitSeq(tag.Get("enum"), ",") {
		others = append(others, value)
	}
	for _, other := range others {
		if in[name] = other; other == nil {
			delete(in, name)
		} else if _, list := was.([]any); list {
			in[name] = []any{other}
		}
		valid, different := differs()
		if different {
			return true
		}
		fixed = fixed && (!valid || other == was)
	}
	return fixed && (tag.Get("enum") != "" || was == true)
}

// eachValue visits the fields of a decoded spec.
func eachValue(content any, prefix string, fields map[string]reflect.StructTag, visit func(path string, in map[string]any, name string)) {
	items, _ := content.([]any)
	for _, item := range items {
		eachValue(item, prefix, fields, visit)
	}
	object, _ := content.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(object)) {
		if _, leaf := fields[prefix+name]; leaf {
			visit(prefix+name, object, name)
		} else {
			eachValue(object[name], prefix+name+".", fields, visit)
		}
	}
}

// leafFields adds the fields of a struct that are no structs themselves, by path.
func leafFields(t reflect.Type, prefix string, out map[string]reflect.StructTag) map[string]reflect.StructTag {
	for f := range t.Fields() {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		for f.Type.Kind() == reflect.Pointer || f.Type.Kind() == reflect.Slice {
			f.Type = f.Type.Elem()
		}
		if f.Type.Kind() == reflect.Struct {
			leafFields(f.Type, prefix+name+".", out)
		} else {
			out[prefix+name] = f.Tag
		}
	}
	return out
}

// coverageRows returns a table row for each distinct answer. It names a struct instead of its fields if they agree, not counting those that are missing.
func coverageRows(title string, answers map[string]string) (rows string) {
	paths, names := slices.Sorted(maps.Keys(answers)), map[string][]string{}
	for _, path := range paths {
		prefix := ""
		for part := range strings.SplitSeq(path, ".") {
			if slices.ContainsFunc(paths, func(o string) bool { return strings.HasPrefix(o, prefix) && answers[o] != answers[path] }) {
				prefix += part + "."
			}
		}
		names[answers[path]] = append(names[answers[path]], "`"+cmp.Or(strings.TrimSuffix(prefix, "."), "spec")+"`")
	}
	for _, answer := range slices.Backward(slices.Sorted(maps.Keys(names))) {
		if answer != "" {
			rows += fmt.Sprintf("| %s | %s |%s\n", title, strings.Join(slices.Compact(names[answer]), ", "), answer)
		}
	}
	return rows
}

// cover returns the cells of a section's fields, for the table of entries and for that of other fields.
func cover(t *testing.T, at int, section coverageSection, sites []*coveredSite) (cells, others map[string]string) {
	fields := leafFields(section.Kind.Descriptor().SpecType(), "", map[string]reflect.StructTag{})
	cells, others = map[string]string{}, map[string]string{}
	for path := range fields {
		others[path] = ""
		for effect, paths := range section.Elsewhere {
			if slices.Contains(strings.Fields(paths), path) {
				others[path] = " " + effect + " |"
				delete(fields, path)
			}
		}
	}
	for i, entry := range coveredEntries {
		t.Run(string(section.Kind)+"/"+entry, func(t *testing.T) {
			var answers map[string]string
			applies := cmp.Or(section.Only, entry) == entry
			if applies {
				answers = sites[i].answers(t, sites[i].Sections[at], fields)
			}
			for path := range fields {
				if cells[path] += " " + cmp.Or(strings.Replace(answers[path], "limited", "reported", 1), "-") + " |"; answers[path] == "silent" {
					t.Errorf("%s has no effect, and is not reported", path)
				} else if applies && answers[path] == "" {
					t.Errorf("%s has no example in testdata/coverage.yaml", path)
				}
			}
		})
	}
	return cells, others
}

// Law: at every entry, every field of every policy changes the configuration of an Envoy, or is rejected, or is reported. With -update, the test writes the
// manual's tables.
func TestPolicyCoverage(t *testing.T) {
	sites := map[bool][]*coveredSite{}
	for _, entry := range coveredEntries {
		sites[false], sites[true] = append(sites[false], newCoveredSite(t, entry, "8080")), append(sites[true], newCoveredSite(t, entry, "5432"))
	}
	table := "\n| Kind | Fields | " + strings.Join(coveredEntries, " | ") + " |\n|---|---|---|---|---|---|\n"
	rest, missing := "\nThese fields are not proxy settings, and are exempt from the table above:\n\n| Kind | Fields | Effect |\n|---|---|---|\n", policy.Kinds()
	for i, section := range sites[false][0].Sections {
		cells, others := cover(t, i, section, sites[section.TCP])
		title := string(section.Kind) + map[bool]string{true: " on a TCP port"}[section.TCP]
		table, rest = table+coverageRows(title, cells), rest+coverageRows(title, others)
		missing = slices.DeleteFunc(missing, func(k policy.Kind) bool { return k == section.Kind })
	}
	const page, marker = "../../docs/reference/policy-support.md", "<!-- TestPolicyCoverage writes the rest of this page. -->\n"
	held, err := os.ReadFile(page)
	head, tables, _ := strings.Cut(string(held), marker)
	if *processtest.Update && err == nil {
		err = os.WriteFile(page, []byte(head+marker+table+rest), 0o644)
	} else if tables != table+rest {
		t.Errorf("%s is out of date: run 'make docs'", page)
	}
	if err != nil || len(missing) > 0 {
		t.Errorf("error %v; kinds without a section: %v", err, missing)
	}
}

func TestAnUnreachableAuthorizerIsReportedAtEveryEntry(t *testing.T) {
	for _, entry := range coveredEntries {
		s := newCoveredSite(t, entry, "8080")
		s.Base[policy.KindExternalAuthorizer] = policy.ExternalAuthorizerSpec{Protocol: "HTTP", Service: policy.AuthorizerService{Namespace: "shop", Name: "absent", Port: "http"}}
		at := slices.IndexFunc(s.Sections, func(c coverageSection) bool { return c.Kind == policy.KindExternalAuthorizer })
		if _, built := s.configure(s.documents(t, s.Sections[at])); !strings.Contains(fmt.Sprint(built.Problems), "cannot reach absent.shop") {
			t.Errorf("%s: %v", entry, built.Problems)
		}
	}
}

var anyRoot = string(pemtext.Encode(fixture.SelfSigned(fixture.Root("any")).Cert.Raw))

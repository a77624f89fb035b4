package explain

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// injected returns the world with sidecars injected into the client, of Deployment front, and into the only local pod of the service. The Service payments-v1
// selects that pod too.
func injected() (Input, Question) {
	in, q := world()
	client, server := in.Facts.Workloads[0], workload(pay.Path()+"/pay-1", "10.0.0.1", at("eu", "b"))
	client.Upstreams, client.Capture = nil, &model.WorkloadCapture{PodIPs: []netip.Addr{netip.MustParseAddr("10.0.0.9")}, Owner: "front"}
	server.Captured, server.InboundPort, server.Ports[0].Target = true, 0, "10.0.0.1:8080"
	in.Facts.Workloads, in.Facts.Pods = []model.Workload{client}, []model.ServicePods{{Service: pay, Workloads: []model.Workload{server}}}
	known, pod := &in.Facts.Capture, &capture.Pod{}
	for _, k := range []model.ServiceKey{pay, {Namespace: "shop", Name: "payments-v1"}} {
		known.Services = known.Services.With(k.Path(), &capture.Service{Key: k, Ports: []model.Port{http}, Exported: k == pay, Failover: k == pay})
		pod.Ports = append(pod.Ports, capture.Port{Service: k, Number: http.Number, Target: 8080})
	}
	known.Pods = known.Pods.With(model.PodWorkloadID("shop", "pay-1"), pod)
	return in, q
}

func TestCapturedClientUsesTheOrdinaryName(t *testing.T) {
	in, q := injected()
	if e := explained(t, in, q); e.Host != "payments.shop.svc.cluster.local" || !strings.HasPrefix(e.Summary, "requests go to eu") || len(e.Priorities) < 2 {
		t.Errorf("%s, with %d priorities: %s", e.Host, len(e.Priorities), e.Summary)
	}
}

func TestPoliciesOfASharedPortAreExplained(t *testing.T) {
	in, q := injected()
	in.Facts.Policies = &policy.Enforced{Authorization: []policy.AuthorizationPolicy{{Name: "v1-closed", Spec: policy.AuthorizationPolicySpec{
		Target: policy.Target{Namespaces: []string{"shop"}, Services: []string{"payments-v1"}}, Action: policy.ActionDeny, Rules: []policy.AuthorizationRule{{}},
	}}}}
	if e := explained(t, in, q); !slices.ContainsFunc(e.Problems, func(p string) bool { return strings.Contains(p, "eu are denied") && strings.Contains(p, "v1-closed") }) {
		t.Errorf("the problems are %q", e.Problems)
	}
}

func TestADenialAtPodsWithoutASidecarIsExplained(t *testing.T) {
	in, q := injected()
	server := &in.Facts.Pods[0].Workloads[0]
	server.Captured, server.Plain, server.Export = false, true, false
	in.Facts.Capture.Services = in.Facts.Capture.Services.With(pay.Path(), &capture.Service{Key: pay, Ports: []model.Port{http}})
	in.Facts.Policies = &policy.Enforced{Authorization: []policy.AuthorizationPolicy{{Name: "closed", Spec: policy.AuthorizationPolicySpec{
		Target: policy.Target{Namespaces: []string{"shop"}}, Action: policy.ActionDeny, Rules: []policy.AuthorizationRule{{}},
	}}}}
	if e := explained(t, in, q); !slices.ContainsFunc(e.Problems, func(p string) bool { return strings.Contains(p, "eu are denied") }) {
		t.Errorf("%s, with the problems %q", e.Summary, e.Problems)
	}
}

func TestAServiceThatStaysLocalIsExplained(t *testing.T) {
	in, q := injected()
	in.Facts.Pods = nil
	in.Facts.OwnExports = []model.ServiceExport{{Service: pay, Ports: []model.Port{http}}}
	in.Facts.Capture.Services = in.Facts.Capture.Services.With(pay.Path(), &capture.Service{Key: pay, Ports: []model.Port{http}, Exported: true})
	if e := explained(t, in, q); !strings.Contains(e.Summary, capture.AnnotationFailover) {
		t.Errorf("%s, with the problems %q", e.Summary, e.Problems)
	}
}

func TestATCPServiceOnAnHTTPPortIsExplainedAsHTTP(t *testing.T) {
	in, q := injected()
	k, tcp := model.ServiceKey{Namespace: "shop", Name: "payments-v1"}, http
	tcp.Protocol = model.ProtocolTCP
	in.Facts.Capture.Services = in.Facts.Capture.Services.With(k.Path(), &capture.Service{Key: k, Ports: []model.Port{tcp}})
	in.Facts.Policies = &policy.Enforced{Authorization: []policy.AuthorizationPolicy{{Name: "no-admin", Spec: policy.AuthorizationPolicySpec{
		Target: policy.Target{Namespaces: []string{"shop"}, Services: []string{k.Name}}, Action: policy.ActionDeny,
		Rules: []policy.AuthorizationRule{{To: []policy.RequestMatch{{Paths: []string{"/admin"}}}}},
	}}}}
	e := explained(t, in, q)
	i := slices.IndexFunc(e.Permissions, func(p Permission) bool { return p.Cluster == "eu" })
	if a := e.Permissions[i].Authorization; !a.Allowed || !strings.Contains(a.Text, "but not /admin") {
		t.Errorf("the authorization is %+v", a)
	}
}

func TestProxyIsNamedByItsDeployment(t *testing.T) {
	in, q := injected()
	for name, want := range map[string]string{"web-1": "web-1", "front": "web-1", "shop--front": "web-1", "bank--front": "bank--front"} {
		if q.Proxy = name; q.ProxyNamed(in.Facts.Workloads) != want {
			t.Errorf("%s names %s, want %s", name, q.ProxyNamed(in.Facts.Workloads), want)
		}
	}
}

func TestStrictModeIsExplainedToClientsWithoutASidecar(t *testing.T) {
	for _, c := range []struct {
		strict, sidecar, want bool
		plainPorts            []uint16
	}{
		{},
		{strict: true, want: true},
		{strict: true, sidecar: true},
		{strict: true, plainPorts: []uint16{8080}},
	} {
		in, q := injected()
		pod := in.Facts.Capture.Pods.At(model.PodWorkloadID("shop", "pay-1"))
		pod.Strict = c.strict
		pod.PlainPorts = c.plainPorts
		if !c.sidecar {
			q.Proxy = ""
		}
		problems := strings.Join(explained(t, in, q).Problems, "; ")
		if strings.Contains(problems, "strict mode") != c.want {
			t.Errorf("%+v: the problems are %q", c, problems)
		}
	}
}

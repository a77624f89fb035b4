package snapshot

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

func inShop(name string) model.ServiceKey { return model.ServiceKey{Namespace: "shop", Name: name} }

// withFlagger returns a cluster with Flagger's Services and route. It and cluster b export all of the Services.
func withFlagger() Inputs {
	http := port(80, "http", model.ProtocolHTTP)
	in := base()
	in.Imports = nil
	for i, name := range []string{"web", "web-canary", "web-primary"} {
		in.Capture.Services = in.Capture.Services.With("shop/"+name, &capture.Service{
			Key: inShop(name), Ports: []model.Port{http}, Exported: true, Failover: true,
			ClusterIP: netip.AddrFrom4([4]byte{10, 0, 1, byte(i)}),
		})
		in.Imports = append(in.Imports, imported1("b", inShop(name), euB, 1, http))
	}
	web := policy.ParentReference{Kind: policy.RefService, Namespace: "shop", Name: "web"}
	route := gatewayRoute("web")
	route.Parents = append(route.Parents, policy.RouteParent{ParentReference: web})
	route.Rules[0].BackendRefs = []policy.HTTPBackendRef{
		{Kind: policy.RefService, Namespace: "shop", Name: "web-primary", Weight: new(int32(90))},
		{Kind: policy.RefService, Namespace: "shop", Name: "web-canary", Weight: new(int32(10))},
	}
	in.Routes = gatewayInputs([]policy.ListenerObject{listenerAt(80, "HTTP", "", "")}, route).Routes
	return in
}

// withoutFailover returns a change to a Service: an exported one has the annotation.
func withoutFailover(name string, exported bool) func(*Inputs) {
	return func(in *Inputs) {
		s := *in.Capture.Services.At("shop/" + name)
		s.Exported = exported
		s.Failover = false
		in.Capture.Services = in.Capture.Services.With("shop/"+name, &s)
	}
}

func onlyInRegion(services ...string) func(*Inputs) {
	return func(in *Inputs) {
		in.Failover = []policy.FailoverPolicy{{Name: "stay", Spec: policy.FailoverPolicySpec{
			Namespace: "shop", Services: services, Failover: []policy.RegionOrder{{From: "*", Only: true}},
		}}}
	}
}

// withRoute returns a change that replaces the route with an edited one.
func withRoute(edit func(*policy.RouteObject)) func(*Inputs) {
	return func(in *Inputs) {
		in.Routes = withFlagger().Routes
		edit(in.Routes.List[0])
	}
}

// failingOver names the backends and mirrors of a rule that reach cluster b.
func failingOver(t *testing.T, s *Snapshot, rule CallRule) string {
	t.Helper()
	var names []string
	for _, to := range slices.Concat(rule.Backends, rule.Mirrors) {
		sp := find(t, s, to.SNI)
		if len(to.Clusters) == 0 && slices.Contains(addresses(sp.Assignments[0].Assignment), "192.0.2.2") {
			names = append(names, sp.Service.Name)
		}
	}
	return strings.Join(names, " ")
}

// inheritance has changes to withFlagger, with the backends that then fail over for sidecars and at the ingress.
var inheritance = map[string]struct {
	change                 func(*Inputs)
	mesh, ingress, warning string
}{
	"all exported":       {change: func(*Inputs) {}, mesh: "web-primary", ingress: "web-primary"},
	"unexported canary":  {change: withoutFailover("web-canary", false), mesh: "web-primary", ingress: "web-primary"},
	"unexported parent":  {change: withoutFailover("web", false), mesh: "web-primary", ingress: "web-primary"},
	"unexported primary": {change: withoutFailover("web-primary", false), warning: "is not exported"},
	"annotated primary":  {change: withoutFailover("web-primary", true), warning: "has the annotation"},
	"annotated parent":   {change: withoutFailover("web", true), ingress: "web-primary"},
	"annotated route":    {change: withRoute(func(o *policy.RouteObject) { o.LocalBackends = true })},
	"exported only here": {change: func(in *Inputs) { in.Imports = in.Imports[:2] }, warning: "by any other"},
	"a single cluster":   {change: func(in *Inputs) { in.Imports = nil }},
	"a limited parent":   {change: onlyInRegion("web"), ingress: "web-primary", warning: "FailoverPolicy stay"},
	"a shared limit":     {change: onlyInRegion("web", "web-primary"), mesh: "web-primary", ingress: "web-primary"},
	"annotated route to its parent": {
		change: withRoute(func(o *policy.RouteObject) {
			o.LocalBackends = true
			o.Rules[0].BackendRefs[0].Name = "web"
		}),
		mesh: "web",
	},
	"a small unexported share": {
		change: func(in *Inputs) {
			withRoute(func(o *policy.RouteObject) { o.Rules[0].BackendRefs[0].Name = "web" })(in)
			withoutFailover("web-canary", false)(in)
		},
		mesh: "web", ingress: "web",
	},
	"a mirror": {
		change: withRoute(func(o *policy.RouteObject) {
			mirror := &policy.HTTPRequestMirrorFilter{BackendRef: o.Rules[0].BackendRefs[1].Ref()}
			o.Rules[0].Filters = []policy.HTTPRouteFilter{{Type: "RequestMirror", RequestMirror: mirror}}
		}),
		mesh: "web-primary", ingress: "web-primary",
	},
	"the application's TLS": {
		change: func(in *Inputs) {
			in.Routes = withFlagger().Routes
			in.Routes.BackendTLS = []policy.BackendTLS{{Service: inShop("web-primary"), Hostname: "web.example"}}
		},
		mesh: "web-primary",
	},
}

func TestRoutesInheritFailover(t *testing.T) {
	for name, c := range inheritance {
		t.Run(name, func(t *testing.T) {
			var memory Memory
			in := withFlagger()
			memory.Build(in)
			c.change(&in)
			s := memory.Build(in)
			if !reflect.DeepEqual(s, Build(in)) {
				t.Error("the incremental snapshot differs from a new one")
			}
			if got := failingOver(t, s, find(t, s, LocalSNI(inShop("web"), 80)).Rules[0]); got != c.mesh {
				t.Errorf("%q fails over for sidecars, want %q", got, c.mesh)
			}
			if got := failingOver(t, s, s.Ingresses[0].Listeners[0].Hosts[0].Rules[0]); got != c.ingress {
				t.Errorf("%q fails over at the ingress, want %q", got, c.ingress)
			}
			warning := ""
			for _, p := range s.Problems {
				if p.Code == model.ProblemRouteNoFailover {
					warning = p.Text
				}
			}
			if (warning == "") != (c.warning == "") || !strings.Contains(warning, c.warning) {
				t.Errorf("the warning is %q, want %q", warning, c.warning)
			}
		})
	}
}

package xds

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	authv3 "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	rpcstatus "google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// authorizer refuses calls whose path ends with x. It speaks both protocols, and keeps what it was asked.
type authorizer struct {
	authv3.UnimplementedAuthorizationServer
	http, grpc string
	stop       func()

	mu    sync.Mutex
	asked []string
}

func agrees(path string) bool { return !strings.HasSuffix(path, "x") }

func startAuthorizer(t *testing.T) *authorizer {
	t.Helper()
	a := &authorizer{}
	web := httptest.NewServer(a)
	listener := fixture.Listen(t)
	server := grpc.NewServer()
	authv3.RegisterAuthorizationServer(server, a)
	go func() { _ = server.Serve(listener) }()
	a.http, a.grpc = web.Listener.Addr().String(), listener.Addr().String()
	a.stop = sync.OnceFunc(func() {
		web.CloseClientConnections()
		web.Close()
		server.Stop()
	})
	t.Cleanup(a.stop)
	return a
}

func (a *authorizer) note(caller, method, path string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.asked = append(a.asked, fmt.Sprint(method, " ", path, " by ", caller))
}

// questions returns what was asked since the last time.
func (a *authorizer) questions() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	out := a.asked
	a.asked = nil
	return out
}

// slowly is a path about which the authorizer thinks for a third of a second: other regions are as far.
const slowly = "/v1/slowly"

func think(path string) {
	if strings.HasSuffix(path, slowly) {
		<-time.After(300 * time.Millisecond)
	}
}

func (a *authorizer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	think(r.URL.Path)
	a.note(r.Header.Get(principalHeader), r.Method, r.URL.Path)
	if r.URL.RawQuery != "nobody" {
		w.Header().Set("X-User", "ann")
		w.Header()["Set-Cookie"] = []string{"session=new", "csrf=1"}
	}
	if !agrees(r.URL.Path) {
		w.WriteHeader(http.StatusTeapot)
		_, _ = io.WriteString(w, "log in first")
	}
}

func (a *authorizer) Check(_ context.Context, r *authv3.CheckRequest) (*authv3.CheckResponse, error) {
	call := r.GetAttributes().GetRequest().GetHttp()
	think(call.GetPath())
	a.note(r.GetAttributes().GetSource().GetPrincipal(), call.GetMethod(), call.GetPath())
	if !agrees(call.GetPath()) {
		return &authv3.CheckResponse{Status: &rpcstatus.Status{Code: int32(codes.PermissionDenied)}, HttpResponse: &authv3.CheckResponse_DeniedResponse{
			DeniedResponse: &authv3.DeniedHttpResponse{Status: &typev3.HttpStatus{Code: typev3.StatusCode_PaymentRequired}, Body: "pay first"},
		}}, nil
	}
	return &authv3.CheckResponse{Status: &rpcstatus.Status{}, HttpResponse: &authv3.CheckResponse_OkResponse{OkResponse: &authv3.OkHttpResponse{
		Headers: []*corev3.HeaderValueOption{{Header: &corev3.HeaderValue{Key: "x-user", Value: "ann"}}},
	}}}, nil
}

// workloads are the authorizer as services of a cluster without Envoys, "http" and "grpc", in a zone.
func (a *authorizer) workloads(zone string) []model.Workload {
	var out []model.Workload
	for name, at := range map[string]string{"http": a.http, "grpc": a.grpc} {
		port := model.Port{Name: name, Number: 9000, Protocol: model.Protocol(name)}
		out = append(out, model.Workload{
			ID: zone + "-" + name, Service: model.ServiceKey{Namespace: "security", Name: name}, Namespace: "security", Locality: model.Locality{Region: here.Region, Zone: zone},
			Address: "127.0.0.1", Plain: true, Export: true, Health: model.WorkloadHealth{Ready: true}, Ports: []model.WorkloadPort{{Port: port, Target: at}},
		})
	}
	return out
}

// serve adds the authorizer to the guarded cluster, and the ExternalAuthorizers "http" and "grpc" that ask it.
func (a *authorizer) serve(g *guarded) {
	all := policy.Enforced{}
	if g.in.Policies != nil {
		all = *g.in.Policies
	}
	for _, name := range []string{"http", "grpc"} {
		spec := policy.ExternalAuthorizerSpec{Service: policy.AuthorizerService{Namespace: "security", Name: name, Port: name}, Protocol: strings.ToUpper(name)}
		if name == "http" {
			spec.HTTP = &policy.AuthorizerHTTP{Path: "/check", AllowedResponseHeaders: []string{"X-User"}}
		}
		all.Authorizers = append(all.Authorizers, policy.ExternalAuthorizer{Name: name, Spec: spec})
	}
	g.in.Workloads, g.in.Policies = append(g.in.Workloads, a.workloads(here.Zone)...), &all
}

// askPolicy has an authorizer decide about the calls that some rules match.
func askPolicy(authorizer string, rules ...policy.AuthorizationRule) policy.AuthorizationPolicy {
	return policy.AuthorizationPolicy{Name: "ask", Spec: policy.AuthorizationPolicySpec{
		Target: policy.Target{Namespaces: []string{"shop"}, Ports: []string{"http"}}, Action: policy.ActionCustom, Authorizer: authorizer, Rules: rules,
	}}
}

var everyCall = policy.AuthorizationRule{}

func TestAuthorizersDecide(t *testing.T) {
	for _, id := range []string{"web", "gate"} {
		for name, refusal := range map[string]int{"http": http.StatusTeapot, "grpc": http.StatusPaymentRequired} {
			t.Run(id+"/"+name, func(t *testing.T) { testAuthorizer(t, startGuarded(t, id), name, refusal) })
		}
	}
}

func testAuthorizer(t *testing.T, g *guarded, name string, refusal int) {
	a := startAuthorizer(t)
	a.serve(g)
	wants := func(what, path string, status int, text string) {
		t.Helper()
		if err := expect(g.callers[anyCaller].http, "GET", "https://"+g.address+path, status, text)(); err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
	g.enforceAll(t, askPolicy(name, policy.AuthorizationRule{To: []policy.RequestMatch{{Paths: []string{"/headers", "/v1/*"}}}}))
	a.questions()
	wants("a call that may pass", "/headers", 200, "X-User: ann")
	wants("a call that may not", "/v1/x", refusal, "first")
	wants("a call that no rule matches", "/other/x", 200, "")
	wants("a path that could be read in two ways", "//v1/x", 403, "")
	wants("a call that takes a while to decide", slowly, 200, "")
	prefix := map[string]string{"http": "/check"}[name]
	if got, want := strings.Join(a.questions(), ", "), fmt.Sprintf("GET %s/headers by %s, GET %s/v1/x by %s, GET %s%s by %s", prefix, anyCaller, prefix, anyCaller, prefix, slowly, anyCaller); got != want {
		t.Errorf("the authorizer was asked %s, want %s", got, want)
	}
	denial := policy.AuthorizationPolicy{Name: "deny", Spec: policy.AuthorizationPolicySpec{
		Target: policy.Target{Namespaces: []string{"shop"}, Ports: []string{"http"}}, Action: policy.ActionDeny, Rules: []policy.AuthorizationRule{{To: []policy.RequestMatch{{Paths: []string{"/v1/a"}}}}},
	}}
	g.enforceAll(t, askPolicy(name, everyCall), denial)
	a.questions()
	wants("a call that is denied", "/v1/a", 403, "")
	if asked := a.questions(); len(asked) > 0 {
		t.Errorf("the authorizer was asked about a call that is denied: %v", asked)
	}
	a.stop()
	wants("a call without an answer", "/", 503, "the service that decides about this call does not answer")
	for i := range g.in.Policies.Authorizers {
		g.in.Policies.Authorizers[i].Spec.FailOpen = true
	}
	g.enforceAll(t, askPolicy(name, everyCall))
	wants("a call that passes without an answer", "/", 200, "")
	g.enforceAll(t, askPolicy("nobody", everyCall))
	wants("a call that nobody can decide about", "/", 403, "")
}

// An authorizer whose nearest workload is gone is asked elsewhere.
func TestAnotherWorkloadOfTheAuthorizerIsAsked(t *testing.T) {
	for _, name := range []string{"http", "grpc"} {
		g, gone := startGuarded(t, "web"), startAuthorizer(t)
		gone.serve(g)
		g.in.Workloads = append(g.in.Workloads, startAuthorizer(t).workloads("eu-2")...)
		g.enforceAll(t, askPolicy(name, everyCall))
		gone.stop()
		for range 20 {
			if err := expect(g.callers[anyCaller].http, "GET", "https://"+g.address+"/", 200, "")(); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

// Callers cannot write the headers that an application takes for the authorizer's.
func TestHeadersOfAuthorizersAreNotForged(t *testing.T) {
	g := startGuarded(t, "web")
	startAuthorizer(t).serve(g)
	g.enforceAll(t, askPolicy("http", everyCall))
	a, err := callWith(g.callers[anyCaller].http, "https://"+g.address+"/headers?nobody", "X-User", "mallory")
	if err != nil || a.status != 200 || strings.Contains(a.body, "mallory") {
		t.Errorf("the application gets %+v, %v", a, err)
	}
	if got := g.respond(t, "GET /headers", "x_user: mallory"); !strings.Contains(got, "ann") || strings.Contains(got, "mallory") {
		t.Errorf("with an underscore, the application gets %s", got)
	}
}

func TestCookiesOfAuthorizersReachTheCaller(t *testing.T) {
	g := startGuarded(t, "web")
	startAuthorizer(t).serve(g)
	g.in.Policies.Authorizers[0].Spec.HTTP.AllowedResponseHeaders = []string{"X-User", "Set-Cookie"}
	g.enforceAll(t, askPolicy("http", everyCall))
	a, err := call(g.callers[anyCaller].http, "GET", "https://"+g.address+"/headers", "")
	if err != nil || !slices.Equal(a.header["Set-Cookie"], []string{"session=new", "csrf=1"}) || strings.Contains(a.body, "session") || !strings.Contains(a.body, "ann") {
		t.Errorf("%+v, %v", a, err)
	}
}

// A policy in dry-run mode has its authorizer asked, and counts what it would refuse.
func TestAuthorizersOnTrial(t *testing.T) {
	g, a := startGuarded(t, "web"), startAuthorizer(t)
	a.serve(g)
	tried := askPolicy("http", everyCall)
	tried.Spec.Mode = policy.ModeDryRun
	g.enforceAll(t, tried)
	a.questions()
	for path, text := range map[string]string{"/v1/x": "", "/headers": "X-Forwarded-Client-Cert"} {
		got, err := call(g.callers[anyCaller].http, "GET", "https://"+g.address+path, "")
		if err != nil || got.status != 200 || !strings.Contains(got.body, text) || strings.Contains(got.body, "X-User") {
			t.Errorf("%s: %+v, %v", path, got, err)
		}
	}
	if n := len(a.questions()); n != 2 {
		t.Errorf("the authorizer was asked %d times, want 2", n)
	}
	if n := statistics(t, g.envoy, `(?:filter_chain|http\.)\.ext_authz\.from_p_8080_payments_shop\.trial\.ask\.denied`); n != 1 {
		t.Errorf("%d calls are counted, want 1", n)
	}
}

// askingGoldens are a workload's Envoy and a gateway that ask authorizers, one of them on trial.
func askingGoldens() []golden {
	access := func(s *snapshot.Snapshot) snapshot.Access {
		sp := s.Services[slices.IndexFunc(s.Services, func(sp *snapshot.ServicePort) bool { return sp.Port.Protocol.IsHTTP() })]
		ask, tried := askedAbout(sp, policy.AskHTTP), askedAbout(sp, policy.AskGRPC)
		ask.Authorizer.Spec.HTTP = &policy.AuthorizerHTTP{Path: "/check", AllowedHeaders: []string{"cookie"}, AllowedResponseHeaders: []string{"x-user"}}
		tried.Policy, tried.Authorizer.Spec.FailOpen = "tried", true
		tried.Rules[0].Callers = []authz.Caller{{Domains: []string{"beta.acme"}}}
		return snapshot.Access{Guard: authz.Guard{Asks: []authz.Ask{ask}}, Trial: &authz.Guard{Asks: []authz.Ask{ask, tried}}}
	}
	own, pods := example(), plainExample()
	workload(own, "payments-1").Access = []snapshot.Access{access(own)}
	pods.Terminated[0].Access = access(pods)
	return []golden{{"asking", "payments-1", seal(own)}, {"asking-gateway", "gateway-1", seal(pods)}}
}

// Calls to authorizers are not asked about.
func TestAuthorizersAreNotAskedAboutThemselves(t *testing.T) {
	g := startGuarded(t, "web")
	startAuthorizer(t).serve(g)
	everywhere := askPolicy("grpc", everyCall)
	everywhere.Spec.Target = policy.Target{Namespaces: []string{policy.Any}}
	g.enforceAll(t, everywhere)
	eventually(t, "the authorizer's refusal", expect(g.callers[anyCaller].http, "GET", "https://"+g.address+"/v1/x", http.StatusPaymentRequired, "pay first"))
	for _, w := range g.in.Workloads[1:] {
		if guard := authz.GuardFor(g.in.Policies, g.in.Members, "beta", w.Service, w.Ports[0].Port, false); !guard.Open() {
			t.Errorf("calls to %s are asked about: %+v", w.Service, guard)
		}
	}
}

package kube

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/mcs-api/config/crd"
	mcsclient "sigs.k8s.io/mcs-api/pkg/client/clientset/versioned"
	"sigs.k8s.io/yaml"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/gatewayapi"
	"github.com/hanse-mesh/hanse/cluster-agent/source"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/kubeclient/kubetest"
	"github.com/hanse-mesh/hanse/internal/problems"
)

// routeAgent is the path of route objects through an agent, which reads and writes them as the user "agent".
type routeAgent struct {
	source  *Source
	writer  *gatewayapi.Writer
	writes  *problems.Source
	current atomic.Pointer[snapshot.Snapshot]
	next    http.RoundTripper
	patches atomic.Int32
	// initial are the rules after the first update.
	initial string
	first   source.Update
	stop    func()
}

func (a *routeAgent) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodPatch {
		a.patches.Add(1)
	}
	return a.next.RoundTrip(r)
}

func startRouteAgent(t *testing.T, s *kubetest.Server, ingress bool) *routeAgent {
	a, config := &routeAgent{}, rest.CopyConfig(s.Config)
	config.Impersonate.UserName = "agent"
	config.Wrap(func(next http.RoundTripper) http.RoundTripper { a.next = next; return a })
	objects := dynamic.NewForConfigOrDie(config)
	a.source = New(Config{Client: s.Client, MCS: mcsclient.NewForConfigOrDie(s.Config), Objects: objects, Ingress: ingress, Clock: clock.Real{}, Logger: slog.New(slog.DiscardHandler)})
	a.writer = &gatewayapi.Writer{Client: objects, State: a.source.GatewayAPI, Snapshot: a.current.Load, Clock: clock.Real{}}
	a.writer.Proxies = func(*snapshot.Snapshot) map[model.ServiceKey]gatewayapi.Proxies { return nil }
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	a.stop = func() { cancel(); running.Wait() }
	t.Cleanup(a.stop)
	updates, in := make(chan source.Update), snapshot.Inputs{Cluster: "eu"}
	take := func(u source.Update) {
		in.Routes, in.Capture = cmp.Or(u.Routes, in.Routes), *cmp.Or(u.Capture, &in.Capture)
		a.current.Store(snapshot.Build(in))
	}
	running.Go(func() { _ = a.source.Run(ctx, updates); close(updates) })
	a.writes = problems.Standalone(clock.Real{})
	running.Go(func() { _ = a.writer.Run(ctx, a.writes) })
	a.first = <-updates
	take(a.first)
	a.initial = a.rules()
	running.Go(func() {
		for u := range updates {
			take(u)
		}
	})
	return a
}

func (a *routeAgent) rules() (out string) {
	for _, sp := range a.current.Load().Services {
		for _, r := range sp.Rules {
			out += fmt.Sprintf("%s: %s\n", r.Match, r.Rule.TargetText())
		}
	}
	return out
}

func (a *routeAgent) problems() string {
	return fmt.Sprint(model.ProblemTexts(slices.Concat(a.source.Problems(), a.writes.Registry().List(), a.writer.Problems())))
}

// routeUser is an administrator who writes objects.
type routeUser struct {
	*kubetest.Server
	t *testing.T
}

const (
	shopRoutes = "/apis/gateway.networking.k8s.io/v1beta1/namespaces/shop/httproutes"
	cartRoute  = shopRoutes + "/cart"
)

func (u routeUser) send(r *rest.Request, path, body string) {
	u.t.Helper()
	if response, err := r.AbsPath(path).Body(fixture.Must(yaml.YAMLToJSON([]byte(body)))).DoRaw(u.t.Context()); err != nil {
		u.t.Fatalf("%v: %s", err, response)
	}
}

func (u routeUser) client() rest.Interface { return u.Client.Discovery().RESTClient() }

func (u routeUser) create(path, body string) {
	u.t.Helper()
	u.send(u.client().Post().SetHeader("Content-Type", "application/json"), path, body)
}

func (u routeUser) patch(path, body string) {
	u.t.Helper()
	u.send(u.client().Patch(types.MergePatchType), path, body)
}

func (u routeUser) permit(verb string) {
	const rbac = "/apis/rbac.authorization.k8s.io/v1/"
	u.create(rbac+"clusterroles", "{metadata: {name: "+verb+"}, rules: [{apiGroups: [gateway.networking.k8s.io, networking.k8s.io], resources: ['*'], verbs: ["+verb+"]}]}")
	u.create(rbac+"clusterrolebindings", "{metadata: {name: "+verb+"}, roleRef: {kind: ClusterRole, name: "+verb+"}, subjects: [{kind: User, name: agent}]}")
}

func (u routeUser) status() string {
	_, status, _ := strings.Cut(string(fixture.Must(u.client().Get().AbsPath(cartRoute).DoRaw(u.t.Context()))), `"status":{`)
	return status
}

// expect waits until a text has all the words, and none of those that begin with !.
func (u routeUser) expect(text func() string, words ...string) {
	u.t.Helper()
	u.Await(fmt.Sprint(words), func() error {
		got := text()
		for _, word := range words {
			if word, absent := strings.CutPrefix(word, "!"); strings.Contains(got, word) == absent {
				return fmt.Errorf("got %s", got)
			}
		}
		return nil
	})
}

// routeEdits are successive rules of one route, with the outcome of each. They have the shapes that the tools write.
var routeEdits = [][2]string{
	// Argo Rollouts sets weights, and adds and removes a named rule for a header.
	{"{backendRefs: [{name: stable, port: 80, weight: 70}, {name: canary, port: 80, weight: 30}]}", "/*: 70 % stable.shop:80, 30 % canary.shop:80"},
	{"{backendRefs: [{name: stable, port: 80}]}, {name: testers, matches: [{headers: [{type: RegularExpression, name: X-Team, value: 'qa.*'}]}], backendRefs: [{name: canary, port: 80}]}",
		"X-Team=~qa.*: 100 % canary.shop:80\n/*: 100 % stable"},
	// Flagger mirrors, and keeps sessions with a cookie.
	{`{timeouts: {request: 5s}, filters: [{type: RequestMirror, requestMirror: {backendRef: {name: canary, port: 80}}}],
	backendRefs: [{name: stable, port: 80, weight: 100}, {name: canary, port: 80, weight: 0}]}`, "100 % stable.shop:80, 0 % canary"},
	{`{matches: [{headers: [{type: RegularExpression, name: Cookie, value: '.*flagger-cookie.*KqTzuWbNea.*'}]}], backendRefs: [{name: stable, port: 80, weight: 0}, {name: canary, port: 80, weight: 100}]},
	{backendRefs: [{name: stable, port: 80, weight: 90}, {name: canary, port: 80, weight: 10,
	filters: [{type: ResponseHeaderModifier, responseHeaderModifier: {add: [{name: Set-Cookie, value: 'flagger-cookie=KqTzuWbNea; Max-Age=600'}]}}]}]}`, "100 % canary.shop:80\n/*: 90 % stable"},
	// The API server adds defaults to these fields.
	{`{filters: [{type: CORS, cors: {allowOrigins: ['https://shop.test']}}], sessionPersistence: {cookie: {}},
	retry: {attempts: 2}, backendRefs: [{name: stable, port: 80}, {name: canary, port: 80}]}`, "50 % canary"},
}

func TestRoutesAtARealAPIServer(t *testing.T) {
	u := routeUser{kubetest.Start(t), t}
	u.Define(crd.ServiceExportCRD, "v1beta1")
	for _, name := range []string{"shop", "bank"} {
		u.create("/api/v1/namespaces", "metadata: {name: "+name+"}")
	}
	for name, namespace := range map[string]string{"cart": "shop", "stable": "shop", "canary": "shop", "vault": "bank"} {
		s := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: "http", Port: 80}}}}
		fixture.Must(u.Client.CoreV1().Services(namespace).Create(t.Context(), s, metav1.CreateOptions{}))
	}
	a := startRouteAgent(t, u.Server, false)
	if got := a.problems(); got != "[]" {
		t.Errorf("without definitions, missing rights are reported: %s", got)
	}

	// Definitions that serve only an older version arrive, and then the rights.
	u.Define(kubetest.GatewayAPI(t, "experimental", "httproutes"), "v1beta1")
	u.Define(kubetest.GatewayAPI(t, "standard", "referencegrants"), "v1beta1")
	u.create(shopRoutes, `{apiVersion: gateway.networking.k8s.io/v1beta1, kind: HTTPRoute, metadata: {name: cart}, spec: {hostnames: [shop.test],
	parentRefs: [{name: public}, {group: "", kind: Service, name: cart}], rules: [{backendRefs: [{name: vault, namespace: bank, port: 80}]}]}}`)
	u.patch(cartRoute+"/status", `status: {parents: [{controllerName: other.test/ingress, parentRef: {name: public},
	conditions: [{type: Accepted, status: Unknown, reason: Pending, message: "", lastTransitionTime: "2026-01-01T00:00:00Z"}]}]}`)
	u.expect(a.problems, "may not list and watch httproutes", "!tcproutes")
	u.permit("list")
	u.permit("watch")
	u.expect(a.problems, "status of HTTPRoute", "!may not list")
	u.permit("patch")
	u.expect(u.status, "hanse.dev/mesh", "RefNotPermitted", "other.test/ingress")
	u.create("/apis/gateway.networking.k8s.io/v1beta1/namespaces/bank/referencegrants", `{apiVersion: gateway.networking.k8s.io/v1beta1, kind: ReferenceGrant, metadata: {name: shop},
	spec: {from: [{group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: shop}], to: [{group: "", kind: Service}]}}`)
	u.expect(u.status, `!"False"`)
	u.expect(a.problems, "[]")

	for i, edit := range routeEdits {
		u.patch(cartRoute, "spec: {rules: ["+edit[0]+"]}")
		u.expect(u.status, fmt.Sprintf(`"observedGeneration":%d`, i+2), `!"False"`, "!PartiallyInvalid", "other.test/ingress")
		u.expect(a.rules, edit[1])
	}

	a.stop()
	restarted := startRouteAgent(t, u.Server, false)
	if restarted.initial != a.rules() {
		t.Errorf("a restarted agent begins with the rules %q, want %q", restarted.initial, a.rules())
	}
	u.create(shopRoutes, `{apiVersion: gateway.networking.k8s.io/v1beta1, kind: HTTPRoute, metadata: {name: later}, spec: {parentRefs: [{group: "", kind: Service, name: stable}]}}`)
	u.expect(func() string {
		return string(fixture.Must(u.client().Get().AbsPath(shopRoutes, "later").DoRaw(t.Context())))
	}, "hanse.dev/mesh")
	if n := restarted.patches.Load(); n != 1 {
		t.Errorf("%d writes for one new route and an unchanged one", n)
	}
	u.patch(cartRoute, "spec: {parentRefs: [{name: public}]}")
	u.expect(u.status, "other.test/ingress", "!hanse.dev/mesh")
	u.send(u.client().Delete(), "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/httproutes.gateway.networking.k8s.io", "{}")
	u.expect(restarted.rules, "!/*")
}

//go:build e2e

package ingress

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
)

// page tries what a web application does through an ingress, and posts the results. The gRPC-Web request is an empty message for the health service.
const page = `<!doctype html><script type="module">
const once = (source, ready) => new Promise((resolve, reject) => { source.onopen = ready; source.onmessage = e => resolve(e.data); source.onerror = reject; });
const post = async (path, body, headers) => (await fetch(path, {method: "POST", body, headers})).text();
const steps = {
  user: async () => (await fetch("/app/user", {headers: {"x-user": "forged"}})).text(),
  websocket: () => { const s = new WebSocket("wss://" + location.host + "/streams/echo"); return once(s, () => s.send("hello")); },
  events: () => once(new EventSource("/app/events")),
  upload: async () => (await post("/streams/size", new Uint8Array(20 << 20))).trim(),
  grpc: async () => /grpc-status: ?0/.test(await post("/grpc.health.v1.Health/Check", new Uint8Array(5), {"content-type": "application/grpc-web+proto"})),
  protocol: () => performance.getEntriesByType("navigation")[0].nextHopProtocol,
};
const results = [];
for (const [name, step] of Object.entries(steps)) results.push(name + "=" + await Promise.resolve().then(step).catch(String));
await post("/app/results", results.join(" "));
</script>`

const loginDocuments = `
{kind: HTTPRoute, name: app, spec: {` + parent + `, rules: [{matches: [{path: {value: /app}}, {path: {value: /login}}], backendRefs: [{name: app, port: 80}]}]}}
---
{kind: ExternalAuthorizer, name: login, spec: {service: {namespace: shop, name: app, port: http}, protocol: HTTP, timeout: 10s,
  http: {path: /check, allowedHeaders: [cookie], allowedResponseHeaders: [x-user]}}}
---
{kind: AuthorizationPolicy, name: login, spec: {target: {namespaces: [shop], gateways: [public]}, action: Custom, authorizer: login, rules: [{to: [{notPaths: [/login]}]}]}}`

// TestBrowser lets the Chromium that CHROMIUM names log in at an ingress over HTTPS, and use the application behind it.
func TestBrowser(t *testing.T) {
	chromium := os.Getenv("CHROMIUM")
	if chromium == "" {
		t.Skip("needs a browser: run make e2e SUITE=browser")
	}
	s, results := raise(t), make(chan string, 1)
	app := httptest.NewServer(loginApp(results))
	defer app.Close()
	defer app.CloseClientConnections()
	token, err := s.WorkloadToken(t.Context(), "eu", "--namespace", "shop", "--service", "app")
	must(t, err)
	must(t, s.StartProxy("app", s.Ports.Address(), token, "--service", "app", "--locality", "eu/eu-a", "--inbound-port", portOf(s.Ports.Address()),
		"--port", "name=http,number=80,protocol=http,target="+app.Listener.Addr().String()))
	must(t, s.Apply(t.Context(), loginDocuments))
	suite.Until(t, func() error {
		port, _ := strconv.Atoi(portOf(s.plain))
		got := istioRequest{port: port, method: http.MethodGet, host: "shop.example", path: "/app/"}.send()
		return suite.Expect(got == "302", "a visitor without a session gets %s", got)
	})
	path, err := exec.LookPath(chromium)
	must(t, err, s.Start("chromium", path, "--headless", "--no-sandbox", "--disable-gpu", "--disable-background-networking", "--no-proxy-server", "--ignore-certificate-errors",
		"--user-data-dir="+s.Data("chromium"), "--remote-debugging-port=0", "--host-resolver-rules=MAP shop.example 127.0.0.1, MAP * ~NOTFOUND", "https://shop.example:"+portOf(s.secure)+"/app/"))
	defer s.Processes.Kill("chromium")
	select {
	case got := <-results:
		if want := "user=ada websocket=hello events=first upload=20971520 false grpc=true protocol=h2"; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	case <-time.After(2 * time.Minute):
		t.Fatal("the page has not reported")
	}
}

// loginApp is an application with its login proxy.
func loginApp(results chan<- string) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("/check/", func(w http.ResponseWriter, r *http.Request) {
		if session, err := r.Cookie("session"); err == nil {
			w.Header().Set("X-User", session.Value)
		} else {
			http.Redirect(w, r, "/login", http.StatusFound)
		}
	})
	mux.HandleFunc("/login", func(w http.ResponseWriter, r *http.Request) {
		http.SetCookie(w, &http.Cookie{Name: "session", Value: "ada", Path: "/", Secure: true})
		// As applications do, it builds its own URL from the forwarding headers.
		http.Redirect(w, r, r.Header.Get("X-Forwarded-Proto")+"://"+r.Header.Get("X-Forwarded-Host")+"/app/", http.StatusFound)
	})
	mux.HandleFunc("/app/", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, page) })
	mux.HandleFunc("/app/user", func(w http.ResponseWriter, r *http.Request) { _, _ = fmt.Fprint(w, r.Header.Get("X-User")) })
	mux.HandleFunc("/app/events", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		_, _ = io.WriteString(w, "data: first\n\n")
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	})
	mux.HandleFunc("/app/results", func(_ http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		results <- string(text)
	})
	return mux
}

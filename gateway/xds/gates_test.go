package xds

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/envoytest"
	"github.com/hanse-mesh/hanse/gateway/reflex"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// gated is a client with a workload in its own zone, and one in the next.
type gated struct {
	steering
	home, next *gatedWorkload
}

// gatedWorkload responds with its status, or holds requests while that is 0.
type gatedWorkload struct {
	*envoytest.Envoy
	status, received atomic.Int32
}

func (w *gatedWorkload) serve(t *testing.T, name string) string {
	w.status.Store(http.StatusOK)
	s := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		w.received.Add(1)
		_, _ = io.Copy(io.Discard, r.Body)
		for header := range r.Header {
			if strings.HasPrefix(header, "X-Hanse-") {
				t.Errorf("the application has received %s", header)
			}
		}
		status := int(w.status.Load())
		switch {
		case status == 0:
			<-r.Context().Done()
			return
		case r.URL.Path == "/breaks/"+name:
			panic(http.ErrAbortHandler)
		}
		out.WriteHeader(status)
		_, _ = fmt.Fprint(out, name)
	}))
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// startGated applies changes before it starts each Envoy.
func startGated(t *testing.T, o envoytest.Options, changes ...func(*gated, *envoytest.Options)) *gated {
	needEnvoy(t)
	alpha := newAuthority(t, "alpha.acme")
	g := &gated{home: &gatedWorkload{}, next: &gatedWorkload{}}
	g.client = &http.Client{Transport: &http.Transport{}}
	t.Cleanup(g.client.CloseIdleConnections)
	g.tally = &tally{}
	g.calls = loopback(freePort(t))
	g.in = snapshot.Inputs{
		Federation: "acme", Cluster: "alpha", TrustDomain: "alpha.acme", Bundles: []model.Bundle{alpha.bundle()},
		Members: map[model.ClusterName]model.Cluster{"alpha": {Name: "alpha", TrustDomain: "alpha.acme"}},
	}
	server := func(w *gatedWorkload, id, zone string) model.Workload {
		return model.Workload{
			ID: id, Service: payments, Namespace: "shop", ServiceAccount: "payments", Address: "127.0.0.1",
			InboundPort: freePort(t), Locality: model.Locality{Region: here.Region, Zone: zone},
			Health: model.WorkloadHealth{Ready: true},
			Ports:  []model.WorkloadPort{{Port: httpPort(8080), Target: w.serve(t, id)}},
		}
	}
	g.in.Workloads = []model.Workload{server(g.home, "home", here.Zone), server(g.next, "next", "other"), {
		ID: "web", Namespace: "shop", ServiceAccount: "web", Locality: here, Address: "127.0.0.1",
		Upstreams: []model.Upstream{{Service: payments, Port: "http", Bind: g.calls}},
	}}
	for i, envoy := range []**envoytest.Envoy{&g.home.Envoy, &g.next.Envoy, &g.caller} {
		w := &g.in.Workloads[i]
		own := o
		own.Name = w.ID
		for _, change := range changes {
			change(g, &own)
		}
		set := generate(t, snapshot.Build(g.in), w.ID)
		secret := NewDefaultSecret(alpha.issue(t, w.SPIFFEID("alpha.acme")))
		set[resource.SecretType] = append(set[resource.SecretType], secret)
		*envoy = envoytest.Start(t, own, set)
	}
	eventually(t, "a first request", g.expects("GET", "/", 200, "home"))
	return g
}

func (g *gated) expects(method, path string, status int, body string) func() error {
	return expect(g.client, method, "http://"+g.calls+path, status, body)
}

// delivers is a check of a request's response, and of its deliveries to both applications.
func (g *gated) delivers(method, path string, status int, body string, times int32) func() error {
	return func() error {
		before := g.home.received.Load() + g.next.received.Load()
		if err := g.expects(method, path, status, body)(); err != nil {
			return err
		}
		n := g.home.received.Load() + g.next.received.Load() - before
		return suite.Expect(n == times, "%d deliveries", n)
	}
}

// set puts settings in force in a gate's place.
func (w *gatedWorkload) set(t *testing.T, s reflex.Settings) {
	t.Helper()
	if err := w.Admin.SetRuntimes(t.Context(), s.Runtime(reflex.Name(appName(8080), inboundRoutes(8080)))); err != nil {
		t.Fatal(err)
	}
}

func switchedOn(limit int, switches ...reflex.Switch) reflex.Settings {
	s := reflex.Open
	s.Percent[reflex.Quiet] = 0
	s.Limit = limit
	s.GuestLimit = limit
	for _, on := range switches {
		s.Percent[on] = 100
	}
	return s
}

func TestEnvoyAppliesAGatesSettings(t *testing.T) {
	g := startGated(t, envoytest.Options{ManualGates: true})
	failing := switchedOn(reflex.Unlimited, reflex.Failing, reflex.NoOptional)
	down := switchedOn(reflex.Unlimited, reflex.Down, reflex.NoOptional, reflex.NoMoved)
	probing := switchedOn(reflex.Unlimited, reflex.Probing)
	full, open := switchedOn(0), reflex.Open
	// Each row differs from the one before in its result, so that it cannot pass with the old settings.
	for _, c := range []struct {
		name       string
		home, next reflex.Settings
		status     int32
		check      func() error
	}{
		{"a failing zone is left", failing, open, 200, g.delivers("POST", "/", 200, "next", 1)},
		{"but not for another", failing, failing, 200, g.delivers("POST", "/", 200, "home", 1)},
		{"the least bad serves", down, failing, 200, g.delivers("POST", "/", 200, "next", 1)},
		{"a guest without room returns", failing, full, 200, g.delivers("POST", "/", 200, "home", 1)},
		{"excess moves", full, open, 200, g.delivers("POST", "/", 200, "next", 1)},
		{"and else returns", full, full, 200, g.delivers("POST", "/", 200, "home", 1)},
		{"or is shed", switchedOn(0, reflex.Shedding), full, 200, g.delivers("POST", "/", 503, "overloaded", 0)},
		{"excess is optional", full, failing, 200, g.delivers("POST", "/", 200, "home", 1)},
		{"a failed probe is retried", probing, open, 500, g.delivers("GET", "/", 200, "next", 2)},
		{"a POST is no probe", probing, open, 500, g.delivers("POST", "/", 500, "home", 1)},
		{"a hanging probe is retried", probing, open, 0, g.delivers("GET", "/", 200, "next", 2)},
		{"a good probe is served", probing, open, 200, g.delivers("GET", "/", 200, "home", 1)},
		{"a probe is a delivery", probing, open, 500, g.delivers("GET", "/breaks/next", 503, "", 2)},
		{"a refusal is none", failing, open, 200, g.delivers("GET", "/breaks/next", 200, "home", 2)},
	} {
		g.home.set(t, c.home)
		g.next.set(t, c.next)
		g.home.status.Store(c.status)
		eventually(t, c.name, c.check)
	}
	if g.stat(t, "outcome.total.of.moved") == 0 {
		t.Error("the client counts no moved request")
	}

	g.home.set(t, switchedOn(0, reflex.Down, reflex.Shedding))
	for _, spec := range []string{"retry: {attempts: 0}", "retry: {attempts: 2}", "retry: {budget: {percent: 20}}"} {
		g.enforce(t, "")
		eventually(t, "a refusal", g.expects("POST", "/", 200, "next"))
		g.enforce(t, spec)
		eventually(t, "no refusal with "+spec, g.expects("POST", "/", 200, "home"))
	}
	g.enforce(t, "")
	eventually(t, "a refusal", g.expects("POST", "/", 200, "next"))
	g.home.status.Store(http.StatusAccepted)
	got, err := g.upload(t.Context(), reflex.LargeBody+1, true)
	if got.status != http.StatusAccepted {
		t.Errorf("a large body: %+v, %v", got, err)
	}
	g.home.status.Store(http.StatusOK)
	off := policy.FailoverPolicySpec{Failover: []policy.RegionOrder{{From: policy.Any, Shift: new(false)}}}
	g.in.Failover = []policy.FailoverPolicy{{Spec: off}}
	g.enforce(t, "")
	eventually(t, "no refusal with shift: false", g.expects("POST", "/", 200, "home"))
}

func TestWhoIsAGuestInAnotherCluster(t *testing.T) {
	g := startGated(t, envoytest.Options{ManualGates: true}, func(_ *gated, o *envoytest.Options) {
		// To their gates, the workloads and the client are in three clusters.
		o.Facts.Cluster = model.ClusterName(o.Name)
	})
	closed := switchedOn(reflex.Unlimited, reflex.NoForeign)
	g.home.set(t, switchedOn(reflex.Unlimited, reflex.Down))
	eventually(t, "a guest", g.delivers("POST", "/", 200, "next", 1))
	g.next.set(t, closed)
	eventually(t, "a declined guest to return", g.delivers("POST", "/", 200, "home", 1))

	// These shifts change no weight, because the client knows neither cluster.
	shiftFrom := func(cluster model.ClusterName) {
		flow := route.Flow{Service: payments, Port: 8080, From: here}
		g.in.Shifts = map[route.Flow]route.Shifted{flow: {Shift: route.Shift{
			{Place: route.Place{Cluster: cluster}, Gives: 0.5}, {Place: route.Place{Cluster: "far"}, Gets: 1},
		}}}
		g.enforce(t, "")
	}
	closed.GuestLimit = 0
	g.home.set(t, closed)
	g.next.set(t, closed)
	shiftFrom("next")
	eventually(t, "a declined request to reach the shift's source", g.delivers("POST", "/", 200, "next", 1))
	shiftFrom("home")
	eventually(t, "the source to serve its share", g.delivers("POST", "/", 200, "home", 1))
}

func TestRefusalsDoNotLiftRetryThrottling(t *testing.T) {
	g := startGated(t, envoytest.Options{ManualGates: true})
	g.enforce(t, "retry: {when: ServerError}")
	g.home.set(t, switchedOn(reflex.Unlimited, reflex.Failing, reflex.NoOptional))
	g.next.status.Store(500)
	eventually(t, "a refusal", g.expects("POST", "/", 500, "next"))
	g.home.status.Store(500)
	eventually(t, "the end of the retries", g.delivers("GET", "/", 500, "next", 1))
}

func TestRefusalsKeepRateLimits(t *testing.T) {
	const text = `{kind: RateLimit, name: few,
  spec: {target: {namespaces: [shop]}, limits: [{per: Workload, requests: 20, every: 1h}]}}`
	limit := *fixture.Must(policy.ParseDocuments("f", []byte(text)))[0].Policy.(*policy.RateLimit)
	for limited, status := range map[string]int{"home": 429, "next": 202} {
		t.Run(limited, func(t *testing.T) {
			g := startGated(t, envoytest.Options{ManualGates: true}, func(g *gated, o *envoytest.Options) {
				// To their gates, the workloads are in different clusters.
				o.Facts.Cluster = model.ClusterName(o.Name)
				g.in.Policies = &policy.Enforced{}
				if o.Name == limited {
					g.in.Policies.RateLimits = []policy.RateLimit{limit}
				}
			})
			g.home.status.Store(202)
			g.home.set(t, switchedOn(reflex.Unlimited, reflex.Failing))
			eventually(t, "a refusal", g.expects("POST", "/", 200, "next"))
			eventually(t, "the limit", g.expects("POST", "/", status, ""))
		})
	}
}

func TestAGateSurvivesTheLossOfItsPipe(t *testing.T) {
	g := startGated(t, envoytest.Options{})
	suite.Must(t, os.Remove(g.home.Reports()))
	// This is what an Envoy leaves if it starts without the pipe.
	suite.Must(t, g.home.Admin.ReopenLogs(t.Context()))
	eventually(t, "a regular file", func() error {
		_ = g.expects("POST", "/", 200, "home")()
		_, err := os.Stat(g.home.Reports())
		return err
	})
	g.home.Gates.Reset()
	g.home.status.Store(500)
	eventually(t, "a request to leave", g.delivers("POST", "/", 200, "next", 1))
}

func TestAGateFollowsItsApplication(t *testing.T) {
	g := startGated(t, envoytest.Options{})
	runtime := func(want string) func() error {
		return func() error {
			values, err := g.home.Admin.Runtimes(t.Context())
			got := values[reflex.Quiet.Key(reflex.Name(appName(8080), inboundRoutes(8080)))]
			return suite.Expect(err == nil && got == want, "%v, %v", values, err)
		}
	}
	g.home.status.Store(500)
	eventually(t, "a request to leave", g.delivers("POST", "/", 200, "next", 1))
	g.home.status.Store(200)
	eventually(t, "the gate to open", func() error {
		_ = g.expects("POST", "/", 200, "")()
		return runtime("")()
	})

	// These clients have no timeout.
	g.home.status.Store(0)
	var waiting sync.WaitGroup
	t.Cleanup(waiting.Wait)
	eventually(t, "the hang to close the gate", func() error {
		waiting.Go(func() {
			r := fixture.Must(http.NewRequestWithContext(t.Context(), "POST", "http://"+g.calls, nil))
			if a, err := g.client.Do(r); err == nil {
				_ = a.Body.Close()
			}
		})
		return runtime("0")()
	})
}

func TestAClientWithoutSpareCPUPinsItsRequests(t *testing.T) {
	g := startGated(t, envoytest.Options{}, func(_ *gated, o *envoytest.Options) { o.ManualGates = o.Name != "web" })
	g.home.set(t, switchedOn(reflex.Unlimited, reflex.Down))
	eventually(t, "a refusal", g.delivers("POST", "/", 200, "next", 1))
	g.caller.Saturated.Store(true)
	eventually(t, "a pinned request", g.delivers("POST", "/", 200, "home", 1))
	g.caller.Saturated.Store(false)
	eventually(t, "the end of the pins", func() error {
		values, err := g.caller.Admin.Runtimes(t.Context())
		return suite.Expect(err == nil && values[reflex.PinnedKey] == "0", "%v, %v", values, err)
	})
	suite.Must(t, g.delivers("POST", "/", 200, "next", 1)())
}

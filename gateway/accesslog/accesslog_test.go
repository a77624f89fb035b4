package accesslog

import (
	"encoding/json"
	"fmt"
	"maps"
	"runtime"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"
)

const (
	web  = "spiffe://eu.example.org/ns/shop/sa/web"
	cart = "spiffe://us.example.org/ns/shop/sa/cart"
	port = "p.80.cart.shop.svc.clusterset.local"
)

var began = time.Date(2026, 1, 2, 3, 4, 5, 6e6, time.UTC)

// said is what the caller's Envoy says of a call that went well, with changes.
func said(changes Said) Said {
	out := Said{
		kind: "DownstreamEnd", requestID: "00000001-0000", address: "127.0.0.1:4000", server: cart, called: port, cluster: port, host: "10.0.0.8:7721", attempts: "1",
		method: "GET", path: "/", status: "200", duration: "3", received: "0", sent: "5", flags: "-", details: "via_upstream", sni: "-",
	}
	maps.Copy(out, changes)
	return out
}

func reader() *Reader {
	return &Reader{Own: web, Settings: map[string]Setting{port: {Percent: 50, Slow: time.Second}}}
}

func TestReasonsArePlain(t *testing.T) {
	for want, s := range map[string]Said{
		"": {},
		"denied: no AuthorizationPolicy allows this request":                        {status: "403", details: "rbac_access_denied_matched_policy[no-policy-allows]"},
		"denied: AuthorizationPolicy till denies this request":                      {status: "403", details: "rbac_access_denied_matched_policy[policy/till]"},
		"rejected with status 403":                                                  {status: "403"},
		"responded with status 500":                                                 {status: "500"},
		"responded with gRPC status UNAVAILABLE":                                    {grpc: "14"},
		"connection failed: the server's certificate is not valid for this service": {status: "503", details: "upstream_reset_before_response_started{connection_failure|TLS}", broken: "TLS_error:|268435581:SSL_routines:OPENSSL_internal:CERTIFICATE_VERIFY_FAILED:TLS_error_end", flags: "UF"},
		"no healthy upstream: no workload or gateway is available":                  {status: "503", details: "no_healthy_upstream", flags: "UH"},
		"rejected: a TrafficPolicy's circuit breaker limit was reached":             {status: "503", details: "upstream_reset_before_response_started{overflow}", flags: "UO"},
		"the client disconnected before the response was complete":                  {status: "0", details: "downstream_remote_disconnect", flags: "DC"},
		"request timed out (timeouts.request)":                                      {status: "504", details: "response_timeout", flags: "UT"},
		"the workload is not ready":                                                 {status: "503", details: "direct_response"},
		"fault injected by a TrafficPolicy or HTTPRoute":                            {status: "503", details: "fault_filter_abort", flags: "FI"},
	} {
		e, ok := reader().Read(said(s), began)
		if want == "" {
			if ok && e.Reason != "" {
				t.Errorf("a call that went well failed for a reason: %s", e.Reason)
			}
			continue
		}
		if !ok || e.Reason != want {
			t.Errorf("%v: got %+v, want %q", s, e, want)
		}
	}
}

func TestALineHasNoSecrets(t *testing.T) {
	for _, o := range Operators {
		if strings.Contains(o.Format, "REQ(") && !strings.Contains("%REQ(X-REQUEST-ID)%%REQ(X-ENVOY-ATTEMPT-COUNT)%%REQ(:METHOD)%", o.Format) ||
			strings.Contains(o.Format, "RESP(") || strings.Contains(o.Format, "PATH(") && o.Format != "%PATH(NQ)%" {
			t.Errorf("%s: %s may hold what is a secret of the application", o.Name, o.Format)
		}
	}
}

func TestServicesWithoutASettingAreNotLogged(t *testing.T) {
	r := reader()
	r.Settings = nil
	if e, ok := r.Read(said(Said{status: "500"}), began); ok {
		t.Errorf("logged: %+v", e)
	}
	if r.failed != nil {
		t.Error("its attempts are held")
	}
}

func TestARouteLeadsElsewhere(t *testing.T) {
	e, ok := reader().Read(said(Said{cluster: "p.80.cart-next.shop.svc.clusterset.local|eu,us"}), began)
	if !ok || e.Service != "shop/cart" || e.Backend != "shop/cart-next" {
		t.Errorf("got %+v", e)
	}
}

// Of ordinary calls those are written that Envoy picks, too: by the first eight digits of their number.
func TestOrdinaryCallsAreSampled(t *testing.T) {
	for id, want := range map[string]bool{"00000031-": true, "00000032-": false, "00000064-": true, "mine": true, "not-a-number": true} {
		if _, ok := reader().Read(said(Said{requestID: id}), began); ok != want {
			t.Errorf("%s: logged %t", id, ok)
		}
		for _, odd := range []Said{{duration: "1000"}, {attempts: "2"}, {status: "502"}} {
			odd[requestID] = id
			if _, ok := reader().Read(said(odd), began); !ok {
				t.Errorf("%v is not logged", odd)
			}
		}
	}
}

// Whatever Envoy says, a line is JSON, names no attempt of another call, and few attempts are held.
func TestAttemptsBelongToTheirCall(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		r, at := reader(), began
		held := map[string]int{}
		for range rapid.IntRange(1, 50).Draw(t, "steps") {
			id := fmt.Sprint("call-", rapid.IntRange(0, 5).Draw(t, "id"))
			if rapid.Bool().Draw(t, "fails") {
				r.Read(said(Said{kind: "UpstreamEnd", requestID: id, host: id, status: "0", flags: "UF", details: "-"}), at)
				held[id]++
				continue
			}
			e, ok := r.Read(said(Said{requestID: id, attempts: fmt.Sprint(held[id] + 1), host: "last", path: rapid.String().Draw(t, "path")}), at)
			if !ok || len(e.Tried) != held[id]+1 || e.Tried[held[id]].Host != "last" {
				t.Fatalf("%s was tried %d times before: %+v", id, held[id], e)
			}
			for _, tried := range e.Tried[:held[id]] {
				if tried.Host != id {
					t.Fatalf("an attempt of %s is told of %s", tried.Host, id)
				}
			}
			if !json.Valid(e.Line()) || strings.Count(string(e.Line()), "\n") != 1 {
				t.Fatalf("no line of JSON: %q", e.Line())
			}
			delete(held, id)
		}
	})
	r := reader()
	for i := range 5 * mostRemembered {
		r.Read(said(Said{kind: "UpstreamEnd", requestID: fmt.Sprint(i), flags: "UF"}), began)
	}
	if n := len(r.failed) + len(r.older); n > 2*mostRemembered {
		t.Errorf("attempts of %d calls are held", n)
	}
}

// BenchmarkLine is what a line costs the proxy, but for the way there and to the disk.
func BenchmarkLine(b *testing.B) {
	var all []string
	call := said(nil)
	for _, o := range Operators {
		all = append(all, call[o.Name])
	}
	text, r := strings.Join(all, Separator), reader()
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	before := processorTime()
	for b.Loop() {
		if e, ok := r.Read(Parse(text), began); !ok || len(e.Line()) == 0 {
			b.Fatal("no line")
		}
	}
	b.ReportMetric(float64(processorTime()-before)/float64(b.N), "processor-ns/op")
}

// processorTime returns for how long this thread has run, whatever else the machine does.
func processorTime() int64 {
	var u unix.Rusage
	_ = unix.Getrusage(unix.RUSAGE_THREAD, &u)
	return u.Utime.Nano() + u.Stime.Nano()
}

// Callers choose paths, methods and request numbers, and thousands of lines may wait for a disk.
func TestLongTextsAreCut(t *testing.T) {
	values := make([]string, len(Operators))
	for i, o := range Operators {
		if o.Name == path || o.Name == requestID {
			values[i] = "a" + strings.Repeat("é", 30_000)
		}
	}
	s := Parse(strings.Join(values, Separator))
	for _, name := range []string{path, requestID} {
		if want := "a" + strings.Repeat("é", 511) + "…"; s[name] != want {
			t.Errorf("of %s, %d bytes stay: %.20q", name, len(s[name]), s[name])
		}
	}
}

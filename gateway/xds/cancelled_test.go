package xds

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/meter"
)

// Of calls whose callers leave, those count as cancelled that no answer had begun for, and each call counts once.
func TestCancelledCallsAreCounted(t *testing.T) {
	var m meter.Meter
	f := startFederation(t)
	eventually(t, "a call", expect(http.DefaultClient, "GET", f.url(), 200, ""))
	var overHTTP2 http.Protocols
	overHTTP2.SetUnencryptedHTTP2(true)
	older, newer := &http.Client{Transport: &http.Transport{}}, &http.Client{Transport: &http.Transport{Protocols: &overHTTP2}}
	defer older.CloseIdleConnections()
	defer newer.CloseIdleConnections()
	// Calls while the Envoys were starting may have failed. What no cluster accounts for is told by the second reading.
	for range 2 {
		if _, err := readMeter(f.envoys["web"], &m); err != nil {
			t.Fatal(err)
		}
	}
	answered, cancelled := model.Calls{Requests: 1}, model.Calls{Cancelled: 1}
	for _, c := range []struct {
		what string
		call func()
		want model.Calls
	}{
		{"HTTP/1 without an answer", func() { leave(t, older, f.url()+"hang", "", f.apps[0].hung.Load) }, cancelled},
		{"HTTP/2 without an answer", func() { leave(t, newer, f.url()+"hang", "", f.apps[0].hung.Load) }, cancelled},
		{"gRPC without an answer", func() { leave(t, newer, f.url()+"hang", "application/grpc", f.apps[0].hung.Load) }, cancelled},
		{"by Host", func() { leave(t, older, "http://"+loopback(f.open)+"/hang", "", f.apps[0].hung.Load) }, cancelled},
		{"a stream over HTTP/1", func() { leave(t, older, f.url()+"stream", "", f.apps[0].hung.Load) }, answered},
		{"a stream over HTTP/2", func() { leave(t, newer, f.url()+"stream", "", f.apps[0].hung.Load) }, answered},
		{"a stream of gRPC", func() { leave(t, newer, f.url()+"stream", "application/grpc", f.apps[0].hung.Load) }, answered},
		{"a websocket", func() {
			say(t, loopback(f.http), "GET / HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
		}, answered},
		{"an answer that was announced", func() {
			say(t, loopback(f.http), "POST / HTTP/1.1\r\nHost: x\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n", "x")
		}, answered},
		{"a workload that fails every attempt", func() { _, _ = call(older, "GET", f.url()+"crash", "") }, model.Calls{Requests: 1, ServerErrors: 1, Unavailable: 1}},
	} {
		for range 3 {
			c.call()
		}
		var got model.Calls
		eventually(t, c.what, func() error {
			d, err := readMeter(f.envoys["web"], &m)
			for _, p := range d.Calls {
				if p.Service != "shop/payments" || p.ServingCluster != "beta" {
					t.Errorf("%s: counted for %+v", c.what, p.CallPair)
				}
				got = got.Plus(p.Calls)
			}
			if c.want.Failed() == 0 && len(d.Outcomes) > 0 {
				t.Errorf("%s: counted as %+v", c.what, d.Outcomes)
			}
			if err == nil && (got.Uses() < 3 || len(d.Open) > 0) {
				err = fmt.Errorf("counted %+v, open %+v", got, d.Open)
			}
			return err
		})
		got.Latency, got.Durations = model.Latency{}, ""
		if want := c.want.Plus(c.want).Plus(c.want); got != want {
			t.Errorf("%s: got %+v, want %+v", c.what, got, want)
		}
	}
}

// testCancelledCopies calls a service over HTTP/1 that does not answer, and has the call copied to another one. The copy goes on: nobody has given it up.
func testCancelledCopies(t *testing.T, s *split) {
	all := int32(100)
	rule := sharedBy(to("payments", 1))
	rule.Filters = []policy.HTTPRouteFilter{{Type: policy.FilterMirror, RequestMirror: &policy.HTTPRequestMirrorFilter{BackendRef: policy.BackendReference{Name: "log"}, Percent: &all}}}
	s.follow(t, rule)
	var m meter.Meter
	for range 2 {
		if _, err := readMeter(s.envoy, &m); err != nil {
			t.Fatal(err)
		}
	}
	leave(t, s.client, s.url+"/late", "", func() int64 { return s.lateOnes(http.MethodPost) })
	eventually(t, "the cancelled call", func() error {
		d, err := readMeter(s.envoy, &m)
		// Envoy merges its histograms in the background, so the latencies of earlier requests may come only now.
		for i := range d.Calls {
			d.Calls[i].Latency, d.Calls[i].Durations = model.Latency{}, ""
		}
		d.Calls = slices.DeleteFunc(d.Calls, func(c model.PairCalls) bool { return c.Calls == model.Calls{} })
		if err == nil && len(d.Calls) == 0 {
			return errors.New("nothing is counted")
		}
		want := []model.PairCalls{{CallPair: model.CallPair{Service: "shop/payments", ServingCluster: "alpha"}, Calls: model.Calls{Cancelled: 1}}}
		if err == nil && !reflect.DeepEqual(d.Calls, want) {
			t.Errorf("got %+v, want %+v", d.Calls, want)
		}
		return err
	})
}

// leave sends a request, and cancels it when its response has begun, or when the count of requests that hang at the application has grown.
func leave(t *testing.T, client *http.Client, url, contentType string, hung func() int64) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader("\x00\x00\x00\x00\x00"))
	if err != nil {
		t.Fatal(err)
	}
	r.Host = "payments.shop.svc.clusterset.local:8080"
	r.Header.Set("Content-Type", contentType)
	before := hung()
	var sending sync.WaitGroup
	defer sending.Wait()
	defer cancel()
	sending.Go(func() {
		defer cancel()
		res, err := client.Do(r)
		if err == nil {
			_ = res.Body.Close()
		} else if ctx.Err() == nil {
			t.Errorf("%s has ended by itself: %v", url, err)
		}
	})
	eventually(t, url, func() error {
		if ctx.Err() == nil && hung() == before {
			return errors.New("the request has not reached the application")
		}
		return nil
	})
}

// say sends texts on a connection of its own, each after an answer to the one before, and leaves.
func say(t *testing.T, address string, texts ...string) {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	for _, text := range texts {
		if _, err := io.WriteString(conn, text); err != nil {
			t.Error(err)
		}
		if _, err := conn.Read(make([]byte, 1000)); err != nil {
			t.Error(err)
		}
	}
}

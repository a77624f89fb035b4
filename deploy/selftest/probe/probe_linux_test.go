package probe

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/deploy/selftest/plan"
)

func TestObservations(t *testing.T) {
	l, err := Listen(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = Serve(t.Context(), l, "echo") }()
	address := fmt.Sprint("127.0.0.1:", l.Addr().(*net.TCPAddr).Port)
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Set("X-Forwarded-Client-Cert", "By=spiffe://a/server;Hash=1;URI=spiffe://a/client")
		switch r.URL.Path {
		case "/denied":
			http.Error(w, "no", http.StatusForbidden)
		case "/other":
		case "/short":
			r.Header.Set(sizeHeader, "5")
			fallthrough
		default:
			forward.ServeHTTP(w, r)
		}
	}))
	defer proxy.Close()

	for request, want := range map[plan.Request]string{
		{URL: "http://" + address + "/a", TTL: 190, Times: 3}:                  "3 200 {echo /a  190} false",
		{URL: proxy.URL, Upload: plan.MaxPayload, Download: plan.MaxPayload}:   "1 200 {echo / spiffe://a/client 64} false",
		{URL: "http://" + strings.Replace(address, "127.0.0.1", "0.0.0.0", 1)}: "{echo /  64} true",
		{URL: "tcp://" + address}:                                              "1 0 {   0} false",
		{URL: proxy.URL + "/denied", Times: 3}:                                 "1 403 {   0} false status 403: no",
		{URL: proxy.URL + "/other"}:                                            "the response is not from a test pod",
		{URL: proxy.URL + "/short", Download: 10}:                              "the response is corrupt: it has 5 of 10 bytes",
		{URL: "http://" + address, Download: plan.MaxPayload + 1}:              "status 400: the request is corrupt or too large",
	} {
		seen := Send(t.Context(), []plan.Request{request})[0]
		o := seen[len(seen)-1]
		if tooLarge := request.Download > plan.MaxPayload; o.SmallPasses != tooLarge {
			t.Errorf("%+v: a small request passes: %t", request, o.SmallPasses)
		}
		if got := strings.TrimSpace(fmt.Sprintln(len(seen), o.Status, o.Reply, *o.Replaced, o.Error)); !strings.HasSuffix(got, want) {
			t.Errorf("%+v: got %q, want %q", request, got, want)
		}
	}
}

package sample

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// roundTripper responds without a connection.
type roundTripper func(*http.Request) *http.Response

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r), nil }

func TestPollingLogsOneLineForEachResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cart := &app{Answer: Answer{Service: "cart", Region: "eu"}}
		requests := 0
		client := &http.Client{Transport: roundTripper(func(r *http.Request) *http.Response {
			requests++
			if requests == 2 {
				r.Header.Set("X-Forwarded-Client-Cert", "URI=spiffe://us.example.org/ns/shop/sa/web")
			}
			if requests == 3 {
				cart.failing.Store(100)
			}
			w := httptest.NewRecorder()
			cart.handler().ServeHTTP(w, r)
			return w.Result()
		})}
		ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
		defer cancel()
		var log strings.Builder
		poll(ctx, client, "http://cart/", &log)
		const want = "cart in eu responded to a client without an identity\n" +
			"cart in eu responded to spiffe://us.example.org/ns/shop/sa/web\n" +
			"failed: status 500: " + failingText + "\n"
		if log.String() != want {
			t.Errorf("the log is:\n%s", &log)
		}
	})
}

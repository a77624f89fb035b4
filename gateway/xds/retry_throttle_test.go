package xds

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

func TestRetriesOfErrorsStartNearAndStopWhileTheyDoNotHelp(t *testing.T) {
	needEnvoy(t)
	var failures atomic.Int32
	attempts := make(chan string, 100)
	url, _ := startHosts(t, "alpha", "plain plain", func(w http.ResponseWriter, r *http.Request) {
		attempts <- fmt.Sprint(r.Context().Value(http.LocalAddrContextKey))
		if r.Header.Get(conf.ThrottleHeader)+r.Header.Get(conf.ProgressHeader) != "" {
			t.Errorf("the application receives %v", r.Header)
		}
		if failures.Add(-1) >= 0 {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}, &policy.TrafficPolicySpec{Retry: &policy.TrafficRetry{When: policy.RetryServerError, Unsafe: true}})
	client := &http.Client{Transport: &http.Transport{MaxConnsPerHost: 1}} // One connection stays with one worker thread.
	defer client.CloseIdleConnections()
	for i, c := range []struct {
		method   string
		failures int32
		attempts int
	}{{"POST", 9, 5}, {"GET", 9, 1}, {"POST", 9, 1}, {"GET", 0, 1}, {"GET", 0, 1}, {"GET", 3, 4}, {"GET", 9, 5}, {"GET", 9, 5}} {
		failures.Store(c.failures)
		a, err := call(client, c.method, url, "")
		var hosts []string
		for len(attempts) > 0 {
			hosts = append(hosts, <-attempts)
		}
		if err != nil || a.header.Get(conf.FinalHeader) != "" || len(hosts) != c.attempts ||
			len(hosts) > 2 && (hosts[1] != hosts[0] || hosts[2] == hosts[0]) {
			t.Fatalf("request %d went to %v, want %d attempts: %+v, %v", i, hosts, c.attempts, a, err)
		}
	}
}

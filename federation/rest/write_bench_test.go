package rest_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/clock"
)

// BenchmarkPut replaces one of 10,000 policies: the leader's work for a write, without the network and the log.
func BenchmarkPut(b *testing.B) {
	const policies = 10_000
	g := newGroup(b)
	g.serve(rest.Limits{Burst: 1 << 30})
	header := http.Header{"Authorization": {"Bearer " + g.operator.String()}, "Content-Type": {"application/json"}}
	written := 0
	put := func() {
		name := fmt.Sprint("p-", written%policies)
		body := fmt.Sprintf(`{"spec":{"target":{"namespaces":["shop"],"services":[%q]},"circuit":{"maxRequests":%d}}}`, name, 1+written/policies)
		r, err := http.NewRequest(http.MethodPut, "/v1/traffic-policies/"+name, strings.NewReader(body))
		if err != nil {
			b.Fatal(err)
		}
		w := httptest.NewRecorder()
		r.Header, r.RemoteAddr = header.Clone(), "10.0.0.1:40000"
		if g.nodes["lead"].ServeHTTP(w, r); w.Code != http.StatusOK {
			b.Fatal(w.Body)
		}
		written++
		g.logs.Reset()
		g.traced = nil
	}
	for range policies {
		put()
	}
	b.ReportAllocs()
	for b.Loop() {
		put()
	}
}

// thousandServices returns a group on the real clock, in which each service has five clients and a policy.
func thousandServices(b *testing.B) *group {
	g := newGroup(b)
	g.serve(rest.Limits{Burst: 1 << 30}, func(c *rest.Config) { c.Clock = clock.Real{} })
	var records []model.Record
	var counted model.SiteCalls
	for i := range 1000 {
		name := fmt.Sprint("s", i)
		records = append(records, serviceRecord("shop", name, "us", 2, 2))
		const allow = `{"name":%q,"spec":{"target":{"namespaces":["shop"],"services":[%[1]q]},` +
			`"action":"Allow","rules":[{"from":[{"namespaces":["shop"]}]}]}}`
		g.store(policy.KindAuthorizationPolicy, name, fmt.Sprintf(allow, name))
		for _, client := range []string{"a", "b", "c", "d", "e"} {
			counted.Calls = append(counted.Calls,
				model.PairCalls{Calls: model.Calls{Requests: 10}, CallPair: model.CallPair{
					Service: "shop/" + name, Caller: "shop/" + client, CallerCluster: "eu", ServingCluster: "us",
					CallerIdentity: model.WorkloadID("eu.acme", "shop", client),
				}})
		}
	}
	joined(g, "eu", 1)
	publish(g, joined(g, "us", 2), start, records...)
	openRule(b, g, "shop", `{"from":["*"],"namespaces":["shop"],"to":["*"]}`)
	g.agents["lead"].answers = map[string]string{"us calls": "{}", "eu calls": encode(b, counted)}
	b.Cleanup(g.started("lead"))
	return g
}

// BenchmarkPreviewedWrite measures whole requests that deny one of 1,000 services, or all.
func BenchmarkPreviewedWrite(b *testing.B) {
	g := thousandServices(b)
	deny := func(service, query string) (out rest.Written, took time.Duration) {
		const body = `{"spec":{"target":{"namespaces":["shop"],"services":[%q]},"action":"Deny","rules":[{}]}}`
		r := httptest.NewRequestWithContext(b.Context(), http.MethodPut, "/v1/authorization-policies/deny"+query,
			strings.NewReader(fmt.Sprintf(body, service)))
		r.Header = http.Header{"Authorization": {"Bearer " + g.operator.String()}, "Content-Type": {"application/json"}}
		w, began := httptest.NewRecorder(), time.Now()
		g.nodes["lead"].ServeHTTP(w, r)
		took = time.Since(began)
		decode(b, w.Body.Bytes(), &out)
		g.do("lead", http.MethodDelete, "/v1/authorization-policies/deny", "")
		return out, took
	}
	for ready := false; !ready; {
		out, _ := deny("s1", "")
		ready = out.Impact.Complete
	}
	for name, c := range map[string][2]string{"one": {"s1"}, "all": {"*"}, "all in a dry run": {"*", "?dryRun=true"}} {
		b.Run(name, func(b *testing.B) {
			var times []time.Duration
			warned := 0
			for b.Loop() {
				out, took := deny(c[0], c[1])
				times = append(times, took)
				warned += len(out.Impact.Harms)
			}
			slices.Sort(times)
			b.ReportMetric(float64(times[b.N/2].Milliseconds()), "median-ms")
			b.ReportMetric(float64(times[b.N-1].Milliseconds()), "longest-ms")
			b.ReportMetric(float64(warned)/float64(b.N), "services/op")
		})
	}
}

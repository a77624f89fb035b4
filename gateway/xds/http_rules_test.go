package xds

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// respond sends a request, and returns the service that got it, the status and the response's headers.
func (s *split) respond(t *testing.T, method, path string, headers ...string) (string, int, http.Header) {
	t.Helper()
	h, res := s.call(t, method, path, headers...) //nolint:bodyclose // call has closed it.
	return h.By, res.StatusCode, res.Header
}

func onPath(kind, path string, rule policy.HTTPRouteRule) policy.HTTPRouteRule {
	rule.Matches = []policy.HTTPRouteMatch{{Path: &policy.HTTPPathMatch{Type: kind, Value: path}}}
	return rule
}

func testCORS(t *testing.T, s *split) {
	listed, open := onPath("", "/listed", sharedBy(to("next", 1))), onPath("", "/open", sharedBy(to("next", 1)))
	listed.Matches[0].Method = "PUT"
	listed.Filters = []policy.HTTPRouteFilter{{Type: policy.FilterCORS, CORS: &policy.HTTPCORSFilter{
		AllowOrigins: []string{"https://A.example:443", "https://*.b.example"}, AllowMethods: []string{"PUT", "GET"}, ExposeHeaders: []string{"x-old"}, AllowCredentials: true, MaxAge: 60,
	}}}
	all := []string{"*"}
	open.Filters = []policy.HTTPRouteFilter{{Type: policy.FilterCORS, CORS: &policy.HTTPCORSFilter{AllowOrigins: all, AllowMethods: all, AllowHeaders: all}}}
	admin := onPath("", "/open", listed)
	admin.Matches[0].Headers = []policy.HTTPValueMatch{{Name: "x-admin", Value: "1"}}
	s.follow(t, listed, open, admin)
	for _, c := range []struct{ method, path, origin, by, want string }{
		{"OPTIONS", "/listed", "https://a.example", "", "Allow-Credentials=true Allow-Methods=PUT, GET Allow-Origin=https://a.example Expose-Headers=x-old Max-Age=60"},
		{"PUT", "/listed", "https://x.y.b.example", "next", "Allow-Credentials=true Allow-Origin=https://x.y.b.example Expose-Headers=x-old"},
		{"OPTIONS", "/listed", "https://a.example.org", "", ""},
		{"PUT", "/listed", "https://axexample", "next", ""},
		{"PUT", "/listed", "https://b.example", "next", ""},
		{"PUT", "/listed", "http://a.example", "next", ""},
		{"OPTIONS", "/open", "http://c.example:81", "", "Allow-Headers=x-a Allow-Methods=PUT Allow-Origin=http://c.example:81 Max-Age=5"},
		{"OPTIONS", "/open", "", "next", ""},
	} {
		by, status, header := s.respond(t, c.method, c.path, "Origin: "+c.origin, corsRequestMethod+": PUT", corsRequestHeaders+": x-a")
		var got []string
		for name, values := range header {
			if short, ok := strings.CutPrefix(name, "Access-Control-"); ok {
				got = append(got, short+"="+strings.Join(values, "|"))
			}
		}
		if slices.Sort(got); by != c.by || status != 200 || strings.Join(got, " ") != c.want || header.Get("Vary") != "Origin" {
			t.Errorf("%+v: %d from %q with %v", c, status, by, header)
		}
	}
}

func testPersistence(t *testing.T, s *split) {
	for kind, c := range map[string]struct{ response, request, token string }{
		"Cookie": {"Set-Cookie", "Cookie: a=b; ", "hanse-payments=%02d"},
		"Header": {"Hanse-Payments", "Hanse-Payments: ", "%02d"},
	} {
		var canary []int
		for _, weight := range []int32{10, 50, 0} {
			rule := sharedBy(to("log", 100-weight), to("next", weight))
			rule.SessionPersistence = &policy.SessionPersistence{Type: kind}
			s.follow(t, rule)
			for range 30 {
				first, _, header := s.respond(t, "GET", "/", c.request+fmt.Sprintf(c.token, 777))
				token, _, _ := strings.Cut(header.Get(c.response), ";")
				if second, _, header := s.respond(t, "POST", "/", c.request+token); first == "" || second != first || header.Get(c.response) != "" {
					t.Fatalf("%s %q: %q, then %q with %v", kind, token, first, second, header)
				}
			}
			before := canary
			canary = nil
			for client := range sessionBuckets {
				if by, _, _ := s.respond(t, "GET", "/", c.request+fmt.Sprintf(c.token, client)); by == "next" {
					canary = append(canary, client)
				} else if weight > 0 && slices.Contains(before, client) {
					t.Errorf("%s: client %d left the growing canary", kind, client)
				}
			}
			if len(canary) != int(weight) {
				t.Errorf("%s: %d clients at weight %d", kind, len(canary), weight)
			}
		}
	}
}

func TestLawEveryShareHasBuckets(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var shares []*routev3.WeightedCluster_ClusterWeight
		for _, w := range rapid.SliceOfN(rapid.Uint32Range(1, 1_000_000), 1, 16).Draw(t, "weights") {
			shares = append(shares, &routev3.WeightedCluster_ClusterWeight{Weight: u32(w)})
		}
		ends := bucketEnds(shares)
		if ends[0] < 1 || ends[len(ends)-1] != sessionBuckets || !slices.IsSorted(ends) || len(slices.Compact(ends)) != len(shares) {
			t.Fatal(ends)
		}
	})
}

func testRuleFaults(t *testing.T, s *split) {
	active, expired := onPath(policy.MatchRegularExpression, "/orders/[0-9a-z-]{36}/copy", sharedBy(to("next", 1))), onPath("", "/expired", sharedBy(to("next", 1)))
	abort := &policy.TrafficAbort{Status: 418, Percent: 100}
	active.Fault, expired.Fault = &policy.TrafficFault{Until: "2200-01-01T00:00:00Z", Abort: abort}, &policy.TrafficFault{Until: "2001-01-01T00:00:00Z", Abort: abort}
	s.follow(t, active, expired, sharedBy(to("next", 1)))
	fresh := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	eventually(t, "the fault", expect(fresh, "GET", s.url+"/orders/"+strings.Repeat("a", 36)+"/copy", 418, ""))
	for _, path := range []string{"/expired", "/orders/a/copy"} {
		if err := expect(fresh, "GET", s.url+path, 200, "next")(); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func testUnavailable(t *testing.T, s *split) {
	s.in.Policies = &policy.Enforced{GRPCRoutes: []policy.GRPCRoute{{Name: "absent", Spec: policy.GRPCRouteSpec{
		ParentRefs: []policy.ParentReference{{Kind: policy.RefService, Namespace: "shop", Name: "payments"}},
		Rules: []policy.GRPCRouteRule{
			{Matches: []policy.GRPCRouteMatch{{Method: &policy.GRPCMethodMatch{Service: "None"}}}},
			{BackendRefs: []policy.HTTPBackendRef{to("unknown", 1)}},
		},
	}}}}
	s.push(t)
	for _, path := range []string{"/None/Get", "/Unknown/Get"} {
		eventually(t, path, func() error {
			s.client.CloseIdleConnections()
			if _, _, header := s.respond(t, "POST", path, "Content-Type: application/grpc"); header.Get("Grpc-Status") != "14" {
				return fmt.Errorf("response headers %v", header)
			}
			return nil
		})
	}
}

func TestANameOutlivesItsWorkloads(t *testing.T) {
	s := startSplit(t)
	s.in.Imports, s.in.Workloads = nil, slices.DeleteFunc(s.in.Workloads, func(w model.Workload) bool { return w.Service == payments })
	s.follow(t, sharedBy(to("payments", 0), to("next", 1)))
	eventually(t, "a response from the backend", expect(s.client, "POST", s.url, 200, `"By":"next"`))
	if problems := snapshot.Build(s.in).Problems; len(problems) > 0 {
		t.Error(problems)
	}
}

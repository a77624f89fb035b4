package policy

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
)

// trafficDocument returns a TrafficPolicy with the given lines in its spec.
func trafficDocument(lines string) []byte {
	return []byte("kind: TrafficPolicy\nname: x\nspec:\n  target: {namespaces: [shop], services: [payments]}\n  " + strings.ReplaceAll(lines, "\n", "\n  "))
}

func TestTrafficPolicyValidation(t *testing.T) {
	for _, lines := range []string{
		"timeouts: {connect: 2s, request: 1m30s, idle: 5m}", "timeouts: {}", "retry: {attempts: 0}", "retry: {when: ServerError, unsafe: true, perTry: 500ms, budget: {percent: 20, min: 3}}",
		"circuit: {maxConnections: 10, maxRequests: 100, maxPending: 5}", "balance: {algorithm: RoundRobin, requestsPerConnection: 1}",
		"session: {cookie: {name: hs, ttl: 0s}}", "session: {header: x-user}", "body: {maxBytes: 1048576}", "tcp: {idle: 1h}\nfrom: [eu]",
		"fault: {until: 2030-01-02T15:00:00Z, abort: {status: 503, percent: 1}, delay: {duration: 2s, percent: 100}}",
		"outlier: {}", "outlier: {errorPercent: 20, minCalls: 50, duration: 1m, maxPercent: 0}\nfrom: ['*']",
		"log: {}", "log: {percent: 0, slow: 500ms}", "log: {disabled: true}", "trace: {percent: 5}\nfrom: [eu]", "trace: {}",
	} {
		docs, err := ParseDocuments("f", trafficDocument(lines))
		if err != nil {
			t.Errorf("%s: %v", lines, err)
			continue
		}
		text, err := docs[0].CanonicalJSON()
		if err != nil {
			t.Fatal(err)
		}
		if back, err := ParseJSON(KindTrafficPolicy, text); err != nil || !reflect.DeepEqual(back, docs[0]) {
			t.Errorf("%s: what is written does not come back: %s, %v", lines, text, err)
		}
	}
}

func TestWrongTrafficPoliciesSayWhatToDo(t *testing.T) {
	for lines, want := range map[string]string{
		"from: [eu]":                                                "spec sets nothing: specify one of timeouts, retry",
		"timeouts: {request: 5}\n":                                  "spec.timeouts.request: must be a duration, such as 10s or 500ms, but is 5",
		"timeouts: {request: 5 sec}\n":                              `spec.timeouts.request: "5 sec" is not a duration: use integers with h, m, s or ms`,
		"timeouts: {request: 1.5ms}\n":                              `"1.5ms" is not a duration`,
		"timeouts: {request: -5s}\n":                                `"-5s" is not a duration`,
		"timeouts: {connect: 5m}\n":                                 "spec.timeouts.connect: 5m is not between 10ms and 1m",
		"timeouts: {request: 0s}\n":                                 "spec.timeouts.request: 0s is not between 1ms and 24h",
		"retry: {attempts: 11}":                                     "spec.retry.attempts: 11 is not between 0 and 10",
		"retry: {attempts: -1}":                                     "spec.retry.attempts: -1 is not between 0 and 10",
		"retry: {attempts: 0, perTry: 1s}":                          "spec.retry.attempts is 0, which disables retries: remove the other retry fields",
		"retry: {when: Always}":                                     `spec.retry.when: "Always" is not known: specify one of Reset, GatewayError`,
		"retry: {unsafe: true}":                                     "spec.retry.unsafe applies only to retries on error responses: set when to GatewayError or ServerError",
		"retry: {budget: {min: 3}}":                                 "spec.retry.budget.percent: 0 is not between 1 and 100",
		"circuit: {maxRequests: -1}":                                "spec.circuit.maxRequests: -1 is not between 0 and 1000000",
		"balance: {algorithm: Fastest}":                             `spec.balance.algorithm: "Fastest" is not known: specify one of LeastRequest`,
		"session: {header: x-user, cookie: {name: a}}":              "spec.session: specify cookie or header, not both",
		"session: {cookie: {ttl: 1s}}":                              `spec.session.cookie.name: "" is not a valid cookie name`,
		"session: {header: 'x user'}":                               `spec.session.header: "x user" is not a valid header name`,
		"body: {maxBytes: 2000000000}":                              "spec.body.maxBytes: 2000000000 is not between 0 and 1073741824",
		"tcp: {idle: 1ms}":                                          "spec.tcp.idle: 1ms is not between 100ms and 8760h",
		"fault: {abort: {status: 503, percent: 1}}":                 `spec.fault.until: "" is not a timestamp: specify when fault injection stops`,
		"fault: {until: tomorrow}":                                  `spec.fault.until: "tomorrow" is not a timestamp`,
		"fault: {until: 2030-01-02T15:00:00Z}":                      "spec.fault injects nothing: specify abort or delay",
		"fault: {until: 2030-01-02T15:00:00Z, delay: {percent: 1}}": "spec.fault.delay.duration is missing",
		"fault: {until: 2030-01-02T15:00:00Z, abort: {status: 200, percent: 1}}": "spec.fault.abort.status: 200 is not between 400 and 599",
		"fault: {until: 2030-01-02T15:00:00Z, abort: {status: 500}}":             "spec.fault.abort.percent: 0 is not between 1 and 100",
		"outlier: {errorPercent: 101}":                                           "spec.outlier.errorPercent: 101 is not between 20 and 100",
		"outlier: {minCalls: -1}":                                                "spec.outlier.minCalls: -1 is not between 0 and 1000000",
		"outlier: {maxPercent: 200}":                                             "spec.outlier.maxPercent: 200 is not between 0 and 100",
		"outlier: {duration: 500ms}":                                             "spec.outlier.duration: 500ms is not between 1s and 1h",
		"log: {percent: 101}":                                                    "spec.log.percent: 101 is not between 0 and 100",
		"log: {slow: 0s}":                                                        "spec.log.slow: 0s is not between 1ms and 8760h",
		"log: {disabled: true, slow: 1s}":                                        "spec.log.disabled turns logging off: remove the other log fields",
		"log: {}\nfrom: [eu]":                                                    "spec.log: requests from all clients are logged, at both ends",
		"trace: {percent: 101}":                                                  "spec.trace.percent: 101 is not between 0 and 100",
		"outlier: {}\nfrom: [eu]":                                                "spec.outlier: ejection applies to all clients: remove spec.from",
	} {
		docs, err := ParseDocuments("f", trafficDocument(lines))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, %v; want %s", lines, docs, err, want)
		}
	}
	p := TrafficPolicy{Name: "x", Spec: TrafficPolicySpec{Target: Target{Namespaces: []string{"shop"}, Clusters: []string{"eu"}}, TCP: &TrafficTCP{}}}
	if _, err := p.Validate(nil); err == nil || !strings.Contains(err.Error(), "list the clients' clusters in spec.from") {
		t.Errorf("the serving clusters are accepted: %v", err)
	}
	p.Spec = TrafficPolicySpec{Target: Target{Namespaces: []string{"shop"}}, From: []string{"mars"},
		Timeouts: &TrafficTimeouts{Request: "1s"}, Retry: &TrafficRetry{PerTry: "2s"}}
	warnings, err := p.Validate([]string{"eu"})
	if err != nil || len(warnings) != 2 || !strings.Contains(warnings[0], "the request timeout is only 1s") || !strings.Contains(warnings[1], "mars") {
		t.Errorf("got %q, %v", warnings, err)
	}
}

// genTraffic draws policies with names of their own, whose blocks tell from which policy they are.
func genTraffic() *rapid.Generator[[]TrafficPolicy] {
	some := func(names ...string) *rapid.Generator[[]string] {
		return rapid.SliceOfNDistinct(rapid.SampledFrom(names), 0, 2, rapid.ID)
	}
	one := rapid.Custom(func(t *rapid.T) TrafficPolicy {
		p := TrafficPolicy{Name: rapid.StringMatching(`[a-z]{1,2}`).Draw(t, "name")}
		p.Spec = TrafficPolicySpec{From: some("*", "eu", "us").Draw(t, "from"), Target: Target{
			Namespaces: rapid.SliceOfNDistinct(rapid.SampledFrom([]string{"*", "shop", "bank"}), 1, 2, rapid.ID).Draw(t, "namespaces"),
			Services:   some("*", "payments", "ledger").Draw(t, "services"), Ports: some("*", "http", "8080", "9090").Draw(t, "ports"),
		}}
		if rapid.Bool().Draw(t, "timeouts") {
			p.Spec.Timeouts = &TrafficTimeouts{Request: Duration(p.Name)}
		}
		if rapid.Bool().Draw(t, "session") {
			p.Spec.Session = &TrafficSession{Header: p.Name}
		}
		return p
	})
	return rapid.SliceOfNDistinct(one, 0, 8, func(p TrafficPolicy) string { return p.Name })
}

var (
	payments = model.ServiceKey{Namespace: "shop", Name: "payments"}
	httpPort = model.Port{Name: "http", Number: 8080, Protocol: model.ProtocolHTTP}
)

// Laws: the order of policies does not matter; each block is the one of the policy that is named, as a whole; and without that policy, the next one that
// is named counts.
func TestLawsOfTraffic(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		policies := genTraffic().Draw(t, "policies")
		got := TrafficFor(policies, "eu", payments, httpPort)
		if other := TrafficFor(rapid.Permutation(policies).Draw(t, "in another order"), "eu", payments, httpPort); !reflect.DeepEqual(got, other) {
			t.Fatalf("%+v in one order, %+v in another", got, other)
		}
		from := map[string]string{}
		for _, c := range got.Choices {
			from[c.Block] = c.Policy
			without := slices.DeleteFunc(slices.Clone(policies), func(p TrafficPolicy) bool { return p.Name == c.Policy })
			next := ""
			for _, n := range TrafficFor(without, "eu", payments, httpPort).Choices {
				if n.Block == c.Block {
					next = n.Policy
				}
			}
			if len(c.Others) > 0 && next != c.Others[0] || len(c.Others) == 0 && next != "" {
				t.Fatalf("without %s, %s is by %q, but %v were announced", c.Policy, c.Block, next, c.Others)
			}
		}
		if s := got.Settings.Timeouts; (s == nil) != (from["timeouts"] == "") || s != nil && string(s.Request) != from["timeouts"] {
			t.Fatalf("timeouts are %+v, and said to be by %q", s, from["timeouts"])
		}
		if s := got.Settings.Session; (s == nil) != (from["session"] == "") || s != nil && s.Header != from["session"] {
			t.Fatalf("session is %+v, and said to be by %q", s, from["session"])
		}
	})
}

func TestTheMostSpecificPolicyCounts(t *testing.T) {
	policies := []TrafficPolicy{}
	add := func(name string, from, namespaces, services, ports []string) {
		policies = append(policies, TrafficPolicy{Name: name, Spec: TrafficPolicySpec{
			From: from, Target: Target{Namespaces: namespaces, Services: services, Ports: ports}, TCP: &TrafficTCP{},
		}})
	}
	all, shop, pay := []string{"*"}, []string{"shop"}, []string{"payments"}
	add("f-all", nil, all, nil, nil)
	add("e-all-from-eu", []string{"eu"}, all, nil, nil)
	add("d-namespace", nil, shop, nil, nil)
	add("c-namespace-from-eu", []string{"eu"}, shop, nil, nil)
	add("b-service", nil, shop, pay, nil)
	add("b-service-too", all, shop, pay, all)
	add("a-port", nil, shop, pay, []string{"http"})
	add("not-this-port", nil, shop, pay, []string{"9090"})
	add("not-from-here", []string{"us"}, shop, pay, []string{"http"})
	got := TrafficFor(policies, "eu", payments, httpPort).Choices
	want := []string{"b-service", "b-service-too", "c-namespace-from-eu", "d-namespace", "e-all-from-eu", "f-all"}
	if len(got) != 1 || got[0].Policy != "a-port" || !slices.Equal(got[0].Others, want) || got[0].Ties != 0 || !got[0].Express {
		t.Errorf("got %+v, want %q", got, want)
	}
	for idle, ties := range map[Duration]int{"": 0, "1h": 1} {
		policies[5].Spec.TCP = &TrafficTCP{Idle: idle}
		got = TrafficFor(policies[4:6], "eu", payments, httpPort).Choices
		if len(got) != 1 || got[0].Policy != "b-service" || got[0].Ties != ties {
			t.Errorf("of two that are as specific, the second with %q: %+v", idle, got)
		}
	}
}

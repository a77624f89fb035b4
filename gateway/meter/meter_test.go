package meter

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
)

// envoy is a model of what an Envoy counts.
type envoy struct {
	numbers   map[string]uint64
	latencies map[string]model.Latency
	hosts     map[string]host
}

func newEnvoy() *envoy {
	return &envoy{map[string]uint64{}, map[string]model.Latency{}, map[string]host{}}
}

// read has a Meter read the counters.
func (e *envoy) read(m *Meter) Difference {
	now := Parse(e.answer())
	if m.HostsPath(now) == "" {
		return m.Read(now, nil)
	}
	return m.Read(now, e.clusters())
}

// clusters returns what is counted by endpoint.
func (e *envoy) clusters() []byte {
	var out strings.Builder
	out.WriteString("p.5432.db.shop.svc.clusterset.local::default_priority::max_connections::1048576\nxds::x::rq_total::7\n")
	for _, cluster := range slices.Sorted(maps.Keys(e.hosts)) {
		for _, part := range []string{"cx_connect_fail::%d", "rq_total::%d", "hostname::", "zone::cluster/" + cluster, "sub_zone::a"} {
			n := e.hosts[cluster].connected
			if strings.HasPrefix(part, "cx") {
				n = e.hosts[cluster].failed
			}
			if strings.Contains(part, "%") {
				part = fmt.Sprintf(part, n)
			}
			fmt.Fprintf(&out, "p.5432.db.shop.svc.clusterset.local::[::%x]:7721::%s\n", len(cluster), part)
		}
	}
	return []byte(out.String())
}

// answer returns the counters as the admin interface does, with further buckets that a Meter must merge.
func (e *envoy) answer() []byte {
	var out strings.Builder
	for _, name := range slices.Sorted(maps.Keys(e.numbers)) {
		fmt.Fprintf(&out, "%s: %d\n", name, e.numbers[name])
	}
	for _, name := range slices.Sorted(maps.Keys(e.latencies)) {
		fmt.Fprintf(&out, "%s:\n  totals=0,0:0", name)
		for i, n := range e.latencies[name] {
			fmt.Fprintf(&out, ", %g,10:%d", float64(millisIn(i)), n)
		}
		out.WriteString("\n  intervals=5,0.1:7\n  summary=P0(nan,0) P25(nan,0)\n")
	}
	return []byte(out.String())
}

// millisIn returns a response time in a bucket of model.Latency.
func millisIn(bucket int) int { return append(model.LatencyBounds[:], 3_600_000)[bucket] }

// call counts an HTTP call; zone is empty if no endpoint was found for it.
func (e *envoy) call(stat, zone string, status, bucket int) {
	prefixes := []string{"cluster." + stat + "."}
	if zone != "" {
		prefixes = append(prefixes, prefixes[0]+"zone.eu-a."+zone+".")
	}
	for _, p := range prefixes {
		e.numbers[p+"upstream_rq_completed"]++
		e.numbers[p+fmt.Sprintf("upstream_rq_%dxx", status/100)]++
		e.numbers[p+fmt.Sprintf("upstream_rq_%d", status)]++
		if zone != "" {
			l := e.latencies[p+"upstream_rq_time"]
			l[bucket]++
			e.latencies[p+"upstream_rq_time"] = l
		}
	}
	e.numbers["cluster."+stat+".upstream_rq_total"]++
	e.numbers["cluster."+stat+".upstream_cx_http2_total"] = 1
}

// session counts a TCP session that a cluster serves, or refuses: then others are not tried.
func (e *envoy) session(cluster string, refused bool) {
	const stat = "p_5432_db_shop"
	h := e.hosts[cluster]
	e.numbers["tcp.to_"+stat+".downstream_cx_total"]++
	if refused {
		e.numbers["cluster."+stat+".upstream_cx_connect_fail"] += 5
		e.numbers["cluster."+stat+".upstream_cx_connect_attempts_exceeded"]++
		h.failed += 5
	} else {
		e.numbers["cluster."+stat+".upstream_rq_total"]++
		h.connected++
	}
	e.hosts[cluster] = h
}

// replace forgets what was counted for a service, as an Envoy does whose cluster is configured anew.
func (e *envoy) replace(stat string) {
	of := func(name string) bool { return strings.HasPrefix(name, "cluster."+stat+".") }
	maps.DeleteFunc(e.numbers, func(name string, _ uint64) bool { return of(name) })
	maps.DeleteFunc(e.latencies, func(name string, _ model.Latency) bool { return of(name) })
}

// expected returns a call as it must be reported.
func expected(status, bucket int, answered bool) model.Calls {
	c := model.Calls{Requests: 1}
	if answered {
		var fine model.DurationCounts
		fine.Add(millisIn(bucket), 1)
		c.Latency[bucket], c.Durations = 1, fine.Durations()
	}
	switch status / 100 {
	case 4:
		c.ClientErrors = 1
	case 5:
		c.ServerErrors = 1
	}
	switch status {
	case 503:
		c.Unavailable = 1
	case 504:
		c.Timeouts = 1
	}
	return c
}

// Law: each call is reported once, under its service and the cluster that served it, also when Envoys are replaced, or clusters in them.
func TestLawEachCallIsReportedOnce(t *testing.T) {
	stats := map[string]string{"p_80_cart_shop": "shop/cart", "t_443_cart_shop": "shop/cart", "p_80_cart_shop|eu,us": "shop/cart", "p_80_cart_shop|asia": "shop/cart", "p_80_fx_bank": "bank/fx"}
	rapid.Check(t, func(t *rapid.T) {
		var m Meter
		e := newEnvoy()
		got, want := map[model.CallPair]model.Calls{}, map[model.CallPair]model.Calls{}
		read := func() {
			for _, c := range e.read(&m).Calls {
				got[c.CallPair] = got[c.CallPair].Plus(c.Calls)
			}
		}
		did := func(service string, to model.ClusterName, c model.Calls) {
			pair := model.CallPair{Service: service, ServingCluster: to}
			want[pair] = want[pair].Plus(c)
		}
		for range rapid.IntRange(0, 40).Draw(t, "steps") {
			stat := rapid.SampledFrom(slices.Sorted(maps.Keys(stats))).Draw(t, "service")
			switch rapid.IntRange(0, 9).Draw(t, "what") {
			case 0:
				read()
				e = newEnvoy()
				m.Anew()
			case 1:
				read()
				e.replace(stat)
				// If it counted up to the old number before the next reading, nobody could tell.
				read()
			case 2, 3:
				read()
			case 4:
				refused, to := rapid.Bool().Draw(t, "refused"), rapid.SampledFrom([]string{"eu", "asia"}).Draw(t, "to")
				e.session(to, refused)
				if refused {
					did("shop/db", "", model.Calls{Connections: 1, Refused: 1})
					did("shop/db", model.ClusterName(to), model.Calls{FailedAttempts: 5})
				} else {
					did("shop/db", model.ClusterName(to), model.Calls{Connections: 1})
				}
			default:
				zone := rapid.SampledFrom([]string{"", "eu-b", "cluster/eu", "cluster/us"}).Draw(t, "zone")
				status, bucket := rapid.SampledFrom([]int{200, 404, 500, 503, 504}).Draw(t, "status"), rapid.IntRange(0, 8).Draw(t, "bucket")
				e.call(stat, zone, status, bucket)
				to, served := ClusterOf(zone)
				switch {
				case served:
				case strings.HasSuffix(stat, "|asia"):
					// Where a route leaves one cluster only, that one has failed.
					to = "asia"
				default:
					to = ""
				}
				did(stats[stat], to, expected(status, bucket, zone != ""))
			}
		}
		read()
		read()
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("reported\n%+v\nwant\n%+v", got, want)
		}
	})
}

// Envoy forgets a cluster's errors when it replaces the cluster: those since the last reading, and as many of the later ones as it had before.
func TestErrorsOutlastTheirCluster(t *testing.T) {
	const stat, sni = "p_80_cart_shop", "p.80.cart.shop.svc.clusterset.local"
	var m Meter
	var sum model.Calls
	e := newEnvoy()
	fail := func(times int) {
		for range times {
			e.call(stat, "cluster/us", 503, 0)
			e.numbers[outcomePrefix+"out;http;"+sni+";"+sni+";503;;-;;;;via_upstream"]++
		}
	}
	read := func() {
		for _, c := range e.read(&m).Calls {
			sum = sum.Plus(c.Calls)
		}
	}
	fail(2)
	read()
	fail(3)
	maps.DeleteFunc(e.numbers, func(name string, _ uint64) bool {
		return strings.Contains(name, "_rq_5") || strings.Contains(name, ".zone.")
	})
	fail(4)
	expect := func(n uint64) {
		for range 3 {
			read()
		}
		if sum.Requests != n || sum.ServerErrors != n || sum.Unavailable != n {
			t.Errorf("got %+v, want %d errors", sum, n)
		}
	}
	expect(9)
	// This time the cluster is removed.
	fail(1)
	e.replace(stat)
	expect(10)
}

// A route sends sessions to services that have no listener of their own, or none that was used.
func TestSessionsThatARouteSendsElsewhere(t *testing.T) {
	var m Meter
	e := newEnvoy()
	e.numbers["tcp.to_p_5432_old_shop.downstream_cx_total"] = 3
	e.numbers["cluster.p_5432_db_shop.upstream_rq_total"] = 3
	e.hosts["us"] = host{connected: 3}
	want := []model.PairCalls{{CallPair: model.CallPair{Service: "shop/db", ServingCluster: "us"}, Calls: model.Calls{Connections: 3}}}
	if got := e.read(&m).Calls; !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAnAdoptedEnvoyBeginsWhereItIs(t *testing.T) {
	var m Meter
	e := newEnvoy()
	e.call("p_80_cart_shop", "cluster/eu", 200, 0)
	m.Skip(Parse(e.answer()), nil)
	e.call("p_80_cart_shop", "cluster/eu", 200, 0)
	d := e.read(&m)
	if len(d.Calls) != 1 || d.Calls[0].Requests != 1 {
		t.Errorf("%+v", d)
	}
}

// Bytes are not counted by endpoint: they are known to be a cluster's only while no other one has sessions.
func TestBytesOfSessions(t *testing.T) {
	var m Meter
	e := newEnvoy()
	for _, c := range []struct {
		serving []string
		want    map[model.ClusterName]uint64
	}{
		{[]string{"eu"}, map[model.ClusterName]uint64{"eu": 100}},
		{[]string{"eu", "asia"}, map[model.ClusterName]uint64{"": 100}},
	} {
		for _, to := range c.serving {
			e.session(to, false)
		}
		e.numbers["cluster.p_5432_db_shop.upstream_cx_tx_bytes_total"] += 100
		got := map[model.ClusterName]uint64{}
		for range 2 {
			for _, d := range e.read(&m).Calls {
				if d.Sent > 0 {
					got[d.ServingCluster] += d.Sent
				}
			}
		}
		if !maps.Equal(got, c.want) {
			t.Errorf("served by %v: %v, want %v", c.serving, got, c.want)
		}
	}
}

// A call that is under way to being counted while Envoy answers must not be reported twice.
func TestReadingsInTheMiddleOfACall(t *testing.T) {
	var m Meter
	e := newEnvoy()
	all, zone := "cluster.p_80_cart_shop.upstream_rq_completed", "cluster.p_80_cart_shop.zone.eu-a.cluster/eu.upstream_rq_completed"
	var sum uint64
	read := func() {
		for _, c := range e.read(&m).Calls {
			sum += c.Requests
		}
	}
	for range 100 {
		e.numbers[all]++
		read()
		e.numbers[zone]++
		read()
	}
	if sum != 100 {
		t.Errorf("%d calls reported, want 100", sum)
	}
}

// BenchmarkRead measures the reading of an Envoy with calls of 1,000 services.
func BenchmarkRead(b *testing.B) {
	e := newEnvoy()
	for i := range 1000 {
		for range 10 {
			e.call(fmt.Sprintf("p_80_service-%d_shop", i), "cluster/eu", 200, 1)
		}
	}
	answer := e.answer()
	var m Meter
	b.ReportAllocs()
	for b.Loop() {
		m.Read(Parse(answer), nil)
	}
}

// A service may say "100 Continue" before it answers, and "103 Early Hints". Envoy counts these as answers of their own.
func TestInterimResponsesAreNoAnswers(t *testing.T) {
	const text = "cluster.p_80_cart_shop.upstream_rq_100: 3\ncluster.p_80_cart_shop.upstream_rq_103: 1\ncluster.p_80_cart_shop.upstream_rq_completed: 9\n" +
		"cluster.p_80_cart_shop.upstream_cx_http2_total: 1\n" +
		"cluster.p_80_cart_shop.zone.eu-a.cluster/us.upstream_rq_100: 3\ncluster.p_80_cart_shop.zone.eu-a.cluster/us.upstream_rq_103: 1\n" +
		"cluster.p_80_cart_shop.zone.eu-a.cluster/us.upstream_rq_completed: 9\ncluster.in|8080.upstream_rq_100: 2\ncluster.in|8080.upstream_rq_completed: 7\n"
	var m Meter
	got := m.Read(Parse([]byte(text)), nil)
	if len(got.Calls) != 1 || got.Calls[0].Requests != 5 || len(got.Answers) != 1 || got.Answers[0].Calls != 5 {
		t.Errorf("got %+v", got)
	}
}

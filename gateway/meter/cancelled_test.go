package meter

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
)

// cancelledCounter is the counter of outcomes for requests that their clients have cancelled.
const cancelledCounter = outcomePrefix + "out;http;p.80.cart.shop.svc.clusterset.local;" +
	"p.80.cart.shop.svc.clusterset.local;0;;DC;;;;downstream_remote_disconnect"

// underWay are calls that have not ended: those that wait for their answer, and those that are getting it.
type underWay struct{ waiting, answering int }

// leaving is a model of what an Envoy counts of one service's calls while callers leave. calls and hosts are by the cluster that serves.
type leaving struct {
	numbers map[string]int
	hosts   map[string]map[string]int
	calls   map[string]*underWay
	// cancelled is the value of cancelledCounter.
	cancelled int
}

func newLeaving() *leaving {
	e := &leaving{numbers: map[string]int{"upstream_cx_http2_total": 1}, hosts: map[string]map[string]int{}, calls: map[string]*underWay{}}
	for _, cluster := range []string{"eu", "us"} {
		e.hosts[cluster], e.calls[cluster] = map[string]int{}, &underWay{}
	}
	return e
}

func (e *leaving) begin(at string) {
	e.numbers["upstream_rq_total"]++
	e.numbers["upstream_rq_active"]++
	e.hosts[at]["rq_total"]++
	e.hosts[at]["rq_active"]++
}

func (e *leaving) end(at string) {
	e.numbers["upstream_rq_active"]--
	e.hosts[at]["rq_active"]--
}

// answers returns the counters, and what is counted by endpoint.
func (e *leaving) answers() (now Counters, hosts []byte) {
	var stats, clusters strings.Builder
	for _, name := range slices.Sorted(maps.Keys(e.numbers)) {
		fmt.Fprintf(&stats, "cluster.p_80_cart_shop.%s: %d\n", name, e.numbers[name])
	}
	fmt.Fprintf(&stats, "%s: %d\n", cancelledCounter, e.cancelled)
	for cluster, numbers := range e.hosts {
		fmt.Fprintf(&clusters, "p.80.cart.shop.svc.clusterset.local::10.0.0.%d:7721::zone::cluster/%s\n", cluster[0], cluster)
		for what, n := range numbers {
			fmt.Fprintf(&clusters, "p.80.cart.shop.svc.clusterset.local::10.0.0.%d:7721::%s::%d\n", cluster[0], what, n)
		}
	}
	return Parse([]byte(stats.String())), []byte(clusters.String())
}

// read has a Meter read the counters, and returns how many calls were cancelled, by the cluster that should have served them.
func (e *leaving) read(m *Meter) map[model.ClusterName]int {
	now, hosts := e.answers()
	if m.HostsPath(now) == "" {
		hosts = nil
	}
	out := map[model.ClusterName]int{}
	for _, c := range m.Read(now, hosts).Calls {
		if c.Cancelled > 0 {
			out[c.ServingCluster] += int(c.Cancelled)
		}
	}
	return out
}

// Law: exactly those requests are reported as cancelled that clients have left before a response began, whatever else
// happens. Where one cluster serves, they are its requests.
func TestLawCancelledCalls(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := Meter{}
		e, gone, told := newLeaving(), 0, 0
		clusters := rapid.SampledFrom([][]string{{"eu"}, {"eu", "us"}}).Draw(t, "clusters")
		troubled := rapid.Bool().Draw(t, "troubled")
		read := func() {
			for to, n := range e.read(&m) {
				if told += n; len(clusters) == 1 && to != "eu" {
					t.Fatalf("%d calls are said to be of %q", n, to)
				}
			}
			if told > gone {
				t.Fatalf("%d calls are reported, and %d were cancelled", told, gone)
			}
		}
		for range rapid.IntRange(0, 60).Draw(t, "steps") {
			at := rapid.SampledFrom(clusters).Draw(t, "cluster")
			calls := e.calls[at]
			switch what := rapid.SampledFrom([]string{"call", "call", "answer", "end", "leave", "leave", "retry", "fail", "lose", "take over", "read"}).Draw(t, "what"); {
			case what == "read":
				read()
			case what == "take over" && troubled:
				m, gone, told = Meter{}, 0, 0
				m.Skip(e.answers())
			case what == "call":
				e.begin(at)
				calls.waiting++
			case what == "fail" && troubled:
				// The first attempt gets no connection, and neither does the second.
				e.numbers["upstream_rq_pending_failure_eject"] += 2
				e.numbers["upstream_rq_retry"]++
				e.numbers["upstream_rq_completed"]++
				e.hosts[at]["rq_error"] += 2
			case what == "lose" && troubled && calls.waiting > 0 && e.calls["eu"].answering+e.calls["us"].answering == 0:
				// A connection fails under a call. The end of a stream that is open meanwhile could be taken for a cancelled call.
				read()
				e.end(at)
				e.numbers["upstream_rq_pending_failure_eject"]++
				e.numbers["upstream_rq_completed"]++
				e.hosts[at]["rq_error"]++
				calls.waiting--
				read()
			case what == "answer" && calls.waiting > 0:
				e.numbers["upstream_rq_completed"]++
				e.hosts[at]["rq_success"]++
				calls.waiting--
				calls.answering++
			case what == "end" && calls.answering > 0:
				e.end(at)
				calls.answering--
			case what == "retry" && calls.waiting > 0:
				e.end(at)
				e.numbers["upstream_rq_tx_reset"]++
				e.numbers["upstream_rq_retry"]++
				e.hosts[at]["rq_error"]++
				e.begin(at)
			case what == "leave" && calls.waiting+calls.answering > 0:
				e.end(at)
				e.numbers["upstream_rq_tx_reset"]++
				if calls.answering > 0 && (calls.waiting == 0 || rapid.Bool().Draw(t, "a stream")) {
					calls.answering--
				} else {
					calls.waiting--
					e.cancelled++
					gone++
				}
			}
		}
		read()
		for at, calls := range e.calls {
			for range calls.answering {
				e.end(at)
			}
		}
		read()
		if told != gone {
			t.Fatalf("%d calls are reported, and %d were cancelled", told, gone)
		}
	})
}

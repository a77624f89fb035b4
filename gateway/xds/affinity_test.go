package xds

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// testOwnAffinity has clients of a workload with an Envoy open a connection for each call and session: with session affinity, all lead to the same one of
// two endpoints.
func testOwnAffinity(t *testing.T, f *federation) {
	ports := []uint16{8080, 5432}
	var before [][]route.Priority
	first, second := endpoint("127.0.0.1", f.inbound[0]), endpoint("127.0.0.1", f.inbound[1])
	for _, port := range ports {
		sp := service(f.site, payments, port)
		before = append(before, sp.Assignments[0].Assignment.Priorities)
		sp.Assignments[0].Assignment.Priorities = []route.Priority{one(group("beta", "us", first), group("beta", "ap", second))}
	}
	spread := func() (calls, sessions int) {
		t.Helper()
		client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
		by, began := map[string]bool{}, f.sessionsAt()
		for i := range 40 {
			url, host := f.url(), ""
			if i%2 == 0 {
				url, host = "http://"+loopback(f.open)+"/", payments.Host()+":8080"
			}
			a, err := call(client, "POST", url, host)
			if err = errors.Join(err, echo(loopback(f.tcp))); err != nil || a.status != 200 {
				t.Fatalf("%+v, %v", a, err)
			}
			by[a.body[:5]] = true
		}
		for i, n := range f.sessionsAt() {
			if n > began[i] {
				sessions++
			}
		}
		return len(by), sessions
	}
	f.push(f.site, "web")
	eventually(t, "calls of both", func() error {
		if calls, sessions := spread(); calls != 2 || sessions != 2 {
			return fmt.Errorf("calls reach %d endpoints, sessions %d", calls, sessions)
		}
		return nil
	})
	for _, port := range ports {
		service(f.site, payments, port).Affinity = true
	}
	f.push(f.site, "web")
	eventually(t, "calls of one", func() error {
		if calls, sessions := spread(); calls != 1 || sessions != 1 {
			return fmt.Errorf("calls reach %d endpoints, sessions %d", calls, sessions)
		}
		return nil
	})
	for range 3 {
		if calls, sessions := spread(); calls != 1 || sessions != 1 {
			t.Errorf("calls reach %d endpoints, sessions %d", calls, sessions)
		}
	}
	for i, port := range ports {
		sp := service(f.site, payments, port)
		sp.Affinity, sp.Assignments[0].Assignment.Priorities = false, before[i]
	}
	f.push(f.site, "web")
}

// sessionsAt counts the TCP sessions that both servers' Envoys have had.
func (f *federation) sessionsAt() (out [2]int) {
	for i, id := range []string{"server-0", "server-1"} {
		out[i] = f.stat(id, `cluster.in\|5432.upstream_cx_total`)
	}
	return out
}

// testFarAffinity calls pods of another cluster: those of one address reach one pod there, those of many addresses all. The pods are not told by which name.
func testFarAffinity(t *testing.T, p *pods) {
	p.far.OwnExports = slices.Clone(p.far.OwnExports)
	p.far.OwnExports[0].SessionAffinity = "ClientIP"
	told := make(chan string, 1000)
	p.far.Workloads = p.far.Workloads[:1:1]
	for _, name := range []string{"far-6", "far-7"} {
		app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			told <- r.Header.Get(conf.AffinityHeader)
			_, _ = fmt.Fprintln(w, name, "answers")
		}))
		t.Cleanup(app.Close)
		pod := p.pod(name)
		pod.Ports[0].Target = app.Listener.Addr().String()
		p.far.Workloads = append(p.far.Workloads, pod)
	}
	p.push(p.far, "gate")
	p.near.OwnExports, p.near.Workloads = nil, p.near.Workloads[:1:1]
	p.offer(model.ServiceRecord{Terminated: []model.Capacity{{Locality: model.Locality{Region: "us"}, Ready: 2, Total: 2}}})
	p.push(p.near, "egress")
	// The gateway's filter chain has changed, and closes its connections after the second that the tests' Envoys drain.
	eventually(t, "the old connections are closed", func() error {
		if err := p.envoys["gate"].Settled(); err != nil {
			return err
		}
		if n := statistics(t, p.envoys["gate"], `listener_manager\.total_(?:filter_chains_draining|listeners_warming)`); n > 0 {
			return fmt.Errorf("%d filter chains drain", n)
		}
		return nil
	})
	client := func(i int) *http.Client {
		return &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: from(fmt.Sprint("127.0.0.", i)).DialContext}}
	}
	eventually(t, "each address at one pod", func() error {
		all := map[string]int{}
		for i := 2; i < 14; i++ {
			by := p.calls(client(i), "POST", 8)
			if len(by) != 1 {
				return fmt.Errorf("calls of one address are answered by %v", by)
			}
			maps.Copy(all, by)
		}
		if all["far-6"] != 8 || all["far-7"] != 8 {
			return fmt.Errorf("all addresses are answered by %v", all)
		}
		return nil
	})
	for len(told) > 0 {
		if text := <-told; text != "" {
			t.Fatalf("a pod is told %q", text)
		}
	}
}

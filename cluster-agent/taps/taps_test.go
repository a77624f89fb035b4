package taps

import (
	"fmt"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

func TestCoverageIsReported(t *testing.T) {
	cart, now := model.ServiceKey{Namespace: "shop", Name: "cart"}, time.Unix(1000, 0)
	in := snapshot.Inputs{
		Workloads: []model.Workload{
			{ID: "pod"}, {ID: "web", Upstreams: []model.Upstream{{Service: cart}}}, {ID: "other", Namespace: "bank"},
			{ID: "away", Service: cart},
		},
		Pods: []model.ServicePods{{Service: cart, Workloads: []model.Workload{{ID: "plain", Plain: true}, {ID: "captured", Captured: true}}}},
	}
	in.Capture.Pods = in.Capture.Pods.With("pod", &capture.Pod{Ports: []capture.Port{{Service: cart}}})
	taps := New(Config{
		Cluster: "eu", Now: func() time.Time { return now },
		Order: func(id string, _ model.TapOrder) bool { return id != "away" },
		Site:  func() (snapshot.Inputs, *snapshot.Snapshot) { return in, &snapshot.Snapshot{} },
	})
	order := model.TapOrder{ID: "a", Namespace: "shop", Spec: model.TapSpec{Service: "shop/cart", Rate: 10, Seconds: 60}}
	check := func(want string) model.SiteTap {
		t.Helper()
		site, err := taps.Answer(order)
		got := fmt.Sprint(site.Servers, site.Clients, len(site.Requests))
		for _, gap := range site.Gaps {
			got += fmt.Sprint(gap.Workloads)
		}
		if err != nil || got != want {
			t.Fatalf("got %s, %v, want %s", got, err, want)
		}
		return site
	}
	check("0 0 0[plain][pod web][away]")
	for _, id := range []string{"pod", "web", "other"} {
		taps.Take(id, model.TapReport{ID: "a", TapBatch: model.TapBatch{Requests: []model.TappedRequest{{Inbound: true, Server: model.TapPeer{Workload: "forged"}}}}})
	}
	if server := check("1 1 2[plain][away]").Requests[0].Server; server.Workload != "pod" || server.Cluster != "eu" {
		t.Errorf("reported by %+v", server)
	}
	now = now.Add(silence + 1)
	check("0 0 0[plain][away][pod web]")
	order.ID, order.Spec.Service, order.Spec.Workload = "b", "", "eu/other"
	check("0 0 0")
}

package agent

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/internal/process/processtest"
)

func TestImportsAreMeasuredAtAgents(t *testing.T) {
	got := processtest.MetricsOf(t, importMetrics{func() []site.ImportStatus {
		return []site.ImportStatus{{Cluster: "us", Complete: true, AgeSeconds: 3, HeldRecords: 12}, {Cluster: "ap", Complete: true, HeldRecords: 1}, {Cluster: "sa"}}
	}})
	processtest.WantMetrics(t, got, map[string]float64{"hanse_import_age_seconds us": 3, "hanse_import_age_seconds ap": 0, "hanse_imports_held": 13})
	if len(got) != 3 {
		t.Errorf("the age of nothing: %v", got)
	}
}

func TestGatewayMetrics(t *testing.T) {
	var list []model.GatewayFinding
	for i, reachable := range []string{"good", "bad", "unknown"} {
		list = append(list, model.GatewayFinding{Cluster: "zug", Gateway: "gw", Address: fmt.Sprint("192.0.2.", i, ":1"), Reachable: reachable})
	}
	list[0].ProbeSeconds = 0.25
	metrics := newGatewayMetrics(func() []model.GatewayFinding { return list })
	want := map[string]float64{"hanse_gateway_probe_seconds 192.0.2.0:1 zug gw": 0.25, "hanse_gateway_reachable 192.0.2.0:1 zug gw": 1, "hanse_gateway_reachable 192.0.2.1:1 zug gw": 0}
	if got := processtest.MetricsOf(t, metrics); !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	for i := range 2 * maxGatewayMetrics {
		list = append(list, model.GatewayFinding{Cluster: "zug", Gateway: fmt.Sprint("gw", i), Reachable: "bad"})
	}
	if got := processtest.MetricsOf(t, metrics); len(got) > maxGatewayMetrics {
		t.Errorf("%d samples of gateways that another cluster named", len(got))
	}
}

// The expiry covers the agent's own certificate too, which is always below a quarter of a long --svid-ttl.
func TestCertificateLifeIsAtMostTheAgentsOwn(t *testing.T) {
	for ttl, want := range map[time.Duration]time.Duration{time.Hour: time.Hour, 365 * 24 * time.Hour: siteIdentityTTL} {
		if got := testParts(Config{DataDir: t.TempDir(), SVIDTTL: ttl}).certificateLife(); got != want.Seconds() {
			t.Errorf("--svid-ttl %s: got %v s, want %s", ttl, got, want)
		}
	}
}

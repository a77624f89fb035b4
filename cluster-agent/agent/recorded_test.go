package agent

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/gateway/xds"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/recorded"
)

// momentary are the fields of the agent's answers that tell of its process, its session and its probes.
var momentary = map[string]bool{
	"ageSeconds": true, "connected": true, "instance": true, "node": true, "since": true, "epoch": true, "seq": true,
}

// An agent has everything that it had when it ran as a former release, before any node answers.
func TestAReleasesAgentStartsWithAllItsData(t *testing.T) {
	for _, r := range recorded.All(t) {
		t.Run("format "+r.Format, func(t *testing.T) {
			a := assembleRecorded(t, r)
			given := a.resourcesOf(t, "web-eu")
			for kind, names := range r.Resources {
				for _, name := range names {
					if !slices.ContainsFunc(given[kind], func(r *resource.Resource) bool { return r.Name == name }) {
						t.Errorf("it leaves %s %s out of its proxy's configuration", kind, name)
					}
				}
			}
			handler := a.admin().Handler()
			for path, before := range r.Answers[recorded.Agent] {
				response := httptest.NewRecorder()
				handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, path, nil))
				var after any
				if err := json.Unmarshal(response.Body.Bytes(), &after); err != nil || response.Code != http.StatusOK {
					t.Fatalf("%s: status %d, %v: %s", path, response.Code, err, response.Body)
				}
				for _, what := range recorded.Missing(before, after, momentary) {
					t.Errorf("%s %s", path, what)
				}
			}
		})
	}
}

// assembleRecorded does what an agent does at its start until it talks to others, at the time of the recording.
func assembleRecorded(t *testing.T, r recorded.Recording) *agentParts {
	t.Helper()
	a := testParts(Config{
		DataDir: r.Open(t, recorded.Agent), Cluster: "eu", Region: "eu", Address: "127.1.0.2:7710",
		SVIDTTL: 24 * time.Hour, WithdrawTTL: 10 * time.Second, Declarable: []string{"shop"},
		Clock: clock.Real{Offset: time.Until(r.At)},
	})
	if err := process.OpenDataDir(a.opts.DataDir); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(process.UnlockDataDir)
	if err := a.becomeMember(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := a.openSite(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := a.assemble(t.Context()); err != nil {
		t.Fatal(err)
	}
	return a
}

// resourcesOf is what the agent would configure a proxy's Envoy with, which follows from all that it has: registrations, imports, policies, bundles.
func (a *agentParts) resourcesOf(t *testing.T, proxy string) resource.Set {
	t.Helper()
	defer fixture.Start(t.Context(), t, a.runSource)()
	for range 1000 {
		if built := a.core.Build(); built != nil {
			set, _ := xds.Generate(built, xds.Target{Workload: proxy})
			return set
		}
		<-a.clock.After(10 * time.Millisecond)
	}
	t.Fatal("the agent knows too little to configure anybody")
	return nil
}

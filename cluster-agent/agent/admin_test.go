package agent

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/cluster-agent/site/coretest"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
)

func TestTheAdminSocketHasProfiles(t *testing.T) {
	w := httptest.NewRecorder()
	Admin{}.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/debug/pprof/heap?gc=1&debug=1", nil))
	if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), "\n# HeapAlloc = ") {
		t.Errorf("status %d, %.200s", w.Code, w.Body)
	}
}

// lostReplica is a store.Replica that cannot be reached.
type lostReplica struct{}

func (lostReplica) Commit() error  { return errors.New("cut off") }
func (lostReplica) Refusal() error { return nil }

func TestChangesOfTheCoreSayWhenTheyAreNotCommitted(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	s := coretest.New(t, t.TempDir(), own)
	s.State(sitetest.View(t, own, us).Proto(false))
	if err := s.Introduce(us.Bundle(t), true, false); err != nil {
		t.Fatal(err)
	}
	handler := Admin{Core: s.Core, Member: sitetest.MemberOf(own), Replica: lostReplica{}}.Handler()
	bundle := "/v1/bundles/" + us.TrustDomain
	for _, c := range []struct {
		method, path, body string
		status             int
	}{
		{method: "PUT", path: "/v1/cluster-drain", body: `{"cluster":"eu"}`, status: 200},
		{method: "PUT", path: bundle, body: `{"fingerprint":"` + strings.Repeat("a", 64) + `"}`, status: 503},
		{method: "DELETE", path: bundle, status: 503},
	} {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(c.method, c.path, strings.NewReader(c.body)))
		if w.Code != c.status || !strings.Contains(w.Body.String(), "cut off") {
			t.Errorf("%s %s: status %d, %s", c.method, c.path, w.Code, w.Body)
		}
	}
}

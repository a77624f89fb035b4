package state

import (
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestForeignTrustDomains(t *testing.T) {
	domain := PutPolicy{Kind: "ForeignTrustDomain", Name: "p", JSON: []byte(`{"name":"p","spec":{"trustDomain":"p.example"}}`)}
	rule := PutPolicy{Kind: "ExportRule", Name: "p", JSON: []byte(`{"name":"p","spec":{"to":["spiffe://p.example"]}}`)}
	s := New(nil)
	for _, put := range []PutPolicy{domain, rule} {
		if _, err := s.putPolicy(put, model.PreviousVersion); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.checkFree(JoinCluster{Cluster: "us", TrustDomain: "p.example"}); err == nil || !strings.Contains(err.Error(), "ForeignTrustDomain p") {
		t.Errorf("a join with the foreign domain returns %v", err)
	}
	if err := s.checkFree(JoinCluster{Cluster: "us", TrustDomain: "us.example"}); err != nil {
		t.Error(err)
	}
}

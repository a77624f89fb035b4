package overview

import (
	"slices"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/diagnose"
)

func TestTheChangeBeforeAProblem(t *testing.T) {
	began := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	deleted := func(name, service string, before time.Duration) model.AuditEntry {
		return model.AuditEntry{
			At: began.Add(-before), Ref: model.Ref{Kind: "TrafficPolicy", Name: name},
			Before: []byte(`{"name":"` + name + `","spec":{"target":{"namespaces":["shop"],"services":["` + service + `"]},"timeouts":{"request":"1s"}}}`),
		}
	}
	audit := []model.AuditEntry{
		deleted("long-ago", "db", time.Hour), deleted("earlier", "cart", time.Minute), deleted("last", "cart", 20*time.Second), deleted("other", "web", time.Second),
		{At: began, Ref: model.Ref{Kind: "ExportRule", Name: "all"}, After: []byte(`{"name":"all","spec":{"from":["*"],"namespaces":["shop"],"to":["*"]}}`)},
		{At: began, Ref: model.Ref{Kind: model.KindNode, Name: "n1"}}, deleted("afterwards", "cart", -time.Second),
	}
	problems := []Trouble{
		{Finding: diagnose.Finding{Group: diagnose.Traffic, Subject: "service/shop/cart"}, Since: began},
		{Finding: diagnose.Finding{Group: diagnose.Traffic, Subject: "service/shop/db"}, Since: began},
	}
	addChanges(problems, audit)
	if !slices.Equal(problems[0].Evidence, []string{"TrafficPolicy/last was changed just before, at 11:59:40 UTC"}) || problems[1].Evidence != nil {
		t.Errorf("got %+v", problems)
	}
}

func TestAVictimThatBecomesAnOriginHasANewBeginning(t *testing.T) {
	first := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	failing := func(service, cause string) diagnose.Finding {
		return diagnose.Finding{Code: "requests-failing", Group: diagnose.Traffic, Subject: service, Cause: cause}
	}
	since := Since{}.Seen(first, []diagnose.Finding{failing("db", ""), failing("cart", "db"), failing("web", "db")})
	later := first.Add(time.Minute)
	if got := since.Seen(later, []diagnose.Finding{failing("cart", ""), failing("web", "cart")}).Of(failing("cart", "")); !got.Equal(later) {
		t.Errorf("it began at %s", got)
	}
}

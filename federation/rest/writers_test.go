package rest_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/rest"
)

const dbPath = "/v1/failover-policies/db"

func writerPolicy(name, entry string) string {
	const format = `{"kind":"FailoverPolicy","name":%q,` +
		`"spec":{"namespace":"shop","services":["db"],"failover":[{"from":"*",%s}]}}`
	return fmt.Sprintf(format, name, entry)
}

// switchWriter makes one write of a switchover, and returns its response.
func (g *group) switchWriter(entry string) answer {
	etag := g.do("lead", http.MethodGet, dbPath, "").header.Get("ETag")
	ifMatch := func(r *http.Request) { r.Header.Set("If-Match", etag) }
	return g.do("lead", http.MethodPut, dbPath, writerPolicy("db", entry), ifMatch)
}

func TestOnlyASwitchoverMovesAWriter(t *testing.T) {
	const eu, us, paused = `"active":"eu"`, `"active":"us"`, `"active":"eu","paused":true`
	g := newGroup(t)
	apply := func(name, entry string) answer {
		return g.do("lead", http.MethodPost, "/v1/apply", `{"documents":[`+writerPolicy(name, entry)+`]}`)
	}
	first := g.applyDocuments(writerPolicy("db", eu)).Results[0].Warnings
	if !strings.Contains(strings.Join(first, "\n"), "keep its standbys read-only") {
		t.Errorf("with the first writer, the warnings are %q", first)
	}
	apply("db", us).problem(http.StatusConflict, "hanse switchover db --to us")
	apply("a-db", us).problem(http.StatusConflict, "hanse switchover db --to us")
	g.do("lead", http.MethodPut, dbPath, writerPolicy("db", us)).problem(http.StatusConflict, "'active: eu'")
	g.applyDocuments(strings.Replace(writerPolicy("other", us), `["db"]`, `["queue"]`, 1))
	apply("other", us).problem(http.StatusConflict, "hanse switchover db --to us")
	g.switchWriter(us).problem(http.StatusConflict, "'active: eu'")

	g.applyDocuments(writerPolicy("db", paused))
	apply("db", eu).problem(http.StatusConflict, "'active: eu, paused: true'")
	apply("db", us).problem(http.StatusConflict, "'active: eu, paused: true'")
	g.switchWriter(us).ok(http.StatusOK, nil)

	apply("db", eu).problem(http.StatusConflict, "'active: us'")
	g.applyDocuments(writerPolicy("db", us))
	warnings := g.applyDocuments(writerPolicy("db", `"to":["us"]`)).Results[0].Warnings
	if !strings.Contains(strings.Join(warnings, "\n"), "removes the active cluster us") {
		t.Errorf("without a writer, the warnings are %q", warnings)
	}
}

func TestOnlyAPauseReplacesASwitchoverThatAgentsHaveKept(t *testing.T) {
	g := newGroup(t)
	stored := writerPolicy("db", `"active":"eu"`)
	edited := strings.Replace(stored, `["db"]`, `["db","db-admin"]`, 1)
	g.applyDocuments(edited)
	lastEdit := g.applyDocuments(stored)
	var status model.SiteStatus
	status.SetProblems([]model.SiteProblem{{Code: model.ProblemSwitchoverUndone, Subject: "FailoverPolicy/db"}})
	publish(g, joined(g, "us", 1), g.clock.Now(), model.Record{Status: &status})

	const remedy = "hanse switchover db --to CLUSTER"
	g.do("lead", http.MethodPost, "/v1/apply", `{"documents":[`+edited+`]}`).problem(http.StatusConflict, remedy)
	g.do("lead", http.MethodPut, dbPath, edited).problem(http.StatusConflict, remedy)
	g.undo(lastEdit.Index).problem(http.StatusConflict, remedy)
	g.applyDocuments(stored)
	g.switchWriter(`"active":"eu","paused":true`).ok(http.StatusOK, nil)
	g.switchWriter(`"active":"us"`).ok(http.StatusOK, nil)
}

func TestAnObjectMovesAWriterOnlyAfterAPause(t *testing.T) {
	g := newGroup(t)
	joined(g, "eu", 1)
	g.permit("eu")
	for _, step := range []struct{ entry, refused string }{
		{entry: `"active":"eu"`},
		{entry: `"active":"us"`, refused: model.ObjectConflicted},
		{entry: `"active":"eu","paused":true`},
		{entry: `"active":"us"`},
		{entry: `"active":"eu"`, refused: model.ObjectConflicted},
	} {
		spec := `{"services":["db"],"failover":[{"from":"*",` + step.entry + `}]}`
		got := g.tell("eu", object(policy.KindFailoverPolicy, "shop/db", spec)).Results[0]
		if got.Refused != step.refused {
			t.Errorf("%s: %+v", step.entry, got)
		}
	}
}

func TestARestoreMovesNoWriter(t *testing.T) {
	g := newGroup(t)
	g.applyDocuments(writerPolicy("db", `"active":"eu"`))
	saved := string(g.do("lead", http.MethodGet, "/v1/snapshot", "").ok(http.StatusOK, nil).body)
	g.applyDocuments(writerPolicy("db", `"active":"eu","paused":true`))
	g.switchWriter(`"active":"us"`).ok(http.StatusOK, nil)
	var done rest.Restored
	g.do("lead", http.MethodPost, "/v1/snapshot?exact=true", saved, isBackup).ok(http.StatusOK, &done)
	if len(done.Changes) > 0 || len(done.Kept) != 1 {
		t.Errorf("it changes %+v and keeps %+v", done.Changes, done.Kept)
	}
}

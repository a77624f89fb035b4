package rest_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/federation/state"
)

const aKey = "8e03978e-40d5-43e8-bc93-6894a57f9324"

func keyed(key string) func(*http.Request) { return with(rest.KeyHeader, key) }

// Whatever is written: the same request with the same key has the first answer, from any node, and is carried out once.
func TestARepeatedRequestHasTheFirstAnswer(t *testing.T) {
	const rules, set = "/v1/export-rules/", `{"prune":"shop","documents":[` +
		`{"kind":"ExportRule","name":"new","spec":{"from":["*"],"namespaces":["shop"],"to":["*"]}},` +
		`{"kind":"ExportRule","name":"old","spec":{"from":["eu"],"namespaces":["shop"],"to":["*"]}}]}`
	for _, c := range []struct {
		method, path, body string
		status             int
		change             []func(*http.Request)
	}{
		{http.MethodPut, rules + "new", `{"spec":{"from":["*"],"namespaces":["shop"],"to":["*"]}}`, http.StatusOK, nil},
		{http.MethodPut, rules + "new", `{"spec":{"from":["*"],"namespaces":["shop"],"to":["*"]}}`, http.StatusOK, []func(*http.Request){with("If-None-Match", "*")}},
		{http.MethodDelete, rules + "old", "", http.StatusOK, nil},
		{http.MethodDelete, rules + "old", "", http.StatusOK, []func(*http.Request){with("If-Match", "*")}},
		{http.MethodDelete, "/v1/clusters/eu", "", http.StatusOK, nil},
		{http.MethodPost, "/v1/tokens", `{"kind":"node"}`, http.StatusCreated, nil},
		{http.MethodPost, "/v1/apply", set, http.StatusOK, nil},
		{http.MethodPut, pay1, aWorkload("shop"), http.StatusOK, nil},
		{http.MethodDelete, "/v1/workloads/eu/pay-0", "", http.StatusOK, nil},
	} {
		t.Run(fmt.Sprintf("%s %s %d", c.method, c.path, len(c.change)), func(t *testing.T) {
			g, _ := siteGroup(t, "lead")
			g.do("lead", http.MethodPut, rules+"old", `{"spec":{"from":["*"],"namespaces":["shop"],"to":["*"]}}`).ok(http.StatusOK, nil)
			g.do("lead", http.MethodPut, "/v1/workloads/eu/pay-0", aWorkload("shop")).ok(http.StatusOK, nil)
			send := func(node, key string) answer {
				return g.do(node, c.method, c.path, c.body, append(c.change, keyed(key))...)
			}
			first := send("lead", aKey).ok(c.status, nil)
			done := len(g.state.View().Audit())
			for _, node := range []string{"lead", "follow"} {
				again := send(node, `"`+aKey+`"`).ok(c.status, nil)
				if string(again.body) != string(first.body) || again.header.Get("ETag") != first.header.Get("ETag") || again.header.Get("Location") != first.header.Get("Location") {
					t.Errorf("%s answers\n%s\nafter\n%s", node, again.body, first.body)
				}
			}
			if n := len(g.state.View().Audit()); n != done {
				t.Errorf("%d changes more", n-done)
			}
			g.do("lead", http.MethodDelete, rules+"another", "", keyed(aKey)).problem(http.StatusUnprocessableEntity, "a unique key")
		})
	}
}

func TestKeysOfOthersAndBadOnes(t *testing.T) {
	g := newGroup(t)
	var mine, others rest.CreatedToken
	g.do("lead", http.MethodPost, "/v1/tokens", `{"kind":"node"}`, keyed(aKey)).ok(http.StatusCreated, &mine)
	g.do("lead", http.MethodPost, "/v1/tokens", `{"kind":"node"}`, keyed(aKey), g.bearer(9, model.RoleAdmin)).ok(http.StatusCreated, &others)
	if mine.ID == others.ID {
		t.Error("a caller is given what another one's request has made")
	}
	for _, key := range []string{"short", strings.Repeat("k", 256), "a key that has spaces", `"half-of-the-quotes""`} {
		g.do("lead", http.MethodPost, "/v1/tokens", `{"kind":"node"}`, keyed(key)).problem(http.StatusBadRequest, rest.KeyHeader)
	}
	data, err := g.state.View().Snapshot()
	if err != nil || strings.Contains(string(data), mine.Text[len(mine.Text)-20:]) {
		t.Errorf("the state holds the token's text (%v)", err)
	}
}

// Nobody is told to try again what may have been done.
func TestAnUnknownOutcomeIsToldAsOne(t *testing.T) {
	g := newGroup(t)
	g.proposeErr = fmt.Errorf("%w: the leader was lost", state.ErrUnknownOutcome)
	a := g.do("follow", http.MethodPost, "/v1/tokens", `{"kind":"node"}`).problem(http.StatusGatewayTimeout, rest.TypeUnknownOutcome, "may or may not", "the leader was lost")
	if again := a.header.Get("Retry-After"); again != "" {
		t.Errorf("it is to be repeated after %s s", again)
	}
	g.proposeErr = errors.New("no quorum")
	if a := g.do("follow", http.MethodPost, "/v1/tokens", `{"kind":"node"}`).problem(http.StatusServiceUnavailable); a.header.Get("Retry-After") == "" {
		t.Error("what was not done is not to be repeated")
	}
}

func TestASetGoesByWhatItsCallerHasSeen(t *testing.T) {
	g := newGroup(t)
	const rules = "/v1/export-rules/"
	document := func(name, from string) string {
		return `{"kind":"ExportRule","name":"` + name + `","labels":{"hanse.dev/set":"shop"},"spec":{"from":["` + from + `"],"namespaces":["shop"],"to":["*"]}}`
	}
	for _, name := range []string{"a", "b", "c"} {
		g.do("lead", http.MethodPut, rules+name, document(name, "eu")).ok(http.StatusOK, nil)
	}
	seen := g.state.View().Index
	apply := func(since uint64, docs ...string) answer {
		return g.do("lead", http.MethodPost, "/v1/apply", fmt.Sprintf(`{"unchangedSince":%d,"prune":"shop","documents":[%s]}`, since, strings.Join(docs, ",")))
	}
	apply(seen, document("a", "us"), document("b", "eu"), document("c", "eu")).ok(http.StatusOK, nil)
	apply(seen, document("a", "us"), document("b", "eu"), document("c", "eu")).ok(http.StatusOK, nil)
	apply(seen, document("a", "ap"), document("b", "eu"), document("c", "eu")).problem(http.StatusConflict, "ExportRule/a was changed")
	g.do("lead", http.MethodDelete, rules+"b", "").ok(http.StatusOK, nil)
	apply(seen, document("a", "us"), document("b", "eu"), document("c", "eu")).problem(http.StatusConflict, "ExportRule/b was deleted")
	g.do("lead", http.MethodPut, rules+"d", document("d", "eu")).ok(http.StatusOK, nil)
	apply(seen, document("a", "us"), document("c", "eu")).problem(http.StatusConflict, "ExportRule/d was changed")
	apply(g.state.View().Index, document("a", "ap"), document("b", "eu")).ok(http.StatusOK, nil)
}

func TestResponsesSayThatKeysAreKept(t *testing.T) {
	response := newGroup(t).do("lead", http.MethodGet, "/v1/status", "")
	if got := response.header.Get(rest.KeysHeader); got != rest.KeysKept {
		t.Errorf("%s is %q", rest.KeysHeader, got)
	}
}

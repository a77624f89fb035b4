package rest_test

import (
	"net/http"
	"testing"
)

const aWorkloadToken = `{"cluster":"eu","namespace":"shop"}`

func TestAWorkloadTokenThatIsNotCreatedIsNotAudited(t *testing.T) {
	const path = "/v1/workload-tokens"
	g, _ := siteGroup(t, "follow")
	agent := g.agents["follow"]
	agent.answers = map[string]string{"eu create-token": "!denied: the namespace is closed"}
	g.do("lead", http.MethodPost, path, aWorkloadToken).problem(http.StatusForbidden, "the namespace is closed")

	agent.set("eu create-token", `{"id":"0123456789abcdef","dryRun":true}`)
	g.do("lead", http.MethodPost, path+"?dryRun=true", aWorkloadToken).ok(http.StatusOK, nil)
	for _, field := range []string{`"ttl":"721h"`, `"uses":-1`, `"gateway":true`, `"services":["A"]`} {
		body := `{"cluster":"eu","namespace":"shop",` + field + `}`
		g.do("lead", http.MethodPost, path, body).problem(http.StatusUnprocessableEntity)
	}
	g.do("follow", http.MethodGet, "/v1/agents/eu/answers/create-token", "").problem(http.StatusForbidden)
	if audit := g.state.View().Audit(); len(audit) > 0 {
		t.Errorf("the audit log has %+v", audit)
	}
}

package rest_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

func TestAFullNamespaceStopsOnlyItsTeam(t *testing.T) {
	g := newGroup(t)
	joined(g, "eu", 1)
	g.permit("eu")
	team := g.bearer(10, model.RoleOperator, "shop")
	services := strings.Repeat(`"`+strings.Repeat("x", 60)+`",`, 3500)
	large := `{"spec":{` + anExport + `,"namespaces":["shop"],"services":[` + services + `"a"]}}`
	for n := range 4 {
		g.do("lead", http.MethodPut, fmt.Sprint("/v1/export-rules/r", n), large, team).ok(http.StatusOK, nil)
	}
	for _, path := range []string{"/v1/export-rules/more", "/v1/export-rules/more?dryRun=true"} {
		g.do("follow", http.MethodPut, path, large, team).problem(http.StatusConflict, "namespace shop", "1024 KiB")
	}
	g.do("follow", http.MethodPut, "/v1/export-rules/admins", large).ok(http.StatusOK, nil)
	out := g.tell("eu", object(policy.KindExportRule, "shop/a", open), object(policy.KindExportRule, "bank/a", open))
	if out.Results[0].Refused != model.ObjectConflicted || out.Results[1].Refused != "" {
		t.Errorf("the results of the objects are %+v", out.Results)
	}
}

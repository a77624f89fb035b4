package rest_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/federation/rest"
)

func TestCallsReturnOnRequest(t *testing.T) {
	g := newGroup(t)
	const at = "/v1/failover-policies/p"
	g.do("lead", http.MethodPost, at+"/failback", "").problem(http.StatusNotFound, "there is no FailoverPolicy")
	g.do("lead", http.MethodPut, at, euToUSDoc).ok(http.StatusOK, nil)
	g.do("lead", http.MethodPost, at+"/failback", "").problem(http.StatusConflict, "none of its entries sets failback.manual")
	g.do("lead", http.MethodPut, at, `{"labels":{"team":"shop"},"spec":{"failover":[{"from":"eu","to":["us"],"failback":{"manual":true}}]}}`).ok(http.StatusOK, nil)
	var tried, done rest.Written
	g.do("lead", http.MethodPost, at+"/failback?dryRun=true", "").ok(http.StatusOK, &tried)
	before := g.do("lead", http.MethodGet, at, "").ok(http.StatusOK, nil)
	if !tried.DryRun || !tried.Changed || strings.Contains(string(before.body), "released") {
		t.Errorf("tried: %+v, and the document is %s", tried, before.body)
	}
	a := g.do("follow", http.MethodPost, at+"/failback", "").ok(http.StatusOK, &done)
	after := g.do("lead", http.MethodGet, at, "").ok(http.StatusOK, nil)
	want := `"failback":{"manual":true,"released":"` + g.clock.Now().UTC().Format("2006-01-02T15:04:05Z") + `"}`
	if !done.Changed || !strings.Contains(string(after.body), want) || !strings.Contains(string(after.body), `"labels":{"team":"shop"}`) {
		t.Errorf("%+v: the document is %s, want %s", done, after.body, want)
	}
	if a.header.Get("ETag") != after.header.Get("ETag") {
		t.Errorf("the ETag is %q, that of the answer was %q", after.header.Get("ETag"), a.header.Get("ETag"))
	}
	g.do("lead", http.MethodPost, at+"/failback", "", func(r *http.Request) { r.Header.Set("If-Match", before.header.Get("ETag")) }).
		problem(http.StatusPreconditionFailed, "")
}

func TestStepsAreWarnedOf(t *testing.T) {
	g := newGroup(t)
	joined(g, "eu", 1)
	const steps = `"spec":{"failover":[{"from":"eu","steps":[{"clusters":["eu","ue"],"weights":{"eu":80,"ue":20}},{"regions":["eu"]}],"only":true,"spillBelow":50}]}}`
	var written rest.Written
	g.do("lead", http.MethodPut, "/v1/failover-policies/p", `{`+steps).ok(http.StatusOK, &written)
	if len(written.Warnings) != 1 || !strings.Contains(written.Warnings[0], `steps[0].clusters: cluster "ue" is not known`) {
		t.Errorf("warnings are %q", written.Warnings)
	}
	var out rest.Applied
	g.do("lead", http.MethodPost, "/v1/apply?dryRun=true", `{"documents":[{"kind":"FailoverPolicy","name":"p",`+steps+`]}`).ok(http.StatusOK, &out)
	if w := out.Results[0].Warnings; len(w) != 1 || !strings.Contains(w[0], `"ue"`) {
		t.Errorf("applied: warnings are %q", w)
	}
	for body, want := range map[string]string{
		strings.Replace(steps, "80", "0", 1):            "weights.eu: 0 is not a weight",
		strings.Replace(steps, "50}", "500}", 1):        "spillBelow",
		strings.Replace(steps, `"steps"`, `"step"`, 1):  `did you mean \"steps\"`,
		strings.Replace(steps, `{"eu":80`, `{"e":1`, 1): `weights`,
	} {
		g.do("lead", http.MethodPut, "/v1/failover-policies/p", `{`+body).problem(http.StatusUnprocessableEntity, want)
	}
}

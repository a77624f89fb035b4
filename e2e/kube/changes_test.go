//go:build e2ekube

package kube

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/process"
)

// A policy object that would fail requests gets the API server's warning, and 'hanse undo' prints the way back.
func TestObjectsArePreviewed(t *testing.T) {
	r := newRecovery(t)
	o, from, to := r.colleague(t), r.members[0], r.members[1]
	fixture.Must(r.load(r.ctx, from, serviceOf(to), 5, time.Hour))
	object := func(name, rules string) string {
		const format = `{"apiVersion":"policy.hanse.dev/v1","kind":"AuthorizationPolicy",` +
			`"metadata":{"name":%q,"namespace":%q},"spec":{"target":{},"action":"Allow"%s}}`
		return fmt.Sprintf(format, name, r.namespace, rules)
	}
	warns := func(method, name, body string) error {
		path := "/apis/policy.hanse.dev/v1/namespaces/" + r.namespace + "/authorizationpolicies"
		request := to.Kube.CoreV1().RESTClient().Verb(method).AbsPath(path, name).Param("dryRun", "All")
		result := request.SetHeader("Content-Type", "application/json").Body([]byte(body)).Do(r.ctx)
		got, want := fmt.Sprint(result.Warnings()), "% of requests to "+r.namespace+"/"+serviceOf(to)
		return errors.Join(result.Error(), suite.Expect(strings.Contains(got, want), "%s gets %s", method, got))
	}
	suite.Until(t, func() error { return warns(http.MethodPost, "", object("nobody", "")) })
	must(t, to.Apply(r.ctx, object("everybody", `,"rules":[{}]`)), to.Apply(r.ctx, object("nobody", "")))
	suite.Until(t, func() error { return warns(http.MethodDelete, "everybody", "") })

	must(t, to.Apply(r.ctx, object("everybody", "")))
	suite.Becomes(t, "requests are denied", func() bool { return r.get(from, "request", r.urlOf(to)) != nil })
	var last rest.List[rest.PolicyChange]
	o.decode(&last, "changes", "--limit", "1")
	out, err := o.run("", "undo", fmt.Sprint(last.Items[0].Index))
	manifest, _, _ := strings.Cut(out, "\nhanse: ")
	if suite.ExitCode(err) != process.ExitConflict {
		t.Fatalf("undo: %v\n%s", err, out)
	}
	must(t, to.Apply(r.ctx, manifest))
	r.awaitRequests(t)
}

package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/federation/diagnose/gather"
	"github.com/hanse-mesh/hanse/federation/rest"
)

// statusAlike is the number of findings with the same code that "status" shows. A federation without export rules has one for each service.
const statusAlike = 5

// seenByNode lists the codes of errors that a node's status already contains, in its own words.
var seenByNode = []diagnose.Code{
	"no-leader", "node-dead", "feed-stale", "two-publishers", "record-refused", "identity-denied", "nack", "gateway-missing", "bundle-refused", "caller-denied",
	"upstream-wrong", "gateway-not-published", "namespace-closed", "workload-not-exported",
}

// furtherProblems returns the problems of a node's overview that fail a check, and that its status does not contain.
func furtherProblems(ctx context.Context, api gather.API, st rest.Status) ([]string, error) {
	var o rest.Overview
	if _, err := api.Get(ctx, "/v1/overview", &o); err != nil {
		return nil, err
	}
	var out []string
	alike := map[diagnose.Code]int{}
	for _, problem := range o.Problems {
		f := problem.Finding
		if f.Severity != diagnose.Error && !f.MayHideErrors() || len(st.Problems) > 0 && alreadyTold(f, st.Problems) {
			continue
		}
		if alike[f.Code]++; alike[f.Code] <= statusAlike {
			out = append(out, fmt.Sprintf("%s: %s", f.Subject, f.Message))
		}
	}
	for _, code := range slices.Sorted(maps.Keys(alike)) {
		if more := alike[code] - statusAlike; more > 0 {
			out = append(out, fmt.Sprintf("%d more %s problems: 'hanse check --only %s' lists them", more, code, code))
		}
	}
	return out, nil
}

// alreadyTold reports whether a node's problems already contain a finding.
func alreadyTold(f diagnose.Finding, problems []string) bool {
	return slices.Contains(seenByNode, f.Code) || slices.ContainsFunc(f.Evidence, func(e string) bool {
		return strings.HasPrefix(e, "said by the agent of ") || slices.ContainsFunc(problems, func(p string) bool { return strings.Contains(p, e) })
	})
}

// withProblems returns a node's status with other problems. It keeps fields that this version does not know.
func withProblems(status json.RawMessage, problems []string) (json.RawMessage, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(status, &fields); err != nil {
		return nil, err
	}
	var err error
	if fields["problems"], err = json.Marshal(problems); err != nil {
		return nil, err
	}
	return json.Marshal(fields)
}

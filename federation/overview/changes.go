package overview

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/diagnose"
)

const (
	// justBefore is how long before a problem's beginning a change may be its cause.
	justBefore = 5 * time.Minute
	// mostChanges is the largest number of audit log entries that are decoded for one overview.
	mostChanges = 200
)

// addChanges adds to each origin of a traffic problem the last change of its service's policies just before it began. It does not say who made the change,
// because not every reader may see the audit log.
func addChanges(problems []Trouble, audit []model.AuditEntry) {
	budget := mostChanges
	for i, p := range problems {
		if p.Group != diagnose.Traffic || p.Cause != "" || p.Since.IsZero() {
			continue
		}
		namespace, name, _ := strings.Cut(strings.TrimPrefix(p.Subject, "service/"), "/")
		for _, e := range slices.Backward(audit) {
			if budget == 0 || p.Since.Sub(e.At) > justBefore {
				break
			}
			// A new ExportRule only allows requests, and usually selects all services.
			if e.At.After(p.Since) || e.Kind == string(policy.KindExportRule) && len(e.Before) == 0 {
				continue
			}
			if budget--; selects(e, model.ServiceKey{Namespace: namespace, Name: name}) {
				problems[i].Evidence = append(slices.Clone(p.Evidence), fmt.Sprintf("%s/%s was changed just before, at %s", e.Kind, e.Name, e.At.UTC().Format("15:04:05 UTC")))
				break
			}
		}
	}
}

// selects reports whether an entry is of a policy that selected a service before the change, or selects it afterwards.
func selects(e model.AuditEntry, service model.ServiceKey) bool {
	return slices.Contains(policy.Kinds(), policy.Kind(e.Kind)) && slices.ContainsFunc([][]byte{e.Before, e.After}, func(text []byte) bool {
		d, err := policy.ParseStored(policy.Kind(e.Kind), text)
		return err == nil && slices.ContainsFunc(d.Targets(), func(t policy.Target) bool { return t.Covers(service) })
	})
}

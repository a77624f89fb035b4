package rest

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/api/policy/lint"
	"github.com/hanse-mesh/hanse/federation/state"
)

// maxUnenforced is the largest number of clusters that are named in warnings about one document.
const maxUnenforced = 20

// enforcement tells what becomes of the policies that a request writes.
type enforcement struct {
	*lint.Linter
	view *state.View
	now  time.Time
}

// enforcement is of a state, with the documents that are about to be added to it.
func (s *service) enforcement(v *state.View, given ...policy.Document) enforcement {
	return enforcement{lint.New(s.monitor.Federation(v, given...)), v, s.Clock.Now()}
}

// warnings warns of what will not happen as a document says, by the rules that wanted selects. uncovered are those of the warnings that are
// about requests to which a policy does not apply.
func (e enforcement) warnings(d policy.Document, wanted func(lint.Code) bool) (all, uncovered []string) {
	clusters := 0
	for _, f := range e.Document(d) {
		if f.Hint || !wanted(f.Code) {
			continue
		}
		if f.Code == lint.Disconnected {
			if clusters++; clusters > maxUnenforced {
				continue
			}
		}
		if all = append(all, f.Text); f.Code == lint.Bypassed || f.Code == lint.Escaped || f.Code == lint.Escaping {
			uncovered = append(uncovered, f.Text)
		}
	}
	if clusters > maxUnenforced {
		all = append(all, fmt.Sprintf("%d more clusters are affected", clusters-maxUnenforced))
	}
	return slices.Concat(all, e.idle(d), e.movesWriter(d)), uncovered
}

// restrictsUnknown reports whether a restricting policy is warned of for a name that nothing has.
func (e enforcement) restrictsUnknown(d policy.Document) bool {
	restricts := d.Kind == policy.KindAuthorizationPolicy || d.Kind == policy.KindRateLimit
	return restricts && slices.ContainsFunc(e.Document(d), func(f lint.Finding) bool {
		return !f.Hint && (f.Code == lint.UnknownName || f.Code == lint.UnknownPort || f.Code == lint.UnknownCluster)
	})
}

// movesWriter warns of a FailoverPolicy that names a first writer, or changes the stored one's without a switchover, as
// a file does that was not updated after one.
func (e enforcement) movesWriter(d policy.Document) []string {
	next, ok := d.Policy.(*policy.FailoverPolicy)
	if !ok {
		return nil
	}
	stored, _ := e.view.Failover.Get(next.Name)
	was, _ := stored.Spec.Fence()
	now, _ := next.Spec.Fence()
	switch {
	case !was.Fenced() && now.Active != "":
		return []string{"open connections to the service stay where they are for a minute, and are then closed: " +
			"keep its standbys read-only until 'hanse wait --timeout 2m' has succeeded"}
	case was.Active == "" || now.Paused:
	case now.Active == "":
		return []string{fmt.Sprintf("removes the active cluster %s: other clusters can now get the service's requests", was.Active)}
	case was.Paused && now.Active == was.Active:
		return []string{fmt.Sprintf("ends the pause, and makes %s active again", now.Active)}
	case !was.Paused && now.Active != was.Active:
		return []string{fmt.Sprintf("makes %s active instead of %s without a pause, so both can serve for a moment: use 'hanse switchover %s --to %[1]s', or update an outdated file",
			now.Active, was.Active, next.Name)}
	}
	return nil
}

// warnOfUnenforced adds those warnings to the results of a plan, which begin with those of the documents, in their order. Of an unchanged document it repeats
// only what is wrong with its own fields.
func (s *service) warnOfUnenforced(ctx context.Context, p *planned, docs []policy.Document) {
	e := s.enforcementOfWrite(ctx, p.view, docs...)
	for i, d := range docs {
		r := &p.results[i]
		warnings, _ := e.warnings(d, func(code lint.Code) bool {
			return r.Action != ActionUnchanged || slices.Contains([]lint.Code{
				lint.Questionable, lint.UnknownCluster, lint.UnknownRegion, lint.PassedOver, lint.Lifting, lint.Overruling, lint.Overruled, lint.NoWriter,
			}, code)
		})
		r.Warnings = append(warnings, r.Warnings...)
		r.UnknownName = r.Action != ActionUnchanged && e.restrictsUnknown(d)
	}
}

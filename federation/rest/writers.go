package rest

import (
	"fmt"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/state"
)

// keepsWriter returns an error if a policy would move a single writer, or end its pause. The file of a pipeline still
// names the former writer after a switchover, and that one may lack what the present one has written.
//
// switching is set for a write that names the version which it replaces, as a switchover does. It may follow a pause.
func (s *service) keepsWriter(v *state.View, d policy.Document, switching bool) error {
	now := fenceOf(d)
	if now.Active == "" {
		return nil
	}
	own, _ := v.Failover.Get(d.Name())
	held, _ := own.Spec.Fence()
	if switching && held.Paused {
		return nil
	}
	target := d.Targets()[0]
	for _, e := range s.monitor.Policies(v).About(policy.KindFailoverPolicy, target) {
		was := fenceOf(e.Document)
		// A conflict that is stored already must not block the writes that may resolve it.
		if was.Active == "" || held.Active != "" && e.Name() != d.Name() || !e.Targets()[0].Overlaps(target) {
			continue
		}
		if was.Active != now.Active || was.Paused && !now.Paused {
			const format = "FailoverPolicy %s would make %s the single writer, but the stored %s has %s: copy that " +
				"into an outdated file, or run 'hanse switchover %[3]s --to %[2]s'"
			return huma.Error409Conflict(fmt.Sprintf(format, d.Name(), now.Active, e.Name(), fenceText(was)))
		}
	}
	return nil
}

func fenceText(fence policy.RegionOrder) string {
	if fence.Paused {
		return "'active: " + fence.Active + ", paused: true'"
	}
	return "'active: " + fence.Active + "'"
}

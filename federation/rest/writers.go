package rest

import (
	"bytes"
	"fmt"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/change/switchover"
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
	held, _ := v.Policy(model.Ref{Kind: string(d.Kind), Name: d.Name()})
	if switching && fenceOf(held).Paused {
		return nil
	}
	if err := s.keepsSwitchover(v, d); err != nil {
		return err
	}
	for _, e := range s.monitor.Policies(v).About(policy.KindFailoverPolicy, d.Targets()[0]) {
		// A conflict that is stored already must not block the writes that may resolve it.
		if !shareService(e.Document, d) || e.Name() != d.Name() && shareService(e.Document, held) {
			continue
		}
		was := fenceOf(e.Document)
		if was.Active != now.Active || was.Paused && !now.Paused {
			const format = "FailoverPolicy %s would make %s the single writer, but the stored %s has %s: copy that " +
				"into an outdated file, or run 'hanse switchover %[3]s --to %[2]s'"
			return huma.Error409Conflict(fmt.Sprintf(format, d.Name(), now.Active, e.Name(), fenceText(was)))
		}
	}
	return nil
}

// keepsSwitchover returns an error if a policy would replace the later version that agents have kept through a
// recovery. Any change does so, and would make the former writer active without a pause.
func (s *service) keepsSwitchover(v *state.View, d policy.Document) error {
	held, _ := v.Policy(model.Ref{Kind: string(d.Kind), Name: d.Name()})
	if fence := fenceOf(d); fence.Active == "" || fence.Paused || fenceOf(held).Active == "" {
		return nil
	}
	was, _ := held.CanonicalJSON()
	now, _ := d.CanonicalJSON()
	if bytes.Equal(was, now) || !switchover.Undone(d.Name(), s.monitor.View(v).Clusters()) {
		return nil
	}
	const format = "a recovery has undone the last switchover of FailoverPolicy %s, and agents still follow it: " +
		"run 'hanse switchover %[1]s --to CLUSTER' before any other change"
	return huma.Error409Conflict(fmt.Sprintf(format, d.Name()))
}

// movedWriters returns the names of the policies, in either state, that differ about a service's single writer.
func movedWriters(now, then *state.View) (names []string) {
	earlier := writersIn(then)
	for _, is := range writersIn(now) {
		for _, was := range earlier {
			if shareService(is, was) && fenceText(fenceOf(is)) != fenceText(fenceOf(was)) {
				names = append(names, is.Name(), was.Name())
			}
		}
	}
	return names
}

// writersIn returns the policies that name a single writer.
func writersIn(v *state.View) (out []policy.Document) {
	const kind = string(policy.KindFailoverPolicy)
	for _, name := range v.Names(kind) {
		if d, _ := v.Policy(model.Ref{Kind: kind, Name: name}); fenceOf(d).Active != "" {
			out = append(out, d)
		}
	}
	return out
}

// shareService reports whether two policies both name a single writer for some service.
func shareService(a, b policy.Document) bool {
	return fenceOf(a).Active != "" && fenceOf(b).Active != "" && a.Targets()[0].Overlaps(b.Targets()[0])
}

// fenceOf returns the entry of a FailoverPolicy that names a single writer; the zero value if there is none.
func fenceOf(d policy.Document) policy.RegionOrder {
	spec, _ := d.Spec().(policy.FailoverPolicySpec)
	fence, _ := spec.Fence()
	return fence
}

func fenceText(fence policy.RegionOrder) string {
	if fence.Paused {
		return "'active: " + fence.Active + ", paused: true'"
	}
	return "'active: " + fence.Active + "'"
}

package rest

import (
	"context"
	"fmt"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/state"
)

func (s *service) undoChange(ctx context.Context, in *struct {
	IndexInPath
	DryRunOption
}) (*struct{ Body Applied }, error) {
	out, err := s.undo(ctx, in.Index, in.DryRun)
	return &struct{ Body Applied }{Body: out}, err
}

func (s *service) undo(ctx context.Context, index uint64, dryRun bool) (Applied, error) {
	v := s.Consensus.View()
	if out, done, err := appliedBefore(ctx, v); done {
		return out, err
	}
	c, err := findChange(callerOf(ctx), v, index)
	if err != nil {
		return Applied{}, err
	}
	if err := mayUndo(callerOf(ctx), v, c); err != nil {
		return Applied{}, err
	}
	writes, err := v.Reversal(index)
	if err != nil {
		return Applied{}, asProblem(err)
	}
	out := Applied{Index: v.Index, DryRun: dryRun}
	if len(writes.Put)+len(writes.Delete) == 0 {
		if i := slices.IndexFunc(c.Edits, func(e state.PolicyEdit) bool { return writtenAgain(v, e) }); i >= 0 {
			return Applied{}, huma.Error409Conflict(fmt.Sprintf("change %d was undone before, but a later write or "+
				"a restore has repeated it for %s: undo that write, or apply the version that 'hanse changes %[1]d' "+
				"shows", index, c.Edits[i].Ref))
		}
		out.Results = mapped(c.Edits, func(e state.PolicyEdit) AppliedResult { return resultOf(e.Ref, nil, nil) })
		return out, nil
	}
	for _, e := range c.Edits {
		before, _ := versionsOf(e)
		if err := s.keepsSwitchover(v, before); err != nil {
			return Applied{}, err
		}
		result := resultOf(e.Ref, v.Object(e.Ref), e.Before).applicable()
		switch {
		case result.Action == ActionDeleted:
			held, _ := heldOrAll(v, e.Ref)
			result.Warnings = leavesShare(v, held)
		case result.Action == ActionUnchanged && !e.Reverted(v):
			// It gets its age back.
			result.Action = ActionChanged
		}
		out.Results = append(out.Results, result)
	}
	command := state.UndoChange{Index: index}
	if i := slices.IndexFunc(c.Edits, func(e state.PolicyEdit) bool { return makesAdmins(v, e.Ref) }); i >= 0 {
		r := &out.Results[i]
		r.Warnings = s.orphanedBy(ctx, v, command)
		if !s.administeredAfter(v, command) {
			r.Warnings = append(r.Warnings, NobodyIsAdmin)
		}
	}
	out.addImpact(s.preview(ctx, v, command, dryRun))
	r, err := s.propose(ctx, v, state.Entry{Command: command, Namespaces: c.Namespaces}, dryRun, &out,
		withoutTexts(out))
	out.Index = r.Index
	return out, err
}

// writtenAgain reports whether an edit that was undone is in effect all the same.
func writtenAgain(v *state.View, e state.PolicyEdit) bool { return e.InEffect(v) && !e.Reverted(v) }

// mayUndo returns why the caller may not undo a change, apart from later edits.
func mayUndo(caller access.Caller, v *state.View, c *state.PolicyChange) error {
	for _, e := range c.Edits {
		if mayWrite(caller, c, e) != nil {
			return huma.Error403Forbidden(fmt.Sprintf("change %d also has policies that %s (%s) may not write: "+
				"ask its author, or apply the versions that 'hanse changes %[1]d' shows", c.Index, caller.Actor.Name,
				caller.Roles()))
		}
	}
	if _, member := v.Clusters[model.ClusterName(c.Actor.Name)]; member && c.Actor.Credential == ClusterCredential {
		return huma.Error409Conflict(fmt.Sprintf("change %d was made by Kubernetes objects, and cluster %s would "+
			"repeat it: restore the objects there", c.Index, c.Actor.Name))
	}
	return undoKeepsWriters(v, c)
}

// undoKeepsWriters returns an error if an undo would move a single writer, within one policy or by replacing one. The
// former writer may lack what the present one has written, and both would serve for a moment.
func undoKeepsWriters(v *state.View, c *state.PolicyChange) error {
	var former, present []policy.Document
	for _, e := range c.Edits {
		before, after := versionsOf(e)
		if fenceOf(before).Active != "" {
			former = append(former, before)
		}
		if fenceOf(after).Active != "" && e.InEffect(v) {
			present = append(present, after)
		}
	}
	for _, before := range former {
		for _, after := range present {
			was, now := fenceOf(before), fenceOf(after)
			moves := was.Active != now.Active || was.Paused != now.Paused
			if moves && shareService(before, after) {
				return huma.Error409Conflict(fmt.Sprintf("change %d moved or paused a single writer, which an undo "+
					"cannot reverse safely: run 'hanse switchover %s --to %s'", c.Index, after.Name(), was.Active))
			}
		}
	}
	return nil
}

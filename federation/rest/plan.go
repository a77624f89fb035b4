package rest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/state"
)

// planned holds the changes that bring the stored documents to the state that a set asks for.
type planned struct {
	view *state.View
	// ofObjects is true for documents that stand for Kubernetes objects. They are in no set, and nobody is warned that he changes them.
	ofObjects bool

	results []AppliedResult
	command state.ApplyPolicies
	// expect makes the write fail if a document has changed since the plan was made.
	expect []state.Expectation
	needs  []need
}

// need is a right that the caller must have for one change.
type need struct {
	verb       access.Verb
	namespaces []string
	on         model.Ref
	// result is the index of the document among the plan's results.
	result int
}

// plan compares documents with the stored ones. When prune names a set, other documents with its label are deleted.
func (s *service) plan(v *state.View, docs []policy.Document, prune string) (planned, error) {
	p := planned{view: v}
	given := make(map[model.Ref]bool, len(docs))
	for _, d := range docs {
		ref := model.Ref{Kind: string(d.Kind), Name: d.Name()}
		if err := p.put(d, ref); err != nil {
			return p, err
		}
		given[ref] = true
	}
	if prune == "" {
		return p, nil
	}
	set, err := policy.ParseSelector(policy.SetLabel + "=" + prune)
	if err != nil {
		return p, unprocessable(&Fault{Location: "body.prune", Message: err.Error()})
	}
	var stored []*policy.Entry
	for _, kind := range policy.Kinds() {
		stored = slices.AppendSeq(stored, s.monitor.Policies(v).OfKind(kind))
	}
	for _, e := range stored {
		// What a cluster has as a Kubernetes object ends there, whatever set somebody has put it into.
		if !set.Matches(e.Labels()) || given[e.Ref] || len(ofObject(v, e.Document)) > 0 {
			continue
		}
		// Documents of newer releases cannot be read here. They belong to no set that this node could prune.
		if held, _ := heldOrAll(v, e.Ref); held.Policy != nil {
			if err := p.delete(held, e.Ref); err != nil {
				return p, err
			}
		}
	}
	return p, nil
}

// put plans to write a document. One without a set label stays in the set that it is in: else a later prune of that set would leave it in force.
func (p *planned) put(d policy.Document, ref model.Ref) error {
	held, before, err := heldDocument(p.view, ref)
	if err != nil {
		return err
	}
	if set, member := held.Set(); member && !p.ofObjects {
		if _, said := d.Set(); !said {
			d = d.InSet(set)
		}
	}
	put, err := putOf(d)
	if err != nil {
		return err
	}
	result := resultOf(ref, before, put.JSON)
	p.expect = append(p.expect, state.Expectation{Ref: ref, Index: p.view.ModifiedAt(ref)})
	if result.Action != ActionUnchanged {
		if !p.ofObjects {
			result.Warnings = append(result.Warnings, ofObject(p.view, held, d)...)
		}
		// The command has the kind beside the document already: without it the entry of the log has more room.
		if rest, ok := bytes.CutPrefix(put.JSON, []byte(`{"kind":"`+put.Kind+`",`)); ok {
			put.JSON = append([]byte("{"), rest...)
		}
		p.command.Put = append(p.command.Put, put)
		p.needs = append(p.needs, need{verbOn(d.Kind), slices.Concat(d.Affects(), held.Affects()), ref, len(p.results)})
	}
	p.results = append(p.results, result)
	return nil
}

// deleteNamed plans to delete those of some policies that exist and are not in the plan yet.
func (s *service) deleteNamed(p *planned, refs []model.Ref) error {
	seen, deleted := map[model.Ref]bool{}, map[int]policy.Document{}
	for _, x := range p.expect {
		seen[x.Ref] = true
	}
	for i, ref := range refs {
		if !policy.Kind(ref.Kind).Known() {
			return unprocessable(&Fault{
				Location: fmt.Sprintf("body.delete[%d].kind", i),
				Message:  "is unknown",
				Remedy:   "specify one of " + policy.Names(policy.Kinds()),
			})
		}
		held, _, err := heldDocument(p.view, ref)
		if err != nil {
			return err
		}
		if held.Policy == nil || seen[ref] {
			continue
		}
		seen[ref] = true
		if err := p.delete(held, ref); err != nil {
			return err
		}
		r := &p.results[len(p.results)-1]
		r.Warnings = slices.Concat(r.Warnings, ofObject(p.view, held))
		deleted[len(p.results)-1] = held
	}
	for i, held := range deleted {
		// A policy that is deleted too no longer refers to anything.
		named := s.stillNamed(p.view, held, p.command.Delete...)
		p.results[i].Warnings = append(p.results[i].Warnings, named...)
	}
	return nil
}

func (p *planned) delete(held policy.Document, ref model.Ref) error {
	before, err := held.CanonicalJSON()
	if err != nil {
		return huma.Error500InternalServerError("read " + ref.String() + ": " + err.Error())
	}
	p.expect = append(p.expect, state.Expectation{Ref: ref, Index: p.view.ModifiedAt(ref)})
	p.needs = append(p.needs, need{verbOn(held.Kind), held.Affects(), ref, len(p.results)})
	p.results = append(p.results, AppliedResult{Kind: held.Kind, Name: ref.Name, Action: ActionDeleted, Before: before, Warnings: leavesShare(p.view, held)})
	p.command.Delete = append(p.command.Delete, state.DeletePolicy(ref))
	return nil
}

// heldDocument returns the stored document and its canonical form; empty when there is none.
func heldDocument(v *state.View, ref model.Ref) (d policy.Document, text json.RawMessage, err error) {
	if d, err = v.Policy(ref); d.Policy != nil {
		text, err = d.CanonicalJSON()
	}
	if err != nil {
		return d, nil, huma.Error500InternalServerError(err.Error())
	}
	return d, text, nil
}

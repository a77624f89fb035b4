package topology

import (
	"bytes"
	"encoding/json"
)

// Revision is the part of a record that an update changes, and a rollback restores.
type Revision struct {
	Shared Settings       `json:"shared"`
	Values map[string]any `json:"values,omitempty"`
}

// Revision returns the record's settings.
func (r Record) Revision() Revision { return Revision{Shared: r.Shared, Values: r.Values} }

// Equal reports whether two revisions have the same settings.
func (v Revision) Equal(other Revision) bool { return sameJSON(v, other) }

// beginUpdate remembers the settings that a cluster runs, unless they stay, or an unfinished update already has.
func (r *Record) beginUpdate(running Revision) {
	if r.Previous == nil && !running.Equal(r.Revision()) {
		r.Previous = &running
	}
}

// RollBack returns to the settings from before an unfinished update.
func (r *Record) RollBack() {
	if r.Previous != nil {
		r.Shared = r.Previous.Shared
		r.Values = r.Previous.Values
		r.Previous = nil
	}
}

// ChangesSidecars reports whether an unfinished update changes the image or the settings of injected sidecars.
func (r Record) ChangesSidecars() bool {
	before := r
	before.RollBack()
	return before.Shared.Image != r.Shared.Image ||
		!sameJSON(before.ChartValues()["injection"], r.ChartValues()["injection"])
}

// sameJSON compares values as they are stored, where a number has no type.
func sameJSON(a, b any) bool {
	textA, errA := json.Marshal(a)
	textB, errB := json.Marshal(b)
	return errA == nil && errB == nil && bytes.Equal(textA, textB)
}

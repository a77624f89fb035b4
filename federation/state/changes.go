package state

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

const (
	// maxChanges and maxChangeBytes bound the changes that a node remembers for those who watch.
	maxChanges     = 4096
	maxChangeBytes = 8 << 20
)

// Change is one object's change by one entry of the log.
type Change struct {
	Index uint64    `json:"index"`
	At    time.Time `json:"at"`
	model.Ref
	// Object is the object as JSON, without secrets, as the entry left it; nil when the entry removed it.
	Object json.RawMessage `json:"object,omitempty"`
	// NamespacesBefore and NamespacesAfter are View.NamespacesOf the object. They decide who may see the change.
	NamespacesBefore, NamespacesAfter []string `json:"-"`
}

// Changes returns the changes of objects after an index, in their order: those of one entry by kind and name. It returns false when this node
// does not remember them all: it was given a snapshot since, or there were too many. Then the caller begins again with the objects as they
// are.
func (v *View) Changes(after uint64) ([]Change, bool) {
	if after < v.forgotten {
		return nil, false
	}
	first, _ := slices.BinarySearchFunc(v.changes, after+1, func(c Change, index uint64) int { return cmp.Compare(c.Index, index) })
	return v.changes[first:len(v.changes):len(v.changes)], true
}

// Remembered returns the index after which this node remembers all changes.
func (v *View) Remembered() uint64 { return v.forgotten }

// touch records that the present entry changes an object; it is called before the change.
func (s *State) touch(kind, name string) {
	ref := model.Ref{Kind: kind, Name: name}
	if _, noted := s.touched[ref]; !noted {
		s.touched[ref] = s.view.Object(ref)
	}
}

// recorded is the command version from which on all nodes record the last change of every object; before it, of policies alone. Entries that
// an older build may have applied must not be recorded so: the nodes would differ.
const recorded = 3

// ModifiedAt returns the Raft index of an object's last change, and 0 when the object does not exist.
func (v *View) ModifiedAt(ref model.Ref) uint64 {
	if index, ok := v.Modified.Get(ref); ok {
		return index
	}
	if c, ok := v.Clusters[model.ClusterName(ref.Name)]; ok && ref.Kind == model.KindCluster {
		return c.Incarnation
	}
	if v.Object(ref) != nil {
		return 1
	}
	return 0
}

// record notes the changes of the present entry, by kind and name: the order must be the same on every node, as the audit log stands in
// snapshots, and as who watches at one node may go on at another from the middle of an entry.
func (s *State) record(index uint64, e Entry) {
	// That the root has certified the nodes' CAs is one entry of the audit log, which the command has written.
	_, byRoot := e.Command.(CertifyAuthorities)
	for _, ref := range slices.SortedFunc(maps.Keys(s.touched), model.Ref.Compare) {
		after := s.view.Object(ref)
		if _, document := s.view.Documents.Get(ref); !document {
			s.view.Created = s.view.Created.Without(ref)
		} else if s.view.Created.At(ref) == 0 {
			s.view.Created = s.view.Created.With(ref, index)
		}
		switch {
		case after == nil:
			s.view.Modified = s.view.Modified.Without(ref)
		case e.Version >= recorded || isPolicy(ref.Kind, e.Version):
			s.view.Modified = s.view.Modified.With(ref, index)
		}
		if toldToAgents(ref) {
			s.view.policyBytes += len(after) - len(s.touched[ref])
		}
		change := Change{Index: index, At: e.At, Ref: ref, Object: after, NamespacesBefore: s.view.NamespacesOf(ref)}
		s.view.ledger.put(ref, after)
		change.NamespacesAfter = s.view.NamespacesOf(ref)
		s.remember(change)
		if e.Actor != (model.Actor{}) && !byRoot {
			s.audit(model.AuditEntry{Index: index, At: e.At, Actor: e.Actor, Ref: ref, Before: s.touched[ref], After: after})
		}
	}
}

// remember appends a change. Views share the slice and see only its first elements, so that none is ever written again.
func (s *State) remember(c Change) {
	s.view.changes = append(s.view.changes, c)
	s.changeBytes += len(c.Object)
	gone := 0
	for len(s.view.changes)-gone > maxChanges || s.changeBytes > maxChangeBytes {
		s.view.forgotten = s.view.changes[gone].Index
		s.changeBytes -= len(s.view.changes[gone].Object)
		gone++
	}
	s.view.changes = s.view.changes[gone:]
}

// Object returns an object as JSON, without secrets; nil when it does not exist.
func (v *View) Object(ref model.Ref) json.RawMessage {
	switch ref.Kind {
	case model.KindNode:
		return encoded(v.Nodes, ref.Name)
	case model.KindCluster:
		return encoded(v.Clusters, model.ClusterName(ref.Name))
	case model.KindToken:
		return encoded(v.Tokens, ref.Name)
	case model.KindTrustDomain:
		return encoded(v.Bundles, ref.Name)
	case string(policy.KindFailoverPolicy):
		return encodedIf(v.Failover.Get(ref.Name))
	case string(policy.KindExportRule):
		return encodedIf(v.Exports.Get(ref.Name))
	case string(policy.KindImportRule):
		return encodedIf(v.Imports.Get(ref.Name))
	case string(policy.KindRoleBinding):
		return encodedIf(v.Bindings.Get(ref.Name))
	case string(policy.KindIdentityProvider):
		return encodedIf(v.Providers.Get(ref.Name))
	}
	return v.Documents.At(ref)
}

// Policy returns a stored policy, decoded; an empty document if there is none.
func (v *View) Policy(ref model.Ref) (policy.Document, error) {
	text := v.Object(ref)
	if text == nil {
		return policy.Document{}, nil
	}
	d, err := policy.ParseStored(policy.Kind(ref.Kind), text)
	if err != nil {
		err = fmt.Errorf("read %s: %w", ref, err)
	}
	return d, err
}

// Kinds returns the kinds of object that the state holds.
func Kinds() []string {
	out := []string{model.KindNode, model.KindCluster, model.KindToken, model.KindTrustDomain}
	for _, k := range policy.Kinds() {
		out = append(out, string(k))
	}
	return out
}

// Names returns the names of a kind's objects, sorted.
func (v *View) Names(kind string) []string {
	switch kind {
	case model.KindNode:
		return names(v.Nodes)
	case model.KindCluster:
		return names(v.Clusters)
	case model.KindToken:
		return names(v.Tokens)
	case model.KindTrustDomain:
		return names(v.Bundles)
	case string(policy.KindFailoverPolicy):
		return v.Failover.Names()
	case string(policy.KindExportRule):
		return v.Exports.Names()
	case string(policy.KindImportRule):
		return v.Imports.Names()
	case string(policy.KindRoleBinding):
		return v.Bindings.Names()
	case string(policy.KindIdentityProvider):
		return v.Providers.Names()
	}
	return v.Documents.Of(kind).Names()
}

func names[K ~string, V any](m map[K]V) []string {
	out := make([]string, 0, len(m))
	for name := range m {
		out = append(out, string(name))
	}
	slices.Sort(out)
	return out
}

func encoded[K comparable, V any](m map[K]V, name K) json.RawMessage {
	v, found := m[name]
	return encodedIf(v, found)
}

func encodedIf[V any](v V, found bool) json.RawMessage {
	if !found {
		return nil
	}
	return encode(v)
}

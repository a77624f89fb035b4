package state

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// founded is a state with one node, after one entry.
func founded() *State {
	s := New(fakeRule)
	s.Apply(1, Entry{Version: 1, Command: InitFederation{
		Name: "hanse", Root: []byte("root"),
		Node: model.Node{
			Name: "n", GRPCAddress: "n:1", RaftAddress: "n:2", CommandMax: model.CurrentVersion,
		},
		OperatorToken: model.Token{ID: "op", Kind: model.TokenOperator, SecretHash: hash("op")},
	}})
	return s
}

func putOf(kind, name, spec string) PutPolicy {
	text := fmt.Appendf(nil, `{"kind":%q,"name":%q,"spec":%s}`, kind, name, spec)
	return PutPolicy{Kind: kind, Name: name, JSON: text}
}

// padded returns an AuthorizationPolicy of about some KiB.
func padded(action, namespace string, n, kib int) PutPolicy {
	const spec = `{"action":%q,"target":{"namespaces":[%q]},"x":%q}`
	name := fmt.Sprintf("%s-%d-%d", namespace, kib, n)
	return putOf("AuthorizationPolicy", name, fmt.Sprintf(spec, action, namespace, strings.Repeat("x", kib<<10)))
}

func mustApply(t *testing.T, s *State, c Command) {
	t.Helper()
	r := s.Apply(s.View().Index+1, Entry{Version: model.CurrentVersion, Command: c})
	if r.Err != nil || r.Fatal != nil {
		t.Fatal(r.Err, r.Fatal)
	}
}

// fill writes policies of some KiB to a namespace until one is refused, and returns the refusal.
func fill(t *testing.T, s *State, a Allowance, namespace string, kib int) string {
	t.Helper()
	for n := range MaxPolicies >> 10 / kib {
		c := padded("Allow", namespace, n, kib)
		if err := s.View().Room(Entry{Command: c, Allowance: a}); err != nil {
			return err.Error()
		}
		mustApply(t, s, c)
	}
	t.Fatal("no policy is refused")
	return ""
}

func TestNoTeamFillsTheStore(t *testing.T) {
	s := founded()
	if got := fill(t, s, TeamAllowance, "shop", 200); !strings.Contains(got, "its quota is 1024 KiB") {
		t.Error(got)
	}
	for n := range 100 {
		fill(t, s, TeamAllowance, fmt.Sprint("greedy", n), 63)
	}
	if err := s.View().Room(Entry{Command: padded("Allow", "bank", 0, 63)}); err != nil {
		t.Errorf("beside a team with 100 full namespaces: %v", err)
	}
	if got := fill(t, s, AdminAllowance, "shop", 100); !strings.Contains(got, "their quota is 24576 KiB") {
		t.Error(got)
	}
}

// A store that an older release has filled opens, takes what an incident needs, and can shrink.
func TestAStoreOverItsQuota(t *testing.T) {
	s := founded()
	for n := range StoreQuota>>10/250 + 2 {
		mustApply(t, s, padded("Allow", "shop", n, 250))
	}
	const writer = `{"namespace":"shop","services":["a","b","c","d","e"],
		"failover":[{"from":"*","to":[],"active":"eu"%s}]}`
	mustApply(t, s, putOf("FailoverPolicy", "db", fmt.Sprintf(writer, "")))
	undo := UndoChange{Index: s.View().Index + 1}
	deletion := DeletePolicy{Kind: "AuthorizationPolicy", Name: "shop-250-1"}
	s.Apply(undo.Index, Entry{Version: model.CurrentVersion, Command: deletion, Namespaces: []string{"shop"}})
	v := fixture.Must(FromSnapshot(fixture.Must(s.View().Snapshot())))
	held := padded("Allow", "shop", 0, 250)
	allow, deny := padded("Allow", "shop", 0, 1), padded("Deny", "shop", 1, 1)
	gone := DeletePolicy{Kind: held.Kind, Name: held.Name}
	for name, e := range map[string]Entry{
		"an admin's Deny":  {Command: deny, Allowance: AdminAllowance},
		"an admin's drain": {Command: putOf("ClusterDrain", "eu", `{"cluster":"eu"}`), Allowance: AdminAllowance},
		"an admin's undo":  {Command: undo, Allowance: AdminAllowance},
		"a binding":        {Command: putOf("RoleBinding", "b", `{}`), Allowance: AdminAllowance},
		"a restore":        {Command: allow, Allowance: Exempt},
		"a switchover":     {Command: putOf("FailoverPolicy", "db", fmt.Sprintf(writer, `,"paused":true`))},
		"the same policy":  {Command: held},
		"a deletion":       {Command: gone},
		"a smaller set":    {Command: ApplyPolicies{Put: []PutPolicy{allow}, Delete: []DeletePolicy{gone}}},
	} {
		if err := v.Room(e); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	rollout := putOf("Rollout", "r", `{"service":{"namespace":"shop"}}`)
	for name, e := range map[string]Entry{
		"a rollout":              {Command: ApplyPolicies{Put: []PutPolicy{rollout}, Delete: []DeletePolicy{gone}}},
		"a team's undo":          {Command: undo},
		"a team's Deny":          {Command: deny},
		"another team's policy":  {Command: padded("Allow", "bank", 0, 1)},
		"an Allow beside a Deny": {Command: ApplyPolicies{Put: []PutPolicy{allow, deny}}, Allowance: AdminAllowance},
		"too much for agents":    {Command: padded("Deny", "shop", 0, (MaxPolicies-StoreQuota)>>10), Allowance: Exempt},
	} {
		if v.Room(e) == nil {
			t.Errorf("%s is accepted", name)
		}
	}
}

func TestShortTextsThatTakeMuchMemoryWeighMuch(t *testing.T) {
	names := func(n int) string {
		list := make([]string, n)
		for i := range list {
			list[i] = fmt.Sprint("n", i)
		}
		return string(encode(list))
	}
	for _, spec := range []string{
		`{"target":{"namespaces":` + names(1000) + `}}`,
		`{"target":{"namespaces":["shop"],"services":` + names(200) + `}}`,
		`{"rules":[{}` + strings.Repeat(",{}", 200) + `]}`,
	} {
		if g := founded().View().Growth(putOf("AuthorizationPolicy", "x", spec)); g.weight < 10*len(spec) {
			t.Errorf("%.60s has %d bytes and weighs %d", spec, len(spec), g.weight)
		}
	}
}

// The size is kept up to date with each entry, and found anew from a snapshot.
func TestTheSizeOfPoliciesIsRight(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := New(fakeRule)
		for i, e := range genLog().Draw(t, "log") {
			s.Apply(uint64(i+1), e)
		}
		want := 0
		for _, kind := range Kinds() {
			for _, name := range s.View().Names(kind) {
				if ref := (model.Ref{Kind: kind, Name: name}); toldToAgents(ref) {
					want += len(s.View().Object(ref))
				}
			}
		}
		data, err := s.View().Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		again, err := FromSnapshot(data)
		if err != nil || s.View().policyBytes != want || again.policyBytes != want {
			t.Fatalf("%d bytes, from a snapshot %d, want %d (%v)", s.View().policyBytes, again.policyBytes, want, err)
		}
		kept, read := s.View().ledger, again.ledger
		if kept.total != read.total || !maps.Equal(maps.Collect(kept.weights.All()), maps.Collect(read.weights.All())) {
			t.Fatalf("the ledger is %+v, from a snapshot %+v", kept, read)
		}
	})
}

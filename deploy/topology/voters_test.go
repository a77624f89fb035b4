package topology

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// federation makes a state from node names, with the suffix "r" for a replica and "!" for a dead node. The clusters a, b and c are members.
func federation(nodes string) State {
	s := State{Members: []string{"a", "b", "c"}}
	for word := range strings.FieldsSeq(nodes) {
		s.Nodes = append(s.Nodes, Node{Name: strings.TrimRight(word, "r!"), Voter: !strings.Contains(word, "r"), Alive: !strings.Contains(word, "!")})
	}
	return s
}

func recordsOf(s State, clusters ...string) (out []Record) {
	for _, c := range clusters {
		r := Record{Cluster: c}
		for _, n := range s.Nodes {
			if s.home(n.Name) == c {
				r.Nodes++
			}
		}
		out = append(out, r)
	}
	return out
}

func TestTheQuorumNamesWhatStopsWrites(t *testing.T) {
	for nodes, want := range map[string]string{
		"a-0 b-0 c-0":         "need 2 of 3 voters. Losing any one cluster leaves enough; losing 2 voters stops them",
		"a-0 a-1 a-2 b-0r":    "need 2 of 3 voters. Losing cluster a stops them",
		"a-0 a-1 b-0 c-0":     "need 3 of 4 voters. Losing cluster a stops them",
		"a-0 vm":              "need 2 of 2 voters. Losing cluster a or node vm stops them",
		"a-0 a-1 b-0 c-0 vm1": "need 3 of 5 voters. Losing any one cluster leaves enough; losing 3 voters stops them",
	} {
		if got := federation(nodes).Quorum().String(); !strings.Contains(got, want) {
			t.Errorf("%s: %s", nodes, got)
		}
	}
	joining := federation("a-0 b-0 c-0")
	joining.Nodes[2].Joining = true
	if q := joining.Quorum(); q.Voters != 2 || joining.CheckSettled(recordsOf(joining, "c")) == nil {
		t.Errorf("a node without its vote counts: %+v", q)
	}
}

// Spread is planned again after each change, as after an interruption.
func TestVotesAreSpread(t *testing.T) {
	for nodes, want := range map[string]string{
		"a-0 a-1 a-2 b-0r c-0":  "[{b-0 true} {a-1 false} {a-2 false}]",
		"a-0 a-1r a-2r b-0 c-0": "[]",
		"a-0r b-0 c-0 vm":       "[]",
	} {
		s := federation(nodes)
		var made []RoleChange
		for records := recordsOf(s, "a", "b", "c"); len(s.Spread(records)) > 0; {
			next := s.Spread(records)[0]
			s.Nodes[slices.IndexFunc(s.Nodes, func(n Node) bool { return n.Name == next.Node })].Voter = next.Voter
			made = append(made, next)
		}
		if got := fmt.Sprint(made); got != want || len(s.Quorum().StoppedBy) > 0 {
			t.Errorf("%s: changes %s, then %s", nodes, got, s.Quorum())
		}
	}
	if two := federation("a-0 a-1 a-2 b-0r"); two.Spread(recordsOf(two, "a", "b")) != nil {
		t.Error("the votes of two clusters are moved")
	}
}

func TestDepartures(t *testing.T) {
	for nodes, want := range map[string]string{
		"a-0 b-0 c-0":      "false [{a-0 false}]",
		"a-0 a-1 a-2 b-0r": "false [{b-0 true} {a-0 false} {a-1 false} {a-2 false}]",
		"a-0r b-0":         "false []",
		"a-0 a-1 a-2":      "true []",
		"a-0 a-1 a-2 b-0!": "true []",
	} {
		s := federation(nodes)
		d := s.Without(recordsOf(s, "a"))
		if got := fmt.Sprint(d.Ends, d.Roles); got != want {
			t.Errorf("%s: got %s, want %s", nodes, got, want)
		}
		if warning := d.Warning("example.org"); d.Ends != strings.Contains(warning, "lose their control plane: b") {
			t.Errorf("%s: %s", nodes, warning)
		}
	}
}

func TestTheFederationIsChecked(t *testing.T) {
	s := federation("a-0 b-0 c-0r! vm")
	for want, err := range map[string]error{
		"cluster b runs node b-0":    s.CheckComplete(recordsOf(s, "a", "c"), nil),
		"already has a node a-0":     s.CheckNodeNames([]Record{{Cluster: "a"}}),
		"node c-0 is not responding": s.CheckSettled(recordsOf(s, "c")),
		"node d-0 has not joined":    s.CheckSettled([]Record{{Cluster: "d", Nodes: 1}}),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	err := errors.Join(s.CheckComplete(recordsOf(s, "a", "b"), []string{"c"}), s.CheckSettled(recordsOf(s, "a")),
		s.CheckNodeNames([]Record{{Cluster: "c"}, {Cluster: "d"}}))
	if err != nil {
		t.Error(err)
	}
}

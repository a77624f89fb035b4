package state

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
)

// applyAll runs commands, each a minute after the one before, and returns what each gave.
func applyAll(s *State, commands ...Command) []Result {
	var out []Result
	for _, c := range commands {
		index := s.View().Index + 1
		out = append(out, s.Apply(index, Entry{Version: model.CurrentVersion, At: clockTime(int(index)), Command: c}))
	}
	return out
}

func twoNodes(t *testing.T) *State {
	t.Helper()
	s := New(fakeRule)
	node := func(name string) model.Node {
		return model.Node{
			Name: name, GRPCAddress: name + ":1", RaftAddress: name + ":2", CommandMax: model.CurrentVersion,
		}
	}
	for _, r := range applyAll(s,
		InitFederation{Name: "hanse", Root: []byte("root"), Node: node("n1"), OperatorToken: model.Token{ID: "op", Kind: model.TokenOperator, SecretHash: hash("op")}},
		PutNode{Node: node("n2")},
	) {
		if r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	return s
}

func TestIssuingCAsCountOnceAllNodesHaveAnnouncedTheirs(t *testing.T) {
	s := twoNodes(t)
	applyAll(s, PutAuthority{Node: "n1", Own: [][]byte{[]byte("a2"), []byte("a1")}})
	if v := s.View(); v.Issuing() != nil {
		t.Errorf("%q count while a node has announced none", v.Issuing())
	}
	applyAll(s, PutAuthority{Node: "n2", Own: [][]byte{[]byte("b")}})
	v := s.View()
	if want := [][]byte{[]byte("a2"), []byte("a1"), []byte("b")}; !reflect.DeepEqual(v.Issuing(), want) || !v.AuthoritiesSince.Equal(clockTime(4)) {
		t.Errorf("%q since %s", v.Issuing(), v.AuthoritiesSince)
	}
	applyAll(s, RemoveNode{Name: "n1"})
	if v := s.View(); !reflect.DeepEqual(v.Issuing(), [][]byte{[]byte("b")}) || !v.AuthoritiesSince.Equal(clockTime(5)) {
		t.Errorf("after a removal: %q since %s", v.Issuing(), v.AuthoritiesSince)
	}
	if r := applyAll(s, PutAuthority{Node: "n1", Own: [][]byte{[]byte("a")}}); CodeOf(r[0].Err) != NotFound {
		t.Errorf("a removed node's CA: %v", r[0].Err)
	}
}

func TestTheRootCertifiesAndIsReplaced(t *testing.T) {
	s := twoNodes(t)
	applyAll(s, PutAuthority{Node: "n1", Own: [][]byte{[]byte("a")}}, PutAuthority{Node: "n2", Own: [][]byte{[]byte("b")}})
	certify := func(roots [][]byte, node, own string) Command {
		return CertifyAuthorities{Roots: roots, Certified: []CertifiedAuthority{{Node: node, Own: []byte(own), ByRoot: []byte("by " + string(roots[0]))}}}
	}
	first, second := [][]byte{[]byte("root")}, [][]byte{[]byte("root-2"), []byte("root-2 by root"), []byte("root")}
	r := applyAll(s, certify(first, "n1", "a"), certify(first, "n1", "a"), certify(first, "n2", "another"), certify(second, "n2", "b"))
	if !r[0].Changed || r[1].Changed || CodeOf(r[2].Err) != Mismatch || !r[3].Changed {
		t.Fatalf("%+v", r)
	}
	v := s.View()
	if got := v.Authorities; len(got["n1"].ByRoot) != 0 || string(got["n2"].ByRoot) != "by root-2" {
		t.Errorf("the nodes' certificates: %q", got)
	}
	if !slices.EqualFunc(v.Roots(), second, bytes.Equal) {
		t.Errorf("roots %q", v.Roots())
	}
	applyAll(s, PutAuthority{Node: "n2", Own: [][]byte{[]byte("c"), []byte("b")}})
	if got := s.View().Authorities["n2"]; len(got.ByRoot) != 0 {
		t.Errorf("the certificate of the CA before counts for the next: %q", got)
	}
}

// Agents that are told changes hold the same issuing CAs and roots as those that are told the whole state.
func TestAgentsAreToldTheIssuingCAs(t *testing.T) {
	s := twoNodes(t)
	told := s.View().Proto(false)
	for _, c := range []Command{
		PutAuthority{Node: "n1", Own: [][]byte{[]byte("a")}},
		PutAuthority{Node: "n2", Own: [][]byte{[]byte("b")}},
		CertifyAuthorities{Roots: [][]byte{[]byte("root-2"), []byte("root")}},
		CreateToken{Token: model.Token{ID: "t", Kind: model.TokenOperator, SecretHash: hash("t")}},
		RemoveNode{Name: "n2"},
	} {
		if r := applyAll(s, c)[0]; r.Err != nil {
			t.Fatal(r.Err)
		}
		v := s.View()
		change, ok := v.ChangeSince(told.GetIndex())
		if !ok {
			t.Fatal("the change is not remembered")
		}
		told = codec.ApplyStateChange(told, change)
		held, err := ViewFromProto(told)
		if err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(held.Issuing(), v.Issuing()) || !reflect.DeepEqual(held.Retired, v.Retired) || !reflect.DeepEqual(held.Roots(), v.Roots()) || !held.AuthoritiesSince.Equal(v.AuthoritiesSince) {
			t.Errorf("after %T an agent holds %q below %q since %s", c, held.Issuing(), held.Roots(), held.AuthoritiesSince)
		}
	}
}

package state

import (
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

// A policy with a negation waits until every node knows it, and agents that could not read it get a stricter one.
func TestExtendedAuthorizationIsNotSentToOlderPeers(t *testing.T) {
	const text = `{"name":"x","spec":{"target":{"namespaces":["shop"]},"action":"Deny","rules":[{"to":[{"paths":["/a/*"],"notPaths":["/a/b"]}]}]}}`
	put := PutPolicy{Kind: "AuthorizationPolicy", Name: "x", JSON: []byte(text)}
	if _, err := (Entry{Command: put}).Versioned(5); err == nil {
		t.Error("nodes of version 5 are given the policy")
	}
	v := *New(nil).View()
	v.Documents = v.Documents.With(model.Ref{Kind: put.Kind, Name: put.Name}, put.JSON)
	for protocol, want := range map[uint32]string{5: strings.Replace(text, `,"notPaths":["/a/b"]`, "", 1), 6: text} {
		if got := v.ProtoFor(protocol).GetPolicies(); len(got) != 1 || string(got[0].GetJson()) != want {
			t.Errorf("agents of protocol %d get %v", protocol, got)
		}
	}
}

func TestAgentsOfProtocol7GetAStricterPolicy(t *testing.T) {
	const start = `{"name":"x","spec":{"target":{"namespaces":["*"]},"action":"Deny","rules":[`
	for newer, older := range map[string]string{
		`{"from":[{"anonymous":true}]}]}}`:     `{"from":[{"namespaces":["hanse-system"]}]}]}}`,
		`{}],"except":[{"namespace":"a"}]}}`:   `{}]}}`,
		`{"to":[{"paths":["/a/{**}.js"]}]}]}}`: `{"to":[{"paths":["/a/*"]}]}]}}`,
	} {
		put := PutPolicy{Kind: "AuthorizationPolicy", Name: "x", JSON: []byte(start + newer)}
		if _, err := (Entry{Command: put}).Versioned(7); err == nil {
			t.Errorf("nodes of version 7 are given %s", newer)
		}
		v := *New(nil).View()
		v.Documents = v.Documents.With(model.Ref{Kind: put.Kind, Name: put.Name}, put.JSON)
		for protocol, want := range map[uint32]string{5: older, 7: older, 8: newer} {
			got := string(v.ProtoFor(protocol).GetPolicies()[0].GetJson())
			if got != start+want || v.RewritesAuthorization(protocol) != (want == older) {
				t.Errorf("agents of protocol %d get %s", protocol, got)
			}
		}
	}
}

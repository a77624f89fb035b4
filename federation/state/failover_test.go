package state

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// A failover policy with steps waits until all nodes can read it; older agents are told what they can do of it. One without them is for everybody.
func TestFailoverStepsForThoseWhoKnowThem(t *testing.T) {
	const spec = `"spec":{"failover":[{"from":"eu","to":["us"]}]}}`
	released := PutPolicy{Kind: "FailoverPolicy", Name: "old", JSON: []byte(`{"name":"old",` + spec)}
	steps := PutPolicy{Kind: "FailoverPolicy", Name: "new", JSON: []byte(`{"name":"new","spec":{"failover":[{"from":"eu","to":[],"steps":[{"clusters":["c-1"]}]}]}}`)}
	for name, c := range map[string]struct {
		command Command
		want    uint32
	}{
		"released": {released, 1}, "steps": {steps, 5}, "steps in a set": {ApplyPolicies{Put: []PutPolicy{released, steps}}, 5},
		"threshold": {PutPolicy{Kind: "FailoverPolicy", Name: "x", JSON: []byte(`{"name":"x","spec":{"failover":[{"from":"eu","to":[],"spillBelow":50}]}}`)}, 5},
		"failback":  {PutPolicy{Kind: "FailoverPolicy", Name: "x", JSON: []byte(`{"name":"x","spec":{"failover":[{"from":"eu","to":[],"failback":{}}]}}`)}, 5},
		"labels":    {PutPolicy{Kind: "FailoverPolicy", Name: "x", JSON: []byte(`{"name":"x","labels":{"a":"b"},` + spec)}, 3},
	} {
		if got := versionOf(c.command); got != c.want {
			t.Errorf("%s: version %d, want %d", name, got, c.want)
		}
	}
	s := New(fakeRule)
	s.view.Federation = "hanse"
	s.view.Clusters["c-1"] = model.Cluster{Name: "c-1", Region: "ap"}
	for i, c := range []Command{released, steps} {
		if r := s.Apply(uint64(i+1), Entry{Version: 5, Command: c}); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	v := s.View()
	for _, p := range v.ProtoFor(model.FailoverStepsProtocol - 1).GetPolicies() {
		want := map[string]string{"old": `{"name":"old",` + spec, "new": `{"name":"new","spec":{"failover":[{"from":"eu","to":["ap"]}]}}`}[p.GetName()]
		if string(p.GetJson()) != want {
			t.Errorf("an older agent is told %s, want %s", p.GetJson(), want)
		}
	}
	if len(v.Failover.At("new").Spec.Failover[0].Steps) != 1 {
		t.Error("telling an older agent has changed the state")
	}
	told := v.ProtoFor(model.FailoverStepsProtocol).GetPolicies()
	if !slices.ContainsFunc(told, func(p *hansev1.Policy) bool { return string(p.GetJson()) == string(steps.JSON) }) {
		t.Errorf("an agent is not told the steps: %v", told)
	}
}

func TestOlderReleasesDoNotIgnoreAnActiveCluster(t *testing.T) {
	for entry, denied := range map[string][]string{
		`"active":"eu"`: {"us"}, `"active":"eu","paused":true`: {"eu", "us"}, `"unready":"Reject"`: nil, `"shift":false`: nil,
	} {
		put := PutPolicy{Kind: "FailoverPolicy", Name: "db", JSON: []byte(`{"name":"db","spec":{"namespace":"shop","services":["db"],"failover":[{"from":"*",` + entry + `}]}}`)}
		if _, err := (Entry{Command: put}).Versioned(6); err == nil {
			t.Errorf("%s is written before the upgrade is committed", entry)
		}
		s := New(fakeRule)
		s.view.Federation = "hanse"
		s.view.Clusters["eu"], s.view.Clusters["us"] = model.Cluster{Name: "eu"}, model.Cluster{Name: "us"}
		if r := s.Apply(1, Entry{Version: singleWriters, Command: put}); r.Err != nil {
			t.Fatal(r.Err)
		}
		var got []string
		for _, p := range s.View().ProtoFor(model.WriterProtocol - 1).GetPolicies() {
			d := policy.Kind(p.GetKind()).Descriptor().New()
			if err := json.Unmarshal(p.GetJson(), d.Policy); err != nil {
				t.Fatal(err)
			}
			if _, err := d.Policy.Validate(nil); err != nil {
				t.Errorf("%s: %v", p.GetJson(), err)
			}
			switch spec := d.Spec().(type) {
			case policy.AuthorizationPolicySpec:
				got = spec.Target.Clusters
			case policy.FailoverPolicySpec:
				if spec.NeedsWriterProtocol() || spec.Failover[0].Only != (denied != nil) {
					t.Errorf("an older agent gets %s", p.GetJson())
				}
			}
		}
		if !slices.Equal(got, denied) || !s.View().RewritesFailover(model.WriterProtocol-1) {
			t.Errorf("%s: requests are denied in %v, want %v", entry, got, denied)
		}
	}
}

func TestShiftSlowReachesOnlyReleasesThatKnowIt(t *testing.T) {
	const text = `{"name":"slow","spec":{"failover":[{"from":"*","shiftSlow":true}]}}`
	put := PutPolicy{Kind: "FailoverPolicy", Name: "slow", JSON: []byte(text)}
	if _, err := (Entry{Command: put}).Versioned(slowShifts - 1); err == nil {
		t.Error("shiftSlow is written before the upgrade is committed")
	}
	s := New(fakeRule)
	s.view.Federation = "hanse"
	if r := s.Apply(1, Entry{Version: slowShifts, Command: put}); r.Err != nil {
		t.Fatal(r.Err)
	}
	for protocol := uint32(model.FailoverStepsProtocol); protocol <= model.ProtocolMax; protocol++ {
		told := s.View().ProtoFor(protocol)
		if _, err := ViewFromProto(told); err != nil {
			t.Errorf("protocol %d: %v", protocol, err)
		}
		got := string(told.GetPolicies()[0].GetJson())
		known := protocol >= model.ShiftSlowProtocol
		if strings.Contains(got, "shiftSlow") != known || s.View().RewritesFailover(protocol) == known {
			t.Errorf("protocol %d gets %s", protocol, got)
		}
	}
}

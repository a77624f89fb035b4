package policy

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func clustersStep(names ...string) FailoverStep { return FailoverStep{Clusters: names} }

func TestValidateSteps(t *testing.T) {
	weights := func(w map[string]int, names ...string) FailoverStep { return FailoverStep{Clusters: names, Weights: w} }
	us := FailoverStep{Regions: []string{"us"}}
	for name, c := range map[string]struct {
		order RegionOrder
		want  string // part of the error; empty: good
	}{
		"clusters, then regions":      {RegionOrder{Steps: []FailoverStep{weights(map[string]int{"eu-1": 80, "eu-2": 20}, "eu-1", "eu-2"), us}}, ""},
		"the rest of the own region":  {RegionOrder{Steps: []FailoverStep{clustersStep("eu-1"), {Regions: []string{"eu"}}}}, ""},
		"a threshold alone":           {RegionOrder{SpillBelow: 50}, ""},
		"failback alone":              {RegionOrder{Failback: &Failback{Hold: "1m"}}, ""},
		"both":                        {RegionOrder{To: []string{"us"}, Steps: []FailoverStep{us}}, "has both to and steps"},
		"an empty step":               {RegionOrder{Steps: []FailoverStep{us, {}}}, "steps[1] is empty"},
		"clusters and regions":        {RegionOrder{Steps: []FailoverStep{{Clusters: []string{"a"}, Regions: []string{"us"}}}}, "has both clusters and regions"},
		"itself":                      {RegionOrder{Steps: []FailoverStep{{Regions: []string{"eu"}}}}, `region "eu" fails over to itself`},
		"a cluster twice":             {RegionOrder{Steps: []FailoverStep{clustersStep("a", "b"), clustersStep("b")}}, `steps[1].clusters[0]: cluster "b" is already listed at spec.failover[0].steps[0].clusters[1]`},
		"any cluster":                 {RegionOrder{Steps: []FailoverStep{clustersStep("*")}}, "not a valid name"},
		"too many":                    {RegionOrder{Steps: slices.Repeat([]FailoverStep{us}, 17)}, "at most 16"},
		"weights of regions":          {RegionOrder{Steps: []FailoverStep{{Regions: []string{"us"}, Weights: map[string]int{"us": 1}}}}, "regions cannot have weights"},
		"no weight":                   {RegionOrder{Steps: []FailoverStep{weights(map[string]int{"a": 1}, "a", "b")}}, `cluster "b" has no weight`},
		"weight 0":                    {RegionOrder{Steps: []FailoverStep{weights(map[string]int{"a": 0}, "a")}}, "move it to a later step"},
		"the weight of somebody else": {RegionOrder{Steps: []FailoverStep{weights(map[string]int{"eu-1": 1, "eu-2": 1, "eu-3": 1}, "eu-1", "eu-2")}}, `"eu-3" is not a cluster of the step: did you mean "eu-`},
		"a threshold of 101":          {RegionOrder{SpillBelow: 101}, "101 is not a percentage"},
		"a time of the day":           {RegionOrder{Failback: &Failback{Hold: "noon"}}, `failback.hold: "noon" is not a duration`},
		"half a second":               {RegionOrder{Failback: &Failback{Over: "500ms"}}, `failback.over: "500ms" is not a duration`},
		"two days":                    {RegionOrder{Failback: &Failback{Over: "48h"}}, "at most 24h"},
		"by hand and by time":         {RegionOrder{Failback: &Failback{Hold: "1m", Manual: true}}, "has both hold and manual"},
		"released, but not manual":    {RegionOrder{Failback: &Failback{Released: "2026-01-31T12:00:00Z"}}, "manual is not set"},
	} {
		c.order.From = "eu"
		_, err := FailoverPolicy{Name: "x", Spec: FailoverPolicySpec{Failover: []RegionOrder{c.order}}}.Validate(nil)
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

var members = map[string]string{"eu-1": "eu", "eu-2": "eu", "us-1": "us", "us-2": "us", "ap-1": "ap"}

func TestWarningsOfClusters(t *testing.T) {
	for name, c := range map[string]struct {
		orders []RegionOrder
		want   []string
	}{
		"all of the region":      {[]RegionOrder{{From: "eu", Steps: []FailoverStep{clustersStep("eu-1"), clustersStep("eu-2")}}}, nil},
		"one of two":             {[]RegionOrder{{From: "eu", Steps: []FailoverStep{clustersStep("eu-1")}}}, []string{"clients in region eu give the lowest priority to eu-2"}},
		"one of two, strictly":   {[]RegionOrder{{From: "eu", Only: true, Steps: []FailoverStep{clustersStep("eu-1")}}}, []string{"clients in region eu never use eu-2"}},
		"and then the region":    {[]RegionOrder{{From: "eu", Steps: []FailoverStep{clustersStep("eu-1"), {Regions: []string{"eu"}}}}}, nil},
		"of another region":      {[]RegionOrder{{From: "eu", Steps: []FailoverStep{clustersStep("us-1")}}}, nil},
		"for all":                {[]RegionOrder{{From: "*", Steps: []FailoverStep{clustersStep("eu-1", "us-1")}}}, []string{"in region eu give the lowest priority to eu-2", "in region us give the lowest priority to us-2"}},
		"for all but one region": {[]RegionOrder{{From: "*", Steps: []FailoverStep{clustersStep("eu-1", "us-1")}}, {From: "us", To: []string{"eu"}}}, []string{"in region eu give the lowest priority to eu-2"}},
	} {
		got := FailoverPolicy{Name: "x", Spec: FailoverPolicySpec{Failover: c.orders}}.PassedOver(members)
		if !slices.EqualFunc(got, c.want, strings.Contains) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	p := FailoverPolicy{Name: "x", Spec: FailoverPolicySpec{Failover: []RegionOrder{{From: "eu", Steps: []FailoverStep{clustersStep("us-1", "us-3")}}}}}
	if got := p.UnknownClusters([]string{"us-1", "us-2"}); len(got) != 1 || !strings.Contains(got[0], `spec.failover[0].steps[0].clusters: cluster "us-3" is not known`) {
		t.Errorf("got %q", got)
	}
}

func TestRelease(t *testing.T) {
	at := time.Date(2026, 1, 31, 13, 0, 0, 5, time.FixedZone("", 3600))
	waits := RegionOrder{From: "eu", Failback: &Failback{Manual: true, Over: "5m"}}
	p := FailoverPolicy{Name: "x", Spec: FailoverPolicySpec{Failover: []RegionOrder{waits, {From: "us", To: []string{"eu"}}}}}
	got, waited := p.Release(at)
	if _, err := got.Validate(nil); err != nil || !waited || got.Spec.Failover[0].Failback.Released != "2026-01-31T12:00:00Z" {
		t.Errorf("%v, %v: %+v", waited, err, got.Spec.Failover[0].Failback)
	}
	if waits.Failback.Released != "" {
		t.Error("the policy itself was changed")
	}
	p.Spec.Failover = p.Spec.Failover[1:]
	if _, waited := p.Release(at); waited {
		t.Error("nothing waits, and something was released")
	}
	for text, want := range map[string]string{"": "10s", "0s": "0s", "1h30m": "1h30m0s"} {
		if hold, _ := (&Failback{Hold: text}).Times(10*time.Second, 0); fmt.Sprint(hold) != want {
			t.Errorf("hold %q is %v", text, hold)
		}
	}
}

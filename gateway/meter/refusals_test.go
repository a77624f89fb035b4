package meter

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/reflex"
)

func TestRefusalsForIllHealthAreErrorsOfTheApplication(t *testing.T) {
	var m Meter
	now := Parse([]byte("cluster.in|80.upstream_rq_completed: 5\ncluster.in|80.upstream_rq_5xx: 4\n"))
	now.Refused = map[string]uint64{
		reflex.Name("in|80", "a"):    20,
		reflex.Name("pod|http", "b"): 3,
		reflex.Name("other", "c"):    7,
	}
	want := []model.PortAnswers{{Port: PodPort, Calls: 3, Errors: 3}, {Port: 80, Calls: 25, Errors: 24}}
	if got := m.Read(now, nil).Answers; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	now.Refused = nil
	if got := m.Read(now, nil).Answers; len(got) > 0 {
		t.Errorf("the next reading has %+v", got)
	}
}

func TestRefusalsBeyondALimitAreOnlyOutcomes(t *testing.T) {
	const port = "p.80.cart.shop.svc.clusterset.local"
	const overflow = ";;;;upstream_reset_before_response_started{overflow}"
	gated := outcomePrefix + "in;http;" + port + ";" + reflex.Name("in|80", "a")
	var m Meter
	d := m.Read(Parse([]byte(strings.Join([]string{
		"cluster.in|80.upstream_rq_completed: 50",
		"cluster.in|80.upstream_rq_5xx: 31",
		gated + ";503;;UO,+full/eu" + overflow + ": 20",
		gated + ";503;;UO,+shed/eu" + overflow + ": 10",
		outcomePrefix + "moved;" + port + ": 7\n",
	}, "\n"))), nil)
	got := map[model.OutcomeReason]model.Count{}
	for _, o := range d.Outcomes {
		got[o.Reason] += o.Count
	}
	want := map[model.OutcomeReason]model.Count{model.OutcomeDiverted: 20, model.OutcomeShed: 10, model.OutcomeMoved: 7}
	if !maps.Equal(got, want) || len(d.Calls)+len(d.Results) > 0 {
		t.Errorf("got %+v", d)
	}
	if !slices.Equal(d.Answers, []model.PortAnswers{{Port: 80, Calls: 20, Errors: 1}}) {
		t.Errorf("the application has responded with %+v", d.Answers)
	}
}

package codec

import (
	"math"
	"slices"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestImpossibleResultsAreSkipped(t *testing.T) {
	good := model.PortResults{Service: model.ServiceKey{Namespace: "shop", Name: "cart"}, Port: 80, Ordinary: true, Cluster: "eu", Zone: "a", Requests: 5, Failed: 3, Rejected: 2, Durations: "20:5"}
	good.Errors = 1
	list := slices.Repeat([]model.PortResults{good}, 6)
	list[1].Failed, list[2].Rejected, list[3].Requests, list[4].Cluster, list[5].Durations = 6, math.MaxUint64, math.MaxUint64, "a\nb", "soon"
	got, err := CallReportFromProto(CallReportToProto(model.CallReport{Sequence: 1, Results: list, TellsResults: true}))
	if err != nil || !got.TellsResults || !slices.Equal(got.Results, list[:1]) {
		t.Errorf("got %+v, %v", got, err)
	}
}

package scope

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestALimitedReaderLearnsOfARejectionWithoutItsDetails(t *testing.T) {
	waiting := []model.ProxyAcknowledgement{
		{Proxy: "bank-1", Reason: "bank"},
		{Proxy: "bank-2", Reason: "bank", Nacks: []model.Nack{{Reason: "the route of bank"}}},
	}
	got := Scope{}.Acknowledgement(model.SiteAcknowledgement{Waiting: waiting})
	if len(got.Waiting) != 1 || len(got.Waiting[0].Nacks) != 1 || got.More != 1 {
		t.Errorf("got %+v, want one rejection and one further proxy", got)
	}
	if strings.Contains(fmt.Sprint(got), "bank") {
		t.Errorf("%+v names another namespace", got)
	}
}

package accesslog

import (
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestResponsesOfAGate(t *testing.T) {
	const overflow = "upstream_reset_before_response_started{overflow}"
	check := func(response, details string, reason model.OutcomeReason, text string) {
		t.Helper()
		c, ok := ParseCounter("in;http;" + cartPort + ";;" + response + ";;;;" + details)
		if !ok || c.Reason != reason || !strings.Contains(c.Detail, text) || c.Local != (model.Calls{}) {
			t.Errorf("%s: got %+v, want %s with %q", response, c, reason, text)
		}
	}
	check("503;;-,+down/eu", "direct_response", model.OutcomeDiverted, "has failed or hung")
	check("200;14;-,+errors/eu", "direct_response", model.OutcomeDiverted, "has failed or hung")
	check("503;;-,+declined/eu", "direct_response", model.OutcomeDiverted, model.DetailDeclined)
	check("503;;UO,+full/eu", overflow, model.OutcomeDiverted, "no spare capacity")
	check("503;;UO,+shed/eu", overflow, model.OutcomeShed, "no room")
	check("429;;RL,+denied/eu", "local_rate_limited", model.OutcomeDiverted, "RateLimit")
	check("429;;RL,+-", "local_rate_limited", model.OutcomeRateLimited, "RateLimit")
	check("503;;-,+-", "direct_response", model.OutcomeNotReady, "not ready")
}

func TestFlagsOmitTheCauseOfARefusal(t *testing.T) {
	for said, want := range map[string]string{"-,+-": "", "-,+down/eu": "", "UF,URX,+-": "UF,URX", "UO": "UO"} {
		if got := (Said{flags: said}).envoyFlags(); got != want {
			t.Errorf("%s: got %q, want %q", said, got, want)
		}
	}
}

func TestMovedRequestsBelongToTheirService(t *testing.T) {
	for cluster, want := range map[string]string{cartPort: "shop/cart", nextPort + "|eu": "shop/next", "-": ""} {
		c, ok := ParseCounter(movedPrefix + cluster)
		if c.Service != want || ok != (want != "") || ok && c.Reason != model.OutcomeMoved {
			t.Errorf("%s: got %+v, %t", cluster, c, ok)
		}
	}
}

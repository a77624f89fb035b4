package diagnose

import (
	"slices"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

// cancels adds 100 requests that succeed, and ten that their client cancels.
func (w window) cancels(from, to string) window {
	return w.sent(from, to, 0, 10).plus(from, to, model.Calls{Cancelled: 10})
}

// late adds ten responses that take a second.
func (w window) late(from, to string) window {
	return w.plus(from, to, model.Calls{Requests: 10, Durations: taking(1000, 10)})
}

func TestAFewCancellationsExplainOnlyLateFailures(t *testing.T) {
	var w window
	slow := w.sent("web", "db", 0, 1200)
	failsAtOnce := w.broken("user", "web", 10)
	failsLate := failsAtOnce.late("user", "web")
	timesOut := w.sent("user", "web", 0, 10).
		plus("user", "web", model.Calls{Requests: 10, ServerErrors: 10, Timeouts: 10}).
		seen("user", "web", "", model.OutcomeTimeout, 10)
	for name, c := range map[string]struct {
		window
		origins []string
	}{
		"nothing fails":               {w.cancels("user", "web").cancels("web", "cart"), nil},
		"a timeout of the client":     {failsLate.cancels("web", "cart"), []string{"cart"}},
		"a timeout of the route":      {timesOut.cancels("web", "cart"), []string{"cart"}},
		"a chain of cancellations":    {failsLate.cancels("web", "cart").cancels("cart", "db"), []string{"db"}},
		"another client cancels many": {failsLate.cancels("web", "cart").hung("report", "cart"), []string{"cart"}},
		"a cycle":                     {failsLate.cancels("web", "cart").broken("cart", "web", 5), []string{"cart"}},
		"a failure of its own":        {failsAtOnce.cancels("web", "cart"), []string{"web"}},
		"its own clients leave":       {failsLate.cancels("user", "web").cancels("web", "cart"), []string{"web"}},
		"another upstream fails":      {failsLate.cancels("web", "cart").broken("web", "db", 8), []string{"db"}},
		"it is slow as well":          {slow.plus("web", "db", model.Calls{Cancelled: 1}), []string{"db"}},
	} {
		var origins []string
		for _, f := range OfTraffic(empty(), c.Calls, usually, nil) {
			if f.Cause == "" {
				origins = append(origins, strings.TrimPrefix(f.Subject, "service/shop/"))
			}
		}
		if !slices.Equal(origins, c.origins) {
			t.Errorf("%s: the origins are %v, want %v", name, origins, c.origins)
		}
	}
}

// The durations of a hang's first failures can be in the next window.
func TestCancellationsWithoutLateResponsesLeaveADoubt(t *testing.T) {
	const doubt = "; the origin may lie behind it, because it has cancelled requests to shop/cart"
	fails := window{}.broken("user", "web", 10)
	for name, c := range map[string]struct {
		window
		doubts bool
	}{
		"as many as failures":   {fails.cancels("web", "cart"), true},
		"too few":               {window{}.broken("user", "web", 30).cancels("web", "cart"), false},
		"its own clients leave": {fails.cancels("user", "web").cancels("web", "cart"), false},
	} {
		found := OfTraffic(empty(), c.Calls, usually, nil)
		if len(found) != 1 || strings.HasSuffix(found[0].Message, doubt) != c.doubts {
			t.Errorf("%s: got %+v", name, found)
		}
	}
}

//go:build e2e

package applications

import (
	"errors"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
)

const (
	// tolerance is the number of requests by which a count may exceed the control's. The sides get the same requests,
	// but not the same share of the CPU.
	tolerance = 2
	// returnWithin is how long after a fault requests may still avoid a workload whose proxy has stopped.
	returnWithin = 30 * time.Second
)

// An expectation judges one client's outcomes with Hanse's defaults, beside those in the control. It also checks that
// the situation took place, because a fault that does nothing would let every gate pass.
type expectation func(hanse, control outcomes) error

// judge returns what is wrong with a client's outcomes.
func (c client) judge(hanse, control outcomes) error {
	expect := c.expect
	if expect == nil {
		expect = unharmed
	}
	return errors.Join(
		suite.Expect(len(hanse) > 0, "it sent no request"),
		recorded(hanse),
		recorded(control),
		expect(hanse, control))
}

// recorded checks the applications' records, on which the count of repeated executions depends.
func recorded(all outcomes) error {
	missing := len(all.where(func(o outcome) bool { return o.err == nil && o.executions == 0 }))
	return suite.Expect(missing == 0, "%d requests succeeded, but no application recorded them", missing)
}

// unharmed expects that no more requests fail, move or run twice than in the control.
func unharmed(hanse, control outcomes) error {
	return errors.Join(served(hanse, control), noWorse("moved", hanse.moved(), control.moved()))
}

// stays is unharmed with an absolute limit of moved requests. It is for mistakes of Envoy's outlier detection, which
// the control makes too.
func stays(hanse, control outcomes) error {
	moved := hanse.moved()
	return errors.Join(
		served(hanse, control),
		suite.Expect(moved <= tolerance, "%d requests moved, want at most %d", moved, tolerance))
}

// fewMove is for a client that Hanse cannot tell from a troubled one, because they share a proxy or it is new. A trial
// or its first burst may move, but no more than a fifth of its requests.
func fewMove(hanse, control outcomes) error {
	moved, limit := hanse.moved(), len(hanse)/5
	return errors.Join(
		served(hanse, control),
		suite.Expect(moved <= limit, "%d requests moved, want at most %d", moved, limit))
}

// served expects that no more requests fail or run twice than in the control, wherever they are served.
func served(hanse, control outcomes) error {
	return errors.Join(
		suite.Expect(control.failed() <= tolerance,
			"requests failed in the control, as on a saturated machine, so there is no baseline: %s", control.causes()),
		noWorse("failed", hanse.failed(), control.failed()),
		noWorse("ran twice", hanse.twice(), control.twice()))
}

// escapes expects that an outage costs at most half as many requests as in the control, and repeats no more.
func escapes(hanse, control outcomes) error {
	lost := hanse.failed()
	limit := control.failed() / 2
	return errors.Join(
		troubled(hanse, control),
		suite.Expect(lost <= limit, "%d requests failed, want at most %d, half of the control's", lost, limit),
		noWorse("ran twice", hanse.twice(), control.twice()))
}

// returns expects that requests are served in their own site again after proxyStopsInOutage, and that none runs twice.
func returns(hanse, control outcomes) error {
	// The gate may let single requests pass, so this looks at more than the last one.
	before := hanse.sentBetween(proxyStops-2*time.Second, proxyStops)
	late := hanse.sentBetween(proxyFaultEnds+returnWithin, end)
	away := len(late.where(func(o outcome) bool { return o.err != nil || o.site != o.client.sidecar().site }))
	return errors.Join(
		suite.Expect(before.moved() > 0, "the gate was open when the proxy stopped: no request had moved"),
		suite.Expect(len(late) > 0, "no request was sent later than %v after the fault", returnWithin),
		suite.Expect(away == 0, "%d of %d requests failed or moved later than %v after the fault",
			away, len(late), returnWithin),
		runsOnce(hanse, control))
}

// runsOnce expects that no request runs twice.
func runsOnce(hanse, _ outcomes) error {
	return suite.Expect(hanse.twice() == 0, "%d requests ran twice, want none", hanse.twice())
}

// troubled is for a client whose failures are the situation. It expects only that they occur.
func troubled(_, control outcomes) error {
	return suite.Expect(control.failed() > 0, "no request failed in the control, so the situation tests nothing")
}

// unjudged is for a client that troubles others without failing.
func unjudged(_, _ outcomes) error {
	return nil
}

func noWorse(what string, hanse, control int) error {
	return suite.Expect(hanse <= control+tolerance, "%d requests %s, and %d in the control", hanse, what, control)
}

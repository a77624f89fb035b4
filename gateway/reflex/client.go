package reflex

import "time"

const (
	// loadSpan is the interval at which a client samples its Envoy's backlog while its requests are refused.
	loadSpan = 500 * time.Millisecond
	// A worker with this backlog is saturated. It is the period of a container's CPU limit: a worker that has enough
	// CPU time finishes its work within each.
	saturated = 100 * time.Millisecond
	// The pinned percentage rises by pinStep after a saturated span, and falls by unpinStep after any other. So a
	// backlog ends at once, and the next one is small.
	pinStep, unpinStep = 50, 5
)

// Client decides which percentage of a client's requests is Pinned because its Envoy is short of CPU.
//
// A refused request costs that Envoy several times as much as another one. Without this limit, one failing service
// could saturate it, and so fail the requests to all others. The zero value pins none. It is not safe for concurrent
// use.
type Client struct {
	pinned int
	// refused is the time of the last refused request, and sampled that of the last sample.
	refused, sampled time.Time
}

// Refused records that a server has refused one of the client's requests.
func (c *Client) Refused(now time.Time) { c.refused = now }

// Pinning reports whether the last Step has pinned any requests.
func (c *Client) Pinning() bool { return c.pinned > 0 }

// Busy reports whether the next Step may differ without a further refusal.
func (c *Client) Busy(now time.Time) bool { return c.Pinning() || now.Sub(c.refused) < 2*loadSpan }

// Step returns the pinned percentage. backlog returns the mean time that the busiest worker has needed to finish all
// its work since the last call; 0 if that is not known.
func (c *Client) Step(now time.Time, backlog func() time.Duration) int {
	if !c.Busy(now) || now.Sub(c.sampled) < loadSpan {
		return c.pinned
	}
	c.sampled = now
	if backlog() >= saturated {
		c.pinned = min(100, c.pinned+pinStep)
	} else {
		c.pinned = max(0, c.pinned-unpinStep)
	}
	return c.pinned
}

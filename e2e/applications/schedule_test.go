//go:build e2e

package applications

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"net/http"
	"net/url"
	"time"
)

// A request is one entry of a client's schedule, with all random choices made.
type request struct {
	client client
	// id is unique in the situation.
	id string
	// at is when the client sends it.
	at            time.Duration
	method        string
	takes, upload time.Duration
}

// schedule returns a client's requests. They depend only on the seed and the names, so a situation has the same ones
// on both sides, and whichever other situations are selected.
func (c client) schedule(seed uint64, situation string) []request {
	names := fnv.New64a()
	fmt.Fprint(names, situation, "/", c.name)
	random := rand.New(rand.NewPCG(seed, names.Sum64()))
	var requests []request
	for _, begins := range c.bursts(random) {
		for i := range max(c.burst, 1) {
			requests = append(requests, request{
				client: c,
				id:     fmt.Sprint(c.name, "-", len(requests)),
				at:     begins + time.Duration(i)*c.gap,
				method: cmp.Or(c.method, []string{http.MethodGet, http.MethodPost}[random.IntN(2)]),
				takes:  cmp.Or(c.takes.draw(random), 10*time.Millisecond),
				upload: c.upload.draw(random),
			})
		}
	}
	return requests
}

// bursts returns the times at which the client's bursts begin.
func (c client) bursts(random *rand.Rand) []time.Duration {
	interval := func() time.Duration { return c.period }
	first := c.from
	if c.rate > 0 {
		interval = func() time.Duration { return time.Duration(random.ExpFloat64() / c.rate * float64(time.Second)) }
		first += interval()
	} else if c.period <= 0 {
		panic("the client " + c.name + " needs a rate or a period")
	}
	var times []time.Duration
	for at := first; at < cmp.Or(c.until, end); at += interval() {
		times = append(times, at)
	}
	return times
}

func (s span) draw(random *rand.Rand) time.Duration {
	return s.least + time.Duration(random.Int64N(int64(s.most-s.least)+1))
}

// query tells the application what to do. testdata/README.md has the parameters.
func (r request) query() string {
	query := url.Values{}
	query.Set("id", r.id)
	query.Set("ms", fmt.Sprint(r.takes.Milliseconds()))
	query.Set("status", fmt.Sprint(cmp.Or(r.client.status, http.StatusOK)))
	if r.client.stream {
		query.Set("stream", "1")
	}
	if r.client.cached {
		query.Set("cached", "1")
	}
	return query.Encode()
}

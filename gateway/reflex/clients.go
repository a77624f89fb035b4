package reflex

import (
	"maps"
	"strings"
	"time"
)

const (
	// mostClients bounds the clients that a gate remembers.
	mostClients = 1000
	// wrongedMemory replaces memory for a client that was refused for the failures of others.
	wrongedMemory = 10 * memory
)

// clients are those of a gate's last minute, by name. With them, one client's failures close no gate that another one
// is using.
type clients map[string]*client

type client struct {
	seen, failed time.Time
	successes    int
	// wronged is set if it was refused, and no request of its own has failed.
	wronged bool
}

// counts reports whether a gate waits for a client to fail too. One that has never succeeded shows nothing by failing,
// and one that has succeeded once may not come again.
func (c *client) counts() bool { return c.successes > 1 || c.wronged }

// of returns a client's record, which is a temporary one if there is no room.
func (cs *clients) of(name string, now time.Time) *client {
	c := (*cs)[name]
	if c == nil {
		c = &client{}
		if *cs == nil {
			*cs = clients{}
		}
		if len(*cs) < mostClients {
			(*cs)[strings.Clone(name)] = c
		}
	}
	if now.After(c.seen) {
		c.seen = now
	}
	return c
}

func (cs *clients) serve(name string, now time.Time) { cs.of(name, now).successes++ }

func (cs *clients) fail(name string, now time.Time) {
	c := cs.of(name, now)
	c.failed = now
	c.wronged = false
}

func (cs *clients) refuse(name string, now time.Time) {
	c := cs.of(name, now)
	c.wronged = c.failed.IsZero()
}

func (cs *clients) forget(now time.Time) {
	maps.DeleteFunc(*cs, func(_ string, c *client) bool {
		return now.Sub(c.seen) > wrongedMemory || now.Sub(c.seen) > memory && !c.wronged
	})
}

// agreeSince reports whether two clients that count have failed since a time, or all if there are fewer.
func (cs *clients) agreeSince(t time.Time) bool {
	counted, failed := 0, 0
	for _, c := range *cs {
		if !c.counts() {
			continue
		}
		counted++
		if !c.failed.Before(t) {
			failed++
		}
	}
	return failed >= min(2, counted)
}

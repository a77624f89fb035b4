package reflex

import (
	"math"
	"strings"
	"time"
)

const (
	// mostClients bounds the clients that a gate remembers.
	mostClients = 1000
	// wrongedMemory replaces memory for a client that was refused for the failures of others.
	wrongedMemory = 10 * memory
	// weightLife is the time within which a client's successes lose most of their weight.
	weightLife = 10 * time.Second
)

// clients are those of a gate's last minute, by name. With them, one client's failures close no gate that another one
// is using.
type clients map[string]*client

type client struct {
	seen, failed time.Time
	successes    int
	// weight counts its recent successes.
	weight float64
	// wronged is set if it was refused, and no request of its own has failed.
	wronged bool
}

// regular reports whether a gate waits for a client to fail too. One that has never succeeded shows nothing by failing,
// and one that has succeeded once may not come again.
func (c *client) regular() bool { return c.successes > 1 || c.wronged }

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

func (cs *clients) serve(name string, now time.Time) {
	c := cs.of(name, now)
	c.successes++
	c.weight++
}

func (cs *clients) fail(name string, now time.Time) {
	c := cs.of(name, now)
	c.failed = now
	c.wronged = false
}

func (cs *clients) refuse(name string, now time.Time) {
	c := cs.of(name, now)
	c.wronged = c.failed.IsZero()
}

// age lets some time pass.
func (cs *clients) age(passed time.Duration, now time.Time) {
	kept := math.Exp(-float64(passed) / float64(weightLife))
	for name, c := range *cs {
		c.weight *= kept
		if now.Sub(c.seen) > wrongedMemory || now.Sub(c.seen) > memory && !c.wronged {
			delete(*cs, name)
		}
	}
}

// twoFailedSince reports whether two regular clients have failed since a time, or all if there are fewer.
func (cs *clients) twoFailedSince(t time.Time) bool {
	var regular, failed int
	for _, c := range *cs {
		if !c.regular() {
			continue
		}
		regular++
		if !c.failed.Before(t) {
			failed++
		}
	}
	return failed >= min(2, regular)
}

// mostFailedSince reports whether the regular clients that have failed since a time have had at least half of the
// recent successes.
func (cs *clients) mostFailedSince(t time.Time) bool {
	var balance float64
	for _, c := range *cs {
		switch {
		case !c.regular():
		case c.failed.Before(t):
			balance -= c.weight
		default:
			balance += c.weight
		}
	}
	return balance >= 0
}

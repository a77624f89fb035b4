package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hanse-mesh/hanse/e2e/incident"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

// side is one deployment of an incident. It has its own service, applications, clients and sidecars.
type side struct {
	incident.Incident
	kind, service string
	requests      []*request
	// senders reach the clients' proxies, by proxyOf.
	senders   map[string]sender
	processes []string
	closers   []func()
	// zero is the time of the fault; nil until the side plays.
	zero atomic.Pointer[time.Time]

	mu     sync.Mutex
	scores incident.Scores
	// causes counts the failed requests by their last error.
	causes map[string]int
}

func newSide(in incident.Incident, kind string, number int) *side {
	return &side{
		Incident: in,
		kind:     kind,
		service:  fmt.Sprint(kind, "-", number),
		requests: schedule(in, *seed),
		senders:  map[string]sender{},
		scores:   incident.Scores{},
		causes:   map[string]int{},
	}
}

// client is a client with its number of requests in flight.
type client struct {
	incident.Client
	inFlight atomic.Int64
}

// request is one request with all its tries.
type request struct {
	client *client
	due    time.Duration
	write  bool
	seed   uint64
	// deliveries counts its arrivals at applications.
	deliveries atomic.Uint64
}

// draw returns the number in [0, 1) that decides whether the next delivery fails. It does not depend on the side or the
// workload, so moving requests between equally bad workloads changes no score, while each retry has a new chance.
func (r *request) draw() float64 {
	return rand.New(rand.NewPCG(r.seed, r.seed*r.deliveries.Add(1))).Float64()
}

// schedule returns the requests of all clients in the order of their times.
func schedule(in incident.Incident, seed uint64) []*request {
	random := rand.New(rand.NewPCG(seed, 0))
	var all []*request
	add := func(c *client, from, until time.Duration, rate float64) {
		if rate == 0 {
			return
		}
		interval := float64(time.Second) / rate
		due := from + time.Duration(interval*random.Float64())
		for due < until {
			all = append(all, &request{client: c, due: due, write: random.Float64() < c.Writes, seed: random.Uint64()})
			due += time.Duration(interval * (0.7 + 0.6*random.Float64()))
		}
	}
	for _, described := range in.Clients {
		c := &client{Client: described}
		add(c, -incident.WarmUp, 0, c.Rate)
		add(c, 0, in.Lasts, c.Rate+c.Surge)
		add(c, in.Lasts, in.Lasts+incident.Aftermath, c.Rate)
	}
	slices.SortStableFunc(all, func(a, b *request) int { return cmp.Compare(a.due, b.due) })
	return all
}

// untilRepair returns the remaining time of the fault, or 0 outside of it.
func (s *side) untilRepair() time.Duration {
	zero := s.zero.Load()
	if zero == nil || time.Now().Before(*zero) {
		return 0
	}
	return max(0, s.Lasts-time.Since(*zero))
}

// play sends and scores all requests, and returns the longest time by which one was sent late.
func (s *side) play(ctx context.Context, zero time.Time) (stall time.Duration) {
	// The deadline ends requests without a timeout.
	ctx, cancel := context.WithDeadline(ctx, zero.Add(s.Lasts+2*incident.Aftermath))
	defer cancel()
	s.zero.Store(&zero)
	var pending sync.WaitGroup
	for id, r := range s.requests {
		suite.Sleep(ctx, r.due-time.Since(zero))
		// An overloaded player would need minutes to finish a void run.
		if ctx.Err() != nil || stall > 6*maxStall {
			break
		}
		stall = max(stall, time.Since(zero)-r.due)
		pending.Go(func() {
			servedBy, err := s.send(ctx, id)
			s.mu.Lock()
			defer s.mu.Unlock()
			s.scores.Add(r.client.Site, r.due, servedBy)
			if err != nil && r.due >= 0 {
				s.causes[err.Error()]++
			}
		})
	}
	pending.Wait()
	return stall
}

// send tries a request as often as its client does.
func (s *side) send(ctx context.Context, id int) (servedBy string, err error) {
	c := s.requests[id].client
	busy := c.inFlight.Add(1)
	defer c.inFlight.Add(-1)
	if c.Threads > 0 && busy > int64(c.Threads) {
		return "", errors.New("no free thread")
	}
	for range 1 + c.Retries {
		servedBy, err = s.try(ctx, id)
		if err == nil {
			return servedBy, nil
		}
	}
	return "", err
}

func (s *side) try(ctx context.Context, id int) (servedBy string, err error) {
	r := s.requests[id]
	if r.client.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.client.Timeout)
		defer cancel()
	}
	return s.senders[proxyOf(r.client.Client)](ctx, strconv.Itoa(id), r.write)
}

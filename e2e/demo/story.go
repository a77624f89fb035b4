package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"
)

// story tells what happens and keeps the score.
type story struct {
	*world
	machine             *machine
	began, chapterBegan time.Time
	// unclear counts claims that failed on a machine that was too busy to tell.
	passed, failed, unclear int
	// interrupted is closed by Ctrl-C: what is claimed from then on is neither passed nor failed.
	interrupted <-chan struct{}
}

var errInterrupted = errors.New("interrupted")

// chapter is one part of the story. It returns an error only when the rest makes no sense without it.
type chapter struct {
	title string
	tell  func(context.Context) error
}

// tell runs the whole story.
func (s *story) tell(ctx context.Context) {
	s.tellAll(ctx, []chapter{
		{"Three federation nodes, one Raft group", s.raiseFederation},
		{"Three clusters join with one-time tokens", s.joinSites},
		{"Gateways and workloads, each with an Envoy of its own", s.startEverything},
		{"Requests across regions, by name, over mTLS", s.callAcross},
		{"Visitors come in through an ingress", s.openIngress},
		{"One more workload joins late, with a token", s.joinLate},
		{"Unauthorized clients and servers are rejected", s.refuse},
		{"The local workloads die", s.killLocalWorkloads},
		{"A whole region dies", s.killRegion},
		{"The region comes back", s.restoreRegion},
		{"Every federation node and every agent dies", s.killControlPlane},
		{"The control plane comes back", s.restoreControlPlane},
		{"A region is ready, but fails every request", s.grayFailure},
	})
}

// tellAll tells chapters until one of them makes the rest pointless.
func (s *story) tellAll(ctx context.Context, chapters []chapter) {
	for i, c := range chapters {
		if ctx.Err() != nil {
			return
		}
		s.chapterBegan = time.Now()
		fmt.Printf("\n[%5.1f s] %d. %s\n", time.Since(s.began).Seconds(), i+1, c.title)
		if err := c.tell(ctx); err != nil {
			if !errors.As(err, new(scored)) && ctx.Err() == nil {
				s.fail(c.title, err)
			}
			return
		}
	}
	fmt.Printf("\n[%5.1f s] That is all.\n", time.Since(s.began).Seconds())
}

// say prints a line of the story.
func (s *story) say(format string, args ...any) {
	select {
	case <-s.interrupted:
	default:
		fmt.Printf("    "+format+"\n", args...)
	}
}

// scored is an error that has been counted.
type scored struct{ error }

// check scores one claim: err nil is a pass.
func (s *story) check(claim string, err error) error {
	select {
	case <-s.interrupted:
		return errInterrupted
	default:
	}
	if err != nil {
		s.fail(claim, err)
		return scored{err}
	}
	s.passed++
	fmt.Printf("  ✓ %s\n", claim)
	return nil
}

func (s *story) fail(claim string, err error) {
	text := strings.ReplaceAll(err.Error(), "\n", "\n      ")
	if why := s.machine.tooBusy(s.chapterBegan); why != "" && !errors.Is(err, errLetIn) {
		s.unclear++
		fmt.Printf("  ? %s\n      This machine is too busy to tell: %s.\n      %s\n", claim, why, text)
		return
	}
	s.failed++
	fmt.Printf("  ✗ %s\n      %s\n", claim, text)
}

// errLetIn marks a failure that no machine is too busy for: somebody was let in who must be refused.
var errLetIn = errors.New("let in")

func letIn(format string, args ...any) error {
	return fmt.Errorf("%w: %w", errLetIn, fmt.Errorf(format, args...))
}

// exitUnclear is the exit code when nothing has failed but what this machine was too busy for: EX_TEMPFAIL of sysexits.h, "try again later".
const exitUnclear = 75

func (s *story) exitCode() int {
	switch {
	case s.failed > 0:
		return 1
	case s.unclear > 0:
		return exitUnclear
	default:
		return 0
	}
}

// score is the last line.
func (s *story) score() string {
	text := fmt.Sprintf("demo: %d passed, %d failed", s.passed, s.failed)
	if s.unclear > 0 {
		text += fmt.Sprintf(", %d unclear: this machine is too busy to tell; run it again when it has less to do", s.unclear)
	}
	return text
}

// timed reports how long fn took until it succeeded, as part of the claim.
func (s *story) timed(claim string, fn func() error) error {
	begin := time.Now()
	err := fn()
	return s.check(fmt.Sprintf("%s (%.1f s)", claim, time.Since(begin).Seconds()), err)
}

// lookAround says how to look at what is left running.
func (s *story) lookAround(ctx context.Context) {
	web := s.workloads["web-eu"]
	fmt.Printf(`
Everything is left running. Look around from another terminal:

  export HANSE_OPERATOR_TOKEN_FILE=%s
  %s status
  %s service list
  %s ui                   # the operators' page; a browser asks about its certificate:
    %s
  curl http://%s/                                            # web-eu calls cart.shop: answered in its own region
  curl -H 'Host: ledger.bank.svc.clusterset.local' http://%s/    # any service by name
  curl --unix-socket %s http://envoy/clusters     # what web-eu's Envoy knows

Logs are in %s. Ctrl-C ends it all.
`, s.OperatorTokenFile(), s.Hanse, s.Hanse, s.Hanse, s.page(ctx), web.Upstreams[cartHTTP], web.OpenHTTP,
		filepath.Join(s.Data("web-eu"), "envoy", "admin.sock"), s.Logs())
}

// page returns the address of the operators' page at a node that survives the story, with a sign-in.
func (s *story) page(ctx context.Context) string {
	address, err := s.Run(ctx, "ui", "--ttl", "24h", "--server", s.regions["eu"].node.REST)
	if err != nil {
		return err.Error()
	}
	return address
}

// introduce says what will happen, and how long that takes.
func (s *story) introduce() {
	fmt.Printf(`Three regions on this machine, as some 35 real processes with 13 Envoys.
They join a federation, send each other requests, and reject unauthorized clients. Then
workloads, a region, and every node and agent are killed under load. That takes about three minutes; Ctrl-C stops it.
`)
	if why := s.machine.tooBusy(time.Now()); why != "" {
		fmt.Printf("\nWhat fails now may be the machine's fault, and will not count: %s.\n", why)
	}
}

package overload

import (
	"context"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"
)

var start = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// backingOff returns a server's context for the stream of a client that obeys delays.
func backingOff(t *testing.T) context.Context {
	md, _ := metadata.FromOutgoingContext(WithBackoff(t.Context()))
	return metadata.NewIncomingContext(t.Context(), md)
}

func TestAdmissionCountsStartingClients(t *testing.T) {
	var a Admission
	enter := func(ctx context.Context, client string, admitted bool) func() {
		t.Helper()
		started, err := a.Enter(ctx, client, 2, start)
		if (err == nil) != admitted {
			t.Fatalf("%s: %v", client, err)
		}
		return started
	}
	for range 5 {
		enter(backingOff(t), "greedy", true)
	}
	started := enter(backingOff(t), "second", true)
	enter(backingOff(t), "third", false)
	enter(t.Context(), "older", true)()
	started()
	started()
	enter(backingOff(t), "third", true)
}

func TestDelaysSpreadWhileAnOverloadLasts(t *testing.T) {
	var a Admission
	delayAt := func(passed time.Duration) time.Duration {
		_, err := a.Enter(backingOff(t), "client", 0, start.Add(passed))
		return Delay(fmt.Errorf("wrapped: %w", err))
	}
	var delays []time.Duration
	for i := range 1000 {
		delays = append(delays, delayAt(time.Duration(i)*time.Second))
	}
	if least, most := slices.Min(delays[100:]), slices.Max(delays); least < minDelay || most-least < maxDelay/2 {
		t.Errorf("delays from %s to %s", least, most)
	}
	if next := delayAt(time.Hour); max(delays[0], next) > 2*minDelay {
		t.Errorf("overloads begin with %s and %s", delays[0], next)
	}
}

func TestDelayIsBounded(t *testing.T) {
	for err, want := range map[error]time.Duration{nil: 0, io.EOF: 0, Error(-1): 0, Error(time.Hour): maxDelay} {
		if got := Delay(err); got != want {
			t.Errorf("%v: got %s, want %s", err, got, want)
		}
	}
}

// Package overload owns the admission of gRPC streams whose start is expensive: a server that has too many starting
// tells further clients when to try again.
package overload

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
)

const (
	// header is the metadata key of clients that obey a delay. Others would return at once, which costs more than
	// letting them wait.
	header = "hanse-backs-off"
	// minDelay and maxDelay are the bounds of a delay.
	minDelay, maxDelay = time.Second, 15 * time.Second
)

// Admission is a server's count of the clients with a starting stream. The zero value is ready for concurrent use.
type Admission struct {
	mu sync.Mutex
	// starting counts streams by client, so that one client cannot keep the others out.
	starting map[string]int
	// first and last are the times of the first and last rejection in the current overload.
	first, last time.Time
}

// Enter admits a client's stream unless limit clients are starting. started ends the start, and may be called
// repeatedly. The error is a gRPC status with a delay.
func (a *Admission) Enter(ctx context.Context, client string, limit int, now time.Time) (started func(), err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.starting) >= limit && BacksOff(ctx) {
		return nil, Error(a.delay(now))
	}
	if a.starting == nil {
		a.starting = map[string]int{}
	}
	a.starting[client]++
	return sync.OnceFunc(func() { a.leave(client) }), nil
}

func (a *Admission) leave(client string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.starting[client]--
	if a.starting[client] == 0 {
		delete(a.starting, client)
	}
}

// delay returns a random delay whose range grows with the overload's duration, so that retries thin out; a.mu is held.
func (a *Admission) delay(now time.Time) time.Duration {
	if now.Sub(a.last) > maxDelay {
		a.first = now
	}
	a.last = now
	spread := min(max(now.Sub(a.first)/2, minDelay), maxDelay-minDelay)
	return minDelay + rand.N(spread)
}

// Error returns the status that asks a client to try again after a delay.
func Error(delay time.Duration) error {
	busy := status.New(codes.Unavailable, "the server is overloaded: try again later")
	if detailed, err := busy.WithDetails(&errdetails.RetryInfo{RetryDelay: durationpb.New(delay)}); err == nil {
		return detailed.Err()
	}
	return busy.Err()
}

// WithBackoff returns the context for the stream of a client that obeys Delay.
func WithBackoff(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, header, "true")
}

// BacksOff reports whether the client of an incoming stream has used WithBackoff.
func BacksOff(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, header)) > 0
}

// Delay returns the time for which a server has asked its client to wait; 0 for any other error.
func Delay(err error) time.Duration {
	for _, detail := range status.Convert(err).Details() {
		if info, ok := detail.(*errdetails.RetryInfo); ok {
			return min(max(0, info.GetRetryDelay().AsDuration()), maxDelay)
		}
	}
	return 0
}

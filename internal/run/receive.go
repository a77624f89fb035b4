package run

import "context"

// Received is a message of a stream, or the error that ended it.
type Received[T any] struct {
	Message T
	Err     error
}

// Receive passes a stream's messages to a channel until it fails, which is the last thing delivered, or until ctx ends.
func Receive[T any](ctx context.Context, recv func() (T, error)) <-chan Received[T] {
	out := make(chan Received[T])
	var next func()
	next = func() {
		var r Received[T]
		r.Message, r.Err = recv()
		select {
		case out <- r:
			// Decoding has grown this stack. A new goroutine waits on a smaller one, which counts with thousands of idle streams.
			if r.Err == nil {
				go next()
			}
		case <-ctx.Done():
		}
	}
	go next()
	return out
}

// Aside runs a step on a goroutine of its own, and waits for it. It is for goroutines that mostly wait, of which there are thousands: the runtime would not take
// back all of the stack that the step needs.
func Aside(step func() error) error {
	done := make(chan error)
	go func() { done <- step() }()
	return <-done
}

package serve

import (
	"context"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/internal/clock"
)

const (
	// maxTransfers is the number of streams that may be in a large transfer at once: their first exchange, or responses of more than largeTransfer bytes.
	// Thousands at once would keep the server from reading the replies to its keepalive pings in time, and it would drop healthy proxies.
	maxTransfers  = 16
	largeTransfer = 64 << 10
	// maxWaiting is the number of clients that may wait for their first exchange. Their requests take memory meanwhile.
	maxWaiting = 256
	// maxTransferTime is the time after which a slow client stops counting. It costs little CPU time, and must not hold up the others.
	maxTransferTime = 500 * time.Millisecond
)

// throttle is one stream's access to the slots for large transfers, which all streams of a server share.
type throttle struct {
	slots chan struct{}
	clock clock.Clock

	mu sync.Mutex
	// held is non-nil while the stream has a slot, and is closed on release.
	held chan struct{}
}

// acquire waits for a slot, unless the stream has one. The stream keeps it until release or the end of ctx, and at most for maxTransferTime.
func (t *throttle) acquire(ctx context.Context) error {
	t.mu.Lock()
	holds := t.held != nil
	t.mu.Unlock()
	if holds {
		return nil
	}
	select {
	case t.slots <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	held, timeout := make(chan struct{}), t.clock.NewTimer(maxTransferTime)
	t.mu.Lock()
	t.held = held
	t.mu.Unlock()
	go func() {
		defer timeout.Stop()
		select {
		case <-held:
		case <-timeout.C():
			t.release()
		case <-ctx.Done():
			t.release()
		}
	}()
	return nil
}

// release frees the stream's slot, if it has one.
func (t *throttle) release() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.held != nil {
		close(t.held)
		t.held = nil
		<-t.slots
	}
}

// sizeOf returns the bytes of the resources in some responses.
func sizeOf(responses []response) (size int) {
	for _, r := range responses {
		for _, one := range r.resources {
			size += len(one.Body.GetValue())
		}
	}
	return size
}

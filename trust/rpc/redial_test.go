package rpc

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestASocketWithoutAnAnswerIsNotTheOnlyOne(t *testing.T) {
	const never, timeout = time.Hour, 20 * time.Second
	for name, c := range map[string]struct {
		// answer returns the time that a socket waits which is opened at a time.
		answer func(opened time.Duration) time.Duration
		took   time.Duration
		err    error
	}{
		"a successor after 3 s": {func(opened time.Duration) time.Duration {
			if opened < 3*time.Second {
				return never
			}
			return 0
		}, 2 * redialAfter, nil},
		"a slow line": {func(time.Duration) time.Duration { return 5 * time.Second }, 5 * time.Second, nil},
		"nobody":      {func(time.Duration) time.Duration { return never }, timeout, context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			began := time.Now()
			_, err := redial(ctx, func(ctx context.Context) (net.Conn, error) {
				select {
				case <-time.After(c.answer(time.Since(began))):
					conn, _ := net.Pipe()
					return conn, nil
				case <-ctx.Done():
					return nil, ctx.Err()
				}
			})
			if took := time.Since(began); took != c.took || !errors.Is(err, c.err) {
				t.Errorf("%s: %v after %s", name, err, took)
			}
		})
	}
}

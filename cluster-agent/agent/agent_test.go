package agent

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// preemptedListener imitates a socket whose closing thread loses the CPU: Accept and any other Close return before the
// port is free.
type preemptedListener struct {
	net.Listener
	freed atomic.Bool
}

func (l *preemptedListener) Close() error {
	if err := l.Listener.Close(); err != nil {
		return err
	}
	<-time.After(200 * time.Millisecond)
	l.freed.Store(true)
	return nil
}

// The agent opens its port again at once after a new join, and after a change of its role.
func TestTheAgentsPortIsFreeWhenItsTasksHaveEnded(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	port := &preemptedListener{Listener: fixture.Listen(t)}
	err := Run(ctx, Config{
		DataDir: t.TempDir(), Cluster: "eu", TokenFile: "token",
		Clock: clock.Real{}, Logger: slog.New(slog.DiscardHandler),
		Listen: func() (site, health net.Listener, err error) { return port, fixture.Listen(t), nil },
		ReadToken: func(string) (string, error) {
			cancel()
			return "", nil
		},
	})
	if !errors.Is(err, context.Canceled) || !port.freed.Load() {
		t.Errorf("it ended with %v; the port is free: %t", err, port.freed.Load())
	}
}

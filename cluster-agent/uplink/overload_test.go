package uplink

import (
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/overload"
)

func TestAnOverloadedNodeDelaysTheNextRoundButNotTheNextNode(t *testing.T) {
	const delay = 10 * time.Second
	r := (&Uplink{cfg: Config{
		Servers: func() []string { return []string{"a:1", "b:1"} },
		Clock:   clock.Real{}, Logger: slog.New(slog.DiscardHandler),
	}}).Retries(nil)
	for i, err := range []error{overload.Error(delay), io.EOF, io.EOF, io.EOF} {
		r.Next()
		if wait := r.Ended(false, err); (wait == delay) != (i == 1) {
			t.Errorf("after attempt %d: %s", i, wait)
		}
	}
}

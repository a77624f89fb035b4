//go:build e2e

package upgrade

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/hanse-mesh/hanse/e2e/load"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// during is all that goes on while members are replaced.
type during struct {
	w        *world
	places   []place
	record   load.Record
	sessions *sessions
	stop     context.CancelFunc
	calls    sync.WaitGroup
}

// begin makes calls, opens sessions, and starts the program that writes by the released Go client.
func (w *world) begin(ctx context.Context) (*during, error) {
	web := w.caller()
	d := &during{w: w}
	var err error
	if d.places, err = w.places(ctx, web); err != nil {
		return nil, err
	}
	// What a site imports is there a moment after the gateways are reached.
	if err := fleet.Eventually(ctx, 20*time.Second, func() error {
		d.sessions, err = openSessions(ctx, web)
		return err
	}); err != nil {
		return nil, err
	}
	operator, err := os.ReadFile(w.OperatorTokenFile())
	if err != nil {
		return nil, err
	}
	var nodes []string
	for _, n := range w.of("server") {
		nodes = append(nodes, n.at(7701))
	}
	if err := w.Start("writer", w.writer, "-nodes", strings.Join(nodes, ","), "-token", strings.TrimSpace(string(operator))); err != nil {
		return nil, err
	}
	ctx, d.stop = context.WithCancel(ctx)
	d.calls.Go(func() { makeCalls(ctx, d.places, &d.record) })
	return d, nil
}

// endWriter has the writer read back what it wrote, and returns how much that was.
func (d *during) endWriter() (int, error) {
	if err := d.w.Processes.Signal("writer", syscall.SIGTERM); err != nil {
		return 0, err
	}
	<-d.w.Processes.Done("writer")
	said, err := os.ReadFile(d.w.Log("writer"))
	if err != nil {
		return 0, err
	}
	var result struct{ Written int }
	if err := json.Unmarshal(said, &result); err != nil {
		return 0, fmt.Errorf("the program with the released Go client: %s", said)
	}
	return result.Written, nil
}

// endCalls waits for the last call.
func (d *during) endCalls() {
	d.stop()
	d.calls.Wait()
}

// awaitRegion waits until a region answers most calls: what has died lately takes less than its share for half a minute.
func (d *during) awaitRegion(ctx context.Context, region string) error {
	return fleet.Eventually(ctx, 10*time.Second, func() error {
		latest := d.record.Between(time.Now().Add(-500*time.Millisecond), 0, nil)
		if latest.Regions[region]*2 <= latest.Calls {
			return fmt.Errorf("calls are not answered by %s: %s", region, latest)
		}
		return nil
	})
}

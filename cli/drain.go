//go:build linux

package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/proxy/underway"
)

const (
	// drainPoll is the interval at which a waiting drain asks the proxy. drainQuiet is the time for which nothing must have been under way: callers
	// learn of the drain within a moment, not at once.
	drainPoll  = 200 * time.Millisecond
	drainQuiet = time.Second
	// drainProgress is the interval at which a waiting drain prints its progress.
	drainProgress = 2 * time.Second
)

// NewProxyCommands returns the commands that talk to a proxy on this machine.
func NewProxyCommands() []*cobra.Command {
	return []*cobra.Command{newDrainCommand(), newUndrainCommand()}
}

func newDrainCommand() *cobra.Command {
	var dir string
	var wait bool
	var timeout time.Duration
	var out output.Output
	cmd := &cobra.Command{
		Use:   "drain",
		Short: "Take a workload or gateway out of rotation; in-flight requests complete",
		Long: `Sends new requests elsewhere, without failing any. A workload's Envoy tells its HTTP clients to reconnect (GOAWAY). For
a gateway, the agent notifies the other clusters first, and the gateway keeps forwarding whatever still arrives. TCP
connections stay open until either side closes them. If no other endpoint is available, requests still come here.

A drain persists across proxy restarts until 'hanse proxy undrain'. With --wait, the command returns once nothing has
been in flight for a second. After --timeout, it fails and reports what remains; the workload or gateway stays drained.

A proxy also drains on SIGTERM, for its --drain-time. Drain it first to give requests more time.`,
		Example: `  hanse proxy drain --wait && systemctl stop hanse-proxy
  hanse proxy drain --wait --timeout 10m --data-dir /var/lib/hanse/gateway`,
		Args: command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if timeout <= 0 {
				return process.UsageError("--timeout %s must be positive, for example 1m", timeout)
			}
			if err := client.CallAdmin(cmd.Context(), "proxy", dir, http.MethodPost, "/v1/drain", nil, nil); err != nil {
				return err
			}
			if !wait {
				return out.Print(cmd, drainTold{true}, func(to io.Writer) {
					fmt.Fprintln(to, "drained: in-flight requests continue; use 'hanse proxy drain --wait' to wait for them")
				})
			}
			w := drainWait{ask: askDrain(dir), clock: clock.Real{}, progress: cmd.ErrOrStderr(), timeout: timeout}
			status, err := w.run(cmd.Context())
			if err != nil {
				return err
			}
			return out.Print(cmd, status, func(to io.Writer) { fmt.Fprintln(to, "drained: nothing is in flight") })
		},
	}
	bindProxyDir(cmd, &dir)
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until no requests or connections are in flight")
	cmd.Flags().DurationVar(&timeout, "timeout", time.Minute, "timeout for --wait")
	out.Bind(cmd)
	return cmd
}

func newUndrainCommand() *cobra.Command {
	var dir string
	var out output.Output
	cmd := &cobra.Command{
		Use: "undrain", Short: "Put a drained workload or gateway back into rotation",
		Long: `Reverts 'hanse proxy drain'. If the drain left the service without capacity in this locality, its traffic ramps up over
30 s, in steps of 10, 25, 50 and 100%.`,
		Example: "  hanse proxy undrain --data-dir /var/lib/hanse/proxy", Args: command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := client.CallAdmin(cmd.Context(), "proxy", dir, http.MethodPost, "/v1/undrain", nil, nil); err != nil {
				return err
			}
			return out.Print(cmd, drainTold{false}, func(to io.Writer) { fmt.Fprintln(to, "undrained") })
		},
	}
	bindProxyDir(cmd, &dir)
	out.Bind(cmd)
	return cmd
}

func bindProxyDir(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "data-dir", "/var/lib/hanse/proxy", "the proxy's data directory, which contains its admin socket")
}

func askDrain(dir string) func(context.Context) (underway.DrainStatus, error) {
	return func(ctx context.Context) (s underway.DrainStatus, err error) {
		return s, client.CallAdmin(ctx, "proxy", dir, http.MethodGet, "/v1/drain", nil, &s)
	}
}

// drainWait waits until nothing is under way.
type drainWait struct {
	ask      func(context.Context) (underway.DrainStatus, error)
	clock    clock.Clock
	progress io.Writer
	timeout  time.Duration
}

func (w drainWait) run(ctx context.Context) (underway.DrainStatus, error) {
	begin := w.clock.Now()
	busy, told := begin, begin
	for {
		s, err := w.ask(ctx)
		if ctx.Err() != nil {
			return s, interruptedDrain(ctx)
		}
		if err != nil {
			return s, err
		}
		now := w.clock.Now()
		if !s.Draining {
			return s, errors.New("the drain was cancelled by 'hanse proxy undrain' while this command was waiting")
		}
		switch {
		case s.None():
			if now.Sub(busy) >= drainQuiet {
				return s, nil
			}
		case now.Sub(begin) >= w.timeout:
			return s, fmt.Errorf("%s still in flight after %s; the proxy stays drained: wait again with a longer --timeout, or stop the proxy, which closes remaining connections after its --drain-time",
				underWayText(s.Count), w.timeout)
		case now.Sub(told) >= drainProgress:
			told = now
			fmt.Fprintf(w.progress, "waiting: %s in flight\n", underWayText(s.Count))
		}
		if !s.None() {
			busy = now
		}
		if clock.Sleep(ctx, w.clock, drainPoll) != nil {
			return s, interruptedDrain(ctx)
		}
	}
}

func interruptedDrain(ctx context.Context) error {
	return fmt.Errorf("interrupted; the proxy stays drained: wait again, or cancel the drain with 'hanse proxy undrain': %w", ctx.Err())
}

// underWayText returns what is under way, such as "1 request and 2 sessions".
func underWayText(u underway.Count) string {
	count := func(n uint64, what string) string {
		if n == 1 {
			return "1 " + what
		}
		return fmt.Sprintf("%d %ss", n, what)
	}
	switch {
	case u.Sessions == 0:
		return count(u.Requests, "request")
	case u.Requests == 0:
		return count(u.Sessions, "TCP connection")
	default:
		return count(u.Requests, "request") + " and " + count(u.Sessions, "TCP connection")
	}
}

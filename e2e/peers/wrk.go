package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"syscall"
	"time"

	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

const (
	// turn is the time for which one path gets requests. A shared machine's speed changes by a quarter from one second
	// to the next, so longer turns would compare little else.
	turn = 100 * time.Millisecond
	// lastResponses is the time after a turn in which its requests end.
	lastResponses = 10 * time.Millisecond
)

// path is an address that leads to nginx through some Envoys.
type path struct {
	address string
	// envoys has their process IDs, and others those of the further processes that count for its requests.
	envoys, others []int
}

// requestCost is the CPU time of one request in the processes of a path.
type requestCost struct{ envoys, others time.Duration }

// wrk is a running load generator for a path. It is stopped outside its turns.
type wrk struct {
	path
	cmd    *exec.Cmd
	output bytes.Buffer
	// total is the cost of all its requests.
	total requestCost
}

// costsInTurns sends requests through each path in turn, and returns their costs. Any failed request is an error.
func (b *bench) costsInTurns(ctx context.Context, paths ...path) ([]requestCost, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var loads []*wrk
	for _, p := range paths {
		w, err := startWrk(ctx, p)
		if err != nil {
			return nil, err
		}
		loads = append(loads, w)
	}
	settle := func() error { return clock.Sleep(ctx, clock.Real{}, lastResponses) }
	for i := range int(b.duration/turn) * len(loads) {
		if err := loads[i%len(loads)].takeTurn(ctx, syscall.SIGSTOP, settle); err != nil {
			return nil, err
		}
	}
	var costs []requestCost
	for _, w := range loads {
		requests, err := w.finish(ctx)
		if err != nil {
			return nil, err
		}
		n := time.Duration(requests)
		costs = append(costs, requestCost{envoys: w.total.envoys / n, others: w.total.others / n})
	}
	return costs, nil
}

func startWrk(ctx context.Context, p path) (*wrk, error) {
	url := "http://" + p.address + "/"
	if err := awaitOK(ctx, url); err != nil {
		return nil, err
	}
	limit := fmt.Sprintf("%.0fs", patience.Seconds())
	w := &wrk{path: p, cmd: exec.CommandContext(ctx, "wrk", "-t1", "-c16", "-d", limit, "--timeout", "60s", url)}
	w.cmd.Stdout = &w.output
	w.cmd.Stderr = &w.output
	if err := w.cmd.Start(); err != nil {
		return nil, err
	}
	return w, w.cmd.Process.Signal(syscall.SIGSTOP)
}

// takeTurn lets wrk run, ends the turn with a signal, and counts its cost until settle returns.
func (w *wrk) takeTurn(ctx context.Context, end os.Signal, settle func() error) error {
	return errors.Join(
		w.count(-1),
		w.cmd.Process.Signal(syscall.SIGCONT), clock.Sleep(ctx, clock.Real{}, turn),
		w.cmd.Process.Signal(end), settle(),
		w.count(1))
}

// count adds or subtracts the CPU time that the path's processes have used so far.
func (w *wrk) count(sign time.Duration) error {
	for sum, pids := range map[*time.Duration][]int{&w.total.envoys: w.envoys, &w.total.others: w.others} {
		for _, pid := range pids {
			cost, err := fleet.CostOf(pid)
			if err != nil {
				return err
			}
			*sum += sign * cost.Running
		}
	}
	return nil
}

var wrkRequests = regexp.MustCompile(`(\d+) requests in`)

// finish ends wrk in a last turn, and returns the number of its requests.
func (w *wrk) finish(ctx context.Context) (requests int, err error) {
	// Only its main thread ends wrk, and any thread may get a signal that arrives while it is stopped.
	err = w.takeTurn(ctx, os.Interrupt, w.cmd.Wait)
	out := w.output.Bytes()
	if found := wrkRequests.FindSubmatch(out); found != nil {
		requests, _ = strconv.Atoi(string(found[1]))
	}
	failed := bytes.Contains(out, []byte("Non-2xx")) || bytes.Contains(out, []byte("Socket errors"))
	if err != nil || requests == 0 || failed {
		return 0, errors.Join(fmt.Errorf("wrk to %s failed: %s", w.address, out), err)
	}
	return requests, nil
}

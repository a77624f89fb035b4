package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
)

// strain shows whether a round has overloaded the machine.
type strain struct {
	setUp time.Duration
	// stall is the longest time by which a request was sent late.
	stall time.Duration
	// busy is the machine's highest CPU utilization, which also shows when only the proxies are starved.
	busy float64
}

func (s strain) String() string {
	return fmt.Sprintf("deployed in %.0f s, longest stall %d ms, CPUs at most %.0f %% busy",
		s.setUp.Seconds(), s.stall.Milliseconds(), 100*s.busy)
}

// watchCPU watches the machine until the returned function is called, which returns its highest utilization over 5 s.
func watchCPU() (stop func() float64) {
	ctx, cancel := context.WithCancel(context.Background())
	result := make(chan float64)
	go func() {
		peak := 0.0
		for ctx.Err() == nil {
			busyBefore, allBefore := cpuTicks()
			suite.Sleep(ctx, 5*time.Second)
			if busy, all := cpuTicks(); ctx.Err() == nil && all > allBefore {
				peak = max(peak, (busy-busyBefore)/(all-allBefore))
			}
		}
		result <- peak
	}()
	return func() float64 {
		cancel()
		return <-result
	}
}

// cpuTicks returns the machine's CPU times, or zeros if they are unknown.
func cpuTicks() (busy, all float64) {
	var label string
	var user, nice, system, idle, ioWait, irq, softIRQ, steal float64
	text, _ := os.ReadFile("/proc/stat")
	_, _ = fmt.Sscan(string(text), &label, &user, &nice, &system, &idle, &ioWait, &irq, &softIRQ, &steal)
	busy = user + nice + system + irq + softIRQ + steal
	return busy, busy + idle + ioWait
}

package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/deploy/sample"
	"github.com/hanse-mesh/hanse/e2e/load"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

// side is a situation's applications and clients, with or without Hanse.
type side struct {
	workloads         []*local.Workload
	faults, processes []string
	clients           []load.Config
	record            *load.Record
	// began is the time of the fault.
	began time.Time
}

// addClient waits until a proxy responds, and plans its load: an open loop, half POST, with a timeout of 2 s.
func (s *side) addClient(ctx context.Context, process, address string, rate int, p path) error {
	c := load.Config{Rate: rate, Timeout: 2 * time.Second, Kept: 8, PostEvery: 2, Dial: load.HTTP(address)}
	if p == byGRPC {
		c.Dial = func(bool) load.Client {
			client, _ := sample.NewGRPCClient(address) // It fails only for invalid options.
			return client
		}
	}
	s.clients, s.processes = append(s.clients, c), append(s.processes, process)
	return suite.Wait(ctx, func(ctx context.Context) error {
		client := c.Dial(false)
		defer client.Close()
		_, err := client.Call(ctx, false)
		return err
	})
}

// suffer sends requests before and during the fault.
func (s *side) suffer(ctx context.Context, w *world) (err error) {
	ctx, cancel := context.WithTimeout(ctx, warmUp+lasts)
	defer cancel()
	var clients sync.WaitGroup
	defer clients.Wait()
	s.record = &load.Record{}
	for _, c := range s.clients {
		c.Done = s.record.Add
		clients.Go(func() { load.Run(ctx, c) })
	}
	suite.Sleep(ctx, warmUp)
	s.began = time.Now()
	for i, fault := range s.faults {
		if app := s.workloads[i]; fault == "killed" {
			w.Processes.Kill(app.AppName())
		} else if fault != "" {
			err = errors.Join(err, app.Set(ctx, fault))
		}
	}
	return err
}

// successes returns their percentage in a span that begins some time after the fault.
func (s *side) successes(after, span time.Duration) float64 {
	w := s.record.Between(s.began.Add(after), span, nil)
	return 100 * float64(w.Calls-w.Failed) / float64(max(1, w.Calls))
}

func (s *side) settled() float64 { return s.successes(settled, lasts-settled) }

func (s *side) recovery() string { return load.TimeToRecover(settled, lasts, s.successes) }

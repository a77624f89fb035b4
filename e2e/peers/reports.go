package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/xdsclient"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// upstreams is the number of services to which each workload sends requests, and reportedRequests their number for each in a report.
const upstreams, reportedRequests = 10, 100

// reports measures an agent whose proxies report traffic, beside that of an earlier version.
func (b *bench) reports(context.Context) ([]trial, error) { return b.builds(b.measureReports) }

func (b *bench) measureReports(ctx context.Context, system string) error {
	nodes, err := b.startNodes(ctx, 3)
	if err != nil {
		return err
	}
	defer nodes.close()
	m, _, err := b.startSites(ctx, nodes)
	if err != nil {
		return err
	}
	return xdsclient.Connected(ctx, m.clients, b.services, func(ctx context.Context, a *xdsclient.Audience) error {
		_, err := a.Await(ctx, time.Now())
		if err := errors.Join(err, settle(ctx, m.pid)); err != nil {
			return err
		}
		var proxies errgroup.Group
		reporting, stop := context.WithCancel(ctx)
		defer func() { stop(); _ = proxies.Wait() }()
		for i, w := range m.members {
			proxies.Go(func() error { b.report(reporting, w, m.report(i, b.services, system == hanse), i); return nil })
		}
		// An agent keeps the last minute.
		suite.Sleep(ctx, 70*time.Second)
		profiled := b.profile(ctx, m.dataDir, "reports-"+system)
		u, err := watch(ctx, m.pid, max(b.duration, 30*time.Second))
		cost, costErr := fleet.CostOf(m.pid)
		b.table.add(fmt.Sprintf("%d proxies report %d upstreams each: CPU, share of one core", len(m.members), upstreams), system, u.percent(), "%")
		b.table.add("… memory", system, float64(cost.Resident>>20), "MiB")
		return errors.Join(err, costErr, profiled(), m.checkReported(ctx))
	})
}

// report sends a report at the usual interval until ctx ends.
func (b *bench) report(ctx context.Context, w *suite.Member, r model.CallReport, i int) {
	suite.Sleep(ctx, time.Duration(i)*model.CountPause/time.Duration(b.clients))
	for ; ctx.Err() == nil; suite.Sleep(ctx, model.CountPause) {
		w.Client.AddCalls(r)
	}
}

// report returns what the i-th proxy has counted: requests to each upstream, one of which fails some. Earlier proxies had neither reasons nor fine latencies.
func (m *mesh) report(i, services int, current bool) model.CallReport {
	r := model.CallReport{TellsOpen: true}
	var fine model.DurationCounts
	for millis := range 10 {
		fine.Add(1+millis, reportedRequests/10)
	}
	for n := range upstreams {
		pair := model.CallPair{Service: m.service((i%(len(m.members)/endpoints)*upstreams + n) % services).Path(), ServingCluster: "far"}
		c := model.Calls{Requests: reportedRequests, Latency: model.Latency{reportedRequests / 2, reportedRequests / 2}}
		if n == 0 {
			c.ServerErrors = 1
		}
		if current {
			c.Durations = fine.Durations()
		}
		r.Calls = append(r.Calls, model.PairCalls{CallPair: pair, Calls: c})
	}
	if own := (model.CallPair{Service: m.members[i].Workload.Service.Path()}); current {
		r.Outcomes = []model.OutcomeCount{
			{Outcome: model.Outcome{CallPair: r.Calls[0].CallPair, Reason: model.OutcomeError, Detail: "responded with status 500"}, Count: 1},
			{Outcome: model.Outcome{CallPair: own, Inbound: true, Reason: model.OutcomeReceived}, Count: reportedRequests},
		}
	}
	return r
}

// checkReported fails unless the agent has counted most of what was reported in the last minute.
func (m *mesh) checkReported(ctx context.Context) error {
	var calls rest.Calls
	if err := m.nodes.Read(ctx, &calls, "top"); err != nil {
		return err
	}
	var sum uint64
	for _, c := range calls.Calls {
		sum += c.Requests
	}
	if want := float64(len(m.members)*upstreams*reportedRequests*calls.Seconds) / model.CountPause.Seconds(); want == 0 || float64(sum) < 0.9*want {
		return fmt.Errorf("the agent has counted %d of %.0f requests", sum, want)
	}
	return nil
}

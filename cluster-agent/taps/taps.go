// Package taps owns a site's taps: which proxies each one needs, which of them are tapped, and their requests until a node collects them.
//
// It has no timer. A node's queries drive the renewals at the proxies, so a tap ends everywhere once they stop.
package taps

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/tap"
)

const (
	// renewEvery is the least time between two orders to a proxy. Each renewal also finds new workloads.
	renewEvery = 2 * time.Second
	// silence is the time without a report after which a proxy no longer counts as tapped.
	silence = 8 * time.Second
	// namedWorkloads is the number of workloads that a gap names.
	namedWorkloads = 3
)

// Config holds the dependencies of Taps.
type Config struct {
	Cluster model.ClusterName
	Now     func() time.Time
	// Site returns the site's present state; the snapshot is nil while the agent starts.
	Site func() (snapshot.Inputs, *snapshot.Snapshot)
	// Order sends an order to a workload's proxy without waiting, and reports whether it is connected.
	Order func(workload string, o model.TapOrder) (connected bool)
}

// Taps are the taps of a site. It is safe for concurrent use.
type Taps struct {
	cfg Config

	mu   sync.Mutex
	open map[string]*siteTap
}

type siteTap struct {
	spec             model.TapSpec
	queried, renewed time.Time
	buffer           *tap.Buffer
	proxies          map[string]*proxy
}

// proxy is the state of a target.
type proxy struct {
	serves, gateway bool
	// problem says why it cannot be tapped.
	problem string
	// heard is the time of its last report; zero before the first.
	heard time.Time
}

// New returns a site's taps.
func New(cfg Config) *Taps { return &Taps{cfg: cfg, open: map[string]*siteTap{}} }

// Answer carries out a node's order, and returns the requests since its last one.
func (t *Taps) Answer(o model.TapOrder) (model.SiteTap, error) {
	if err := o.Spec.Validate(); err != nil {
		return model.SiteTap{}, &model.QueryError{Code: model.QueryInvalid, Message: err.Error()}
	}
	in, s := t.cfg.Site()
	if s == nil {
		return model.SiteTap{}, &model.QueryError{Code: model.QueryBusy, Message: "the agent is still starting"}
	}
	if o.DryRun {
		namespace, _ := targetsOf(o.Spec, in, s)
		return model.SiteTap{Namespace: namespace}, nil
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.cfg.Now()
	maps.DeleteFunc(t.open, func(_ string, one *siteTap) bool { return now.Sub(one.queried) > model.TapLease })
	one := t.open[o.ID]
	switch {
	case o.Stop:
		t.stop(o)
		return model.SiteTap{}, nil
	case one == nil && len(t.open) >= model.MaxTaps:
		return model.SiteTap{}, &model.QueryError{Code: model.QueryBusy, Message: fmt.Sprintf("the agent has reached its limit of %d taps", model.MaxTaps)}
	case one == nil:
		one = &siteTap{spec: o.Spec, buffer: tap.NewBuffer(o.Spec.Rate)}
		t.open[o.ID] = one
	}
	if one.queried = now; now.Sub(one.renewed) >= renewEvery {
		one.renewed, one.proxies = now, t.renew(o, one.proxies, in, s)
	}
	return one.collect(t.cfg.Cluster, now), nil
}

func (t *Taps) stop(o model.TapOrder) {
	if one := t.open[o.ID]; one != nil {
		for id := range one.proxies {
			t.cfg.Order(id, o)
		}
	}
	delete(t.open, o.ID)
}

// renew sends the order to the present targets, and returns their state.
func (t *Taps) renew(o model.TapOrder, before map[string]*proxy, in snapshot.Inputs, s *snapshot.Snapshot) map[string]*proxy {
	namespace, targets := targetsOf(o.Spec, in, s)
	if namespace != o.Namespace {
		return nil
	}
	out := make(map[string]*proxy, len(targets))
	for _, w := range targets {
		p := &proxy{serves: w.serves, gateway: w.Gateway != nil, problem: t.order(w, o)}
		if old := before[w.ID]; old != nil && p.problem == "" {
			p.heard = old.heard
		}
		out[w.ID] = p
	}
	return out
}

// order sends an order to a target, or returns why it cannot be tapped.
func (t *Taps) order(w target, o model.TapOrder) (problem string) {
	if w.Plain {
		return "no sidecar: only requests through a client's proxy or a gateway are shown"
	}
	if !t.cfg.Order(w.ID, o) {
		return "the proxy is not connected to its agent"
	}
	return ""
}

func (one *siteTap) collect(cluster model.ClusterName, now time.Time) model.SiteTap {
	out, gaps := model.SiteTap{TapBatch: one.buffer.Take()}, map[string][]string{}
	for id, p := range one.proxies {
		problem := p.problem
		switch {
		case problem != "":
		case p.heard.IsZero():
			out.Starting, problem = out.Starting+1, "the proxy has not confirmed the tap yet"
		case now.Sub(p.heard) > silence:
			problem = "the proxy or its Envoy does not respond"
		case p.serves:
			out.Servers++
		default:
			out.Clients++
		}
		if problem != "" {
			gaps[problem] = append(gaps[problem], id)
		}
	}
	for _, problem := range slices.Sorted(maps.Keys(gaps)) {
		ids := slices.Sorted(slices.Values(gaps[problem]))
		out.Gaps = append(out.Gaps, model.TapGap{Cluster: cluster, Count: len(ids), Workloads: ids[:min(len(ids), namedWorkloads)], Reason: problem})
	}
	return out
}

// Take accepts a report of a workload's proxy. The agent names the reporting end itself, so that no proxy can report as another.
func (t *Taps) Take(workload string, r model.TapReport) {
	t.mu.Lock()
	defer t.mu.Unlock()
	one := t.open[r.ID]
	if one == nil || one.proxies[workload] == nil {
		return
	}
	p := one.proxies[workload]
	p.heard = t.cfg.Now()
	for i := range r.Requests {
		own := &r.Requests[i].Client
		if r.Requests[i].Inbound {
			own = &r.Requests[i].Server
		}
		// Behind a gateway, the server is known by its address.
		if own.Cluster, own.Workload = t.cfg.Cluster, workload; p.gateway {
			own.Workload, own.Identity = "", ""
		}
	}
	one.buffer.Add(p.heard, r.TapBatch)
}

package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/e2e/kube/plane"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/xdsclient"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// endpoints is the number of endpoints of each service.
const endpoints = 10

// mesh is an xDS server with its clients and the source of its endpoints.
type mesh struct {
	// prefix begins the names of its rows.
	system, prefix string
	pid            int
	clients        []xdsclient.Client
	// service names the i-th service, and cluster a service's Envoy cluster.
	service func(i int) model.ServiceKey
	cluster func(model.ServiceKey) string
	// endpointChange makes an endpoint unready, or the last one ready again.
	endpointChange change
	// churn, if set, makes other changes while do runs.
	churn func(ctx context.Context, do func() error) error
	// members are the workloads of the clients, if these are registered ones.
	members []*suite.Member
	// nodes and the agent's dataDir are set for Hanse only.
	nodes   *store
	dataDir string
	// requests is the limit that policyChange set last.
	requests uint32
}

// A change returns its expected result, and a function that makes it.
type change func() (*xdsclient.Expectation, func(context.Context) error)

func hanseCluster(k model.ServiceKey) string { return model.PassthroughSNI(k, 80) }

// measureMesh connects all clients at once, and then makes changes.
func (b *bench) measureMesh(ctx context.Context, m *mesh) error {
	if err := errors.Join(settle(ctx, m.pid), fleet.ForgetPeak(m.pid)); err != nil {
		return err
	}
	before, err := fleet.CostOf(m.pid)
	if err != nil {
		return err
	}
	profiled := b.profile(ctx, m.dataDir, "sync")
	return xdsclient.Connected(ctx, m.clients, b.services, func(ctx context.Context, a *xdsclient.Audience) error {
		took, err := a.Await(ctx, before.At)
		if err != nil {
			return err
		}
		err = settle(ctx, m.pid)
		synced, costErr := fleet.CostOf(m.pid)
		if err := errors.Join(err, costErr, profiled()); err != nil {
			return err
		}
		b.table.addTime(fmt.Sprintf("%s%d clients synced with %d services", m.prefix, b.clients, b.services), m.system, took, "s")
		log.Printf("%s: %d streams failed before they were synced", m.system, a.Retries.Load())
		b.table.addTime(m.prefix+"… CPU", m.system, synced.CPU-before.CPU, "s")
		b.table.add(m.prefix+"… peak memory", m.system, float64(synced.Peak>>20), "MiB")
		if m.nodes != nil {
			profiled := b.profile(ctx, m.dataDir, "idle")
			idle, err := watch(ctx, m.pid, b.duration)
			if err := errors.Join(err, profiled()); err != nil {
				return err
			}
			b.table.add(m.prefix+"CPU without changes, share of one core", m.system, idle.percent(), "%")
		}
		return b.measureChanges(ctx, m, a)
	})
}

// measureQuiet measures endpoint changes beside no others.
func (b *bench) measureQuiet(ctx context.Context, m *mesh, a *xdsclient.Audience, next change) error {
	var quiet series
	clients, err := meter([]int{os.Getpid()}, func() (err error) { quiet, err = b.series(ctx, m, a, "endpoint", next); return err })
	if err != nil {
		return err
	}
	b.addLatencies(m, "Endpoint change to the last client", quiet)
	b.table.addTime(m.prefix+"… CPU per xDS response", m.system, quiet.cpu/time.Duration(quiet.responses), "µs")
	b.table.addTime(m.prefix+"… the clients' CPU per xDS response", m.system, clients.cpu/time.Duration(quiet.responses), "µs")
	return nil
}

func (b *bench) measureChanges(ctx context.Context, m *mesh, a *xdsclient.Audience) error {
	if err := b.measureQuiet(ctx, m, a, m.endpointChange); err != nil {
		return err
	}
	if m.churn != nil {
		var busy series
		if err := m.churn(ctx, func() (err error) { busy, err = b.series(ctx, m, a, "churn", m.endpointChange); return err }); err != nil {
			return err
		}
		b.addLatencies(m, "Endpoint change beside 100 others per second", busy)
		b.table.add(m.prefix+"… CPU, share of one core", m.system, busy.percent(), "%")
	}
	if m.system != hanse || b.policies == 0 {
		return nil
	}
	if err := m.applyPolicies(ctx, b.policies, b.services); err != nil {
		return err
	}
	// A client that has a later change has all the policies.
	_, err := deliver(ctx, a, m.policyChange)
	if err := errors.Join(err, settle(ctx, m.pid)); err != nil {
		return err
	}
	policy, err := b.series(ctx, m, a, "policy", m.policyChange)
	if err != nil {
		return err
	}
	among, err := b.series(ctx, m, a, "endpoint-with-policies", m.endpointChange)
	if err != nil {
		return err
	}
	for i, s := range []series{among, policy} {
		system := []string{"endpoint change", hanse}[i]
		b.table.addTime(fmt.Sprintf("%sOne of %d policies changes, p50", m.prefix, b.policies), system, quantile(s.took, 0.5), "ms")
		b.table.addTime(m.prefix+"… CPU per change", system, s.cpu/time.Duration(len(s.took)), "ms")
	}
	cost, err := fleet.CostOf(m.pid)
	b.table.add(m.prefix+"… peak memory with the policies", hanse, float64(cost.Peak>>20), "MiB")
	return err
}

func (b *bench) addLatencies(m *mesh, measure string, s series) {
	b.table.addTime(m.prefix+measure+", p50", m.system, quantile(s.took, 0.5), "ms")
	b.table.addTime(m.prefix+measure+", p99", m.system, quantile(s.took, 0.99), "ms")
}

// series is the result of successive changes: the time from the start of each until the last client had it, and the server's usage for all.
type series struct {
	usage
	took      []time.Duration
	responses int64
}

// series makes changes for twice the length of a measurement, and at least two.
func (b *bench) series(ctx context.Context, m *mesh, a *xdsclient.Audience, name string, next change) (s series, err error) {
	before, profiled, end := a.Responses.Load(), b.profile(ctx, m.dataDir, name), time.Now().Add(2*b.duration)
	s.usage, err = meter([]int{m.pid}, func() error {
		for i := 0; i < 2 || time.Now().Before(end); i++ {
			took, err := deliver(ctx, a, next)
			if err != nil {
				return fmt.Errorf("%s, %s change %d: %w", m.system, name, i, err)
			}
			s.took = append(s.took, took)
			// The pause varies, so that changes are not in step with a server's timers.
			if err := clock.Sleep(ctx, clock.Real{}, time.Duration(50+i%10)*time.Millisecond); err != nil {
				return err
			}
		}
		return nil
	})
	s.responses = a.Responses.Load() - before
	return s, errors.Join(err, profiled())
}

// deliver makes a change and returns the time until the last client has it.
func deliver(ctx context.Context, a *xdsclient.Audience, next change) (time.Duration, error) {
	expected, begin := next()
	a.Expect(expected)
	began := time.Now()
	if err := begin(ctx); err != nil {
		return 0, err
	}
	return a.Await(ctx, began)
}

// policyChange changes the circuit breaker of a service that has no other TrafficPolicy.
func (m *mesh) policyChange() (*xdsclient.Expectation, func(context.Context) error) {
	m.requests++
	k := m.service(0)
	return xdsclient.MaxRequests(m.cluster(k), m.requests), func(ctx context.Context) error {
		return m.nodes.replicas[0].put(ctx, "changing", trafficPolicy(k.Namespace, k.Name, m.requests))
	}
}

// applyPolicies writes policies of four kinds in turn, each for one service, in sets that fit into one Raft entry.
func (m *mesh) applyPolicies(ctx context.Context, n, services int) error {
	var text strings.Builder
	for i := range n {
		k, kind := m.service(i%services), i%services%4
		if i%services < plane.Measured {
			// These get only policies that clients enforce. Under the others, pods without a sidecar are not endpoints of the clients.
			kind = 3 - kind%2*2
		}
		target := fmt.Sprintf("target: {namespaces: [%s], services: [%s]}", k.Namespace, k.Name)
		p := [][2]string{
			{"AuthorizationPolicy", target + ", action: Allow, rules: [{from: [{namespaces: [shop]}]}]"},
			{"TrafficPolicy", target + ", timeouts: {request: 10s}, retry: {attempts: 2}"},
			{"RateLimit", target + ", limits: [{per: Caller, requests: 100, every: 1s}]"},
			{"HTTPRoute", fmt.Sprintf("parentRefs: [{kind: Service, namespace: %s, name: %s}], rules: [{backendRefs: [{name: %[2]s}]}]", k.Namespace, k.Name)},
		}[kind]
		fmt.Fprintf(&text, "---\nkind: %s\nname: p-%d\nspec: {%s}\n", p[0], i, p[1])
		if i%1000 == 999 || i == n-1 {
			if err := m.nodes.Apply(ctx, text.String()); err != nil {
				return err
			}
			text.Reset()
		}
	}
	return nil
}

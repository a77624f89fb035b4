// Package selftest owns the execution of 'hanse test' and 'hanse check --pre': it starts temporary pods in real clusters, has them send the requests that
// package plan chooses, and removes everything again.
package selftest

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/hanse-mesh/hanse/deploy/contexts"
	"github.com/hanse-mesh/hanse/deploy/selftest/plan"
	"github.com/hanse-mesh/hanse/federation/diagnose"
)

// Target is a cluster to test.
type Target struct {
	Context string
	Access
	// Planned are the objects of the installation that Preflight checks.
	Planned []*unstructured.Unstructured
}

// Federation is an operator's access to a federation.
type Federation interface {
	Facts(ctx context.Context) (plan.Federation, error)
	// SetPolicies replaces the policies of a set.
	SetPolicies(ctx context.Context, set string, documents []json.RawMessage) error
	// Findings are those of 'hanse check'.
	Findings(ctx context.Context) ([]diagnose.Finding, error)
}

// Config holds the settings of a run. Say receives the progress.
type Config struct {
	Targets   []Target
	Namespace string
	// Wait limits the wait for pods and for load balancers.
	Wait time.Duration
	Say  func(format string, args ...any)
}

// ErrNotMember is the error for a cluster that is not a member of the federation.
var ErrNotMember = errors.New("not a member of the federation")

// run is one execution.
type run struct {
	Config
	*plan.Run
	sites []*site
	// federation is nil in a preflight.
	federation Federation
}

// site is a cluster during a run.
type site struct {
	Target
	cluster *plan.Cluster
	// pods has the names of the pods that the Jobs have created. Only the site's goroutine writes it.
	pods map[*plan.Pod]string
}

// Test verifies an installed federation by requests between pods.
func Test(ctx context.Context, c Config, f Federation) (plan.Report, error) {
	r, clusters, err := inspect(ctx, c)
	if err != nil {
		return plan.Report{}, err
	}
	facts, err := f.Facts(ctx)
	if err != nil {
		return plan.Report{}, err
	}
	for _, s := range r.sites {
		if _, is := facts.Member(s.cluster.Name); !is {
			return plan.Report{}, contexts.Blame(s, fmt.Errorf("cluster %s is %w: check --context", s.cluster.Name, ErrNotMember))
		}
	}
	mesh := plan.NewMesh(newID(testPrefix), c.Namespace, clusters, facts)
	r.Run, r.federation = &mesh.Run, f
	report, err := r.execute(ctx, func() error { return r.testMesh(ctx, mesh) })
	report.Relays = facts.Relays
	for _, m := range facts.Members {
		if !slices.ContainsFunc(clusters, func(c *plan.Cluster) bool { return c.Name == string(m.Name) }) {
			report.Omitted = append(report.Omitted, string(m.Name))
		}
	}
	return report, err
}

func (r *run) testMesh(ctx context.Context, mesh *plan.Mesh) error {
	if err := r.federation.SetPolicies(ctx, r.ID, mesh.Policies()); err != nil {
		return fmt.Errorf("write the test's policies: %w", err)
	}
	if err := contexts.Each(r.sites, func(s *site) error { return r.awaitPods(ctx, s) }); err != nil {
		return err
	}
	r.Say("  sending requests")
	r.settle(ctx, false)
	if slices.ContainsFunc(r.Checks, (*plan.Check).Ready) {
		r.Say("  deleting pods to cause failovers")
		if err := contexts.Each(r.sites, func(s *site) error { return r.deleteDoomed(ctx, s) }); err != nil {
			return err
		}
		r.settle(ctx, true)
	}
	if r.excuseLost(ctx); r.Report().Count(plan.Failed) > 0 {
		// The failures stand without an explanation.
		findings, _ := r.federation.Findings(ctx)
		r.Explain(findings)
	}
	return nil
}

// Preflight verifies that clusters can run their planned installations. nodes are the addresses of their federation, if it exists.
func Preflight(ctx context.Context, c Config, nodes []string) (plan.Report, error) {
	r, clusters, err := inspect(ctx, c)
	if err != nil {
		return plan.Report{}, err
	}
	pre := plan.NewPreflight(newID(preflightPrefix), c.Namespace, clusters, nodes)
	r.Run = &pre.Run
	return r.execute(ctx, func() error {
		if err := contexts.Each(r.sites, func(s *site) error { return r.checkCluster(ctx, s, pre) }); err != nil {
			return err
		}
		r.settle(ctx, false)
		r.excuseLost(ctx)
		return nil
	})
}

// The prefixes of the IDs of runs. They tell a later run whether a killed one may have left policies.
const testPrefix, preflightPrefix = plan.Manager + "-t", plan.Manager + "-p"

func newID(prefix string) string { return prefix + strings.ToLower(rand.Text()[:5]) }

// inspect reads the clusters' nodes and settings.
func inspect(ctx context.Context, c Config) (*run, []*plan.Cluster, error) {
	r := &run{Config: c}
	for _, t := range c.Targets {
		r.sites = append(r.sites, &site{Target: t, pods: map[*plan.Pod]string{}})
	}
	if err := contexts.Each(r.sites, func(s *site) error { return s.inspect(ctx) }); err != nil {
		return nil, nil, err
	}
	var clusters []*plan.Cluster
	for _, s := range r.sites {
		if slices.ContainsFunc(clusters, func(c *plan.Cluster) bool { return c.Name == s.cluster.Name }) {
			return nil, nil, contexts.Blame(s, fmt.Errorf("another context is also cluster %s", s.cluster.Name))
		}
		clusters = append(clusters, s.cluster)
	}
	return r, clusters, nil
}

// execute runs the steps between the creation and the removal of the run's objects.
func (r *run) execute(ctx context.Context, steps func() error) (plan.Report, error) {
	r.Say("  starting temporary pods in the namespace %s", r.Config.Namespace)
	err := contexts.Each(r.sites, func(s *site) error { return r.create(ctx, s) })
	if err == nil {
		err = steps()
	}
	if ctx.Err() != nil {
		err = ctx.Err()
	}
	r.Say("  removing the temporary objects")
	report := r.Report()
	if left := r.cleanUp(context.WithoutCancel(ctx)); left != nil {
		report.Leftovers = fmt.Sprintf("%s is not removed completely; a run in an hour or later removes the rest: %v", r.ID, left)
		r.Say("warning: %s", report.Leftovers)
	}
	return report, err
}

func (s *site) ContextName() string { return s.Context }

// poll repeats a step until it is done or ctx ends. It outlasts an API server that is away for a minute.
func poll(ctx context.Context, step func() (done bool, _ error)) error {
	for worked := time.Now(); ; {
		done, err := step()
		switch {
		case err == nil && done:
			return nil
		case err == nil:
			worked = time.Now()
		case apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err) || apierrors.IsNotFound(err) || time.Since(worked) > time.Minute:
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(500 * time.Millisecond):
		}
	}
}

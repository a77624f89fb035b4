package federate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/hanse-mesh/hanse/deploy/contexts"
	"github.com/hanse-mesh/hanse/deploy/selftest"
	"github.com/hanse-mesh/hanse/deploy/selftest/plan"
	"github.com/hanse-mesh/hanse/deploy/topology"
	"github.com/hanse-mesh/hanse/internal/process"
)

// PreflightError is the error of an installation that has not begun, because checks have failed.
type PreflightError struct{ plan.Report }

func (e PreflightError) Error() string {
	return fmt.Sprintf("nothing was installed, because %d of the checks failed: fix the causes, or pass --skip-checks",
		e.Count(plan.Failed))
}

// Preflight runs the checks with which Install begins, and installs nothing. If joining has the addresses of a federation, the clusters are checked as
// members of it that run no node.
func Preflight(ctx context.Context, c Config, req topology.Request, joining []string) (plan.Report, error) {
	r := &run{Config: c, request: req}
	if err := r.survey(ctx); err != nil {
		return plan.Report{}, err
	}
	held, err := topology.Held(r.before())
	if err != nil {
		return plan.Report{}, err
	}
	r.request.Federation = cmp.Or(held.Federation, "preflight.invalid")
	if err := r.plan(); err != nil {
		return plan.Report{}, err
	}
	if len(r.newcomers()) == 0 {
		return plan.Report{}, fmt.Errorf("%w: Hanse is installed in these clusters: run 'hanse test' instead", topology.ErrConflict)
	}
	if err := contexts.Each(r.sites, func(s *site) error { return s.check(ctx, len(joining) == 0) }); err != nil {
		return plan.Report{}, err
	}
	return selftest.Preflight(ctx, r.planned(), append(joining, r.servers()...))
}

// newcomers returns the clusters in which nothing is installed yet.
func (r *run) newcomers() []*site {
	return slices.DeleteFunc(slices.Clone(r.sites), func(s *site) bool { return s.before.Record != nil })
}

// planned returns the settings of the preflight of the new clusters.
func (r *run) planned() selftest.Config {
	c := selftest.Config{Namespace: plan.Manager, Wait: r.Wait, Say: r.Say}
	for _, s := range r.newcomers() {
		c.Targets = append(c.Targets, selftest.Target{Context: s.Context, Access: s.Access, Planned: s.plan.Manifests()})
	}
	return c
}

// preflight stops the installation if a check of a new cluster fails. An operator who may not run the checks may still install.
func (r *run) preflight(ctx context.Context) error {
	if !r.Checks || len(r.newcomers()) == 0 {
		return nil
	}
	report, err := selftest.Preflight(ctx, r.planned(), r.nodeAddresses)
	switch {
	case ctx.Err() == nil && report.Count(plan.Failed) > 0:
		return PreflightError{report}
	case apierrors.IsForbidden(err):
		r.Say("  the clusters' networks were not checked: %v", err)
	case err != nil:
		return err
	case report.Count(plan.Untested) > 0:
		r.Say("  %s; 'hanse check --pre' shows why", report.Summary())
	default:
		r.Say("  %s", report.Summary())
	}
	return nil
}

// Test verifies the mesh in the clusters, however they were installed.
func Test(ctx context.Context, c Config, namespace string, f selftest.Federation) (plan.Report, error) {
	test := selftest.Config{Namespace: namespace, Wait: c.Wait, Say: c.Say}
	for _, cluster := range c.Clusters {
		test.Targets = append(test.Targets, selftest.Target{Context: cluster.Context, Access: cluster.Access})
	}
	return selftest.Test(ctx, test, f)
}

// test returns the results of 'hanse test', or the reason why there are none. The installation stands either way.
func (r *run) test(ctx context.Context) (_ *plan.Report, reason string, _ error) {
	if !r.Checks {
		return nil, "--skip-checks is set", nil
	}
	r.Say("Testing the federation")
	report, err := r.testIn(ctx, r.sites)
	switch {
	case errors.Is(err, context.Canceled):
		return nil, "", err
	case err != nil:
		return nil, err.Error(), nil
	default:
		return &report, "", nil
	}
}

func (r *run) testIn(ctx context.Context, sites []*site) (plan.Report, error) {
	c := r.Config
	c.Clusters = nil
	for _, s := range sites {
		c.Clusters = append(c.Clusters, s.Cluster)
	}
	return Test(ctx, c, plan.Manager, r.federation)
}

// testSidecars runs 'hanse test' in a cluster whose sidecars have changed, before the next cluster gets them.
func (r *run) testSidecars(ctx context.Context, s *site) error {
	if !r.Checks || !s.record.ChangesSidecars() {
		return nil
	}
	s.Say("testing the new sidecars")
	report, err := r.testIn(ctx, []*site{s})
	if err != nil {
		s.notes = append(s.notes, "the new sidecars were not tested before the next cluster got them: "+err.Error())
		return ctx.Err()
	}
	if report.Count(plan.Failed) > 0 {
		return process.WithCode(process.ExitDifferences, fmt.Errorf("'hanse test' fails after the update; if it "+
			"failed before too, fix that or pass --skip-checks:\n%s", strings.Join(report.Lines(), "\n")))
	}
	return nil
}

// Package problems owns the registry of what a process knows to be broken. The status record, /readyz, Events, metrics and the log are views of it.
//
// Every role reports model.SiteProblem, so that one table declares the severity and grace period of each code.
package problems

import (
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/process"
)

// Registry holds the problems of all sources. It is safe for concurrent use.
type Registry struct {
	// Changed, if set before the first report, is called after each change.
	Changed func()

	clock  clock.Clock
	logger *slog.Logger

	mu      sync.Mutex
	sources map[string]*Source
}

// New returns an empty Registry.
func New(c clock.Clock, logger *slog.Logger) *Registry {
	return &Registry{clock: c, logger: logger, sources: map[string]*Source{}}
}

// Source returns the source with a name, and creates it if needed. Its errors get the code and subject of like, and like's text as a prefix.
func (r *Registry) Source(name string, like model.SiteProblem) *Source {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sources[name] == nil {
		r.sources[name] = &Source{registry: r, name: name, like: like}
	}
	return r.sources[name]
}

// Derive adds a source whose problems are a function of a component's state. Refresh calls find.
func (r *Registry) Derive(name string, find func() []model.SiteProblem) {
	r.Source(name, model.SiteProblem{}).find.Store(&find)
}

// Refresh updates the derived sources, and ends the problems of events that have stopped.
// The caller must hold no lock of their components.
func (r *Registry) Refresh() {
	for _, s := range r.all() {
		if find := s.find.Load(); find != nil {
			s.Set((*find)())
		}
	}
}

func (r *Registry) all() []*Source {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.sources))
}

// List returns the problems that have outlasted their grace periods, sorted by text.
func (r *Registry) List() (out []model.SiteProblem) {
	for _, s := range r.all() {
		out = append(out, s.List()...)
	}
	return model.SortProblems(out)
}

// Texts returns the texts of List.
func (r *Registry) Texts() []string { return model.ProblemTexts(r.List()) }

var (
	problemsDesc = process.MetricDesc("reported_problems",
		"problems that this process currently reports of itself or its cluster, by their own codes", "code", "severity")
	passesDesc = process.MetricDesc("reconcile_total",
		"passes of a control loop, by result: success or error", "loop", "result")
)

// Describe sends no description, because codes and loops come and go.
func (*Registry) Describe(chan<- *prometheus.Desc) {}

// Collect sends the number of problems by code, and the passes of each loop.
func (r *Registry) Collect(out chan<- prometheus.Metric) {
	counts := map[model.ProblemCode]float64{}
	for _, p := range r.List() {
		counts[p.Code]++
	}
	for code, n := range counts {
		out <- prometheus.MustNewConstMetric(problemsDesc, prometheus.GaugeValue, n, string(code),
			string(code.Kind().Severity))
	}
	for _, s := range r.all() {
		if good, bad := s.successes.Load(), s.failures.Load(); good+bad > 0 {
			out <- prometheus.MustNewConstMetric(passesDesc, prometheus.CounterValue, float64(good), s.name, "success")
			out <- prometheus.MustNewConstMetric(passesDesc, prometheus.CounterValue, float64(bad), s.name, "error")
		}
	}
}

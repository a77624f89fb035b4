// Package standby owns the handover between the agents of a Kubernetes cluster, of which one works at a time: its Lease, its data folder in
// Secrets, and the EndpointSlices by which proxies find it.
package standby

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/problems"
	"github.com/hanse-mesh/hanse/internal/process"
)

// The lease's times. Clocks are not compared: a lease that nobody has renewed for its duration, by the clock of the agent that waits for it, is free.
const (
	LeaseName     = "hanse-agent"
	leaseDuration = 15 * time.Second
	leaseRenewal  = 5 * time.Second
	leaseRetry    = 2 * time.Second
	leaseTimeout  = 4 * time.Second
)

// leases is the part of the API that a lease needs.
type leases interface {
	Get(ctx context.Context, name string, opts metav1.GetOptions) (*coordinationv1.Lease, error)
	Create(ctx context.Context, l *coordinationv1.Lease, opts metav1.CreateOptions) (*coordinationv1.Lease, error)
	Update(ctx context.Context, l *coordinationv1.Lease, opts metav1.UpdateOptions) (*coordinationv1.Lease, error)
}

// Tenures name the times at which the lease's holder and the one before acquired it. They are the same if nobody else has held it between.
type Tenures struct{ before, now string }

// tenureOf returns the time at which a lease was acquired, as the API server keeps it.
func tenureOf(s coordinationv1.LeaseSpec) string {
	return deref(s.AcquireTime).UTC().Format(metav1.RFC3339Micro)
}

// Lease makes sure that one agent of a cluster publishes and writes. Whoever holds it goes on while the API server is away: nobody else can
// take it then. It is for one goroutine.
type Lease struct {
	// Name defaults to LeaseName.
	Name     string
	Api      leases
	Self     string
	Problems *problems.Source
	Clock    clock.Clock
	Logger   *slog.Logger
	// Renewed, if set, is called each time that Keep has renewed the lease: the API server answers, and this agent is the one that works. It must not
	// block.
	Renewed func()

	// seen is the lease as last read, at the time by this machine's clock when it was first read so.
	seen string
	at   time.Time
	// Tenures are those of the last attempt that took or renewed the lease.
	Tenures Tenures
}

func (l *Lease) name() string { return cmp.Or(l.Name, LeaseName) }

// Acquire returns when this process holds the lease. say is called with what it waits for, and with true if that is as it should be: another
// agent works.
func (l *Lease) Acquire(ctx context.Context, say func(what string, standby bool)) error {
	for {
		holder, err := l.try(ctx)
		l.Problems.Record(err)
		switch {
		case err != nil:
			say("cannot acquire the Lease "+l.name()+": "+WithRemedy(err), false)
		case holder == l.Self:
			return nil
		default:
			say("on standby: the agent in pod "+holder+" is active", true)
		}
		if err := clock.Sleep(ctx, l.Clock, leaseRetry); err != nil {
			return err
		}
	}
}

// Keep renews the lease until ctx ends, or until somebody else holds it, which is an error: two would write the same objects.
func (l *Lease) Keep(ctx context.Context) error {
	for {
		if err := clock.Sleep(ctx, l.Clock, leaseRenewal); err != nil {
			return err
		}
		holder, err := l.try(ctx)
		l.Problems.Record(err)
		switch {
		case err != nil:
		case holder != l.Self:
			return fmt.Errorf("the agent in pod %s has taken over the Lease %s: this agent exits and returns to standby, because only one agent per cluster is active", holder, l.name())
		default:
			if l.Renewed != nil {
				l.Renewed()
			}
		}
	}
}

// Confirm returns an error unless the API server names this agent as the holder. Any goroutine may call it.
func (l *Lease) Confirm(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leaseTimeout)
	defer cancel()
	held, err := l.Api.Get(ctx, l.name(), metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("read the Lease %s: %w", l.name(), err)
	}
	if deref(held.Spec.HolderIdentity) != l.Self {
		return fmt.Errorf("this agent no longer holds the Lease %s", l.name())
	}
	return nil
}

// try takes or renews the lease if it may, and returns who holds it then.
func (l *Lease) try(ctx context.Context) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, leaseTimeout)
	defer cancel()
	held, err := l.Api.Get(ctx, l.name(), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		held, err = l.Api.Create(ctx, &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: l.name()}, Spec: l.spec(0)}, metav1.CreateOptions{})
	}
	if err != nil {
		// Nobody could renew it either: whoever held it has its whole duration again.
		l.seen = ""
		return "", err
	}
	holder := deref(held.Spec.HolderIdentity)
	if seen := holder + " " + deref(held.Spec.RenewTime).String(); l.seen != seen {
		l.seen, l.at = seen, l.Clock.Now()
	}
	if holder != l.Self && holder != "" && l.Clock.Now().Before(l.at.Add(leaseDuration)) {
		return holder, nil
	}
	next := held.DeepCopy()
	if next.Spec = l.spec(deref(held.Spec.LeaseTransitions) + 1); holder == l.Self {
		next.Spec.AcquireTime, next.Spec.LeaseTransitions = held.Spec.AcquireTime, held.Spec.LeaseTransitions
	}
	// The resource version makes the update fail when somebody else was faster.
	if _, err = l.Api.Update(ctx, next, metav1.UpdateOptions{}); err != nil {
		return "", err
	}
	l.Tenures = Tenures{tenureOf(held.Spec), tenureOf(next.Spec)}
	return l.Self, nil
}

func (l *Lease) spec(transitions int32) coordinationv1.LeaseSpec {
	self, seconds, now := l.Self, int32(leaseDuration/time.Second), metav1.NewMicroTime(l.Clock.Now())
	return coordinationv1.LeaseSpec{HolderIdentity: &self, LeaseDurationSeconds: &seconds, AcquireTime: &now, RenewTime: &now, LeaseTransitions: &transitions}
}

// Release lets a successor begin at once, after calling last. A process that does not hold the lease any more does neither.
func (l *Lease) Release(ctx context.Context, last func(context.Context)) {
	ctx = context.WithoutCancel(ctx)
	if holder, err := l.try(ctx); err != nil || holder != l.Self {
		return
	}
	last(ctx)
	ctx, cancel := context.WithTimeout(ctx, leaseTimeout)
	defer cancel()
	held, err := l.Api.Get(ctx, l.name(), metav1.GetOptions{})
	if err != nil || deref(held.Spec.HolderIdentity) != l.Self {
		return
	}
	nobody := ""
	held.Spec.HolderIdentity = &nobody
	if _, err := l.Api.Update(ctx, held, metav1.UpdateOptions{}); err != nil {
		l.Logger.Warn("the Lease was not given back; a successor waits until it ends", "lease", l.name(), "error", err)
	}
}

// deref returns the value behind a pointer, or the zero value.
func deref[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// WithRemedy returns the text of an API server's error, with the remedy when the agent lacks a right.
func WithRemedy(err error) string {
	if apierrors.IsForbidden(err) {
		return err.Error() + ": run " + process.Installer() + " again, which grants the agent the required permissions"
	}
	return err.Error()
}

package apply

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/hanse-mesh/hanse/cluster-agent/mcs"
	"github.com/hanse-mesh/hanse/internal/kubeclient"
	"github.com/hanse-mesh/hanse/internal/process"
)

// The limits of one Apply.
const (
	// requestsAtOnce is the number of requests that are under way at one time. An API server gives each client its turn among the others', so
	// that a client's few other requests, the renewal of a Lease among them, wait behind no more than these.
	requestsAtOnce = 24
	// attempts is the number of times that a change is tried, behind the others of its step each time.
	attempts = 3
	// maxUnanswered ends an Apply: an API server that is away will not answer the other thousand requests either.
	maxUnanswered = 5
	// maxErrors is the number of errors that are named.
	maxErrors = 5
)

// pass is one run of Apply.
type pass struct {
	*Applier
	now    time.Time
	mu     sync.Mutex
	failed []error
	// mended are the objects that somebody else had changed, each with the first change that put it back.
	mended map[place]*change
}

// place names an object of any kind.
type place struct {
	kind *kind
	objectKey
}

// write makes changes that do not depend on each other, and those that failed for a reason that may pass again behind the others. Its error
// ends the pass.
func (w *pass) write(ctx context.Context, changes []*change) error {
	for attempt := 1; len(changes) > 0; attempt++ {
		again, err := w.attempt(ctx, changes, attempt == attempts)
		if err != nil {
			return fmt.Errorf("applying changes was interrupted: %w", err)
		}
		changes = again
	}
	return nil
}

// attempt makes each change once, many at a time, and returns those that are worth another attempt.
func (w *pass) attempt(ctx context.Context, changes []*change, last bool) ([]*change, error) {
	var again []*change
	unanswered := 0
	all, going := errgroup.WithContext(ctx)
	all.SetLimit(requestsAtOnce)
	for _, c := range changes {
		if going.Err() != nil {
			break
		}
		all.Go(func() error {
			err := w.make(going, c)
			if going.Err() != nil {
				return going.Err()
			}
			w.mu.Lock()
			defer w.mu.Unlock()
			switch {
			case err == nil:
			case passes(err) && !last:
				again = append(again, c)
			default:
				w.failed = append(w.failed, c.blame(err))
			}
			if err == nil || answer(err) != nil {
				unanswered = 0
			} else if unanswered++; unanswered == maxUnanswered {
				return fmt.Errorf("the API server is not responding: %w", err)
			}
			return nil
		})
	}
	return again, cmp.Or(all.Wait(), ctx.Err())
}

// make makes one change, when it is its turn.
func (w *pass) make(ctx context.Context, c *change) error {
	err := w.room(c)
	if err == nil {
		if err = w.cfg.Limiter.Wait(ctx); err != nil {
			return err
		}
		if c.object == nil {
			return w.delete(ctx, c)
		}
		err = w.apply(ctx, c)
		w.noteQuota(c, err)
	}
	c.noteRefusal(err)
	return err
}

// apply writes one part and records the answer as the present state. It is no error when the object's namespace goes away, or when the object
// that would have a status is gone: other facts will follow.
func (w *pass) apply(ctx context.Context, c *change) error {
	body, err := c.body()
	if err != nil {
		return err
	}
	force := true
	c.kind.begin(c.key, c.part, c.want)
	o, err := c.kind.patch(ctx, c.key, body, metav1.PatchOptions{FieldManager: mcs.Manager, Force: &force}, subresources[c.part]...)
	if err != nil {
		o = nil
	}
	c.anew = c.kind.end(c.key, c.part, c.want, o)
	switch {
	case err == nil:
		w.cfg.Logger.Debug("written", "resource", c.kind.resource, "object", c.key, "part", c.part)
		if c.meddled {
			c.kind.putBack(c.key, w.now)
		}
		if c.meddled && o.GetResourceVersion() != c.seen.version {
			w.mend(c)
		}
		return nil
	case notServed(err):
		return fmt.Errorf("the API server no longer serves %s: %w (%w)", c.kind.resource, kubeclient.ErrNotServed, err)
	case apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause), apierrors.IsNotFound(err) && (noNamespace(err) || c.part == status):
		return nil
	default:
		return remedy(c, err)
	}
}

var subresources = [2][]string{status: {"status"}}

// body returns the content of the request.
func (c *change) body() ([]byte, error) {
	if c.part == main {
		return json.Marshal(c.object)
	}
	return json.Marshal(map[string]any{"apiVersion": mcsv1beta1.GroupVersion.String(), "kind": c.kind.name,
		"metadata": map[string]string{"namespace": c.key.namespace, "name": c.key.name}, "status": c.object})
}

// delete deletes the object if it has not changed since it was seen: one that somebody has changed may not be the agent's any more.
func (w *pass) delete(ctx context.Context, c *change) error {
	err := c.kind.remove(ctx, c.key, metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &c.seen.uid, ResourceVersion: &c.seen.version}})
	if err != nil && !apierrors.IsNotFound(err) {
		return remedy(c, err)
	}
	c.kind.deleted(c.key, c.seen.uid)
	w.cfg.Logger.Debug("deleted", "resource", c.kind.resource, "object", c.key)
	return nil
}

// notServed reports whether the path of a request, not an object, was not found.
func notServed(err error) bool {
	return apierrors.IsNotFound(err) && apierrors.HasStatusCause(err, metav1.CauseTypeUnexpectedServerResponse)
}

func noNamespace(err error) bool {
	var s apierrors.APIStatus
	return errors.As(err, &s) && s.Status().Details != nil && s.Status().Details.Kind == "namespaces"
}

// lacking finds the verb that the API server's roles do not grant.
var lacking = regexp.MustCompile(` cannot ([a-z]+) resource `)

// remedy adds the remedy to an error that has one. Of the three that forbid something, only the text tells which it was: a quota, the roles, or an
// admission rule.
func remedy(c *change, err error) error {
	if !apierrors.IsForbidden(err) {
		return err
	}
	if full := quotaError(c, err); full != nil {
		return full
	}
	if verb := lacking.FindStringSubmatch(err.Error()); verb != nil {
		return fmt.Errorf("grant the agent's ServiceAccount the verb %s for %s and their status in a ClusterRole, "+
			"as "+process.Installer()+" does: %w", verb[1], c.kind.resource, err)
	}
	return fmt.Errorf("an admission policy of this cluster denies it: allow objects from field manager %s: %w", mcs.Manager, err)
}

// answer returns the API server's answer to a request that failed; nil when there was none.
func answer(err error) *metav1.Status {
	var s apierrors.APIStatus
	if !errors.As(err, &s) {
		return nil
	}
	status := s.Status()
	return &status
}

// passes reports whether the same request may succeed later. Webhooks refuse with a code alone.
func passes(err error) bool {
	if a := answer(err); a != nil && a.Reason == metav1.StatusReasonUnknown && a.Code >= 400 && a.Code < 500 {
		return false
	}
	switch apierrors.ReasonForError(err) {
	case metav1.StatusReasonForbidden, metav1.StatusReasonUnauthorized, metav1.StatusReasonInvalid, metav1.StatusReasonBadRequest,
		metav1.StatusReasonNotFound, metav1.StatusReasonMethodNotAllowed, metav1.StatusReasonConflict:
		return false
	default:
		return true
	}
}

package apply

import (
	"errors"
	"fmt"
	"regexp"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/mcs"
)

// quotaPause is the pause before the agent asks again whether a namespace's quota has room: by one object, whatever the number of those that wait.
const quotaPause = 10 * time.Second

// fullError is the refusal of new objects by a namespace's ResourceQuota.
type fullError struct {
	quota, resource, namespace string
	cause                      error
}

func (e *fullError) Error() string {
	return fmt.Sprintf("namespace %s has no room for another imported service: its ResourceQuota %q for %s is exhausted; raise it, delete unused objects, or list "+
		"the services to import in the namespace's annotation %s",
		e.namespace, e.quota, e.resource, mcs.AnnotationImports)
}

func (e *fullError) Unwrap() error { return e.cause }

// exceeded finds the quota's name in the API server's answer, which has it nowhere else.
var exceeded = regexp.MustCompile(`exceeded quota: ([^,]+),`)

// quotaError returns the refusal by a quota; nil for any other error.
func quotaError(c *change, err error) *fullError {
	found := exceeded.FindStringSubmatch(err.Error())
	if !apierrors.IsForbidden(err) || found == nil {
		return nil
	}
	return &fullError{found[1], c.kind.resource, c.key.namespace, err}
}

// quota is a namespace whose quota lets no more objects of a kind in.
type quota struct {
	full *fullError
	// next is the time from which one object asks again.
	next time.Time
}

// makes reports whether the change makes an object: only new ones count for a quota.
func (c *change) makes() bool { return c.object != nil && c.part == main && c.seen.version == "" }

// room returns the refusal of the namespace's quota, unless it is time to ask again.
func (w *pass) room(c *change) error {
	k := c.kind
	k.mu.Lock()
	defer k.mu.Unlock()
	q := k.quotas[c.key.namespace]
	if q == nil || !c.makes() {
		return nil
	}
	if w.now.Before(q.next) {
		return q.full
	}
	q.next = w.now.Add(quotaPause)
	return nil
}

// noteQuota records the API server's response to a change, for those that wait for the same quota. An error of room must not be passed to it: another change may
// have found room since.
func (w *pass) noteQuota(c *change, err error) {
	if !c.makes() {
		return
	}
	k := c.kind
	k.mu.Lock()
	defer k.mu.Unlock()
	var full *fullError
	switch q := k.quotas[c.key.namespace]; {
	case errors.As(err, &full) && q == nil:
		k.quotas[c.key.namespace] = &quota{full, w.now.Add(quotaPause)}
	case err == nil && q != nil:
		delete(k.quotas, c.key.namespace)
		w.notify()
	}
}

// noteRefusal records why a derived Service was not created, for the import's condition.
func (c *change) noteRefusal(err error) {
	if !c.makes() {
		return
	}
	k := c.kind
	k.mu.Lock()
	defer k.mu.Unlock()
	s, derived := c.object.(*corev1.Service)
	switch {
	case err == nil:
		delete(k.refused, c.key)
	case derived && answer(err) != nil:
		service, _ := mcs.DerivedFor(s)
		k.refused[c.key] = refused{service, err.Error()}
	}
}

// refused is a service whose derived Service the API server does not take, and why.
type refused struct {
	service model.ServiceKey
	why     string
}

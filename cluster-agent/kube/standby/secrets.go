package standby

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/problems"
	"github.com/hanse-mesh/hanse/internal/reconcile"
	"github.com/hanse-mesh/hanse/internal/run"
)

const (
	// MirrorInterval is the interval between two looks for changes, and SecretRetry the longest pause after an error.
	MirrorInterval = time.Second
	SecretRetry    = 5 * time.Second
	// secretTimeout bounds a request to the API server.
	secretTimeout = 10 * time.Second
	// commitTimeout is below the 10 s for which proxies and the admin socket's clients wait for a response.
	commitTimeout = 8 * time.Second
	// batchRest is the longest pause after a write, in which further commits gather.
	batchRest = 250 * time.Millisecond
)

// OwnLabels are the labels of all objects that an agent makes for itself.
var OwnLabels = map[string]string{"app.kubernetes.io/managed-by": "hanse", "app.kubernetes.io/component": "agent"}

// secretAPI is the part of the API that Secrets needs.
type secretAPI interface {
	Get(ctx context.Context, name string, opts metav1.GetOptions) (*corev1.Secret, error)
	Create(ctx context.Context, s *corev1.Secret, opts metav1.CreateOptions) (*corev1.Secret, error)
	Update(ctx context.Context, s *corev1.Secret, opts metav1.UpdateOptions) (*corev1.Secret, error)
}

// SecretsConfig holds the dependencies of Secrets.
type SecretsConfig struct {
	API   secretAPI
	Store *store.Store
	// Confirm returns an error unless this agent holds the Lease.
	Confirm func(context.Context) error
	// Problems gets the failures to write, and Damage what a restore had to skip.
	Problems, Damage *problems.Source
	Logger           *slog.Logger
}

// Secrets is the store.Replica of an agent whose data directory ends with its pod. Restore must return before any
// other method is called; those are safe for concurrent use.
type Secrets struct {
	cfg   SecretsConfig
	clock clock.Clock
	wake  chan struct{}

	// writing is held during each attempt to write, and guards identity and cache.
	writing  sync.Mutex
	identity identityCopy
	cache    cacheSet

	mu sync.Mutex
	// waiting are the calls of Commit for the next pass, and refusal is the result of the last one.
	waiting []chan error
	refusal error
}

// NewSecrets returns the Secrets of a store, without reading them.
func NewSecrets(cfg SecretsConfig) *Secrets {
	return &Secrets{cfg: cfg, clock: cfg.Problems.Clock(), wake: make(chan struct{}, 1)}
}

// Run copies the store until ctx ends: the identity within MirrorInterval, and the other files within cacheInterval
// or at a commit.
func (s *Secrets) Run(ctx context.Context) error {
	defer func() { s.finish(s.takeWaiting(), errors.New("the agent is stopping")) }()
	return reconcile.Run(ctx, s.cfg.Problems, s.pass, reconcile.Options{
		Wake: []<-chan struct{}{s.wake}, Resync: MirrorInterval, MaxRetry: SecretRetry, Rest: batchRest,
	})
}

func (s *Secrets) pass(ctx context.Context) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	waiting := s.takeWaiting()
	if len(waiting) > 0 {
		s.cache.due = time.Time{}
	}
	err := errors.Join(s.writeIdentity(ctx), s.writeCache(ctx))
	s.finish(waiting, err)
	return err
}

func (s *Secrets) takeWaiting() []chan error {
	s.mu.Lock()
	defer s.mu.Unlock()
	waiting := s.waiting
	s.waiting = nil
	return waiting
}

// finish makes the result of a pass the refusal, and sends it to the commits that have waited for that pass.
func (s *Secrets) finish(waiting []chan error, err error) {
	if err != nil {
		err = fmt.Errorf("the agent cannot update its Secrets: %w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.refusal = err
	for _, done := range waiting {
		done <- err
	}
}

// Commit returns nil when the next holder of the Lease will find all that the store has written. After an error, Run
// keeps trying.
func (s *Secrets) Commit() error {
	done := make(chan error, 1)
	s.mu.Lock()
	s.waiting = append(s.waiting, done)
	s.mu.Unlock()
	run.Signal(s.wake)
	timeout := s.clock.NewTimer(commitTimeout)
	defer timeout.Stop()
	select {
	case err := <-done:
		return err
	case <-timeout.C():
		return fmt.Errorf("the API server has not stored the agent's Secrets within %s", commitTimeout)
	}
}

// Refusal returns the error of the last attempt to write.
func (s *Secrets) Refusal() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.refusal
}

// Flush writes everything that is not written yet, at the end of the process.
func (s *Secrets) Flush(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), secretTimeout/2)
	defer cancel()
	s.writing.Lock()
	defer s.writing.Unlock()
	s.identity.recheck = time.Time{}
	s.cache.due = time.Time{}
	if err := errors.Join(s.writeIdentity(ctx), s.writeCache(ctx)); err != nil {
		s.cfg.Logger.Warn("the newest state is not in the Secrets; the federation will tell it again", "error", err)
	}
}

// get returns nil if the Secret does not exist.
func (s *Secrets) get(ctx context.Context, name string) (*corev1.Secret, error) {
	ctx, cancel := context.WithTimeout(ctx, secretTimeout)
	defer cancel()
	held, err := s.cfg.API.Get(ctx, name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read secret %s: %w", name, err)
	}
	return held, nil
}

// secretWrite replaces the data of a Secret.
type secretWrite struct {
	name string
	// held is the result of get.
	held *corev1.Secret
	data map[string][]byte
}

// write makes the writes between two confirmations of the Lease, because this agent may have been replaced without
// knowing it. The first protects a successor's data: what that writes later changes the resource versions. The second
// proves that a successor has yet to read the Secrets.
func (s *Secrets) write(ctx context.Context, writes ...secretWrite) error {
	if err := s.cfg.Confirm(ctx); err != nil {
		return err
	}
	for _, w := range writes {
		if err := s.put(ctx, w); err != nil {
			return fmt.Errorf("write secret %s: %w", w.name, err)
		}
	}
	return s.cfg.Confirm(ctx)
}

func (s *Secrets) put(ctx context.Context, w secretWrite) error {
	ctx, cancel := context.WithTimeout(ctx, secretTimeout)
	defer cancel()
	if w.held == nil {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: w.name, Labels: OwnLabels}, Data: w.data}
		_, err := s.cfg.API.Create(ctx, secret, metav1.CreateOptions{})
		return err
	}
	w.held.Data = w.data
	_, err := s.cfg.API.Update(ctx, w.held, metav1.UpdateOptions{})
	return err
}

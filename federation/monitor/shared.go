package monitor

import (
	"maps"
	"sync"
	"time"
)

// shared is a computation that concurrent callers with the same key run only once. The zero value is ready to use.
type shared[K comparable, V any] struct {
	mu   sync.Mutex
	runs map[K]*sharedRun[V]
}

type sharedRun[V any] struct {
	// done is closed when the run ends. result is then nil only after a panic.
	done   chan struct{}
	result *V
	// ended and reuse are zero while the computation runs. They are guarded by shared.mu.
	ended time.Time
	reuse time.Duration
}

// do returns the result of the run that is in progress or has ended less than reuse ago, or else of a new one.
func (s *shared[K, V]) do(c Clock, key K, reuse time.Duration, compute func() V) V {
	r, first := s.join(key, c.Now())
	if first {
		defer func() { s.end(r, c.Now(), reuse) }()
		r.result = new(compute())
	} else {
		<-r.done
	}
	if r.result == nil {
		return compute()
	}
	return *r.result
}

// join returns the current run of a key, and whether it is new.
func (s *shared[K, V]) join(key K, now time.Time) (r *sharedRun[V], first bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.runs, func(_ K, r *sharedRun[V]) bool {
		return !r.ended.IsZero() && now.Sub(r.ended).Abs() >= r.reuse
	})
	if r := s.runs[key]; r != nil {
		return r, false
	}
	if s.runs == nil {
		s.runs = map[K]*sharedRun[V]{}
	}
	s.runs[key] = &sharedRun[V]{done: make(chan struct{})}
	return s.runs[key], true
}

func (s *shared[K, V]) end(r *sharedRun[V], now time.Time, reuse time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.ended, r.reuse = now, reuse
	close(r.done)
}

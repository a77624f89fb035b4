package site

import (
	"context"
	"errors"
	"io"
	"syscall"
	"time"

	"github.com/hanse-mesh/hanse/internal/atomicfile"
	"github.com/hanse-mesh/hanse/internal/run"
)

// saveDelay is the time for which changes of the cache are collected before they are written, longer when the last write took long. After a crash the
// federation tells them again.
const saveDelay = time.Second

// schedule is the time of the next write to disk; zero while nothing is unsaved.
type schedule struct{ at time.Time }

// saveWhenDue has the disk written apart from the loop, which must not wait for it: whom the site believes at once, the rest a while
// after its first change. It returns when to look again.
func (c *Core) saveWhenDue(s *schedule, now time.Time) time.Time {
	c.mu.Lock()
	unsaved, bundles := len(c.unsaved) > 0, c.unsaved[BundlesFile]
	delay := atomicfile.Delay(saveDelay, c.saveTook)
	c.mu.Unlock()
	switch {
	case !unsaved:
		s.at = time.Time{}
		return s.at
	case bundles:
		s.at = now
	case s.at.IsZero():
		s.at = now.Add(delay)
	}
	if s.at.After(now) {
		return s.at
	}
	s.at = time.Time{}
	run.Signal(c.saving)
	return s.at
}

// SaveDue is sent to when Save is to be called.
func (c *Core) SaveDue() <-chan struct{} { return c.saving }

// keep writes the disk whenever a step says so.
func (c *Core) keep(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-c.saving:
			c.Save()
		}
	}
}

// Save writes what has changed. A full disk is reported and does not stop the agent.
func (c *Core) Save() {
	c.writing.Lock()
	defer c.writing.Unlock()
	began := c.cfg.Clock.Now()
	c.mu.Lock()
	frozen := map[string]func(io.Writer) error{}
	if c.unsaved[CacheFile] {
		frozen[CacheFile] = c.freezeCache()
	}
	if c.unsaved[BundlesFile] {
		frozen[BundlesFile] = c.freezeBundles()
	}
	clear(c.unsaved)
	c.mu.Unlock()
	failure := ""
	for name, write := range frozen {
		if err := c.cfg.Disk.Write(name, write); err != nil {
			c.cfg.Logger.Error("could not save; a restart would find the older state", "file", name, "error", err)
			failure = "its agent cannot write to its data directory: " + causeOf(err)
			c.mu.Lock()
			c.unsaved[name] = true
			c.mu.Unlock()
		}
	}
	c.mu.Lock()
	c.saveTook, c.saveFailure = c.cfg.Clock.Now().Sub(began), failure
	c.mu.Unlock()
}

// causeOf leaves out the name of the temporary file, which differs with each attempt and would be published each time.
func causeOf(err error) string {
	if errno := syscall.Errno(0); errors.As(err, &errno) {
		return errno.Error()
	}
	return "see its log"
}

package server

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
)

func TestAnonymousCallersShareAConnectionToTheLeader(t *testing.T) {
	cfg := newFederation(t).nodes["n2"].cfg
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int32
		release := make(chan struct{})
		defer close(release)
		cfg.DialNode = func(context.Context, string, string) (*grpc.ClientConn, error) {
			dials.Add(1)
			<-release
			return nil, errors.New("unreachable")
		}
		follower := New(cfg)
		for range 20 {
			go follower.committedVersion(t.Context(), "n1")
		}
		synctest.Wait()
		if dials.Load() != 1 {
			t.Errorf("20 callers opened %d connections", dials.Load())
		}
	})
}

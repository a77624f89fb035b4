package install

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"
)

// upgrade installs Hanse, and returns values that replace all of its pods.
func (l *lab) upgrade(t *testing.T) map[string]any {
	t.Helper()
	l.install(t, values())
	l.said = nil
	changed := values()
	changed["logLevel"] = "warn"
	return changed
}

func (l *lab) changed(deployment string) bool {
	return slices.Contains(l.said, "changed Deployment "+deployment)
}

func TestEgressPodsAreReplacedAfterTheAgents(t *testing.T) {
	l := newLab(t)
	wanted := l.upgrade(t)
	ctx, interrupt := context.WithCancel(t.Context())
	l.paused = interrupt
	if err := l.ApplyInOrder(ctx, l.plan(t, wanted), time.Hour); !errors.Is(err, context.Canceled) || !l.changed("hanse-agent") || l.changed("hanse-egress") {
		t.Fatalf("while the agents are not ready: %v, said %q", err, l.said)
	}

	// A second run has nothing to change of the agents, and waits for them all the same.
	l.pauses = 0
	l.paused = func() {
		if l.changed("hanse-egress") {
			t.Errorf("the egress is replaced before the agents are ready: %q", l.said)
		}
		for name, n := range deployments {
			l.status(name, n, n)
		}
	}
	if err := l.ApplyInOrder(t.Context(), l.plan(t, wanted), time.Hour); err != nil || l.pauses == 0 || !l.changed("hanse-egress") {
		t.Fatalf("%v after %d pauses, said %q", err, l.pauses, l.said)
	}
}

func TestNothingIsWaitedForAtAFirstInstallationOrWithoutPatience(t *testing.T) {
	first, hurried := newLab(t), newLab(t)
	first.paused = func() { t.Fatal("a first installation waits") }
	if err := first.ApplyInOrder(t.Context(), first.plan(t, values()), time.Hour); err != nil || !slices.Contains(first.said, "created Deployment hanse-egress") {
		t.Errorf("%v, said %q", err, first.said)
	}
	if err := hurried.ApplyInOrder(t.Context(), hurried.plan(t, hurried.upgrade(t)), 0); err != nil || !hurried.changed("hanse-egress") {
		t.Errorf("%v, said %q", err, hurried.said)
	}
}

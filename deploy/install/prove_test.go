package install

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/deploy/helm"
)

func TestAnImageWhoseProxyCrashesIsNotInjected(t *testing.T) {
	l := newLab(t)
	wanted := l.upgrade(t)
	l.status("hanse-agent", 2, 2)
	helm.SetImage(wanted, "hanse:bad", "proxyImage")
	l.Put("v1", "pods", helm.Namespace, "hanse-gateway-new", map[string]any{
		"kind":     "Pod",
		"metadata": map[string]any{"labels": map[string]any{labelName: helm.Release, labelComponent: "gateway"}},
		"spec":     map[string]any{"containers": []any{map[string]any{"image": "hanse:bad"}}},
		"status":   map[string]any{"containerStatuses": []any{map[string]any{"restartCount": int64(crashLoop)}}},
	})
	l.paused = func() { t.Fatal("the update waits for a pod that keeps exiting") }
	err := l.ApplyInOrder(t.Context(), l.plan(t, wanted), time.Hour)
	if !strings.Contains(fmt.Sprint(err), "does not run a proxy") || l.changed("hanse-agent") {
		t.Errorf("%v, said %q", err, l.said)
	}
}

func TestAnImageIsTriedOnce(t *testing.T) {
	l := newLab(t)
	wanted := l.upgrade(t)
	l.status("hanse-agent", 2, 2)
	helm.SetImage(wanted, "hanse:next", "proxyImage")
	l.paused = func() { l.status("hanse-gateway", 2, 2) }
	for range 2 {
		if err := l.ProveProxy(t.Context(), l.plan(t, wanted)); err != nil {
			t.Fatal(err)
		}
	}
	if n := strings.Count(fmt.Sprint(l.said), "trying image"); n != 1 {
		t.Errorf("it was tried %d times: %q", n, l.said)
	}
}

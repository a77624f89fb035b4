package agent

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	"github.com/hanse-mesh/hanse/cluster-agent/kube"
	"github.com/hanse-mesh/hanse/internal/run"
)

// denyingServer is an API server that denies every request, and keeps the Events that it was sent.
type denyingServer chan string

func (events denyingServer) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasSuffix(r.URL.Path, "/events") {
		body, _ := io.ReadAll(r.Body)
		events <- string(body)
	}
	return &http.Response{StatusCode: http.StatusForbidden, Body: http.NoBody}, nil
}

func TestTheAgentsPodSaysWhatIsWrong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		events, a := make(denyingServer, 100), testParts(Config{DataDir: t.TempDir()})
		cfg := kube.Config{API: &rest.Config{Transport: events}, Pod: corev1.ObjectReference{Kind: "Pod", Namespace: "hanse-system", Name: "agent-1", UID: "7"}}
		cfg.Source.Clock, cfg.Source.Logger = a.clock, slog.New(slog.DiscardHandler)
		var err error
		if a.kube, err = kube.New(cfg, a.files, a.known); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		_ = run.Group(ctx, a.warn, func(ctx context.Context) error {
			return a.kube.Acquire(ctx, func(what string, _ bool) { a.waitFor(what) })
		})
		if len(events) != 1 {
			t.Fatalf("%d Events in two minutes", len(events))
		}
		if e := <-events; !strings.Contains(e, "NotReady") || !strings.Contains(e, "run 'hanse cluster join' again") {
			t.Errorf("Event %q", e)
		}
	})
}

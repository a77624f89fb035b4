package agent

import (
	"context"
	"maps"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	kubesource "github.com/hanse-mesh/hanse/cluster-agent/source/kube"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/reconcile"
)

// restoreProtocols restores the results of protocol detection, and returns the task that updates and stores them.
// Without the file, ports are detected again.
func (k *kubeSite) restoreProtocols() func(context.Context) error {
	var stored kubesource.Detected
	if err := k.files.ReadJSON(store.ProtocolsFile, &stored); err == nil {
		k.kube.SetDetected(stored)
	} else {
		_ = k.files.Remove(store.ProtocolsFile) // If it stays, it is reported as damaged.
	}
	step := func(context.Context) error {
		found := k.kube.Detect(k.site.PodReports())
		k.kube.SetDetected(found)
		if maps.Equal(found, stored) {
			return nil
		}
		err := k.files.WriteJSON(store.ProtocolsFile, found)
		if err == nil {
			stored = found
		}
		return err
	}
	return func(ctx context.Context) error {
		to := k.source("protocol-detection", model.ProblemControllerDegraded, "detected protocols are not stored")
		return reconcile.Run(ctx, to, step, reconcile.Options{Resync: 2 * time.Second})
	}
}

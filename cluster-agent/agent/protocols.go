package agent

import (
	"context"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	kubesource "github.com/hanse-mesh/hanse/cluster-agent/source/kube"
	"github.com/hanse-mesh/hanse/internal/atomicfile"
	"github.com/hanse-mesh/hanse/internal/reconcile"
)

// restoreProtocols restores the results of protocol detection, and returns the task that updates and stores them. Without the file, ports are detected again.
func (a *agentParts) restoreProtocols() func(context.Context) error {
	path := filepath.Join(a.opts.DataDir, site.SiteFolder, "protocols.json")
	var stored kubesource.Detected
	if data, err := os.ReadFile(path); err == nil && json.Unmarshal(data, &stored) == nil {
		a.kube.SetDetected(stored)
	}
	step := func(context.Context) error {
		found := a.kube.Detect(a.site.PodReports())
		if a.kube.SetDetected(found); maps.Equal(found, stored) {
			return nil
		}
		data, _ := json.Marshal(found) // It is a map of strings.
		err := atomicfile.Write(path, data, 0o600)
		if err == nil {
			stored = found
		}
		return err
	}
	return func(ctx context.Context) error {
		to := a.source("protocol-detection", model.ProblemControllerDegraded, "detected protocols are not stored")
		return reconcile.Run(ctx, to, step, reconcile.Options{Resync: 2 * time.Second})
	}
}

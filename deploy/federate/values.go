package federate

import (
	"context"
	"slices"

	"github.com/hanse-mesh/hanse/deploy/helm"
	"github.com/hanse-mesh/hanse/deploy/install"
	"github.com/hanse-mesh/hanse/deploy/topology"
	"github.com/hanse-mesh/hanse/internal/process"
)

// nodeVolume is the mount path of a node's volume.
const nodeVolume = "/var/lib/hanse"

// replan compares the cluster with its record.
func (s *site) replan(ctx context.Context) (err error) {
	s.plan, err = s.Plan(ctx, s.found, s.values())
	return err
}

// values returns the chart values that the cluster is to run.
func (s *site) values() map[string]any {
	values := chartValues(s.record, s.found)
	managed := map[string]any{"name": process.ManagedByVariable, "value": process.ManagedByInstall}
	extend(values, "agent", "env", managed)
	extend(values, "server", "env", managed)
	if s.paused {
		// A node without data and without a token only waits. Its pod then has the volume, but does not lock it.
		const unused = nodeVolume + "/paused"
		extend(values, "server", "extraArgs", "--data-dir="+unused, "--join-file="+unused)
		extend(values, "server", "env", map[string]any{"name": "TMPDIR", "value": nodeVolume})
	}
	return values
}

func chartValues(r topology.Record, found install.Found) map[string]any {
	values := r.ChartValues()
	helm.SetImage(values, r.Shared.Image, "image")
	helm.SetImage(values, r.Shared.Image, "proxyImage")
	found.DefaultWebhookPort(values)
	return values
}

// extend appends to a component's list. It leaves a value of another type for the chart's schema to reject.
func extend(values map[string]any, component, key string, items ...any) {
	if values[component] == nil {
		values[component] = map[string]any{}
	}
	section, isMap := values[component].(map[string]any)
	list, isList := section[key].([]any)
	if isMap && (isList || section[key] == nil) {
		section[key] = slices.Concat(list, items)
	}
}

package topology

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// Settings are the choices that apply to all clusters.
type Settings struct {
	Image       string         `json:"image"`
	Export      []string       `json:"export"`
	KeepCoreDNS bool           `json:"keepCoreDNS,omitempty"`
	Values      map[string]any `json:"values,omitempty"`
}

// Request holds the operator's settings for one run. Empty and nil fields keep the recorded settings.
type Request struct {
	Federation  string
	Image       string
	Export      []string
	KeepCoreDNS *bool
	// Values are files of chart values, in order of increasing precedence.
	Values []Values
}

// Values are chart values for one cluster, or for all if Cluster is empty.
type Values struct {
	Cluster string
	Values  map[string]any
}

// derived are the chart values that follow from the flags and the topology.
var derived = []string{
	"cluster", "image.repository", "image.tag", "image.digest", "proxyImage", "agent.enabled", "agent.joinToken",
	"server.enabled", "server.replicas", "server.replica", "server.addresses", "server.advertise", "server.founder",
}

// applyTo lays the request over a cluster's settings.
func (req Request) applyTo(r *Record) error {
	r.Shared.Image = cmp.Or(req.Image, r.Shared.Image)
	if r.Shared.Image == "" {
		return fmt.Errorf("%w: --image is required for a new federation: name an image with hanse and Envoy that all clusters can pull", ErrInput)
	}
	if req.Export != nil {
		r.Shared.Export = req.Export
	} else if r.Shared.Export == nil {
		r.Shared.Export = []string{"*"}
	}
	if req.KeepCoreDNS != nil {
		r.Shared.KeepCoreDNS = *req.KeepCoreDNS
	}
	for _, v := range req.Values {
		switch v.Cluster {
		case "":
			r.Shared.Values = merged(r.Shared.Values, v.Values)
		case r.Cluster:
			r.Values = merged(r.Values, v.Values)
		}
	}
	return nil
}

// check rejects settings that would be ignored, or would fail only after the nodes have started.
func (req Request) check(records []Record) error {
	for _, namespace := range req.Export {
		if err := model.ValidateLabel("--export", namespace); err != nil && namespace != "*" {
			return fmt.Errorf("%w: %w", ErrInput, err)
		}
	}
	for _, v := range req.Values {
		if v.Cluster != "" && !slices.ContainsFunc(records, func(r Record) bool { return r.Cluster == v.Cluster }) {
			return fmt.Errorf("%w: --values names cluster %s, which is not among --contexts", ErrInput, v.Cluster)
		}
		for _, path := range derived {
			if has(v.Values, path) {
				return fmt.Errorf("%w: --values sets %s, which 'hanse install' derives from its flags: remove it", ErrInput, path)
			}
		}
	}
	return nil
}

// setRegion takes the region from the chart values, if they have one. It is part of the identity of a cluster that has started.
func (r *Record) setRegion(started bool) error {
	value, given := merged(r.Shared.Values, r.Values)["region"]
	if !given {
		return nil
	}
	region := fmt.Sprint(value)
	if err := model.ValidateLabel("region", region); err != nil {
		return fmt.Errorf("%w: --values: %w", ErrInput, err)
	}
	if started && region != r.Region {
		return fmt.Errorf("%w: cluster %s is in region %s, which cannot be changed to %s", ErrConflict, r.Cluster, r.Region, region)
	}
	r.Region = region
	return nil
}

// ChartValues returns the cluster's chart values, except for the image. Nodes without an address get a placeholder, so that their Services can be planned.
func (r Record) ChartValues() map[string]any {
	var addresses []any
	for n := range r.Nodes {
		if n < len(r.Addresses) {
			addresses = append(addresses, r.Addresses[n])
		} else {
			addresses = append(addresses, r.NodeName(n)+".invalid:443")
		}
	}
	replicas := r.Nodes
	if r.Founding {
		replicas = 1
	}
	return merged(merged(r.Shared.Values, r.Values), map[string]any{
		"cluster": r.Cluster, "region": r.Region,
		"server": map[string]any{"enabled": true, "replicas": float64(replicas), "replica": r.Replica, "addresses": addresses},
	})
}

// merged returns base with the keys of over, and shares no map with either. As in Helm, lists are replaced whole, and a null is kept to delete a default.
func merged(base, over map[string]any) map[string]any {
	out := map[string]any{}
	maps.Copy(out, base)
	maps.Copy(out, over)
	for key, value := range out {
		if _, nested := value.(map[string]any); nested {
			lower, _ := base[key].(map[string]any)
			upper, _ := over[key].(map[string]any)
			out[key] = merged(lower, upper)
		}
	}
	return out
}

// has reports whether values has a path of keys, separated by dots.
func has(values map[string]any, path string) bool {
	key, rest, nested := strings.Cut(path, ".")
	value, found := values[key]
	if below, _ := value.(map[string]any); nested {
		return has(below, rest)
	}
	return found
}

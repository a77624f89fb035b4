package federate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hanse-mesh/hanse/deploy/helm"
	"github.com/hanse-mesh/hanse/deploy/pods"
	"github.com/hanse-mesh/hanse/deploy/topology"
	"github.com/hanse-mesh/hanse/federation/node"
)

// fakePods are the nodes and the agent of one of the world's clusters.
type fakePods struct {
	*world
	cluster string
}

func (p fakePods) InNode(_ context.Context, n int, _ []byte, args ...string) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	name := fmt.Sprint(p.cluster, "-", n)
	switch strings.Join(args[:2], " ") {
	case "server volume":
		volume, readable := p.volumes[name]
		if !readable {
			return nil, errors.New("the kubelet is not responding")
		}
		return json.Marshal(volume)
	case "node list":
		return json.Marshal(map[string]any{"items": slices.Collect(maps.Values(p.nodes))})
	case "server recover":
		p.nodes = map[string]topology.Node{name: runningNode(p.cluster, n, true)}
		p.note("recover " + name)
		return []byte("{}"), nil
	default:
		return nil, nil
	}
}

func (p fakePods) InAgent(_ context.Context, args ...string) ([]byte, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch strings.Join(args[:2], " ") {
	case "trust list":
		var list []bundle
		for name, root := range p.pins[p.cluster] {
			former := root != p.pins[name][name]
			list = append(list, bundle{TrustDomain: name + ".example.org", Roots: []string{root}, FormerMember: former})
		}
		return json.Marshal(list)
	case "trust accept":
		p.pins[p.cluster][strings.TrimSuffix(args[2], ".example.org")] = args[4]
	}
	return nil, nil
}

func runningNode(cluster string, n int, voter bool) topology.Node {
	address := pods.NodePod(n) + "." + cluster + ":443"
	return topology.Node{Name: fmt.Sprint(cluster, "-", n), Address: address, Voter: voter, Alive: true}
}

// stop leaves a node without a leader, in a running pod with a volume.
func (w *world) stop(cluster string, n int, volume node.Volume) {
	name := fmt.Sprint(cluster, "-", n)
	w.setAlive(name, false)
	w.volumes[name] = volume
	labels := map[string]any{"app.kubernetes.io/name": "hanse", "app.kubernetes.io/component": "server"}
	w.clusters[cluster].Put("v1", "pods", helm.Namespace, pods.NodePod(n), map[string]any{
		"kind": "Pod", "metadata": map[string]any{"labels": labels}, "status": map[string]any{"phase": "Running"},
	})
}

func (w *world) setAlive(name string, alive bool) {
	n := w.nodes[name]
	n.Alive = alive
	w.nodes[name] = n
}

// patient is a clock whose pauses take no time, and let the StatefulSets' controllers run. It ends a run that stalls.
type patient struct {
	*world
	pauses *atomic.Int64
	end    context.CancelCauseFunc
}

func (p patient) Now() time.Time {
	return time.Now().Add(time.Duration(p.pauses.Load()) * 10 * time.Second)
}

func (p patient) After(time.Duration) <-chan time.Time {
	if p.pauses.Add(1) > 50 {
		p.end(context.DeadlineExceeded)
		return nil
	}
	for _, c := range p.clusters {
		c.Resync("apps/v1", "statefulsets", helm.Namespace, "hanse-server")
	}
	over := make(chan time.Time)
	close(over)
	return over
}

// repair runs a request with a patient clock.
func (w *world) repair(req topology.Request, names ...string) (Installed, error) {
	ctx, c := w.config(names...)
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	c.Clock = patient{world: w, pauses: new(atomic.Int64), end: end}
	for _, cluster := range c.Clusters {
		cluster.Clock = c.Clock
	}
	return Install(ctx, c, req)
}

package federate

import (
	"context"
	"encoding/base64"
	"errors"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/deploy/helm"
	"github.com/hanse-mesh/hanse/deploy/topology"
	"github.com/hanse-mesh/hanse/federation/node"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/trust/token"
)

// renderTwo renders the clusters eu and us. Nothing listens at the nodes' addresses.
func renderTwo(t *testing.T, w *world, dir string, values map[string]any) error {
	t.Helper()
	req := topology.Request{Federation: "example.org", Image: "hanse:1", Export: []string{"shop"}, Values: []topology.Values{{Values: values}}}
	records, err := topology.PlanRendering(req, []topology.Target{{Context: "eu"}, {Context: "us"}},
		map[string]string{"eu-0": "127.0.0.1:1", "eu-1": "127.0.0.2:1", "eu-2": "127.0.0.3:1", "us-0": "127.0.0.4:1"})
	if err != nil {
		t.Fatal(err)
	}
	_, err = Render(w, dir, records, time.Now())
	return err
}

// secretsIn returns the values of all Secrets in a rendered file, by their keys.
func secretsIn(t *testing.T, path string) map[string]string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	objects, err := helm.Parse(string(text))
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for _, o := range objects {
		data, _, _ := unstructured.NestedStringMap(o.Object, "data")
		for key, encoded := range data {
			value, _ := base64.StdEncoding.DecodeString(encoded)
			out[key] = string(value)
		}
	}
	return out
}

// found uses a seed. The peers ask to join one at a time, each only after the first node has said that it waits.
func found(t *testing.T, volume, seed string, peers ...string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	founder := node.Founder{
		Clock: hasty{}, Listen: func() (net.Listener, error) { return l, nil },
		Claim: func(_ context.Context, _, key string) (string, error) { return key, nil },
		Waiting: func(string) {
			given, _ := token.Parse(peers[0])
			given.Addresses, peers = []string{l.Addr().String()}, peers[1:]
			_, _ = node.Join(t.Context(), t.TempDir(), model.Node{}, given.String())
		},
	}
	if _, err := node.FoundFromSeed(t.Context(), volume, model.Node{Name: "eu-0"}, seed, founder); err != nil || len(peers) > 0 {
		t.Fatalf("founded without %d peers: %v", len(peers), err)
	}
}

// hasty is a clock whose timers fire at once.
type hasty struct{ clock.Real }

func (h hasty) NewTimer(time.Duration) clock.Timer { return h.Real.NewTimer(0) }

func TestTheRenderedSeedKnowsAllTokens(t *testing.T) {
	dir, volume := t.TempDir(), t.TempDir()
	if err := renderTwo(t, newWorld(t), dir, nil); err != nil {
		t.Fatal(err)
	}
	eu, us := secretsIn(t, filepath.Join(dir, "eu.secrets.yaml")), secretsIn(t, filepath.Join(dir, "us.secrets.yaml"))
	found(t, volume, eu["hanse-server-0"], eu["hanse-server-1"], eu["hanse-server-2"], us["hanse-server-0"])
	founding, err := node.LoadFounding(volume)
	if err != nil {
		t.Fatal(err)
	}
	for text, cluster := range map[string]string{eu["hanse-server-1"]: "", eu["hanse-server-2"]: "", us["hanse-server-0"]: "", eu["token"]: "eu", us["token"]: "us"} {
		given, err := token.Parse(text)
		at := slices.IndexFunc(founding.NodeTokens, func(k node.FoundingToken) bool { return k.ID == given.ID })
		if err != nil || at < 0 {
			t.Fatalf("the seed lacks a token: %v", err)
		}
		if kept := founding.NodeTokens[at].Model(); kept.Cluster != cluster || cluster != "" && !slices.Equal(kept.ExportNamespaces, []string{"shop"}) {
			t.Errorf("the token of %q is %+v", cluster, kept)
		}
	}
	for cluster, founder := range map[string]bool{"eu": true, "us": false} {
		values, err := os.ReadFile(filepath.Join(dir, cluster+".values.yaml"))
		if err != nil || strings.Contains(string(values), "founder: true") != founder || strings.Contains(string(values), "replica: true") == founder {
			t.Errorf("%s: %v\n%s", cluster, err, values)
		}
	}
}

func TestRenderingOverwritesNothing(t *testing.T) {
	w, dir := newWorld(t), filepath.Join(t.TempDir(), "hanse")
	if err := renderTwo(t, w, dir, map[string]any{"replicas": 1}); !errors.Is(err, helm.ErrValues) || len(w.kept) > 0 {
		t.Errorf("with invalid values: %v", err)
	}
	if err := renderTwo(t, w, dir, nil); err != nil {
		t.Fatal(err)
	}
	if other := newWorld(t); !errors.Is(renderTwo(t, other, dir, nil), topology.ErrConflict) || len(other.kept) > 0 {
		t.Error("another machine renders into the same directory")
	}
	_, err := topology.PlanRendering(topology.Request{Federation: "example.org", Image: "hanse:1"}, []topology.Target{{Context: "eu"}}, map[string]string{"eu-0": "eu:443"})
	if !errors.Is(err, topology.ErrInput) || !strings.Contains(err.Error(), "eu-2=HOST:443") {
		t.Errorf("with too few addresses: %v", err)
	}
}

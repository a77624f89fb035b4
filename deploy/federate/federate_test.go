package federate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/deploy/helm"
	"github.com/hanse-mesh/hanse/deploy/topology"
)

func roles(done Installed) string {
	var words []string
	for _, n := range done.Nodes {
		words = append(words, fmt.Sprintf("%s:%t", n.Name, n.Voter))
	}
	return strings.Join(words, " ")
}

func TestAnInterruptedInstallationResumes(t *testing.T) {
	whole := newWorld(t, "eu", "us")
	want := roles(whole.mustInstall("hanse:1", "eu", "us"))
	if want != "eu-0:true eu-1:true eu-2:true us-0:false" {
		t.Fatalf("the nodes are %s", want)
	}
	for at := 1; at <= len(whole.log); at++ {
		t.Run(fmt.Sprint(at), func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, "eu", "us")
			w.interruptAt = at
			if _, err := w.install("hanse:1", "eu", "us"); !errors.Is(err, context.Canceled) {
				t.Fatalf("interrupted after %q: %v", w.log, err)
			}
			if got := roles(w.mustInstall("hanse:1", "eu", "us")); got != want || len(w.seeds) != 1 {
				t.Errorf("after %q: nodes %s, founded %d times", w.log, got, len(w.seeds))
			}
			for name, c := range w.clusters {
				if c.Get("v1", "secrets", helm.Namespace, "hanse-server-join") != nil {
					t.Errorf("%s keeps a seed or a token", name)
				}
			}
		})
	}
}

func TestNothingJoinsWhileTheSeedExists(t *testing.T) {
	w := newWorld(t, "eu", "us")
	w.interruptAt = 5
	if _, err := w.install("hanse:1", "eu", "us"); !errors.Is(err, context.Canceled) || len(w.seeds) != 1 {
		t.Fatalf("interrupted after %q: %v", w.log, err)
	}
	if _, err := w.install("hanse:1", "us"); !errors.Is(err, topology.ErrConflict) || len(w.nodes) != 1 {
		t.Errorf("without the founder: %v, nodes %v", err, w.nodes)
	}
}

func TestAThirdClusterTakesAVote(t *testing.T) {
	w := newWorld(t, "eu", "us", "ap")
	w.mustInstall("hanse:1", "eu", "us")
	done := w.mustInstall("", "ap", "us", "eu")
	if got := roles(done); got != "ap-0:true eu-0:true eu-1:false eu-2:false us-0:true" || len(done.Quorum.StoppedBy) > 0 || len(w.seeds) != 1 {
		t.Errorf("nodes %s, %+v, founded %d times", got, done.Quorum, len(w.seeds))
	}
}

func TestUpgrades(t *testing.T) {
	w := newWorld(t, "eu", "us", "ap")
	w.mustInstall("hanse:1", "eu", "us", "ap")
	w.log, w.noImage = nil, true
	if _, err := w.install("hanse:typo", "eu", "us", "ap"); err == nil || len(w.log) > 0 {
		t.Errorf("with an image that cannot be pulled: %v, after %q", err, w.log)
	}

	w.noImage = false
	w.setAlive("ap-0", false)
	if _, err := w.install("hanse:2", "eu", "us", "ap"); err == nil || slices.Contains(w.log, "nodes eu") {
		t.Errorf("while a voter is down: %v, after %q", err, w.log)
	}

	w.setAlive("ap-0", true)
	w.clusters["ap"].Resync("apps/v1", "statefulsets", helm.Namespace, "hanse-server")
	w.log = nil
	w.mustInstall("", "eu", "us", "ap")
	// The node that was down already has the new image, which might have repaired it.
	steps := slices.DeleteFunc(w.log, func(event string) bool { return strings.HasPrefix(event, "secret") })
	if !slices.Equal(steps, []string{"nodes eu", "join eu", "nodes us", "join us", "join ap"}) {
		t.Errorf("the resumed upgrade went %q", w.log)
	}
}

func TestBadInputChangesNothing(t *testing.T) {
	for want, spoil := range map[string]func(w *world){
		"create secrets": func(w *world) { w.clusters["us"].Deny("create secrets") },
		"no default StorageClass for the volumes of federation nodes: set server.persistence.storageClassName in --values to one of disk": func(w *world) {
			w.clusters["us"].Put("storage.k8s.io/v1", "storageclasses", "", "disk", map[string]any{"kind": "StorageClass"})
		},
		"context us has the agent of cluster": func(w *world) {
			w.clusters["us"].Put("apps/v1", "deployments", helm.Namespace, "hanse-agent", map[string]any{"kind": "Deployment"})
		},
		"context us: get the API server's version": func(w *world) { w.clusters["us"].URL = "http://127.0.0.1:1" },
		"installation conflict":                    func(w *world) { w.remembered = true },
	} {
		w := newWorld(t, "eu", "us")
		spoil(w)
		if _, err := w.install("hanse:1", "eu", "us"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if writes := append(w.clusters["eu"].Writes(), w.clusters["us"].Writes()...); len(writes)+len(w.kept) > 0 {
			t.Errorf("%s: wrote %q", want, writes)
		}
	}
}

func TestLateFailuresFoundNothing(t *testing.T) {
	for want, spoil := range map[string]func(w *world){
		"no load balancer has given Service hanse-gateway an address": func(w *world) { w.noBalancer = true },
		"cannot pull image": func(w *world) { w.noImage = true },
	} {
		w := newWorld(t, "eu")
		spoil(w)
		if _, err := w.install("hanse:1", "eu"); err == nil || !strings.Contains(err.Error(), want) || len(w.log)+len(w.kept) > 0 {
			t.Errorf("got %v after %q, want %q", err, w.log, want)
		}
	}
}

func TestUninstall(t *testing.T) {
	w := newWorld(t, "eu", "us")
	before := w.clusters["eu"].Objects()
	w.mustInstall("hanse:1", "eu", "us")
	w.clusters["eu"].Put("v1", "persistentvolumeclaims", helm.Namespace, "data-hanse-server-0", map[string]any{"kind": "PersistentVolumeClaim", "metadata": map[string]any{
		"labels": map[string]any{"app.kubernetes.io/name": "hanse", "app.kubernetes.io/component": "server"}}})
	uninstall := func(answer error, names ...string) (Uninstalled, error) {
		ctx, c := w.config(names...)
		w.answer = answer
		return Uninstall(ctx, c)
	}
	w.clusters["eu"].Writes()
	no := errors.New("no")
	if _, err := uninstall(no, "eu"); !errors.Is(err, no) || len(w.clusters["eu"].Writes()) > 0 || w.nodes["us-0"].Voter {
		t.Fatalf("without confirmation: %v", err)
	}

	done, err := uninstall(nil, "eu")
	if err != nil || done.Ended || len(w.nodes) != 1 || !w.nodes["us-0"].Voter || w.members["eu"] || !w.remembered {
		t.Fatalf("%+v, %v; nodes %v", done, err, w.nodes)
	}
	if after := w.clusters["eu"].Objects(); !slices.Equal(after, before) {
		t.Errorf("eu keeps %q", after)
	}

	// The last cluster is interrupted once it has recorded the end, and keeps the CRD of an object.
	w.clusters["us"].Put("multicluster.x-k8s.io/v1alpha1", "serviceexports", "default", "cart", map[string]any{"kind": "ServiceExport"})
	w.interruptAt = len(w.log) + 1
	if _, err := uninstall(nil, "us"); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	clear(w.nodes)
	done, err = uninstall(nil, "eu", "us")
	if err != nil || !done.Ended || w.remembered || !slices.Equal(done.Contexts, []string{"us"}) || !strings.Contains(fmt.Sprint(done.Notes), "serviceexports") {
		t.Errorf("%+v, %v", done, err)
	}
	if after := w.clusters["us"].Objects(); len(after) != len(before)+2 {
		t.Errorf("us keeps %q", after)
	}
}

package install

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/deploy/helm"
)

func TestObjectsThatAreBeingDeletedAreCreatedAgain(t *testing.T) {
	l := newLab(t)
	l.SlowDeletion = true
	l.paused = l.Collect
	installAll := func() {
		l.install(t, values())
		if err := l.SetNodeTokens(t.Context(), map[int]NodeJoin{1: {Token: "token"}}); err != nil {
			t.Fatal(err)
		}
		l.Collect()
	}
	installAll()
	want := l.Objects()
	for _, key := range []string{
		"v1|secrets|hanse-system|" + nodeTokenSecret,
		"v1|services|hanse-system|hanse-gateway",
		"apiextensions.k8s.io/v1|customresourcedefinitions||serviceexports.multicluster.x-k8s.io",
	} {
		part := strings.Split(key, "|")
		l.Delete(part[0], part[1], part[2], part[3])
		installAll()
		if !slices.Equal(l.Objects(), want) {
			t.Fatalf("%s is lost", key)
		}
	}
}

func TestDeletionsThatDoNotEndAreReported(t *testing.T) {
	l := newLab(t)
	l.SlowDeletion = true
	p := l.install(t, values())
	l.Delete("v1", "secrets", helm.Namespace, tokenSecret)
	found, err := l.Look(t.Context())
	if err != nil || found.Token {
		t.Errorf("a token that is being deleted: %+v, %v", found, err)
	}
	err = l.Apply(t.Context(), p.only(Step.holdsToken))
	if !errors.Is(err, ErrLate) || !strings.Contains(err.Error(), "example.org/slow") {
		t.Errorf("with a stuck finalizer: %v", err)
	}
	l.Delete("v1", "namespaces", "", helm.Namespace)
	if _, err := l.Plan(t.Context(), found, values()); !errors.Is(err, ErrTaken) {
		t.Errorf("in a namespace that is being deleted: %v", err)
	}
}

func TestWaitsRestoreDeletedObjects(t *testing.T) {
	l := newLab(t)
	p := l.install(t, values())
	want := l.Objects()
	briefly := func() context.Context {
		ctx, stop := context.WithCancel(t.Context())
		t.Cleanup(stop)
		l.pauses = 0
		l.paused = func() {
			if l.pauses == restorePolls {
				stop()
			}
		}
		return ctx
	}
	l.Delete("v1", "services", helm.Namespace, "hanse-gateway")
	if _, err := l.AwaitBalancers(briefly(), p); !slices.Equal(l.Objects(), want) {
		t.Errorf("the load balancer is lost: %v", err)
	}
	l.Delete("apps/v1", "deployments", helm.Namespace, agentName)
	l.Delete("v1", "secrets", helm.Namespace, tokenSecret)
	if err := l.Wait(briefly(), p); !slices.Equal(l.Objects(), want) {
		t.Errorf("the agent or its token is lost: %v", err)
	}
}

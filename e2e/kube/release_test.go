//go:build e2ekube

package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/deploy/image"
	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// releasedImage has the newest release.
const releasedImage = lab.HanseImage + "-released"

// A cluster that the newest release has joined gets this build's chart and image, goes back, and is upgraded again, under calls. It stays the same member.
func TestFromTheReleaseAndBack(t *testing.T) {
	needLab(t)
	needVariable(t, withRelease, "e2e-release")
	ctx, cancel := context.WithTimeout(world.ctx, 20*time.Minute)
	defer cancel()
	m, federation, released := world.members[0], world.lab.Federation, world.released
	forward := func(ctx context.Context, m *member, _ int) error {
		return federation.Join(ctx, m.Cluster, lab.HanseImage)
	}
	back := func(ctx context.Context, m *member, _ int) error {
		return federation.JoinBy(ctx, released, m.Cluster, releasedImage)
	}
	must(t, importRelease(ctx, m))
	must(t, leave(ctx, m))
	must(t, back(ctx, m, 0))
	s, err := newStage(ctx, world.members[:2])
	defer s.close()
	must(t, err)
	must(t, s.each(func(m *member) error { return s.crew(m, "crew-of-"+m.Name) }))
	// The release imports nothing for 30 s after a join if another member has no exports.
	must(t, s.awaitVersion("crew-of-"+s.second.Name))
	joined, err := incarnation(ctx, m)
	must(t, err)

	table := s.upgradeEach(t, 1, []way{
		{name: "from the release", do: forward},
		{name: "back to the release", do: back},
		{name: "from the release again", do: forward},
	})
	publish(t, "release.txt", table)
	if now, err := incarnation(ctx, m); err != nil || now != joined {
		t.Errorf("the cluster was member %d, and is %d: %v", joined, now, err)
	}
}

// Strict pods with the newest release's sidecars get this build's agent, and then its sidecars, without a failed
// request or a cut stream.
func TestSidecarsOfTheRelease(t *testing.T) {
	needLab(t)
	needVariable(t, withRelease, "e2e-release")
	m, released := world.members[0], world.released
	must(t, importRelease(world.ctx, m))
	must(t, leave(world.ctx, m), world.lab.Federation.JoinBy(world.ctx, released, m.Cluster, releasedImage))
	s := &side{stage: labStage(t, 15*time.Minute).another(t, "released", capture.LabelMesh+": strict"), labelled: true}
	s.expectInjection(t)
	part := func(name, flags string) string {
		a := app{name: name, grace: 30, script: serveHTTP + " --drain=8s" + flags, container: "readinessProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 2, timeoutSeconds: 10}"}
		return a.controller("Deployment", "replicas: 2, minReadySeconds: 3") + httpService(name, name)
	}
	s.application, _ = generate(0)
	s.run(t, part("front", " --next=http://back")+part("back", "")+app{name: "client"}.pod()+s.colour("blue", "yes")+httpService("blue", "blue"), "client", "blue")
	must(t, s.awaitRollouts(m))
	s.pod("client").awaitServed(t, "front:80", "blue:80")
	client, blue := s.pod("client").visitor(t), s.pod("blue").addresses(t)[0]
	s.held = map[string]*visit{"HTTP": client.hold(t, target{blue + ":8080", true}), "TCP": client.hold(t, target{blue + ":7000", false})}
	calls := calling{stage: s.stage, from: m, pod: "load", began: time.Now()}
	s.run(t, app{name: "load", script: "exec /sample load --address=front:80 --rate=50 --kept=2 --timeout=10s --for=1h"}.pod(), "load")
	must(t, world.lab.Federation.Join(s.ctx, m.Cluster, lab.HanseImage), s.restartAll(m), s.awaitRollouts(m))
	s.expectHeld(t, true)
	record, err := calls.soFar(s.ctx)
	must(t, err)
	w := record.Between(calls.began, 0, nil)
	if t.Log(w); w.Failed > 0 || len(w.Instances) < 4 {
		t.Errorf("want no failure, and responses of two old and two new pods: %v", record.Troubled(calls.began))
	}
}

// importRelease gives a cluster the image of the newest release.
func importRelease(ctx context.Context, m *member) error {
	i, err := image.Hanse(releasedImage, world.released, os.Getenv("HANSE_ENVOY"))
	if err != nil {
		return err
	}
	return m.Import(ctx, i)
}

// incarnation returns the number that tells a cluster's memberships apart.
func incarnation(ctx context.Context, m *member) (uint64, error) {
	var c model.Cluster
	text, err := world.lab.Federation.CLI(ctx, "get", "cluster", m.Name, "-o", "json")
	if err == nil {
		err = json.Unmarshal(text, &c)
	}
	if err == nil && c.Incarnation == 0 {
		err = fmt.Errorf("no incarnation in %s", text)
	}
	return c.Incarnation, err
}

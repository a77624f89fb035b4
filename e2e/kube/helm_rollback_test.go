//go:build e2ekube

package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/e2e/kube/lab"
)

// Helm upgrades a cluster from the newest release's chart, rolls it back, and upgrades it again, without a failed
// request. The cluster belongs to Helm afterwards, so this test gets a lab of its own.
func TestHelmRollback(t *testing.T) {
	needLab(t)
	needVariable(t, "HANSE_HELM", "e2e-helm")
	ctx, cancel := context.WithTimeout(world.ctx, 20*time.Minute)
	defer cancel()
	o := &operator{t, ctx, t.TempDir()}
	o.installReleaseWithHelm(world.members[0])
	s := labStage(t, 15*time.Minute)
	must(t, s.each(func(m *member) error { return s.crew(m, "crew-of-"+m.Name) }))

	upgrade := func(ctx context.Context, m *member, _ int) error {
		if err := m.ApplyCRDs(ctx, chartDir); err != nil {
			return err
		}
		return o.runHelm(m, "upgrade", "hanse", chartDir, "--set-string", helmValues(m, lab.HanseImage))
	}
	rollBack := func(_ context.Context, m *member, _ int) error { return o.runHelm(m, "rollback", "hanse") }
	publish(t, "helm.txt", s.upgradeEach(t, 1, []way{
		{name: "helm upgrade", do: upgrade},
		{name: "helm rollback", do: rollBack},
		{name: "helm upgrade again", do: upgrade},
	}))
}

// installReleaseWithHelm replaces a cluster's installation with the newest release's chart, as the manual says.
func (o *operator) installReleaseWithHelm(m *member) {
	t := o.t
	must(t, importRelease(o.ctx, m))
	must(t, leave(o.ctx, m))
	chart := filepath.Join(world.releasedTree, "deploy/helm/hanse")
	o.helm(m, "install", "hanse", chart, "--create-namespace", "--set-string", helmValues(m, releasedImage))

	text, err := world.lab.Federation.CLI(o.ctx, "token", "create", "cluster", m.Name, "--export", "*", "-o", "json")
	must(t, err)
	var token struct{ Text string }
	must(t, json.Unmarshal(text, &token))
	_, err = m.Kube.CoreV1().Secrets(systemNamespace).Create(o.ctx, &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: "hanse-join"},
		StringData: map[string]string{"token": token.Text},
	}, metav1.CreateOptions{})
	must(t, err)
	must(t, forwardNames(o.ctx, m))
	must(t, m.AwaitDeployments(o.ctx, systemNamespace, parts...))
}

// helmValues returns the argument of --set-string for a cluster that runs an image.
func helmValues(m *member, image string) string {
	repository, tag, _ := strings.Cut(image, ":")
	const images = "image.repository=%[3]s,image.tag=%[4]s,proxyImage.repository=%[3]s,proxyImage.tag=%[4]s"
	return fmt.Sprintf("cluster=%[1]s,region=%[2]s,"+images, m.Name, m.Region, repository, tag)
}

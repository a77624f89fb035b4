//go:build e2ekube

package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/hanse-mesh/hanse/deploy/selftest/plan"
	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// Hanse installs and passes its self-test on a real Calico, whose NetworkPolicies keep their meaning.
func TestCalico(t *testing.T) {
	s := optionalStage(t, "HANSE_CALICO", "e2e-calico", 40*time.Minute)
	if lab.CalicoEBPF() {
		s.awaitSocketBalancers(t, len(s.first.Nodes)+len(s.second.Nodes))
		expectSocketLB(&operator{t: t, ctx: s.ctx, home: t.TempDir()})
		s.disableSocketBalancers(t)
	}
	var log strings.Builder
	must(t, world.lab.Install(s.ctx, os.Getenv("HANSE_BINARY"), io.MultiWriter(os.Stderr, &log)))
	summary := regexp.MustCompile(`(?s)✓ failover: .*\n(\d+) of (\d+) checks passed`).FindStringSubmatch(log.String())
	must(t, suite.Expect(summary != nil && summary[1] == summary[2], "not all checks of the self-test have passed"))
	t.Run("NetworkPolicy", s.calicoPolicy)
}

// awaitSocketBalancers waits until Calico's programs are attached to a number of the machine's cgroups. Each must be
// that of a node's pods.
func (s *stage) awaitSocketBalancers(t *testing.T, want int) {
	pods := regexp.MustCompile(`/hanse-lab-[^/]+/k8s\.io$`)
	s.await(t, func() error {
		var tree []struct {
			Cgroup   string
			Programs json.RawMessage
		}
		out, err := exec.CommandContext(s.ctx, "bpftool", "--json", "cgroup", "tree").Output()
		if err := cmp.Or(err, json.Unmarshal(out, &tree)); err != nil {
			return err
		}
		count := 0
		for _, entry := range tree {
			if strings.Contains(string(entry.Programs), "calico_") {
				must(t, suite.Expect(pods.MatchString(entry.Cgroup), "Calico is attached to %s", entry.Cgroup))
				count++
			}
		}
		return equal("cgroups with Calico's programs", count, want)
	})
}

// expectSocketLB checks that `hanse check --pre` rejects Calico's default in each cluster, and nothing else.
func expectSocketLB(o *operator) {
	// The check needs a StorageClass. Lab.Install later starts a provisioner of its own.
	ctx, cancel := context.WithCancel(o.ctx)
	defer cancel()
	for _, m := range world.members {
		must(o.t, m.ProvideVolumes(ctx), m.RouteBalancers(ctx))
	}
	report := o.report([]string{"check", "--pre", "--contexts", "c1,c2", "--image", lab.HanseImage})
	text := strings.Join(report.Lines(), "\n")
	o.t.Log("\n" + text)
	must(o.t, containing(text, "bpfConnectTimeLoadBalancing: Disabled"))
	var clusters string
	for _, r := range report.Results {
		if r.Outcome == plan.Failed {
			must(o.t, equal("the cause", r.Code, "socket-lb"))
			clusters += r.From + r.To
		}
	}
	must(o.t, containing(clusters, "c1", "c2"))
}

// disableSocketBalancers applies the patch from the manual.
func (s *stage) disableSocketBalancers(t *testing.T) {
	patch := fromManual(t, "operations/platforms.md", `kubectl patch felixconfiguration[^']*'([^']*)'`)
	felix := schema.GroupVersionResource{Group: "crd.projectcalico.org", Version: "v1", Resource: "felixconfigurations"}
	for _, m := range s.members {
		_, err := m.Dynamic.Resource(felix).
			Patch(s.ctx, "default", types.MergePatchType, []byte(patch), metav1.PatchOptions{})
		must(t, err)
	}
	s.awaitSocketBalancers(t, 0)
}

// calicoPolicy admits one port and two of three clients. The mark of mTLS must arrive from the same and another node.
func (s *stage) calicoPolicy(t *testing.T) {
	s.label(t, capture.ModeEnabled)
	s.expectInjection(t)
	server := app{name: "server", spec: onFirstNode, script: "/sample app --http=:9090 & " + serveHTTP}
	s.run(t, server.pod()+httpService("server", "server")+
		app{name: "near", labels: "role: client", spec: onFirstNode}.pod()+
		app{name: "far", labels: "role: client", spec: onSecondNode}.pod()+
		app{name: "stranger", spec: onSecondNode}.pod(), "server", "near", "far", "stranger")
	address := s.pod("server").addresses(t)[0]
	admitted, blocked := []string{"server:80", address + ":8080"}, address+":9090"
	for _, name := range []string{"near", "far", "stranger"} {
		s.pod(name).awaitServed(t, address+":8080", blocked)
	}
	s.run(t, manifest("networking.k8s.io/v1", "NetworkPolicy", "server", `spec: {
  podSelector: {matchLabels: {app: server}},
  ingress: [{from: [{podSelector: {matchLabels: {role: client}}}], ports: [{port: 8080}]}]}`))
	for _, name := range []string{"near", "far"} {
		s.pod(name).awaitRefused(t, blocked)
		s.pod(name).getByMTLS(t, slices.Concat([]string{"--times=50"}, admitted)...)
	}
	for _, r := range s.pod("stranger").try(t, admitted...) {
		must(t, suite.Expect(r.Err != "", "the stranger reaches %s", r.Address))
	}
}

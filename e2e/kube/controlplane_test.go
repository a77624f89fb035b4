//go:build e2ekube

package kube

import (
	"cmp"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

const (
	// overlappingFaults is the number of random faults at a time.
	overlappingFaults = 4
	// faultBatches is the length of a fault. It outlasts a sidecar's keepalive and --withdraw-ttl, together 33 s.
	faultBatches = 40
)

// controlPlane is an application in two clusters whose control plane fails. No service is in both clusters, so a
// failover cannot hide a wrong withdrawal.
type controlPlane struct {
	*stage
	t *testing.T
	// tenant is a namespace with dedicated egress gateways in the first cluster.
	tenant  *stage
	clients []podClient
	loops   []*suite.Loop
	counts  requestCounts
}

// Faults of nodes, agents and API servers fail no request. The only exception is counted: a namespace's identity at
// egress gateways needs a confirmation of its pods' IPs.
func TestControlPlaneFaultsFailNoRequest(t *testing.T) {
	p := &controlPlane{stage: optionalStage(t, "FAULTS", "e2e-kube-controlplane", 2*time.Hour), t: t}
	if len(world.lab.Federation.Nodes()) == 0 {
		t.Fatal("the nodes must run outside of the clusters: unset HANSE_KUBE_INSTALL")
	}
	faults := fixture.Must(strconv.Atoi(os.Getenv("FAULTS")))
	seed := fixture.Must(strconv.ParseUint(cmp.Or(os.Getenv("SEED"), "1"), 10, 64))
	p.deploy()
	t.Cleanup(func() {
		// The logs of pods end with their namespaces.
		if t.Failed() {
			keepLogs()
		}
	})
	p.loops = p.startClients()
	p.cutOffProxies()
	random := rand.New(rand.NewPCG(seed, 0))
	for left := faults; left > 0 && !t.Failed(); left -= overlappingFaults {
		victims := p.victims(random)
		random.Shuffle(len(victims), func(i, j int) { victims[i], victims[j] = victims[j], victims[i] })
		victims = victims[:min(left, overlappingFaults)]
		p.endure(random, victims)
		p.recoverFrom(victims)
	}
	for _, loop := range p.loops {
		loop.Stop()
	}
	t.Logf("seed %d: %d requests; %d needed a namespace's identity, and %d of those were denied without a confirmation",
		seed, p.counts.sent.Load(), p.counts.guarded.Load(), p.counts.denied.Load())
}

// cutOffProxies is the first fault of every run. The agent still reaches the API server and the cluster's gateways, so
// it could withdraw all other proxies.
func (p *controlPlane) cutOffProxies() {
	agent := p.agents(p.first, false)
	cut := slices.DeleteFunc(p.proxyLinks(p.first), func(l link) bool {
		return strings.HasPrefix(l.name, "gateway-") || strings.HasPrefix(l.name, "egress-")
	})
	fault := p.partition(agent, "two-way", cut)
	p.t.Logf("%s %s: %s", time.Now().Format(time.TimeOnly), agent.name, fault.name)
	p.loops[0].Advance(faultBatches)
	report, _ := world.lab.Federation.CLI(p.ctx, "check", "--only", "proxy-away", "-o", "json")
	fault.undo()
	for _, want := range []string{"injected-c1", "egress-" + p.tenant.namespace, "pod is ready"} {
		if !strings.Contains(string(report), want) {
			p.t.Errorf("no finding proxy-away has %q", want)
		}
	}
	p.recoverFrom(nil)
}

// endure keeps faults in effect while clients send requests, and then ends them.
func (p *controlPlane) endure(random *rand.Rand, victims []victim) {
	p.counts.unconfirmed.Store(slices.ContainsFunc(victims, func(v victim) bool { return v.confirms }))
	for _, v := range victims {
		fault := p.inject(random, v)
		defer fault.undo()
		p.t.Logf("%s %s: %s", time.Now().Format(time.TimeOnly), v.name, fault.name)
	}
	p.loops[0].Advance(faultBatches)
}

// recoverFrom starts what has exited, and waits until all proxies are connected and all identities are back.
func (p *controlPlane) recoverFrom(victims []victim) {
	for _, v := range victims {
		if m := v.apiOf; m != nil {
			must(p.t, world.lab.APIServer(m.Cluster).Revive(p.ctx), m.AwaitAPI(p.ctx))
			must(p.t, m.Restart(world.lab.Binaries, lab.ControllerManager))
		}
	}
	suite.Eventually(p.t, "the control plane has recovered", func() error {
		for _, node := range world.lab.Federation.Nodes() {
			must(p.t, node.Revive(p.ctx))
		}
		return errors.Join(p.each(p.agentsReady), p.allConnected())
	})
	for _, c := range p.clients {
		p.awaitServed(c)
	}
	p.counts.unconfirmed.Store(false)
	p.t.Logf("%s recovered: %d requests so far, %d denied", time.Now().Format(time.TimeOnly),
		p.counts.sent.Load(), p.counts.denied.Load())
}

// agentsReady also replaces agents that have exited, for which the kubelet would wait longer in each round.
func (p *controlPlane) agentsReady(m *member) error {
	pods := m.Kube.CoreV1().Pods(systemNamespace)
	list, err := pods.List(p.ctx, agentPods)
	if err != nil {
		return err
	}
	ready := 0
	for _, pod := range list.Items {
		for _, c := range pod.Status.ContainerStatuses {
			if c.State.Waiting != nil && c.State.Waiting.Reason == "CrashLoopBackOff" {
				err = errors.Join(err, pods.Delete(p.ctx, pod.Name, metav1.DeleteOptions{}))
			}
			if _, gone := m.Processes(p.ctx, systemNamespace, pod.Name, c.Name); c.Ready && gone == nil {
				ready++
			}
		}
	}
	_, inactive := workingAgent(p.ctx, m)
	return errors.Join(err, inactive, equal("ready agents in "+m.Name, ready, 2))
}

// allConnected also waits until no egress gateway lacks a confirmation of pods' IPs.
func (p *controlPlane) allConnected() error {
	var list struct{ Items []model.ProxyStatus }
	out, err := world.lab.Federation.CLI(p.ctx, "workload", "list", "-o", "json")
	if err := cmp.Or(err, json.Unmarshal(out, &list)); err != nil {
		return err
	}
	for _, m := range p.members {
		for name, pod := range p.proxyPods(m) {
			connected := slices.ContainsFunc(list.Items, func(s model.ProxyStatus) bool {
				return s.Workload == model.PodWorkloadID(pod.Namespace, pod.Name) && s.Connected && s.Ready
			})
			err = errors.Join(err, suite.Expect(connected, "%s of %s is not connected", name, m.Name))
			if strings.HasPrefix(name, "egress-") {
				said, failed := m.Fetch(p.ctx, "http://"+pod.Status.PodIP+":7720/readyz")
				err = errors.Join(err, failed, suite.Expect(!strings.Contains(said, "confirmed"), "%s: %s", name, said))
			}
		}
	}
	return err
}

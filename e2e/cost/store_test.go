//go:build e2e

package cost

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// The memory limits of the Helm chart, in MiB.
const nodeLimit, agentLimit = 1024, 512

// policyShape is a form of policy that takes much memory for its weight. In spec, # stands for its number.
type policyShape struct{ name, kind, spec string }

func policyShapes() []policyShape {
	list := func(n int, item string) string {
		items := make([]string, n)
		for i := range items {
			items[i] = strings.ReplaceAll(item, "@", fmt.Sprint(i))
		}
		return "[" + strings.Join(items, ",") + "]"
	}
	const allow = "{target: {namespaces: [n#]}, action: Allow, rules: %s}"
	const route = "{parentRefs: [{kind: Service, namespace: n#, name: a}], rules: %s}"
	paths := list(32, "/@"+strings.Repeat("x", 200))
	return []policyShape{
		{name: "small", kind: "HTTPRoute", spec: fmt.Sprintf(route, "[{backendRefs: [{name: b, port: 80}]}]")},
		{name: "text", kind: "AuthorizationPolicy", spec: fmt.Sprintf(allow, list(30, "{to: [{paths: "+paths+"}]}"))},
		{name: "objects", kind: "AuthorizationPolicy", spec: fmt.Sprintf(allow,
			list(20, "{from: "+list(20, "{namespaces: [a]}")+"}"))},
		{name: "targets", kind: "TrafficPolicy", spec: fmt.Sprintf("{target: {namespaces: %s, services: %s}, %s}",
			list(16, "n#-@"+strings.Repeat("x", 50)), list(16, "s@"+strings.Repeat("x", 50)), "timeouts: {idle: 1m}")},
		{name: "namespaces", kind: "ExportRule", spec: fmt.Sprintf(`{from: ["*"], to: ["*"], namespaces: %s}`,
			list(5000, "n#-@"))},
	}
}

// TestFullStore fills the store up to the admins' quota, and measures the peak memory of a node and of an agent that
// receives every policy, also across a restart of each.
func TestFullStore(t *testing.T) {
	for _, shape := range policyShapes() {
		t.Run(shape.name, func(t *testing.T) {
			trial{T: t, Federation: suite.Federation(t, "cost.test"), build: present}.measureFullStore(shape)
		})
	}
}

func (t trial) measureFullStore(shape policyShape) {
	ctx, node, site := t.Context(), t.NewNode("node", "eu"), t.NewSite("eu")
	node.Host = limitedHost(nodeLimit)
	site.Host = limitedHost(agentLimit)
	t.must(t.RaiseNodes(ctx, node))
	token, err := t.JoinToken(ctx, site.Name, "*")
	t.must(err, t.StartAgent(site, token), t.Await(ctx, site.AgentName(), site.Health))
	t.must(t.RaiseWorkloads(ctx, t.exporter("cart", "eu")))
	stored := t.fillStore(shape)
	peaks := map[string]int64{}
	measure := func(step string) {
		const deny = "{kind: AuthorizationPolicy, name: %s, spec: {target: {namespaces: [shop]}, action: Deny, %s}}"
		t.must(t.Apply(ctx, fmt.Sprintf(deny, step, "rules: [{from: [{namespaces: [intruder]}]}]")))
		// On a busy machine, an agent needs longer for the whole store than one command may take.
		t.must(fleet.Eventually(ctx, 3*time.Minute, func() error {
			_, err := t.Federation.Run(ctx, "wait")
			return err
		}))
		for _, name := range []string{node.Name, site.AgentName()} {
			cost, err := fleet.CostOf(t.Processes.Pid(name))
			t.must(err)
			peaks[name] = max(peaks[name], cost.Peak>>20)
		}
	}
	measure("full")
	t.must(t.Stop(node.Name), t.StartNode(node, ""), t.Await(ctx, node.Name, node.Health))
	measure("node-restarted")
	t.must(t.Stop(site.AgentName()), t.StartAgent(site, ""), t.Await(ctx, site.AgentName(), site.Health))
	measure("agent-restarted")
	t.record("Peak memory with a full store: "+shape.name, "%d policies; node %d MiB, agent %d MiB",
		stored, peaks[node.Name], peaks[site.AgentName()])
	if peaks[node.Name] > nodeLimit || peaks[site.AgentName()] > agentLimit {
		t.Error("a process exceeds the chart's memory limit")
	}
}

// limitedHost has the garbage collector's settings of a container with a memory limit, in MiB.
func limitedHost(limit int) local.Host {
	return local.Host{Env: []string{"GOGC=", fmt.Sprintf("GOMEMLIMIT=%dMiB", limit*9/10)}}
}

// fillStore applies policies until a single one exceeds the quota, and returns their number.
func (t trial) fillStore(shape policyShape) (stored int) {
	for batch := min(1000, 250_000/len(shape.spec)); batch > 0; {
		var text strings.Builder
		for n := stored; n < stored+batch; n++ {
			spec := strings.ReplaceAll(shape.spec, "#", fmt.Sprint(n))
			fmt.Fprintf(&text, "---\n{kind: %s, name: p%d, spec: %s}\n", shape.kind, n, spec)
		}
		err := t.Apply(t.Context(), text.String())
		if err != nil && strings.Contains(err.Error(), "their quota is") {
			batch /= 2
			continue
		}
		t.must(err)
		stored += batch
	}
	return stored
}

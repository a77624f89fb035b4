//go:build e2ekube

package kube

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/deploy/image"
	"github.com/hanse-mesh/hanse/deploy/selftest/plan"
	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/process"
)

// platformFault is a fault of real platforms, imitated in one cluster. plant undoes it when the test ends.
type platformFault struct {
	code  string
	plant func(*operator, *member)
}

var (
	// A proxy on the way to applications resets the TTL. The way to the agent keeps it.
	ttlReset = platformFault{"mark-lost", func(o *operator, m *member) {
		o.filter(m, "forward priority 0", "tcp dport 8080 ip ttl set 64; tcp dport 8080 ip6 hoplimit set 64")
	}}
	// The firewall of a private cluster keeps the API server from pods.
	privateControlPlane = platformFault{"webhook-unreachable", func(o *operator, m *member) {
		o.filter(m, "output priority 10", fmt.Sprintf("tcp dport 10250 ip daddr %s drop", m.Addresses.Pods[0]))
		// The API server keeps its connections to the webhook, so responses are dropped too.
		o.filter(m, "input priority 10", fmt.Sprintf("tcp sport 10250 ip saddr %s drop", m.Addresses.Pods[0]))
	}}
	// An admission policy forbids NET_ADMIN, as GKE Autopilot's does.
	noNetAdmin = platformFault{"capture-forbidden", func(o *operator, m *member) {
		must(o.t, m.Apply(o.ctx, noNetAdminPolicy))
		o.t.Cleanup(func() {
			must(o.t, m.Kube.AdmissionregistrationV1().ValidatingAdmissionPolicyBindings().Delete(o.ctx, "no-net-admin", metav1.DeleteOptions{}))
		})
	}}
	// The load balancers are internal, or behind NAT. That of the federation node is spared.
	internalBalancer = platformFault{"gateway-unreachable", func(o *operator, m *member) { o.filterBalancers(m, "drop") }}
	// A tunnel drops large packets, and ICMP is blocked.
	smallMTU = platformFault{"mtu", func(o *operator, m *member) { o.filterBalancers(m, "meta length > 1400 drop") }}
	// The cluster's DNS does not forward clusterset.local.
	noForwarding = platformFault{"clusterset-dns", func(o *operator, m *member) {
		o.filter(m, "forward priority 0", "meta l4proto {tcp, udp} th dport 8053 reject")
	}}
	// The image's program is for another processor.
	otherArchitecture = platformFault{"image-architecture", func(o *operator, m *member) {
		program := o.file("hanse", "\x7fELF for another processor")
		must(o.t, os.Chmod(program, 0o755), m.Import(o.ctx, image.Image{
			Name: checkedImage, Entrypoint: []string{"/hanse"}, User: "65532:65532", Layers: [][]image.File{{{Path: "hanse", Source: program}}},
		}))
		o.t.Cleanup(func() { must(o.t, m.TagImage(o.ctx, lab.HanseImage, checkedImage)) })
	}}
)

const checkedImage = lab.HanseImage + "-checked"

const noNetAdminPolicy = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: no-net-admin}
spec:
  matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}]}
  validations:
  - message: the capability NET_ADMIN is not allowed
    expression: "!(object.spec.containers + object.spec.?initContainers.orValue([])).exists(c, 'NET_ADMIN' in c.?securityContext.?capabilities.?add.orValue([]))"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: no-net-admin}
spec: {policyName: no-net-admin, validationActions: [Deny]}
`

// filter adds nftables rules to a cluster's node until the test ends.
func (o *operator) filter(m *member, hook, rules string) {
	table := "inet fault-" + strings.Fields(hook)[0]
	_, err := m.Nodes[0].Run(o.ctx, fmt.Sprintf("nft 'table %s { chain c { type filter hook %s; %s; }; }'", table, hook, rules))
	must(o.t, err)
	o.t.Cleanup(func() {
		_, err := m.Nodes[0].Run(o.ctx, "nft delete table "+table)
		must(o.t, err)
	})
}

func (o *operator) filterBalancers(m *member, rule string) {
	o.filter(m, "prerouting priority -200", fmt.Sprintf("ip daddr %s accept; iifname wan tcp dport 443 %s", m.BalancerOf(systemNamespace, "hanse-server-0"), rule))
}

// 'hanse check --pre' and 'hanse test' name the faults of platforms in the clusters that have them, pass without them, and leave nothing behind.
func TestInstallChecks(t *testing.T) {
	o := newOperator(t)
	for _, m := range world.members {
		must(t, m.TagImage(o.ctx, lab.HanseImage, checkedImage))
	}
	pre, test := []string{"check", "--pre", "--contexts", allContexts, "--image", checkedImage}, []string{"test"}
	install := []string{"install", "--federation", "shop.test", "--contexts", allContexts, "--image", checkedImage}

	t.Run("pre/pods", func(t *testing.T) { o.in(t).names(pre, ttlReset, privateControlPlane, noNetAdmin) })
	t.Run("pre/clusters", func(t *testing.T) { o.in(t).names(pre, internalBalancer, smallMTU, otherArchitecture) })
	t.Run("pre/interrupted", func(t *testing.T) { o.in(t).interruptsChecks(pre, "starting temporary pods") })
	t.Run("pre/stops the installation", func(t *testing.T) {
		o := o.in(t)
		otherArchitecture.plant(o, world.members[2])
		o.fails("nothing was installed", install...)
		for _, m := range world.members {
			must(t, purged(o.ctx, m))
		}
	})
	t.Run("pre/healthy", func(t *testing.T) { o.in(t).passes(pre, 1) })
	o.says("✓ failover: 12 of 12 passed", install...)
	t.Cleanup(func() { o.says("is deleted", "uninstall", "--contexts", allContexts, "--yes") })
	t.Run("test/healthy", func(t *testing.T) {
		runs, err := strconv.Atoi(cmp.Or(os.Getenv("RUNS"), "1"))
		must(t, err)
		o.in(t).passes(test, runs)
		o.in(t).says("no problems found", "check")
	})
	t.Run("test/interrupted", func(t *testing.T) {
		o.in(t).interruptsChecks(test, "starting temporary pods", "sending requests", "deleting pods")
	})
	t.Run("test/policies", func(t *testing.T) { underPolicies(o.in(t), test) })
	t.Run("test/pods", func(t *testing.T) { o.in(t).names(test, ttlReset, privateControlPlane, noNetAdmin) })
	t.Run("test/clusters", func(t *testing.T) { o.in(t).names(test, internalBalancer, smallMTU, noForwarding) })
}

// report runs a check, and verifies its exit code and that it leaves nothing behind.
func (o *operator) report(args []string) (report plan.Report) {
	o.t.Helper()
	began := time.Now()
	out, err := o.run("", append(slices.Clone(args), "-o", "json")...)
	if bad := json.NewDecoder(strings.NewReader(out[max(0, strings.Index(out, "{")):])).Decode(&report); bad != nil {
		o.t.Fatal(err, bad)
	}
	o.t.Logf("%s in %.0f s", report.Summary(), time.Since(began).Seconds())
	if incomplete := report.Count(plan.Failed)+report.Count(plan.Untested) > 0; incomplete != (suite.ExitCode(err) == process.ExitDifferences) {
		o.t.Errorf("the exit code is %d", suite.ExitCode(err))
	}
	o.cleanedUp(args)
	return report
}

func (o *operator) cleanedUp(args []string) {
	o.t.Helper()
	for _, m := range world.members {
		must(o.t, suite.Wait(o.ctx, func(ctx context.Context) error {
			_, err := m.Kube.CoreV1().Namespaces().Get(ctx, plan.Manager, metav1.GetOptions{})
			return suite.Expect(apierrors.IsNotFound(err), "%s keeps the namespace: %v", m.Name, err)
		}))
	}
	if args[0] == "test" && strings.Contains(o.says("", "get", "policies"), plan.Manager) {
		o.t.Error("the federation keeps policies of the test")
	}
}

// names plants a fault in each cluster. Each must be named at a check that involves its cluster, and no failure may have another cause.
func (o *operator) names(args []string, faults ...platformFault) {
	for n, f := range faults {
		f.plant(o, world.members[n])
	}
	report := o.report(args)
	o.t.Log("\n" + strings.Join(report.Lines(), "\n"))
	named := map[string]bool{}
	for _, r := range report.Results {
		n := slices.IndexFunc(faults, func(f platformFault) bool { return f.code == r.Code })
		if n >= 0 && strings.Contains(r.From+r.To, world.members[n].Name) {
			named[r.Code] = true
		} else if r.Outcome == plan.Failed {
			o.t.Errorf("a wrong cause: %+v", r)
		}
	}
	if len(named) != len(faults) {
		o.t.Errorf("only these are named: %v", named)
	}
}

// passes runs a check in healthy clusters.
func (o *operator) passes(args []string, runs int) {
	for range runs {
		if report := o.report(args); report.Count(plan.Passed) != len(report.Results) {
			o.t.Errorf("a false alarm:\n%s", strings.Join(report.Lines(), "\n"))
		}
	}
}

func (o *operator) interruptsChecks(args []string, lines ...string) {
	for _, line := range lines {
		o.interrupts(line, args...)
		o.cleanedUp(args)
	}
}

// underPolicies tests a federation with a default deny, without failover, and with a cluster that imports nothing from another.
func underPolicies(o *operator, test []string) {
	policies := o.file("policies.yaml", `{kind: AuthorizationPolicy, name: default-deny, spec: {target: {namespaces: ["*"]}, action: Allow}}
---
{kind: FailoverPolicy, name: stay, spec: {failover: [{from: c1, steps: [{clusters: [c1]}], only: true}]}}
---
{kind: ImportRule, name: residency, spec: {to: [c3], from: [c2, c3], namespaces: ["*"]}}`)
	o.says("", "apply", "--yes", "-f", policies)
	defer o.says("", "delete", "--yes", "-f", policies)
	var errs []error
	for _, r := range o.report(test).Results {
		forbidden := strings.HasPrefix(r.From, "c3") && strings.HasPrefix(r.To, "c1")
		ok := r.Outcome == plan.Passed && !forbidden || r.Outcome == plan.Skipped && strings.HasPrefix(r.From, "c3")
		errs = append(errs, suite.Expect(ok, "%+v", r))
	}
	must(o.t, errors.Join(errs...))
}

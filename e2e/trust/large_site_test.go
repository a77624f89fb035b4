//go:build e2e

package trust

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/trust/ca"
)

// addProxies attaches further proxies to eu. They run in this process, without Envoys.
func (w *triangle) addProxies(count int) []*suite.Member {
	workloads := make([]model.Workload, count)
	for i := range workloads {
		workloads[i] = model.Workload{
			ID: fmt.Sprint("vm-", i), Namespace: "shop", Locality: model.Locality{Region: "eu"},
			Address: fmt.Sprintf("127.1.%d.%d", i/250, i%250+1), InboundPort: 7721,
		}
	}
	ctx := w.t.Context()
	members, err := suite.Attach(ctx, w.Federation, "eu", workloads, "--namespace", "shop", "--service-account", "web")
	must(w.t, err)
	for _, m := range members {
		go func() { _ = m.Client.RunRenewal(ctx) }()
	}
	return members
}

// signedBy returns the number of proxies whose certificates are from a key.
func signedBy(key ca.Key, members []*suite.Member) (count int) {
	for _, m := range members {
		if held, _ := m.Identity.Get(); key.Has(held.Chain[len(held.Chain)-1]) {
			count++
		}
	}
	return count
}

// logged returns how often a process has logged a message.
func (w *triangle) logged(process, message string) int {
	text, err := os.ReadFile(w.Log(process))
	must(w.t, err)
	return strings.Count(string(text), `msg="`+message)
}

func TestRotationOfALargeSite(t *testing.T) {
	w := raiseTriangle(t, [3]string{})
	members := w.addProxies(2000)
	stop, began := w.requests(), time.Now()
	w.run("keys rotate ca eu")
	t.Logf("%d proxies renewed in %s", len(members), time.Since(began).Round(100*time.Millisecond))
	w.noneFailed(stop())
	if renewed := signedBy(w.keyring(w.sites[0]).Active, members); renewed != len(members) {
		t.Errorf("%d of %d proxies have a certificate of the new key", renewed, len(members))
	}
}

// An agent that gets only the chart's CPU request keeps all of its proxies, and lets no renewal time out.
func TestRotationWithLittleCPU(t *testing.T) {
	w := raiseTriangle(t, [3]string{})
	eu, members := w.sites[0], w.addProxies(1000)
	former := w.keyring(eu).Active
	fixture.LimitCPU(t, 100, w.Processes.Pid(eu.AgentName()))
	before := w.logged(eu.AgentName(), "proxy attached")
	stop, began := w.requests(), time.Now()
	// The rotation continues after the command has stopped waiting for it.
	_, err := w.Run(t.Context(), "keys", "rotate", "ca", "eu", "--timeout", "10s")
	if err != nil && !strings.Contains(err.Error(), "the rotation continues") {
		t.Fatal(err)
	}
	must(t, suite.Within(t.Context(), 5*time.Minute, func(context.Context) error {
		left := signedBy(former, members)
		return suite.Expect(left == 0, "%d proxies have a certificate of the former key", left)
	}))
	t.Logf("%d proxies renewed in %s", len(members), time.Since(began).Round(100*time.Millisecond))
	w.noneFailed(stop())
	if again := w.logged(eu.AgentName(), "proxy attached") - before; again > 0 || before < len(members) {
		t.Errorf("proxies attached %d times before the rotation, and %d times during it", before, again)
	}
	for _, proxy := range []string{"eu-1", "gateway-eu"} {
		if failed := w.logged(proxy, "certificate not renewed"); failed > 0 {
			t.Errorf("%d renewals of %s failed", failed, proxy)
		}
	}
}

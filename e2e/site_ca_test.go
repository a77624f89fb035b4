//go:build e2e

package e2e

import (
	"fmt"
	"syscall"
	"testing"
	"time"

	agentsite "github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/trust/ca"
)

// TestSitesOutliveTheirFirstCA has each call go from a site whose CA's first certificate has ended to one that renews its own meanwhile.
func TestSitesOutliveTheirFirstCA(t *testing.T) {
	ctx := suite.Context(t)
	f, due := suite.Federation(t, "calls.test"), time.Now().Add(10*time.Second)
	for site, age := range map[string]time.Duration{"eu": ca.RootTTL * 3 / 2, "us": ca.RootTTL * 2 / 3} {
		first, err := ca.NewRoot(ca.RootOptions{TrustDomain: site + "." + f.Name, Now: due.Add(-age)})
		if err == nil {
			err = first.Save(f.Data("agent-"+site), "ca")
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	// A key of this age would be rotated instead.
	f, err := suite.Wrapped(f, "hanse-unrotated", "env HANSE_CA_ROTATION_INTERVAL=0")
	if err != nil {
		t.Fatal(err)
	}
	l := raiseUnderCalls(t, ctx, f)
	suite.Must(t, l.Processes.Signal(l.CartEU.Name, syscall.SIGTERM))
	<-l.Processes.Done(l.CartEU.Name)

	suite.WithoutFailures(t, l.load(), func() {
		suite.Sleep(ctx, time.Until(due))
		l.Processes.Kill(l.US.AgentName())
		suite.Must(t, l.StartAgent(l.US, ""))
		suite.Until(t, func() error {
			var held []agentsite.BelievedBundle
			err := l.Read(ctx, &held, "trust", "list", "--data-dir", l.Data(l.EU.AgentName()))
			if err == nil && (len(held) != 2 || held[1].Sequence == 1 || len(held[1].Roots) != 1) {
				err = fmt.Errorf("eu holds %+v", held)
			}
			return err
		})
		t.Log("eu believes the renewed CA of us")
	})
	// An agent's probes show both certificates of its CA to the other site's gateway.
	suite.Until(t, func() error { _, err := l.Run(ctx, "check"); return err })
}

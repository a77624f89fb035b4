package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/calls"
	"github.com/hanse-mesh/hanse/cluster-agent/outlier"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/cluster-agent/source/proxies"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// siteIdentityTTL is the life of the agent's certificate from the site's CA. It is renewed at each start, and from a third of its life on.
const siteIdentityTTL = 30 * 24 * time.Hour

// openSite loads or makes the site's CA, and the registry.
func (a *agentParts) openSite(ctx context.Context) error {
	keys, err := a.openKeyring()
	if err != nil {
		return err
	}
	// A VM site has its first key before it can have a standby, and must start although it cannot reach that.
	if a.kube != nil {
		if err := a.storeKeys(ctx); err != nil {
			return err
		}
	}
	a.siteCA, a.siteIdentity = &ca.WorkloadSigner{Clock: a.clock}, identity.NewSource(a.clock)
	a.siteCA.Set(keys)
	began := a.clock.Now()
	a.calls = calls.New(calls.Config{
		Cluster: a.member.Cluster, TrustDomain: a.member.TrustDomain, Began: began, Passed: func() time.Duration { return a.clock.Now().Sub(began) },
		Open:         func(see func(model.Workload, []model.OpenCalls, bool)) { a.site.OpenCalls(see) },
		InvalidToken: func() { run.Signal(a.invalidToken) },
	})
	a.assembleTaps()
	a.site, err = proxies.New(proxies.Config{
		Dir: filepath.Join(a.opts.DataDir, site.SiteFolder), TrustDomain: a.member.TrustDomain, Cluster: a.member.Cluster,
		Federation: a.member.Federation, Signer: a.siteCA, Peer: a.workloadPeer, Pods: a.pods(), Network: a.network(), Machines: a.machines(),
		Clock: a.clock, Logger: a.logger, SVIDTTL: a.opts.SVIDTTL, WithdrawTTL: a.opts.WithdrawTTL, Declarable: a.opts.Declarable, Region: a.opts.Region,
		Problems: a.source("workloads", model.ProblemControllerDegraded, ""), Verify: a.verifyWorkload, Outdated: a.outdated, Address: a.opts.Address,
		Standby: a.standbyOfSite(), Calls: a.takeCalls, Tapped: a.taps.Take, Accepted: a.accepted,
		Outliers:  func() ([]policy.TrafficPolicy, []outlier.Pod) { return a.core.Outliers(), a.core.InjectedPods() },
		EjectPods: func(v map[string]outlier.Verdict) { a.core.EjectPods(v) },
	})
	return err
}

// hadCA reports whether the data directory has a file that is written only after the CA.
func (a *agentParts) hadCA() bool {
	return slices.ContainsFunc([]string{site.BundlesFile, site.CacheFile, site.EpochFile}, func(name string) bool {
		_, err := os.Stat(filepath.Join(a.opts.DataDir, name))
		return err == nil
	})
}

// newCAAdvice returns the steps by which a site that has lost its CA gets a new one.
func (a *agentParts) newCAAdvice() string {
	forget := "run 'hanse trust forget " + a.member.TrustDomain + "' on the agent of every other cluster"
	if a.kube != nil {
		return "join as a new member with a new CA: run 'hanse cluster leave --remove-member' and 'hanse cluster join', then " + forget
	}
	return fmt.Sprintf("join as a new member with a new CA: run 'hanse leave %[1]s', start the agent with an empty --data-dir and a token from "+
		"'hanse token create cluster %[1]s', %[2]s, and restart every proxy of this site with a new workload token", a.member.Cluster, forget)
}

// openKeyring reads the keys of the site's CA, and makes the first one at a new site.
func (a *agentParts) openKeyring() (keys ca.Keyring, err error) {
	text, err := os.ReadFile(a.caFile())
	if err == nil {
		if keys, err = ca.ParseKeyring(text); err != nil {
			err = fmt.Errorf("load the site's CA from %s: %w", a.caFile(), err)
		}
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return keys, err
	}
	if a.hadCA() {
		return keys, errors.New("the site's CA (" + site.SiteCAName + ".pem) is missing from --data-dir: restore it from a backup, or " + a.newCAAdvice())
	}
	first, err := ca.NewRoot(ca.RootOptions{TrustDomain: a.member.TrustDomain, CommonName: "Hanse CA of " + a.member.TrustDomain, Now: a.clock.Now()})
	if err == nil {
		err = first.Save(a.opts.DataDir, site.SiteCAName)
	}
	if err != nil {
		return keys, err
	}
	return ca.NewKeyring(first)
}

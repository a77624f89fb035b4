package agent

import (
	"fmt"
	"math"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/process"
)

// siteStatus returns the status record of this site, which operators see.
func (a *agentParts) siteStatus() model.SiteStatus {
	a.known.Refresh()
	s := model.SiteStatus{
		AgentVersion: process.Version, EarliestExpiry: a.earliestExpiry(), CertificateSeconds: uint32(min(a.opts.SVIDTTL/time.Second, math.MaxInt32)),
		Kubernetes: a.kube != nil,
	}
	s.SetProxies(withStandbys(a.site.Proxies(), a.serving.publisher.Current()))
	s.Revoked = new(uint32(a.site.ActiveRevocations()))
	s.Enforces = policy.Features()
	s.Protocol = model.CurrentVersion
	if a.pair != nil {
		s.Protocol, _ = a.pair.Protocol()
	}
	if a.kube != nil {
		s.Unmeshed, s.UnmeshedKnown = a.kube.Unmeshed()
	}
	return s
}

func (a *agentParts) earliestExpiry() time.Time {
	return clock.Sooner(a.site.EarliestExpiry(), a.authority.siteIdentity.Expiry())
}

// notReady returns the reasons why this agent cannot serve its site. An agent on standby counts as ready.
func (a *agentParts) notReady() []string {
	if a.webhook != nil && !a.webhook.Ready() {
		return append(a.ownProblems(), "the injection webhook has not started yet")
	}
	if a.standby.Load() {
		return nil
	}
	if !a.assembled.Load() {
		return []string{*a.waiting.Load()}
	}
	var missing []string
	if !a.core.Ready() {
		missing = append(missing, fmt.Sprintf("the federation's state has not arrived yet (%s)", a.uplink.Stats().LastError))
	}
	if a.core.HasOtherCA() {
		missing = append(missing, "the federation has a different CA for this cluster and rejects "+
			"the one in --data-dir: restore the directory from a backup, or "+a.authority.newCAAdvice())
	} else if err := a.authority.outdated(); err != nil {
		missing = append(missing, err.Error())
	}
	return missing
}

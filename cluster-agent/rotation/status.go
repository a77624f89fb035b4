package rotation

import (
	"fmt"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/trust/ca"
)

// patience is the time after which a published root that does not sign yet is a problem. It exceeds foreignLead.
const patience = 30 * time.Minute

// Status returns the state of the CA.
func (r *Rotator) Status() model.CAStatus {
	keys := r.cfg.Signer.Keyring()
	s, issued := keys.Status(), r.cfg.Site.Issued(keys.Active.Certificate().SubjectKeyId)
	if len(keys.Former) == 0 {
		// There is no other key to renew from, also for a proxy that has not reported its certificate yet.
		issued.Renewed = issued.Proxies
	}
	s.Proxies, s.Renewed, s.RotatesAt, s.Waiting = issued.Proxies, issued.Renewed, r.scheduled(keys, r.cfg.Site.CAView()), r.told.Load().waiting
	_, s.Problem = r.problem(keys)
	return s
}

// Problems returns the CA's most urgent problem, if it has one.
func (r *Rotator) Problems() []model.SiteProblem {
	code, text := r.problem(r.cfg.Signer.Keyring())
	if code == "" {
		return nil
	}
	return []model.SiteProblem{{Code: code, Subject: model.ClusterSubject(r.cfg.Member.Cluster), Text: text}}
}

func (r *Rotator) problem(keys ca.Keyring) (model.ProblemCode, string) {
	p, now, cluster := r.told.Load(), r.cfg.Clock.Now(), r.cfg.Member.Cluster
	var renewal, expiry time.Time
	if keys.Active.Upstream != nil {
		renewal, expiry = keys.Active.UpstreamTimes()
	}
	remedy := fmt.Sprintf("run 'hanse ca request %s --renew' and 'hanse ca install'", cluster)
	if p.upstreamFailed != nil {
		remedy = p.upstreamFailed.Error()
	}
	switch {
	case keys.NextStep == model.CAUnconfirmed:
		return model.ProblemCAInvalid, fmt.Sprintf("the compromised CA is still trusted: run 'hanse keys rotate ca %s --compromised' again to confirm its replacement, or --cancel", cluster)
	case r.Outdated() != nil:
		return model.ProblemCAInvalid, r.outdatedError().Error()
	case !expiry.IsZero() && now.After(expiry):
		return model.ProblemCAInvalid, fmt.Sprintf("the CA's upstream certificate expired at %s, so peers that trust only the upstream root reject the cluster's workloads: %s", stamp(expiry), remedy)
	case p.failed != nil:
		return model.ProblemCARotation, "the CA cannot take its next step: " + p.failed.Error()
	case p.upstreamFailed != nil:
		return model.ProblemCARotation, remedy
	case !renewal.IsZero() && now.After(renewal) && r.cfg.Upstream == nil:
		return model.ProblemCARotation, fmt.Sprintf("the CA's upstream certificate expires at %s: %s", stamp(expiry), remedy)
	case p.waiting != "" && now.Sub(keys.Next.Since) > patience:
		return model.ProblemCARotation, "the rotation of the CA waits for " + p.waiting
	}
	if len(keys.Former) > 0 && keys.Former[0].Compromised {
		if names := r.cfg.Site.Stranded(keys.Former[0].Until); len(names) > 0 {
			return model.ProblemCARotation, "disconnected workloads have only a certificate of the withdrawn CA, and need a new token if their proxies are running: " + model.Few(names, 5)
		}
	}
	return "", ""
}

package rotation

import (
	"context"
	"errors"
	"fmt"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/upstream"
)

// Change carries out an operator's order. One that is rejected, with a model.QueryError, changes nothing.
func (r *Rotator) Change(ctx context.Context, c model.CAChange) (model.CAChanged, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	view := r.cfg.Site.CAView()
	keys, err := r.changed(r.cfg.Signer.Keyring(), c, view)
	if err != nil {
		return model.CAChanged{}, &model.QueryError{Code: model.QueryInvalid, Message: "the CA is unchanged: " + err.Error()}
	}
	if c.DryRun {
		return model.CAChanged{Status: r.Status(), Warnings: r.warnings(c.Action)}, nil
	}
	if err := r.store(ctx, keys); err != nil {
		return model.CAChanged{}, err
	}
	out := model.CAChanged{Status: r.Status(), Warnings: r.warnings(c.Action)}
	switch c.Action {
	case model.CARequest:
		out.CSR, err = csrText(keys.Next)
	case model.CARequestRenewal:
		out.CSR, err = csrText(keys.Active)
	case model.CAReplace:
		// The site's own bundle is ahead of a restored federation's.
		own, _ := r.cfg.Site.OwnBundle()
		out.Bundle, err = ca.Keyring{Active: keys.Next}.Sign(r.cfg.Member.TrustDomain, max(content(view.Bundle).Sequence, content(own).Sequence)+1)
	case model.CARotate, model.CASelfSign, model.CAInstall, model.CACancel:
	}
	return out, err
}

func (r *Rotator) changed(keys ca.Keyring, c model.CAChange, view site.CAView) (ca.Keyring, error) {
	step := r.firstStep()
	switch c.Action {
	case model.CAReplace:
		return keys.Begin(model.CAUnconfirmed, r.cfg.Clock.Now())
	case model.CAInstall:
		return r.install(keys, []byte(c.Certificates))
	case model.CACancel:
		return keys.Cancel()
	case model.CARequestRenewal:
		if keys.Active.Upstream == nil {
			return keys, errors.New("it has no upstream certificate to renew: omit --renew")
		}
		return keys, nil
	case model.CARequest:
		step = model.CARequested
	case model.CASelfSign:
		if r.cfg.Upstream != nil {
			return keys, errors.New("the agent would adopt its upstream CA again: restart it without one first")
		}
	case model.CARotate:
		if keys.Active.Upstream != nil && r.cfg.Upstream == nil {
			return keys, errors.New("it is an intermediate of your own CA: use 'hanse ca request' and 'hanse ca install', or --self-signed to leave that CA")
		}
	default:
		return keys, fmt.Errorf("action %.40q is unknown", c.Action)
	}
	if first := r.prerequisite(view); first != "" {
		return keys, errors.New("a rotation must wait for " + first)
	}
	return keys.Begin(step, r.cfg.Clock.Now())
}

// install takes a chain for the active key, or else for the next one.
func (r *Rotator) install(keys ca.Keyring, text []byte) (ca.Keyring, error) {
	now, domain := r.cfg.Clock.Now(), r.cfg.Member.TrustDomain
	if keys.Active.Upstream == nil && keys.NextStep == "" {
		return keys, errors.New("no certificate was requested: run 'hanse ca request'")
	}
	chain, err := upstream.Chain(text, keys.Active.Certificate().PublicKey, domain, now)
	if keys.NextStep != "" && (err != nil || keys.Active.Upstream == nil) {
		chain, err = upstream.Chain(text, keys.Next.Certificate().PublicKey, domain, now)
	}
	if err != nil {
		return keys, err
	}
	return keys.Install(chain, now)
}

// warnings names the proxies that would not follow the replacement of a compromised key.
func (r *Rotator) warnings(action model.CAAction) []string {
	if action == model.CAReplace && r.Outdated() != nil {
		return []string{"the agent lacks the CA's current key: after the confirmation, " +
			"the cluster's requests fail until each VM's proxy is restarted with a new token"}
	}
	return nil
}

func csrText(k ca.Key) (string, error) {
	der, err := k.CSR()
	return string(upstream.EncodeCSR(der)), err
}

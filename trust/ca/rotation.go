package ca

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/trust/bundle"
)

// maxFormer is the number of rotations across which another cluster catches up. With the active key, these fill a bundle.
const maxFormer = 7

// Begin makes the next key. step is what it waits for: its publication, an upstream CA's certificate, or the confirmation of a compromise. A key that waits for
// the same is kept, so that an order can be repeated.
func (r Keyring) Begin(step model.CAStep, now time.Time) (Keyring, error) {
	switch {
	case r.NextStep == step:
		return r, nil
	case step == model.CAUnconfirmed:
		// A compromise overrides every other rotation.
	case r.NextStep != "":
		return r, fmt.Errorf("another rotation is in step %q: see 'hanse keys status'", r.NextStep)
	case len(r.published()) > maxFormer:
		return r, fmt.Errorf("%d former roots are still in use, which is the limit: retry after %s", maxFormer, stamp(r.Former[maxFormer-1].Until))
	}
	active, err := r.Active.Authority()
	if err != nil {
		return r, err
	}
	// The common name is unique, because upstream CAs may drop the rest of a subject. The start is that of the first key, in case this clock is ahead.
	name := fmt.Sprintf("Hanse CA %.8s of %.43s", rand.Text(), active.TrustDomain())
	next, err := newSelfSigned(active.td, name, active.cert.NotBefore, now.Add(RootTTL))
	if err != nil {
		return r, err
	}
	r.NextStep = step
	r.Next, err = keyOf(next, now)
	return r, err
}

// Cancel discards a next key that was not published.
func (r Keyring) Cancel() (Keyring, error) {
	if r.NextStep == model.CAPublishing {
		return r, errors.New("the new root is already published; the present key keeps signing until the rotation can continue")
	}
	r.Next, r.NextStep = Key{}, ""
	return r, nil
}

// Activate makes the next key sign. until is the expiry of the last certificate of the present one. After a compromise, all other keys are dropped.
func (r Keyring) Activate(now, until time.Time) (Keyring, error) {
	active, err := r.Active.Authority()
	if err != nil {
		return r, err
	}
	next := Keyring{Active: r.Next, Former: r.lineage()[:min(len(r.Former)+1, maxFormer)]}
	next.Active.Since, next.Former[0].Until, next.Former[0].Upstream = now, until, nil
	if next.Active.Cross, err = active.certify(r.Next.Root, active.cert.NotBefore, now); err != nil {
		return r, err
	}
	if r.NextStep != model.CAUnconfirmed {
		next.JWT, err = r.JWT.Rotate(now)
		return next, err
	}
	for i := range next.Former {
		next.Former[i].Private, next.Former[i].Compromised = nil, true
	}
	next.JWT, _, err = next.JWT.Step(now)
	return next, err
}

// Age erases the former keys whose certificates have expired, and renews the active root when a third of its life is left. A renewed root has the same name
// and key, so nobody needs to hear of it for years.
func (r Keyring) Age(now time.Time) (Keyring, error) {
	r.Former = slices.Clone(r.Former)
	for i, k := range r.Former {
		if now.After(k.Until) {
			r.Former[i].Private, r.Former[i].Linked = nil, !k.Compromised && !now.After(k.Until.Add(crossCarried))
		}
	}
	if r.Active.Certificate().NotAfter.Sub(now) >= RootTTL/3 {
		return r, nil
	}
	active, err := r.Active.Authority()
	if err == nil {
		r.Active.Root, err = active.signOwn(now.Add(RootTTL))
	}
	return r, err
}

// Status returns the progress of the rotation, as far as the keys tell it.
func (r Keyring) Status() model.CAStatus {
	s := model.CAStatus{Step: model.CASettled, Fingerprint: bundle.Fingerprint(r.Active.Root), Since: r.Active.Since.UTC()}
	for _, k := range r.Former {
		if k.Private != nil && k.Until.After(s.RetiresAt) {
			s.Step, s.RetiresAt = model.CARetiring, k.Until.UTC()
		}
	}
	if r.NextStep != "" {
		s.Step, s.BackupAfter = r.NextStep, r.Next.Since.UTC()
	} else if len(r.Former) > 0 {
		s.BackupAfter = s.Since
	}
	// A requested key gets its root with the upstream CA's certificate.
	if r.NextStep != "" && r.NextStep != model.CARequested {
		s.Next = bundle.Fingerprint(r.Next.Root)
	}
	if r.Active.Upstream != nil {
		s.Upstream = certificate(r.Active.Upstream[0]).Issuer.String()
		_, s.UpstreamExpiry = r.Active.UpstreamTimes()
	}
	return s
}

package site

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/internal/immutable"
	"github.com/hanse-mesh/hanse/trust/bundle"
)

// offerBundle takes a trust domain's bundle as the node at an address shows it.
func (c *Core) offerBundle(trustDomain string, b model.SignedBundle, shownBy string) {
	c.mu.Lock()
	// Every state has all bundles, and to parse them would be most of the cost of a new policy.
	if e, held := c.bundles.Get(trustDomain); held && bytes.Equal(e.Signed.Statement, b.Statement) {
		delete(c.disbelieved, trustDomain)
		c.mu.Unlock()
		return
	}
	next, verdict, err := c.bundles.Offer(b)
	c.bundles = next
	if verdict == bundle.Replaced {
		c.changed(BundlesFile)
	}
	if err == nil {
		delete(c.disbelieved, trustDomain)
	} else {
		c.disbelieved[trustDomain] = BundleProblem(trustDomain, err)
		c.changed()
	}
	c.mu.Unlock()
	switch verdict {
	case bundle.Refused:
		c.cfg.Logger.Error("a trust bundle is refused; the held one stays in force unless its cluster has joined again or its CA is compromised: accept a new CA with 'hanse trust accept'", "error", err)
	case bundle.Witness:
		c.out.Witness.Ask(b, shownBy)
	}
}

// forgetEnded removes the bundles of CAs that have ended themselves: a cluster that comes back with a new one is judged as at first sight. It is called with
// the lock held.
func (c *Core) forgetEnded(ended []model.EndedCA) {
	held := len(c.bundles.Entries())
	if c.bundles = c.bundles.ForgetEnded(ended, c.cfg.Member.TrustDomain); len(c.bundles.Entries()) < held {
		c.changed(BundlesFile)
	}
}

// bindBundles assigns each held bundle to the member for which the federation shows its CA; c.mu is held.
func (c *Core) bindBundles() {
	if c.view == nil {
		return
	}
	for _, m := range c.view.Clusters {
		c.bindBundle(m)
	}
}

func (c *Core) bindBundle(m model.Cluster) {
	// A successor takes effect with the state that brings it: a rotation takes the acknowledged index as proof that Envoys have it.
	if next, followed := c.bundles.Follow(m.TrustDomain, c.view.Bundles[m.TrustDomain]); followed {
		c.bundles = next
		c.changed(BundlesFile)
	}
	if next, replaced := c.bundles.Replace(m, c.view.Bundles[m.TrustDomain], c.cfg.TrustConfirmations && m.Name != c.cfg.Member.Cluster); replaced {
		c.bundles = next
		delete(c.disbelieved, m.TrustDomain)
	}
	if next, bound := c.bundles.Bind(m, c.view.Bundles[m.TrustDomain]); bound {
		c.bundles = next
		c.changed(BundlesFile)
	}
}

// bundlesInForce returns the site's own bundle and those of current members, by trust domain; c.mu is held. The bundle of a former member is kept, so
// that only its own CA or an operator can name a successor, but its certificates are not accepted.
func (c *Core) bundlesInForce() []model.Bundle {
	if c.inForce.view == c.view && immutable.Same(c.inForce.held.Entries(), c.bundles.Entries()) {
		return c.inForce.list
	}
	var out []model.Bundle
	if e, held := c.bundles.Get(c.cfg.Member.TrustDomain); held {
		out = append(out, e.Bundle)
	}
	if c.view != nil {
		for _, m := range c.view.Clusters {
			if e, held := c.bundles.Get(m.TrustDomain); held && m.TrustDomain != c.cfg.Member.TrustDomain && e.Of(m) {
				out = append(out, e.Bundle)
			}
		}
	}
	slices.SortFunc(out, func(a, b model.Bundle) int { return strings.Compare(a.TrustDomain, b.TrustDomain) })
	c.inForce = inForce{c.view, c.bundles, slices.Clip(out)}
	return c.inForce.list
}

// inForce is the last result of bundlesInForce, which nobody may change, with its inputs.
type inForce struct {
	view *state.View
	held bundle.Held
	list []model.Bundle
}

// HasOtherCA reports whether the federation holds another CA for this membership than the site's own. No other cluster accepts the site's certificates then.
func (c *Core) HasOtherCA() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	own, held := c.bundles.Get(c.cfg.Member.TrustDomain)
	if !held || c.view == nil || own.Of(c.own()) {
		return false
	}
	_, shown := c.view.Bundles[c.cfg.Member.TrustDomain]
	return shown
}

// OwnBundle is the site's own bundle, if it is held.
func (c *Core) OwnBundle() (model.SignedBundle, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e, held := c.bundles.Get(c.cfg.Member.TrustDomain)
	return e.Signed, held
}

// Introduce believes a new trust domain's bundle.
func (c *Core) Introduce(b model.SignedBundle, introduced, sole bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	parsed, _ := bundle.Parse(b)
	next, err := c.bundles.Introduce(b, introduced, sole)
	if err != nil {
		return err
	}
	c.bundles = next
	// A new member introduces all others, one by one.
	if c.view != nil {
		if m, member := c.view.ClusterByTrustDomain(parsed.TrustDomain); member {
			c.bindBundle(m)
		}
	}
	c.changed(BundlesFile)
	return nil
}

// Forgotten is the response to 'hanse trust forget'.
type Forgotten struct {
	// Stale are the first workloads whose Envoys may still accept the forgotten CA.
	Stale []string `json:"stale,omitempty"`
}

// ForgetBundle is an operator's word that a trust domain's CA was replaced: the bundle that the federation shows next is judged as at
// first sight.
func (c *Core) ForgetBundle(trustDomain string) error {
	if trustDomain == c.cfg.Member.TrustDomain {
		return fmt.Errorf("%s is this cluster's own trust domain: "+
			"without its bundle all requests within the cluster would fail", trustDomain)
	}
	defer c.Save()
	c.mu.Lock()
	held := len(c.bundles.Entries())
	c.bundles = c.bundles.Forget(trustDomain)
	if len(c.bundles.Entries()) == held {
		c.mu.Unlock()
		return fmt.Errorf("no bundle is stored for trust domain %q: see 'hanse trust list'", trustDomain)
	}
	c.changed(BundlesFile)
	var shown model.SignedBundle
	var known bool
	if c.view != nil {
		shown, known = c.view.Bundles[trustDomain]
	}
	from := c.viewFrom
	c.mu.Unlock()
	if known {
		c.offerBundle(trustDomain, shown, from)
	}
	return nil
}

// BeliefPinned is the Belief in the cluster's own CA, and in one that an operator has accepted.
const BeliefPinned = "pinned"

// BelievedBundle is an entry of 'hanse trust list': a trust domain's CA certificates that this site accepts.
type BelievedBundle struct {
	TrustDomain string `json:"trustDomain"`
	Sequence    uint64 `json:"sequence"`
	// Belief says on whose word: BeliefPinned, "introduced" (two federation nodes agreed) or "sole" (only one node
	// could be asked).
	Belief string `json:"belief"`
	// Roots are the SHA-256 fingerprints of the root certificates, in hexadecimal.
	Roots []string `json:"roots"`
	// FormerMember is set for the CA of a membership that has ended. Its certificates are rejected.
	FormerMember bool `json:"formerMember,omitempty"`
	// Foreign is set for a ForeignTrustDomain, whose Belief is "foreign".
	Foreign *model.ForeignBundle `json:"foreign,omitempty"`
	// Compromised is set for a CA that an admin has replaced. Its certificates are rejected.
	Compromised bool `json:"compromised,omitempty"`
	// Next is the fingerprint of the root that is to replace it: the site's own new one, or one from 'hanse trust accept'.
	Next string `json:"next,omitempty"`
}

// Believed lists the bundles that this site believes, by trust domain.
func (c *Core) Believed() []BelievedBundle {
	c.mu.Lock()
	defer c.mu.Unlock()
	out, inForce := []BelievedBundle{}, c.bundlesInForce()
	for _, e := range c.bundles.Entries() {
		b := BelievedBundle{
			TrustDomain: e.Bundle.TrustDomain, Sequence: e.Bundle.Sequence, Belief: BeliefPinned, Next: e.Expected,
		}
		b.FormerMember = c.view != nil && !slices.ContainsFunc(inForce, func(one model.Bundle) bool { return one.TrustDomain == b.TrustDomain })
		if b.FormerMember {
			m, _ := c.view.ClusterByTrustDomain(b.TrustDomain)
			b.Compromised, b.FormerMember = e.Superseded(m), !e.Superseded(m)
		}
		switch {
		case e.Sole:
			b.Belief = "sole"
		case e.Introduced:
			b.Belief = "introduced"
		}
		for _, root := range e.Bundle.Roots {
			b.Roots = append(b.Roots, bundle.Fingerprint(root))
		}
		out = append(out, b)
	}
	return out
}

// HeldBundles are all bundles that the site goes by, its own included.
func (c *Core) HeldBundles() []model.Bundle {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.bundlesInForce()
}

package site

import (
	"fmt"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/trust/bundle"
)

// CAView is the part of the federation's state that decides about the site's own CA.
type CAView struct {
	// Index is 0 until the state is known.
	Index uint64
	// Bundle is the site's, as the federation holds it.
	Bundle model.SignedBundle
	// Confirmed is model.Cluster.ConfirmedCA.
	Confirmed string
	// Committed is set once the state has the previous release's command version, to which the leader commits by
	// itself. A cached state may be older, and nodes that apply it do not follow a rotation.
	Committed bool
	// Foreign is set if there are foreign trust domains, which poll for the bundle.
	Foreign bool
}

// CAView returns the federation's view of the site's CA.
func (c *Core) CAView() CAView {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.view == nil {
		return CAView{}
	}
	return CAView{
		Index: c.view.Index, Bundle: c.view.Bundles[c.cfg.Member.TrustDomain], Confirmed: c.own().ConfirmedCA,
		Committed: c.view.CommandVersion() >= model.PreviousVersion, Foreign: len(c.foreign) > 0,
	}
}

// RejectedCAs returns the members whose bundle, as the federation holds it, is not in force here.
func (c *Core) RejectedCAs() (out []model.ClusterName) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.view == nil {
		return nil
	}
	for _, m := range c.view.ClusterList() {
		_, rejected := c.disbelieved[m.TrustDomain]
		if e, _ := c.bundles.Get(m.TrustDomain); rejected || !e.Of(m) {
			out = append(out, m.Name)
		}
	}
	return out
}

// rolledBack returns an error if restored nodes show a compromised CA for a trust domain; c.mu is held.
func (c *Core) rolledBack(trustDomain string) error {
	if c.view == nil {
		return nil
	}
	e, _ := c.bundles.Get(trustDomain)
	if m, _ := c.view.ClusterByTrustDomain(trustDomain); e.RolledBack(m, c.view.Bundles[trustDomain]) {
		return fmt.Errorf("the nodes were restored to a CA that was since replaced as compromised, and new clusters would trust it. Do not accept it: "+
			"run 'hanse keys rotate ca %s --compromised' again", m.Name)
	}
	return nil
}

// ExpectOwnCA names the root that is to replace the site's compromised one; empty for none. The site then switches with the state that confirms it, as other
// clusters do, so that an acknowledged index means the same everywhere.
func (c *Core) ExpectOwnCA(fingerprint string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e, _ := c.bundles.Get(c.cfg.Member.TrustDomain); e.Expected != fingerprint {
		c.bundles, _ = c.bundles.Expect(c.cfg.Member.TrustDomain, fingerprint)
	}
}

// Acceptance is the request and the response of 'hanse trust accept'.
type Acceptance struct {
	Fingerprint string `json:"fingerprint"`
	// InForce is false while the federation shows another CA.
	InForce bool `json:"inForce"`
}

// AcceptCA accepts the CA with a root's fingerprint for a trust domain, now or when the federation shows it. Until then nothing changes.
func (c *Core) AcceptCA(trustDomain, fingerprint string) (out Acceptance, err error) {
	if out.Fingerprint, err = bundle.ParseFingerprint(fingerprint); err != nil {
		return out, err
	}
	if trustDomain == c.cfg.Member.TrustDomain {
		return out, fmt.Errorf("%s is this cluster's own trust domain: run the command at the other clusters' agents",
			trustDomain)
	}
	defer c.Save()
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.rolledBack(trustDomain); err != nil && bundle.SignedByRoot(c.view.Bundles[trustDomain], out.Fingerprint) {
		return out, err
	}
	var held bool
	if c.bundles, held = c.bundles.Expect(trustDomain, out.Fingerprint); !held {
		return out, fmt.Errorf("no member's bundle is stored for trust domain %q: see 'hanse trust list'", trustDomain)
	}
	c.bindBundles()
	c.changed(BundlesFile)
	e, _ := c.bundles.Get(trustDomain)
	out.InForce = e.Expected == ""
	return out, nil
}

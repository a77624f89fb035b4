package site

import (
	"cmp"
	"errors"
	"maps"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/trust/bundle"
	"github.com/hanse-mesh/hanse/trust/foreign"
)

// Foreign returns the state of each foreign trust domain. The map must not be modified.
func (c *Core) Foreign() map[string]foreign.Held {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.foreign
}

// ForeignChanged signals that the sources in Foreign have changed.
func (c *Core) ForeignChanged() <-chan struct{} { return c.foreignChanged }

// TakeForeign records the result of a request to a bundle endpoint.
func (c *Core) TakeForeign(from foreign.Source, b foreign.Bundle, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	was := c.foreign[from.TrustDomain]
	if was.Source != from {
		return
	}
	if is := was.Fetched(b, err, c.cfg.Clock.Now()); is.Failure == "" || is.Failure != was.Failure {
		c.foreign = maps.Clone(c.foreign)
		c.foreign[from.TrustDomain] = is
		c.changed(CacheFile)
	}
}

// readForeign follows a change of the policies; c.mu is held.
func (c *Core) readForeign() {
	next := map[string]foreign.Held{}
	for domain, p := range c.policies.ForeignByDomain() {
		next[domain] = c.foreign[domain].WithSource(foreign.SourceOf(p.Spec))
	}
	if !maps.EqualFunc(next, c.foreign, func(a, b foreign.Held) bool { return a.Source == b.Source }) {
		c.foreign = next
		run.Signal(c.foreignChanged)
	}
}

// checkForeign returns why a trust domain cannot be foreign; c.mu is held. The site's own memory of members counts too: otherwise a compromised leader could
// replace a member's CA by removing the member.
func (c *Core) checkForeign(domain string) error {
	err := c.view.CheckForeign(domain)
	if _, held := c.bundles.Get(domain); held && err == nil {
		return errors.New("it belonged to a member: to accept it, run 'hanse trust forget " + domain + "' at this agent")
	}
	return err
}

// foreignBundles returns the trusted bundles of foreign trust domains, sorted; c.mu is held.
func (c *Core) foreignBundles() (out []model.Bundle) {
	for _, domain := range slices.Sorted(maps.Keys(c.foreign)) {
		if b := c.foreign[domain].Bundle; len(b.Roots) > 0 && c.checkForeign(domain) == nil {
			out = append(out, b.Bundle)
		}
	}
	return out
}

// ForeignStatus describes the bundle of each foreign trust domain, sorted.
func (c *Core) ForeignStatus() (out []model.ForeignBundle) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, domain := range slices.Sorted(maps.Keys(c.foreign)) {
		h, s := c.foreign[domain], model.ForeignBundle{TrustDomain: domain, Cluster: c.cfg.Member.Cluster}
		if _, s.Problem = c.foreignProblem(domain); c.checkForeign(domain) != nil {
			h = foreign.Held{}
		}
		if s.Sequence, s.ExpiresAt = h.Bundle.Sequence, h.Bundle.Expiry(); !h.FetchedAt.IsZero() {
			s.AgeSeconds = new(max(0, int64(c.cfg.Clock.Now().Sub(h.FetchedAt).Seconds())))
		}
		for _, root := range h.Bundle.Roots {
			s.Roots = append(s.Roots, bundle.Fingerprint(root))
		}
		out = append(out, s)
	}
	return out
}

// foreignProblem returns what is wrong with a domain's bundle. The code is empty if there is nothing to report yet. c.mu is held.
func (c *Core) foreignProblem(domain string) (model.ProblemCode, string) {
	h := c.foreign[domain]
	switch err := cmp.Or(c.checkForeign(domain), h.Bundle.ValidAt(c.cfg.Clock.Now())); {
	case err != nil && h.Failure != "":
		return model.ProblemForeignMissing, err.Error() + "; " + h.Failure
	case err != nil:
		return model.ProblemForeignMissing, err.Error()
	case h.From == foreign.Source{} && h.Failure == "":
		return "", "the first fetch is in progress"
	case len(h.Bundle.Roots) == 0:
		return model.ProblemForeignMissing, cmp.Or(h.Failure, "the bundle has no roots, which withdraws all trust")
	case h.Failure != "" && !h.FetchedAt.IsZero():
		return model.ProblemForeignOld, h.Failure + " (last fetched at " + h.FetchedAt.UTC().Format(time.RFC3339) + ")"
	case h.Failure != "":
		return model.ProblemForeignOld, h.Failure
	case h.Bundle.Ignored != "":
		return model.ProblemPolicyIneffective, "bundle " + h.Bundle.Ignored
	}
	return "", ""
}

// foreignProblems returns the problems of all ForeignTrustDomains; c.mu is held.
func (c *Core) foreignProblems() (out []model.SiteProblem) {
	applied := c.policies.ForeignByDomain()
	if len(applied) == 0 {
		return nil
	}
	for _, p := range c.policies.Foreign {
		code, text := c.foreignProblem(p.Spec.TrustDomain)
		if older := applied[p.Spec.TrustDomain].Name; older != p.Name {
			code, text = model.ProblemPolicyIneffective, "the older ForeignTrustDomain "+older+" applies instead: delete one of them"
		}
		if code != "" {
			out = append(out, model.SiteProblem{Code: code, Subject: model.PolicySubject(string(policy.KindForeignTrustDomain), p.Name), Text: p.Spec.TrustDomain + ": " + text})
		}
	}
	return out
}

// BelievedForeign is Believed for foreign trust domains.
func (c *Core) BelievedForeign() (out []BelievedBundle) {
	for _, b := range c.ForeignStatus() {
		out = append(out, BelievedBundle{TrustDomain: b.TrustDomain, Sequence: b.Sequence, Belief: "foreign", Roots: append([]string{}, b.Roots...), Foreign: &b})
	}
	return out
}

// GatewayAddresses returns the published addresses of the site's gateways, to which foreign clients connect.
func (c *Core) GatewayAddresses() (out []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.foreign) == 0 {
		return nil
	}
	for _, r := range c.facts.ledger.Records(c.terms()).Records {
		for _, g := range r.Gateways {
			if g.Via == "" {
				out = append(out, net.JoinHostPort(g.Address, strconv.Itoa(int(g.Port))))
			}
		}
	}
	return out
}

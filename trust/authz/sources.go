package authz

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/hanse-mesh/hanse/api/policy"
)

// Source is a pattern of the addresses of a Gateway's clients: those in one range of In, if it has any, and in none of NotIn.
type Source struct{ In, NotIn []netip.Prefix }

func sourcesOf(from []policy.CallerMatch) (out []Source) {
	for _, m := range from {
		out = append(out, Source{policy.AddressRanges(m.Addresses), policy.AddressRanges(m.NotAddresses)})
	}
	return out
}

// from reports whether the rule matches the addresses of a range, apart from those in narrower ranges of the rule.
func (r Rule) from(clients netip.Prefix) bool {
	covers := func(p netip.Prefix) bool { return p.Bits() <= clients.Bits() && p.Contains(clients.Addr()) }
	return len(r.Sources) == 0 || slices.ContainsFunc(r.Sources, func(s Source) bool {
		return (len(s.In) == 0 || slices.ContainsFunc(s.In, covers)) && !slices.ContainsFunc(s.NotIn, covers)
	})
}

// JudgeAddress is Judge for the clients of a Gateway.
func (g Guard) JudgeAddress(clients netip.Prefix, r *Request) Verdict {
	return g.judge(func(rule Rule) bool { return rule.from(clients) }, r)
}

// Ranges returns the verdicts on connections from all addresses, for a match by the longest prefix.
func (g Guard) Ranges() (allowed, denied []netip.Prefix) {
	named := map[netip.Prefix]bool{netip.PrefixFrom(netip.IPv4Unspecified(), 0): true, netip.PrefixFrom(netip.IPv6Unspecified(), 0): true}
	for _, r := range slices.Concat(g.Deny, g.Allow) {
		for _, s := range r.Sources {
			for _, p := range slices.Concat(s.In, s.NotIn) {
				named[p] = true
			}
		}
	}
	for _, p := range slices.SortedFunc(maps.Keys(named), netip.Prefix.Compare) {
		if g.JudgeAddress(p, nil).Allowed {
			allowed = append(allowed, p)
		} else {
			denied = append(denied, p)
		}
	}
	return allowed, denied
}

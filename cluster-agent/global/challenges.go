package global

import (
	"net/netip"
	"slices"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// challenges returns the HTTP-01 challenges for some hosts among the accepted routes of an ingress, which may be nil.
func challenges(in *snapshot.Ingress, hosts []string) (out []model.Challenge) {
	if in == nil {
		return nil
	}
	for _, l := range in.Listeners {
		if l.Protocol != policy.ListenerHTTP {
			continue
		}
		for _, host := range hosts {
			if h := l.HostFor(host); h != nil && in.ListenerFor(l.Port, host) == l {
				out = appendChallenges(out, h.Rules, model.Challenge{Host: host, Port: uint16(l.Port)})
			}
		}
	}
	return out[:min(len(out), codec.MaxChallenges)]
}

func appendChallenges(to []model.Challenge, rules []snapshot.CallRule, c model.Challenge) []model.Challenge {
	for _, r := range rules {
		if p := r.Match.Path; p != nil && p.Type == "Exact" && model.IsChallengePath(p.Value) {
			if c.Path = p.Value; !slices.Contains(to, c) {
				to = append(to, c)
			}
		}
	}
	return to
}

// Forwards returns the challenges of a name's other clusters that are not among the agent's own. Probes and drains do not matter here: a cluster fails
// its probes until it has its first certificate.
func (w World) Forwards(n policy.GlobalName, own []model.NamedIngress) (out []snapshot.Challenge) {
	taken := map[[2]string]bool{}
	for _, c := range (Member{Record: model.GlobalRecord{Ingresses: own}}).ingress(n).Challenges {
		taken[[2]string{c.Host, c.Path}] = true
	}
	for _, m := range w.listed(n) {
		for _, c := range m.ingress(n).Challenges {
			if to := m.endpoints(n, c.Port); len(to) > 0 && slices.Contains(n.Spec.Hosts(), c.Host) && !taken[[2]string{c.Host, c.Path}] {
				taken[[2]string{c.Host, c.Path}] = true
				out = append(out, snapshot.Challenge{Host: c.Host, Path: c.Path, To: to})
			}
		}
	}
	return out
}

// endpoints returns the member's ready addresses for a name or, without any, the others.
func (m Member) endpoints(n policy.GlobalName, port uint16) []netip.AddrPort {
	byReady := map[bool][]netip.AddrPort{}
	for _, a := range m.ingress(n).Addresses {
		for _, p := range m.points(n, a.Address) {
			byReady[a.Ready] = append(byReady[a.Ready], netip.AddrPortFrom(p.Address, port))
		}
	}
	out := byReady[len(byReady[true]) > 0]
	slices.SortFunc(out, netip.AddrPort.Compare)
	return slices.Compact(out)
}

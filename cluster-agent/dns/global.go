package dns

import (
	"net/netip"
	"slices"

	wire "github.com/miekg/dns"

	"github.com/hanse-mesh/hanse/api/model"
)

const (
	// negativeTTL is the time for which resolvers remember that a global name, or one of its address families, does not exist; in seconds.
	negativeTTL = 30
	nsTTL       = 3600
)

// GlobalZone is a delegated zone of GlobalNames. It is immutable.
type GlobalZone struct {
	apex    string
	servers []string
	// names has nil for the names between a GlobalName and the apex: NXDOMAIN there would deny everything below (RFC 8020).
	names map[string]*model.GlobalAnswer
}

// NewGlobalZone returns the zone with those of the answers that are in it. servers are the host names of its name servers, at least one.
func NewGlobalZone(zone string, servers []string, answers []model.GlobalAnswer) *GlobalZone {
	z := &GlobalZone{apex: wire.CanonicalName(zone), servers: servers, names: map[string]*model.GlobalAnswer{}}
	for _, a := range answers {
		name := wire.CanonicalName(a.Hostname)
		for _, start := range wire.Split(name) {
			if _, known := z.names[name[start:]]; !known {
				z.names[name[start:]] = nil
			}
		}
		z.names[name] = &a
	}
	return z
}

// Respond is the function Respond for this zone, which is nil while it is not known. turn must be random, because it also applies the weights.
func (z *GlobalZone) Respond(query []byte, by Transport, turn uint32) Reply {
	return respond(query, by, func(m *wire.Msg, _ int) { z.answer(m, turn) })
}

// Truncated returns an empty reply that makes a resolver retry over TCP.
func Truncated(query []byte) Reply {
	return respond(query, UDP, func(m *wire.Msg, _ int) { m.Truncated = true })
}

func (z *GlobalZone) answer(m *wire.Msg, turn uint32) {
	if z == nil {
		m.Rcode = wire.RcodeServerFailure
		return
	}
	q := m.Question[0]
	name := wire.CanonicalName(q.Name)
	a, exists := z.names[name]
	switch {
	case q.Qclass != wire.ClassINET || !wire.IsSubDomain(z.apex, name) || q.Qtype == wire.TypeAXFR || q.Qtype == wire.TypeIXFR:
		m.Rcode = wire.RcodeRefused
		return
	case !exists && name != z.apex:
		m.Rcode = wire.RcodeNameError
	case name == z.apex && q.Qtype == wire.TypeSOA:
		m.Answer = []wire.RR{z.soa()}
	case name == z.apex && q.Qtype == wire.TypeNS:
		for _, server := range z.servers {
			m.Answer = append(m.Answer, &wire.NS{Hdr: header(q.Name, wire.TypeNS, nsTTL), Ns: wire.Fqdn(server)})
		}
	case q.Qtype == wire.TypeANY:
		m.Answer = []wire.RR{&wire.HINFO{Hdr: header(q.Name, wire.TypeHINFO, negativeTTL), Cpu: "RFC8482"}}
	case a == nil || q.Qtype != wire.TypeA && q.Qtype != wire.TypeAAAA:
	case len(a.Answered()) == 0:
		// A resolver would cache an empty answer. After a failure it asks the next server.
		m.Rcode = wire.RcodeServerFailure
		return
	default:
		addresses := choose(a.Addresses, q.Qtype == wire.TypeA, turn)
		for i := range addresses {
			r := addressRecord(q.Name, addresses[turned(i, turn>>16, len(addresses))])
			r.Header().Ttl = a.TTLSeconds
			m.Answer = append(m.Answer, r)
		}
	}
	if m.Authoritative = true; len(m.Answer) == 0 {
		m.Ns = []wire.RR{z.soa()}
	}
}

// choose returns the answered addresses of one family. With weights, they are those of one cluster: resolvers reorder records, so order cannot carry weight.
func choose(candidates []model.GlobalAddress, v4 bool, turn uint32) []netip.Addr {
	type group struct {
		cluster model.ClusterName
		// end is the sum of the weights up to this group's.
		end       uint32
		addresses []netip.Addr
	}
	groups := []group{{}}
	for _, c := range candidates {
		ip, err := netip.ParseAddr(c.Address)
		if err != nil || !c.Answered || ip.Is4() != v4 {
			continue
		}
		if last := groups[len(groups)-1]; c.Weight > 0 && c.Cluster != last.cluster {
			groups = append(groups, group{cluster: c.Cluster, end: last.end + c.Weight})
		}
		if last := &groups[len(groups)-1]; !slices.Contains(last.addresses, ip) {
			last.addresses = append(last.addresses, ip)
		}
	}
	lot := turn % max(1, groups[len(groups)-1].end)
	return groups[max(0, slices.IndexFunc(groups, func(g group) bool { return lot < g.end }))].addresses
}

// soa has a constant serial number, because the zone is never transferred and all its servers should agree.
func (z *GlobalZone) soa() wire.RR {
	return &wire.SOA{
		Hdr: header(z.apex, wire.TypeSOA, negativeTTL), Ns: wire.Fqdn(z.servers[0]), Mbox: "hostmaster." + z.apex,
		Serial: 1, Refresh: 7200, Retry: 1800, Expire: 1209600, Minttl: negativeTTL,
	}
}

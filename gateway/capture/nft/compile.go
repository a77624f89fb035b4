package nft

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/hanse-mesh/hanse/gateway/capture"
)

// The registers. Conditions use the first.
const first, second = 1, 2

// family has the protocol number of an address family, the offsets in its header, and the type of its addresses.
type family struct {
	proto            byte
	ttl, destination uint32
	address          nftables.SetDatatype
}

func (f family) loadDestination() expr.Any {
	return load(expr.PayloadBaseNetworkHeader, f.destination, int(f.address.Bytes))
}

func (f family) set(s capture.Set) *nftables.Set {
	return &nftables.Set{Table: table, Name: s.Name + "_" + f.address.Name, KeyType: f.address, Dynamic: true, HasTimeout: s.Timeout > 0, Timeout: s.Timeout}
}

// onElement returns an expression that uses the destination's element of a set, after those that load it.
func onElement(r capture.Rule, s capture.Set, use func(name string) expr.Any) []expr.Any {
	to, f := r.To.Addr(), familyOf(r.To.Addr())
	return []expr.Any{f.loadDestination(), mask(net.CIDRMask(s.Prefix(to).Bits(), to.BitLen())...), use(f.set(s).Name)}
}

func familyOf(a netip.Addr) family {
	if a.Is4() {
		return family{proto: unix.NFPROTO_IPV4, ttl: 8, destination: 16, address: nftables.TypeIPAddr}
	}
	return family{proto: unix.NFPROTO_IPV6, ttl: 7, destination: 24, address: nftables.TypeIP6Addr}
}

// compile returns the expressions of each chain's rules. A rule with several users becomes one for each.
func compile(rules []capture.Rule) map[capture.Chain][][]expr.Any {
	out := map[capture.Chain][][]expr.Any{}
	for _, r := range rules {
		owners := [][]expr.Any{nil}
		if len(r.Users) > 0 {
			owners = nil
		}
		for _, uid := range r.Users {
			owners = append(owners, meta(expr.MetaKeySKUID, hostOrder(uid)...))
		}
		for _, owner := range owners {
			out[r.Chain] = append(out[r.Chain], slices.Concat(transportConditions(r), networkConditions(r), owner, action(r)))
		}
	}
	return out
}

func transportConditions(r capture.Rule) []expr.Any {
	const portOffset = 2
	out := meta(expr.MetaKeyL4PROTO, unix.IPPROTO_TCP)
	if r.Port != 0 {
		out = append(out, load(expr.PayloadBaseTransportHeader, portOffset, 2), equals(networkOrder(r.Port)...))
	}
	if r.FromProxy {
		out = append(out, meta(expr.MetaKeySKGID, hostOrder(capture.Group)...)...)
	}
	return out
}

func networkConditions(r capture.Rule) (out []expr.Any) {
	const loopbackIndex = 1
	to, f := r.To.Addr(), familyOf(r.To.Addr())
	if r.To.IsValid() {
		out = meta(expr.MetaKeyNFPROTO, f.proto)
	}
	if r.To.Bits() > 0 {
		out = append(out, f.loadDestination(), mask(net.CIDRMask(r.To.Bits(), to.BitLen())...), equals(to.AsSlice()...))
	}
	if r.MaxTTL != 0 {
		out = append(out, load(expr.PayloadBaseNetworkHeader, f.ttl, 1), &expr.Range{Register: first, FromData: []byte{r.MinTTL}, ToData: []byte{r.MaxTTL}})
	}
	for i, s := range slices.Concat(r.In, r.NotIn) {
		out = append(out, onElement(r, s, func(name string) expr.Any {
			return &expr.Lookup{SourceRegister: first, SetName: name, Invert: i >= len(r.In)}
		})...)
	}
	if r.External {
		out = append(out, &expr.Meta{Key: expr.MetaKeyIIF, Register: first}, &expr.Cmp{Op: expr.CmpOpNeq, Register: first, Data: hostOrder(loopbackIndex)})
	}
	if r.Loopback {
		out = append(out, meta(expr.MetaKeyOIF, hostOrder(loopbackIndex)...)...)
	}
	if r.Local {
		out = append(out, &expr.Fib{Register: first, FlagDADDR: true, ResultADDRTYPE: true}, equals(hostOrder(unix.RTN_LOCAL)...))
	}
	return out
}

func action(r capture.Rule) []expr.Any {
	port := &expr.Immediate{Register: second, Data: networkOrder(r.NewPort)}
	f, reset := familyOf(r.To.Addr()), &expr.Reject{Type: unix.NFT_REJECT_TCP_RST}
	proto := uint32(f.proto)
	switch r.Action {
	case capture.Redirect:
		return []expr.Any{port, &expr.Redir{RegisterProtoMin: second}}
	case capture.DNAT:
		address := &expr.Immediate{Register: first, Data: r.NewAddress.AsSlice()}
		nat := &expr.NAT{Type: expr.NATTypeDestNAT, Family: proto, RegAddrMin: first}
		if r.NewPort == 0 {
			return []expr.Any{address, nat}
		}
		nat.RegProtoMin = second
		return []expr.Any{address, port, nat}
	case capture.SwapSource:
		// The library omits the direction of the keys for one address family, which the kernel requires.
		return []expr.Any{&expr.Ct{Register: first, Key: expr.CtKeyDST}, &expr.NAT{Type: expr.NATTypeSourceNAT, Family: proto, RegAddrMin: first}}
	case capture.Reject:
		return []expr.Any{reset}
	case capture.Add, capture.Remove:
		return append(onElement(r, r.Set, func(name string) expr.Any {
			return &expr.Dynset{SrcRegKey: first, SetName: name, Operation: operation(r)}
		}), reset)
	case capture.Drop:
		return []expr.Any{&expr.Verdict{Kind: expr.VerdictDrop}}
	default:
		return []expr.Any{&expr.Verdict{Kind: expr.VerdictReturn}}
	}
}

// operation returns the change of a set. Older kernels update only elements with a timeout.
func operation(r capture.Rule) uint32 {
	const dynsetDelete = 2
	switch {
	case r.Action == capture.Remove:
		return dynsetDelete
	case r.Set.Timeout > 0:
		return unix.NFT_DYNSET_OP_UPDATE
	}
	return unix.NFT_DYNSET_OP_ADD
}

func meta(key expr.MetaKey, value ...byte) []expr.Any {
	return []expr.Any{&expr.Meta{Key: key, Register: first}, equals(value...)}
}

func load(base expr.PayloadBase, offset uint32, length int) expr.Any {
	return &expr.Payload{DestRegister: first, Base: base, Offset: offset, Len: uint32(length)}
}

func mask(bits ...byte) expr.Any {
	return &expr.Bitwise{SourceRegister: first, DestRegister: first, Len: uint32(len(bits)), Mask: bits, Xor: make([]byte, len(bits))}
}

func equals(value ...byte) expr.Any { return &expr.Cmp{Op: expr.CmpOpEq, Register: first, Data: value} }

func hostOrder(n uint32) []byte    { return binary.NativeEndian.AppendUint32(nil, n) }
func networkOrder(n uint16) []byte { return binary.BigEndian.AppendUint16(nil, n) }

//go:build e2e

package cost

import (
	"encoding/binary"
	"fmt"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// meter counts the IP bytes from and to some TCP or UDP ports until the trial ends. The result reads the total so far.
func (t trial) meter(ports ...uint16) func() uint64 {
	// On loopback, packets of both directions pass the output hook. The verdict ends the chain, so that no packet counts twice.
	conn, output := t.filter(nftables.ChainHookOutput, ports, &expr.Counter{}, &expr.Verdict{Kind: expr.VerdictAccept})
	return func() (total uint64) {
		rules, err := conn.GetRules(output.Table, output)
		t.must(err)
		for _, rule := range rules {
			for _, e := range rule.Exprs {
				if counter, ok := e.(*expr.Counter); ok {
					total += counter.Bytes
				}
			}
		}
		return total
	}
}

// dropOneIn drops one of n packets from and to a port at random until the trial ends. It uses the input hook, so that the sender gets no error.
func (t trial) dropOneIn(n uint32, port uint16) {
	t.filter(nftables.ChainHookInput, []uint16{port},
		&expr.Numgen{Register: 1, Modulus: n, Type: unix.NFT_NG_RANDOM}, &expr.Cmp{Register: 1, Data: make([]byte, 4)}, &expr.Verdict{Kind: expr.VerdictDrop})
}

// filter applies an action to the packets from and to some TCP or UDP ports until the trial ends.
func (t trial) filter(hook *nftables.ChainHook, ports []uint16, action ...expr.Any) (*nftables.Conn, *nftables.Chain) {
	const sourcePort, destinationPort = 0, 2 // Offsets in TCP and UDP headers.
	conn, err := nftables.New()
	t.must(err)
	rules := conn.CreateTable(&nftables.Table{Family: nftables.TableFamilyINet, Name: fmt.Sprintf("cost-%p", conn)})
	chain := conn.AddChain(&nftables.Chain{Table: rules, Name: "ports", Type: nftables.ChainTypeFilter, Hooknum: hook, Priority: nftables.ChainPriorityFilter})
	for _, protocol := range []byte{unix.IPPROTO_TCP, unix.IPPROTO_UDP} {
		for _, port := range ports {
			for _, offset := range []uint32{sourcePort, destinationPort} {
				conn.AddRule(&nftables.Rule{Table: rules, Chain: chain, Exprs: append(matchPort(protocol, offset, port), action...)})
			}
		}
	}
	t.must(conn.Flush())
	t.Cleanup(func() {
		conn.DelTable(rules)
		t.must(conn.Flush())
	})
	return conn, chain
}

// matchPort matches the packets with a port at an offset.
func matchPort(protocol byte, offset uint32, port uint16) []expr.Any {
	return []expr.Any{
		&expr.Meta{Key: expr.MetaKeyL4PROTO, Register: 1},
		&expr.Cmp{Register: 1, Data: []byte{protocol}},
		&expr.Payload{DestRegister: 1, Base: expr.PayloadBaseTransportHeader, Offset: offset, Len: 2},
		&expr.Cmp{Register: 1, Data: binary.BigEndian.AppendUint16(nil, port)},
	}
}

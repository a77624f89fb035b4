package nft

import (
	"errors"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"

	"github.com/hanse-mesh/hanse/gateway/capture"
)

// module is a kernel module, with a rule that needs only it and the modules before it.
type module struct {
	name string
	rule []expr.Any
}

// modules ends with the one that only VMs need.
var modules = []module{
	{"nft_chain_nat", action(capture.Rule{})},
	{"nft_nat", []expr.Any{&expr.NAT{Type: expr.NATTypeDestNAT, Family: unix.NFPROTO_IPV4}}},
	{"nft_redir", action(capture.Rule{Action: capture.Redirect})},
	{"nft_ct", []expr.Any{&expr.Ct{Register: first, Key: expr.CtKeySTATE}}},
	{"nft_reject_inet", action(capture.Rule{Action: capture.Reject})},
	{"nft_fib_inet", networkConditions(capture.Rule{Local: true})},
}

// firstMissing returns the first module that the kernel lacks, which its errors do not name. Each trial deletes its table in the same transaction.
func (n Namespace) firstMissing(list []module) string {
	trial := *chains[capture.Outbound]
	trial.Table = &nftables.Table{Family: table.Family, Name: table.Name + "-trial"}
	for _, m := range list {
		c := n.conn()
		c.AddRule(&nftables.Rule{Table: c.AddTable(trial.Table), Chain: c.AddChain(&trial), Exprs: m.rule})
		if c.DelTable(trial.Table); errors.Is(c.Flush(), unix.ENOENT) {
			return m.name
		}
	}
	return ""
}

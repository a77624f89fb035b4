package state

import (
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// The quotas, as sums of the weights of policies. They are rules of who proposes a command, not of Apply, so that a
// state which exceeds them still opens, and a later build may set others.
const (
	// NamespaceQuota bounds one namespace while all policies together are within SharedQuota.
	NamespaceQuota = 1 << 20
	SharedQuota    = 14 << 20
	// NamespaceReserve bounds one namespace between SharedQuota and TeamsQuota. A role has at most 100 namespaces, so
	// its holder cannot use up that range.
	NamespaceReserve = 64 << 10
	TeamsQuota       = 22 << 20
	// StoreQuota bounds admins too. It is what fits the memory limits of the Helm chart.
	StoreQuota = 24 << 20
)

// MaxPolicies bounds the policies that agents are told, in bytes of JSON, whatever the allowance. It leaves an eighth
// of the largest message for members and their bundles. Older releases stored up to 48 MiB.
const MaxPolicies = 56 << 20

// Allowance selects the quotas that apply to a write.
type Allowance int

// The allowances, the smallest first.
const (
	// TeamAllowance is subject to all quotas.
	TeamAllowance Allowance = iota
	// AdminAllowance is subject only to StoreQuota, and not even to that for Deny policies, ClusterDrains and undos.
	AdminAllowance
	// Exempt is for writes that follow from accepted ones: the steps of a rollout, and the restore of a backup.
	Exempt
)

// Growth is what writes add to the stored policies. Its amounts are negative if they free more than they add.
type Growth struct {
	// bytes counts towards MaxPolicies.
	bytes int
	// weight counts all policies, and urgent is the part of it that an admin may add beyond StoreQuota.
	weight, urgent int
	byNamespace    map[string]int
	// rollout is set if a Rollout is written. The leader may add a route for it, which is exempt, so the namespaces
	// must be within their quotas even if the write itself does not grow.
	rollout bool
}

// Growth returns what a command would add to the view.
func (v *View) Growth(command Command) Growth {
	var set ApplyPolicies
	switch c := command.(type) {
	case PutPolicy:
		set.Put = []PutPolicy{c}
	case ApplyPolicies:
		set = c
	case UndoChange:
		// Apply reports why a change cannot be undone.
		reversal, _ := v.Reversal(c.Index)
		g := v.Growth(reversal)
		g.urgent = g.weight
		return g
	}
	g := Growth{byNamespace: map[string]int{}}
	for _, p := range set.Put {
		g.replace(v, model.Ref{Kind: p.Kind, Name: p.Name}, p.JSON)
	}
	for _, d := range set.Delete {
		g.replace(v, model.Ref(d), nil)
	}
	return g
}

func (g *Growth) replace(v *View, ref model.Ref, text []byte) {
	if toldToAgents(ref) {
		g.bytes += len(text) - len(v.Object(ref))
	}
	old := v.ledger.summaries.At(ref)
	next := summarize(ref, text)
	g.weight += next.weight - old.weight
	g.rollout = g.rollout || text != nil && ref.Kind == string(policy.KindRollout)
	if next.blocks {
		g.urgent += max(0, next.weight-old.weight)
	}
	for _, namespace := range old.namespaces {
		g.byNamespace[namespace] -= old.weight
	}
	for _, namespace := range next.namespaces {
		g.byNamespace[namespace] += next.weight
	}
}

// Pending is the growth of writes that are admitted but not applied yet. What they free does not count, because they
// may still fail. The zero value has none. It is not safe for concurrent use.
type Pending struct{ sum Growth }

// Admit adds a write, unless it exceeds a quota together with the view and the other pending writes. A write that
// does not grow is admitted, so a state that exceeds a quota can shrink.
func (p *Pending) Admit(v *View, g Growth, a Allowance) error {
	if size := v.policyBytes + p.sum.bytes + g.bytes; g.bytes > 0 && size > MaxPolicies {
		return refuse(Conflict, "all policies together would exceed the %d MiB that can be sent to agents: %s",
			MaxPolicies>>20, makeRoom)
	}
	total := v.ledger.total + p.sum.weight + g.weight
	switch {
	case a == AdminAllowance && g.weight > g.urgent && total > StoreQuota:
		return storeFull(total, StoreQuota)
	case a == TeamAllowance && g.weight > 0 && total > TeamsQuota:
		return storeFull(total, TeamsQuota)
	case a == TeamAllowance:
		if err := p.checkNamespaces(v, g, total); err != nil {
			return err
		}
	}
	p.add(g, 1)
	return nil
}

// Release removes an admitted write, once it is applied or has failed.
func (p *Pending) Release(g Growth) { p.add(g, -1) }

func (p *Pending) add(g Growth, sign int) {
	if p.sum.byNamespace == nil {
		p.sum.byNamespace = map[string]int{}
	}
	p.sum.bytes += sign * max(0, g.bytes)
	p.sum.weight += sign * max(0, g.weight)
	for namespace, weight := range g.byNamespace {
		p.sum.byNamespace[namespace] += sign * max(0, weight)
		if p.sum.byNamespace[namespace] == 0 {
			delete(p.sum.byNamespace, namespace)
		}
	}
}

// checkNamespaces applies the quotas of namespaces; total is the weight of all policies after the write.
func (p *Pending) checkNamespaces(v *View, g Growth, total int) error {
	for _, namespace := range slices.Sorted(maps.Keys(g.byNamespace)) {
		added := g.byNamespace[namespace]
		used := v.ledger.weights.At(namespace) + p.sum.byNamespace[namespace] + added
		switch {
		case added <= 0 && !g.rollout:
		case used > NamespaceQuota && namespace != policy.Any:
			return refuse(Conflict, "the policies of namespace %s would take %d KiB, but its quota is %d KiB: %s",
				namespace, kibibytes(used), NamespaceQuota>>10, makeRoom)
		case used > NamespaceReserve && total > SharedQuota:
			return refuse(Conflict, "the policies of namespace %s would take %d KiB, but its quota is %d KiB while "+
				"all policies together exceed %d MiB: %s",
				namespace, kibibytes(used), NamespaceReserve>>10, SharedQuota>>20, makeRoom)
		}
	}
	return nil
}

// Room returns an error if an entry exceeds a quota while no other write is pending.
func (v *View) Room(e Entry) error { return new(Pending).Admit(v, v.Growth(e.Command), e.Allowance) }

const makeRoom = "delete some, or use fewer and shorter ones"

func storeFull(total, quota int) error {
	return refuse(Conflict, "all policies together would take %d KiB, but their quota is %d KiB: %s",
		kibibytes(total), quota>>10, makeRoom)
}

// kibibytes rounds up, so that an amount above a quota is never shown as equal to it.
func kibibytes(n int) int { return (n + 1023) >> 10 }

// toldToAgents reports whether an object is a policy that agents are told.
func toldToAgents(ref model.Ref) bool {
	switch ref.Kind {
	case string(policy.KindRoleBinding), string(policy.KindIdentityProvider):
		return false
	}
	return isPolicy(ref.Kind, anyKind) && !policy.Kind(ref.Kind).ForNodes()
}

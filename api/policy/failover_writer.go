package policy

import (
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
)

// The values of RegionOrder.Unready.
const (
	UnreadyLastResort = "LastResort"
	UnreadyReject     = "Reject"
)

// Fenced reports whether the entry forbids some workloads to serve: the unready ones, and those of clusters that it Excludes.
func (o RegionOrder) Fenced() bool { return o.Active != "" || o.Unready == UnreadyReject }

// Excludes reports whether the entry has an active cluster, and the given one must not serve.
func (o RegionOrder) Excludes(c model.ClusterName) bool {
	return o.Active != "" && (o.Paused || o.Active != string(c))
}

// Fence returns the policy's Fenced entry, which is then its only one; false if it has none.
func (s FailoverPolicySpec) Fence() (RegionOrder, bool) {
	if i := slices.IndexFunc(s.Failover, RegionOrder.Fenced); i >= 0 {
		return s.Failover[i], true
	}
	return RegionOrder{}, false
}

// checkFence checks that all clients and servers read the same entry, and that it stops no service by accident.
func (s FailoverPolicySpec) checkFence(c *checker) {
	o, fenced := s.Fence()
	c.failIf(fenced && (len(s.Failover) > 1 || o.From != Any),
		`.failover: active and unready: Reject apply to all clients: use a single entry with from: "*"`)
	c.failIf(fenced && s.narrowness() != byNamespace+byService,
		".services: active and unready: Reject apply only to named services: set namespace and services, without *")
}

func (o RegionOrder) checkActive(c *checker) {
	c.failIf(o.Paused && o.Active == "", ".paused requires active: name the active cluster")
	ordered := len(o.To)+len(o.Steps) > 0 || o.Only || o.SpillBelow != 0 || o.Failback != nil || o.Shift != nil && *o.Shift
	c.failIf(o.Active != "" && (ordered || o.Unready == UnreadyLastResort),
		" has active, which never fails over: remove to, steps, only, spillBelow, failback, shift and unready")
}

// empty reports whether the entry sets nothing.
func (o RegionOrder) empty() bool {
	return len(o.Steps)+len(o.To) == 0 && !o.Only && o.SpillBelow == 0 && o.Failback == nil &&
		o.Shift == nil && !o.ShiftSlow && o.Active == "" && !o.Paused && o.Unready == ""
}

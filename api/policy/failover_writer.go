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

// NeedsWriterProtocol reports whether the policy has fields that releases before model.WriterProtocol reject.
func (s FailoverPolicySpec) NeedsWriterProtocol() bool {
	return slices.ContainsFunc(s.Failover, RegionOrder.needsWriterProtocol)
}

func (o RegionOrder) needsWriterProtocol() bool {
	return o.Shift != nil || o.Active != "" || o.Paused || o.Unready != ""
}

// BySteps returns the policy for agents before model.WriterProtocol. Their clients still prefer their own region to the active cluster, so such agents
// also need StandbyDenial.
func (p FailoverPolicy) BySteps() FailoverPolicy {
	p.Spec.Failover = mapped(p.Spec.Failover, func(o RegionOrder) RegionOrder {
		if o.Active != "" {
			o.Steps, o.Only = []FailoverStep{{Clusters: []string{o.Active}}}, true
		}
		o.Shift, o.Active, o.Paused, o.Unready = nil, "", false, ""
		if o.empty() {
			// The entry must still take precedence over broader policies, and an empty one is invalid.
			o.Failback = &Failback{}
		}
		return o
	})
	return p
}

// empty reports whether the entry sets nothing.
func (o RegionOrder) empty() bool {
	return len(o.Steps)+len(o.To) == 0 && !o.Only && o.SpillBelow == 0 && o.Failback == nil &&
		!o.needsWriterProtocol() && !o.ShiftSlow
}

// StandbyDenial returns a policy that denies all requests to the services in the members that must not serve; false if there is no such member.
func (s FailoverPolicySpec) StandbyDenial(members []model.Cluster) (AuthorizationPolicySpec, bool) {
	o, _ := s.Fence()
	t := Target{Namespaces: []string{s.Namespace}, Services: s.Services}
	for _, c := range members {
		if o.Excludes(c.Name) {
			t.Clusters = append(t.Clusters, string(c.Name))
		}
	}
	return AuthorizationPolicySpec{Target: t, Action: ActionDeny, Rules: []AuthorizationRule{{}}, CloseSessions: true}, len(t.Clusters) > 0
}

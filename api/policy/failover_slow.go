package policy

import "slices"

func (o RegionOrder) checkShiftSlow(c *checker) {
	if !o.ShiftSlow {
		return
	}
	c.failIf(o.Shift != nil && !*o.Shift, ".shiftSlow has no effect with shift: false: remove one of them")
	c.failIf(o.Fenced(), ".shiftSlow has no effect with active or unready: Reject, which never shift: remove it")
}

// ShiftsSlow reports whether an entry has ShiftSlow, which releases before model.ShiftSlowProtocol reject.
func (s FailoverPolicySpec) ShiftsSlow() bool {
	return slices.ContainsFunc(s.Failover, func(o RegionOrder) bool { return o.ShiftSlow })
}

// WithoutShiftSlow returns the policy for agents before model.ShiftSlowProtocol. Their shifts always leave a slow
// cluster, so shift: true has the same meaning there, and keeps an entry without other fields valid.
func (p FailoverPolicy) WithoutShiftSlow() FailoverPolicy {
	p.Spec.Failover = mapped(p.Spec.Failover, func(o RegionOrder) RegionOrder {
		if o.ShiftSlow {
			o.ShiftSlow = false
			o.Shift = new(true)
		}
		return o
	})
	return p
}

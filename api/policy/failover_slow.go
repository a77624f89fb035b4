package policy

func (o RegionOrder) checkShiftSlow(c *checker) {
	if !o.ShiftSlow {
		return
	}
	c.failIf(o.Shift != nil && !*o.Shift, ".shiftSlow has no effect with shift: false: remove one of them")
	c.failIf(o.Fenced(), ".shiftSlow has no effect with active or unready: Reject, which never shift: remove it")
}

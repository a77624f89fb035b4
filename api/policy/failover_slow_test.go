package policy

import (
	"strings"
	"testing"
)

func TestShiftSlowNeedsShifts(t *testing.T) {
	for _, c := range []struct {
		order RegionOrder
		valid bool
	}{
		{valid: true},
		{order: RegionOrder{Shift: new(true)}, valid: true},
		{order: RegionOrder{Shift: new(false)}},
		{order: RegionOrder{Active: "eu"}},
		{order: RegionOrder{Unready: UnreadyReject}},
	} {
		c.order.From = Any
		c.order.ShiftSlow = true
		spec := FailoverPolicySpec{Namespace: "shop", Services: []string{"cart"}, Failover: []RegionOrder{c.order}}
		_, err := FailoverPolicy{Name: "slow", Spec: spec}.Validate(nil)
		if (err == nil) != c.valid || err != nil && !strings.Contains(err.Error(), "shiftSlow") {
			t.Errorf("%+v: %v", c.order, err)
		}
	}
}

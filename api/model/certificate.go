package model

import "time"

// ShortcutCA is the common name of the CA that nodes hand on to each other, so that their paths to the root stay short. Only holders of tokens accept a path
// through it: see package federation/node.
const ShortcutCA = "Hanse shortcut to the root"

// CertificateOverdue returns what is left of a workload's certificate that should have been renewed long ago: those of 24 hours are renewed after 16. A life
// of 0 is not known.
func CertificateOverdue(life time.Duration) time.Duration {
	if life == 0 {
		return time.Hour
	}
	return min(time.Hour, life/4)
}

// ExpiryNotice returns the number of days within which something ends that an operator must renew: 7, 30, 90 or 365. It is 0 while more than a year is left.
func ExpiryNotice(left time.Duration) int {
	for _, days := range []int{7, 30, 90, 365} {
		if left < time.Duration(days)*24*time.Hour {
			return days
		}
	}
	return 0
}

package snapshot

import "net/netip"

// SharedIngress holds what an ingress does for the other clusters of its GlobalNames.
type SharedIngress struct {
	Challenges []Challenge
	// Closing is set once resolvers no longer return the ingress of a drained cluster. Clients only resolve a name again when their connection ends.
	Closing bool
}

// Challenge is an ACME HTTP-01 challenge that another cluster's ingress answers. The CA may ask any cluster of a shared name.
type Challenge struct {
	Host, Path string
	To         []netip.AddrPort
}

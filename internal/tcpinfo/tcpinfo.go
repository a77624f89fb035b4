// Package tcpinfo owns reading the kernel's statistics and real peer of a TCP connection.
package tcpinfo

import "time"

// Info holds the statistics. They are zero for other connections, and outside Linux.
type Info struct {
	// RoundTrip is the shortest round trip; zero if there has been none.
	RoundTrip time.Duration
	// Lost is set if a segment was lost. Those that the peer received twice (RFC 2883) were not: over short paths the kernel retransmits after a
	// few milliseconds, which a busy machine takes to respond.
	Lost     bool
	Delivery Delivery
	// HungUp is set if the peer has closed or reset the connection, even if its data is still unread.
	HungUp bool
}

// Delivery is the kernel's account of the data that was written to a connection.
type Delivery struct {
	Acknowledged uint64
	Pending      bool
}

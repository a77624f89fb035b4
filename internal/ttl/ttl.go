// Package ttl owns the IP time to live (hop limit) of TCP connections.
package ttl

import "net"

// Addr is the remote address of a connection from Recording.
type Addr struct {
	net.Addr
	// TTL is that of the connection's SYN when it arrived; 0 if it is unknown, as after a SYN cookie.
	TTL int
}

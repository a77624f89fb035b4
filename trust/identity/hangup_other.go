//go:build !linux

package identity

import "net"

// hungUp reports whether the peer has closed a connection, but only on Linux.
func hungUp(net.Conn) bool { return false }

//go:build !linux

package ttl

import (
	"errors"
	"net"
	"syscall"
)

// Dialer returns a dialer that fails: only proxies mark connections, and they run on Linux.
func Dialer(int) *net.Dialer {
	return &net.Dialer{Control: func(string, string, syscall.RawConn) error { return errors.New("setting the TTL requires Linux") }}
}

// Package process owns what every process of the binary has in common: exit codes, its version, listeners and Unix sockets, the lock of a data
// folder, health and metrics. It knows no role.
package process

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
)

// AdminSocketName is the name of the admin socket in the data folder of a node, an agent or a proxy.
const AdminSocketName = "admin.sock"

// Listen opens a TCP listener. Errors name the flag, and the process that has the port if it is taken.
func Listen(flag, address string) (net.Listener, error) {
	return ListenWith(net.ListenConfig{}, flag, address)
}

// ListenWith is Listen with socket options.
func ListenWith(config net.ListenConfig, flag, address string) (net.Listener, error) {
	l, err := config.Listen(context.Background(), "tcp", address)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("--%s %s: the port is already in use by %s: stop it, or choose another port", flag, address, holderOf(address))
	case errors.Is(err, syscall.EACCES):
		return nil, fmt.Errorf("--%s %s: this user may not bind the port: choose port 1024 or higher, or grant the process CAP_NET_BIND_SERVICE", flag, address)
	case errors.Is(err, syscall.EADDRNOTAVAIL):
		return nil, fmt.Errorf("--%s %s: this machine does not have that address: use a local one ('ip address' lists them)", flag, address)
	case err != nil:
		return nil, fmt.Errorf("--%s %s: %w", flag, address, err)
	}
	return l, nil
}

// holderOf returns a description of the process that listens at an address.
func holderOf(address string) string {
	at, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return "another process"
	}
	ip, _ := netip.AddrFromSlice(at.IP)
	if !ip.IsValid() {
		ip = netip.IPv6Unspecified()
	}
	others, err := new(Ports).Others([]netip.AddrPort{netip.AddrPortFrom(ip.Unmap(), uint16(at.Port))}, 0)
	if err != nil || len(others) == 0 {
		return "another process"
	}
	return others[0].String()
}

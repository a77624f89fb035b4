// Package freeport owns the choice of loopback ports that are opened later, or closed and opened again: for the demo and for tests. A port that the
// kernel chose (":0") does not serve for that, because the kernel gives it to another process as soon as it is closed.
package freeport

import (
	"net"
	"runtime"
	"strconv"
	"sync"
	"syscall"
)

// The range of ports. It ends below the one from which the kernel picks those of outgoing connections, so that none of these takes a port between its
// choice and its use.
const (
	firstPort = 20000
	lastPort  = 32000
)

// block is the number of ports that are claimed at once.
const block = 50

// Ports hands out loopback addresses with unused ports, each once. The zero value is ready, and safe for concurrent use.
type Ports struct {
	mu   sync.Mutex
	next int
	// claims listen on the first port of each block. That keeps other processes from choosing a port that was handed out here but is not open yet.
	claims []net.Listener
}

// shared is the Ports of the package's functions.
var shared Ports

// Address returns a free address on 127.0.0.1.
func Address() string { return shared.Address() }

// Port returns a port that is free on 127.0.0.1.
func Port() int { return shared.Port() }

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// Addresses returns so many addresses.
func (p *Ports) Addresses(n int) []string {
	out := make([]string, n)
	for i := range out {
		out[i] = p.Address()
	}
	return out
}

// Address returns an address.
func (p *Ports) Address() string { return loopback(p.Port()) }

// Port returns a free port.
func (p *Ports) Port() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	for range lastPort - firstPort {
		if p.next < firstPort || p.next >= lastPort {
			p.next = firstPort
		}
		port := p.next
		p.next++
		if port%block != 0 {
			if free(port) {
				return port
			}
		} else if claim, err := net.Listen("tcp", loopback(port)); err == nil {
			p.claims = append(p.claims, claim)
		} else {
			p.next = port + block
		}
	}
	panic("no free port between 20000 and 32000 on 127.0.0.1")
}

func free(port int) bool {
	// A child that is forked meanwhile would keep these sockets open until it executes its program. On some other
	// systems, opening a socket takes this lock itself.
	if runtime.GOOS == "linux" {
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	address := loopback(port)
	l, err := net.Listen("tcp", address)
	if err != nil {
		return false
	}
	_ = l.Close()
	u, err := net.ListenPacket("udp", address)
	if err != nil {
		return false
	}
	_ = u.Close()
	return true
}

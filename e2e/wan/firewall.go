package wan

import (
	"encoding/binary"
	"slices"
)

// Firewall drops everything between regions but TCP over IPv4 to and from the ports, whatever the Conditions are.
func (n *Network) Firewall(ports ...uint16) {
	for _, p := range n.paths {
		p.mu.Lock()
		p.openPorts = ports
		p.mu.Unlock()
	}
}

// usesPort reports whether an Ethernet frame is a TCP segment whose source or destination is one of the ports.
func usesPort(frame []byte, ports []uint16) bool {
	const ethernet, shortestIP, ipv4, tcp = 14, 20, 0x0800, 6
	if len(frame) < ethernet+shortestIP || binary.BigEndian.Uint16(frame[12:]) != ipv4 || frame[ethernet+9] != tcp {
		return false
	}
	segment := frame[min(len(frame), ethernet+4*int(frame[ethernet]&0xf)):]
	return len(segment) >= 4 && (slices.Contains(ports, binary.BigEndian.Uint16(segment)) || slices.Contains(ports, binary.BigEndian.Uint16(segment[2:])))
}

package gossip

import (
	"crypto/sha256"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// aliases is the discard-only prefix of RFC 6666, which no host has.
var aliases = netip.MustParsePrefix("100::/64")

// aliasOf returns the address by which memberlist knows a node at a shared port. memberlist takes only IP addresses, but the node is dialed by its host name,
// which may resolve differently in each region. Different addresses get different aliases, so memberlist still detects moves and duplicate names.
func aliasOf(address string) netip.AddrPort {
	ip, sum := aliases.Addr().As16(), sha256.Sum256([]byte(address))
	copy(ip[8:], sum[:])
	return netip.AddrPortFrom(netip.AddrFrom16(ip), 1)
}

func isAlias(address string) bool {
	at, err := netip.ParseAddrPort(address)
	return err == nil && aliases.Contains(at.Addr())
}

// aliased returns a seed in the form that memberlist joins.
func aliased(seed string) string {
	if name, address, shared := strings.Cut(seed, "/"); shared {
		return name + "/" + aliasOf(address).String()
	}
	return seed
}

// resolve returns the node behind an alias. A node's former alias leads nowhere, even if its former address still works: memberlist accepts the new one
// only after it has found the old one dead.
func (m *Mesh) resolve(a memberlist.Address) (endpoint, error) {
	address := m.sharedAddress(a.Name)
	if aliasOf(address).String() != a.Addr {
		return endpoint{}, fmt.Errorf("node %s has moved, or is unknown", a.Name)
	}
	return endpoint{a.Name, address}, nil
}

// sharedAddress returns a node's address from the seeds, or else from gossip, which also works while Raft does not.
func (m *Mesh) sharedAddress(name string) string {
	for _, seed := range m.cfg.Seeds() {
		if address, ok := strings.CutPrefix(seed, name+"/"); ok {
			return address
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if p := m.peers[name]; p != nil {
		return p.node.GRPC
	}
	return ""
}

// transport reaches each node where it advertises gossip: through a tunnel to its shared port, or by UDP and TCP at a separate one.
type transport struct {
	// NodeAwareTransport serves the separate port.
	memberlist.NodeAwareTransport
	tunnels *tunnels
	resolve func(memberlist.Address) (endpoint, error)
	stop    func()
}

// newTransport opens the separate port, unless config has a transport for it.
func (m *Mesh) newTransport(config *memberlist.Config, t *tunnels) (*transport, error) {
	separate, given := config.Transport.(memberlist.NodeAwareTransport)
	if !given {
		opened, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{config.BindAddr}, BindPort: config.BindPort, Logger: config.Logger})
		if err != nil {
			return nil, err
		}
		if separate = opened; config.AdvertisePort == 0 {
			config.AdvertisePort = opened.GetAutoBindPort()
		}
	}
	stopped := make(chan struct{})
	go pipe(separate.PacketCh(), t.packets, stopped)
	go pipe(separate.StreamCh(), t.streams, stopped)
	return &transport{separate, t, m.resolve, sync.OnceFunc(func() { close(stopped) })}, nil
}

func pipe[T any](from <-chan T, to chan<- T, stopped <-chan struct{}) {
	for {
		select {
		case v := <-from:
			select {
			case to <- v:
			case <-stopped:
			}
		case <-stopped:
			return
		}
	}
}

// PacketCh returns the packets from both ports.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.tunnels.packets }

// StreamCh returns the streams from both ports.
func (t *transport) StreamCh() <-chan net.Conn { return t.tunnels.streams }

// WriteToAddress sends a packet. One for an unknown alias is lost without an error, on which memberlist would skip the probe instead of failing it.
func (t *transport) WriteToAddress(packet []byte, a memberlist.Address) (time.Time, error) {
	if !isAlias(a.Addr) {
		return t.NodeAwareTransport.WriteToAddress(packet, a)
	}
	if to, err := t.resolve(a); err == nil {
		t.tunnels.send(to, packet)
	}
	return time.Now(), nil
}

// DialAddressTimeout opens a stream.
func (t *transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	if !isAlias(a.Addr) {
		return t.NodeAwareTransport.DialAddressTimeout(a, timeout)
	}
	to, err := t.resolve(a)
	if err != nil {
		return nil, err
	}
	return t.tunnels.open(to, streamKind, timeout)
}

// Shutdown closes the separate port. The tunnels outlive a restart of memberlist.
func (t *transport) Shutdown() error {
	defer t.stop()
	return t.NodeAwareTransport.Shutdown()
}

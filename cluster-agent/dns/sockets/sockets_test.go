package sockets

import (
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/cluster-agent/dns"
)

func TestAReplyComesFromTheAddressThatWasAsked(t *testing.T) {
	for _, network := range []string{"udp", "udp4"} {
		conn, err := net.ListenPacket(network, ":0")
		if err != nil {
			t.Fatal(err)
		}
		s := &Server{UDP: []net.PacketConn{conn}, Respond: func(query []byte, _ dns.Transport, _ net.Addr) []byte { return query }}
		go func() { _ = s.Run(t.Context()) }()
		// A connected socket ignores replies from other addresses.
		dialer := net.Dialer{LocalAddr: &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)}}
		client, err := dialer.Dial("udp", fmt.Sprint("127.0.0.53:", conn.LocalAddr().(*net.UDPAddr).Port))
		if err != nil {
			t.Fatal(err)
		}
		_ = client.SetDeadline(time.Now().Add(time.Minute))
		if _, err = client.Write([]byte("query")); err == nil {
			_, err = client.Read(make([]byte, 5))
		}
		if _ = client.Close(); err != nil {
			t.Errorf("%s: %v", network, err)
		}
	}
}

package identity

import (
	"crypto/tls"
	"net"
	"testing"

	"github.com/hanse-mesh/hanse/internal/fixture"
)

// impatient is a connection that is closed after its first write.
type impatient struct{ net.Conn }

func (c impatient) Write(p []byte) (int, error) {
	defer func() { _ = c.Close() }()
	return c.Conn.Write(p)
}

func TestAPeerThatLeftTheQueueCostsNoHandshake(t *testing.T) {
	raw, hellos := fixture.Listen(t), make(chan string, 2)
	hello := func(name string, wrap func(net.Conn) net.Conn) {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", raw.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		_ = tls.Client(wrap(conn), &tls.Config{ServerName: name, MinVersion: tls.VersionTLS13}).HandshakeContext(t.Context())
		_ = conn.Close()
	}
	hello("gone", func(c net.Conn) net.Conn { return impatient{c} })
	l := Listen(raw, &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		hellos <- h.ServerName
		return nil, net.ErrClosed
	}})
	hello("waiting", func(c net.Conn) net.Conn { return c })
	_ = l.Close()
	if first := <-hellos; first != "waiting" || len(hellos) > 0 {
		t.Errorf("handshakes with %q and %d more, want only the waiting peer", first, len(hellos))
	}
}

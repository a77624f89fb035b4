package tcpinfo

import (
	"errors"
	"net"
	"testing"

	"github.com/hanse-mesh/hanse/internal/fixture"
)

func TestPathOfAConnection(t *testing.T) {
	l := fixture.Listen(t)
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	if info := Of(conn); info.RoundTrip <= 0 || info.RoundTrip.Seconds() > 1 || info.Lost || info.HungUp {
		t.Errorf("the path to this host itself: %+v", info)
	}
	a, b := net.Pipe()
	defer func() { _, _ = a.Close(), b.Close() }()
	if info := Of(a); info != (Info{}) {
		t.Errorf("a pipe has a path: %+v", info)
	}
}

func TestAPeerHangsUpByClosingOrResetting(t *testing.T) {
	l := fixture.Listen(t)
	for name, linger := range map[string]int{"closed": -1, "reset": 0} {
		peer, err := net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
		if err != nil {
			t.Fatal(err)
		}
		conn, err := l.Accept()
		if err = errors.Join(err, peer.SetLinger(linger), peer.Close()); err != nil {
			t.Fatal(err)
		}
		// The read waits for the peer's last segment.
		if _, err := conn.Read(make([]byte, 1)); !Of(conn).HungUp {
			t.Errorf("%s: not noticed after %v", name, err)
		}
		_ = conn.Close()
	}
}

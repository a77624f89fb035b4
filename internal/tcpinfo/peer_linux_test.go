package tcpinfo

import (
	"net"
	"testing"
)

func TestAReplacedAddressIsNoticed(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	// Linux replaces the unspecified address in connect(), which stands in for a BPF program.
	for host, want := range map[string]bool{"127.0.0.1": false, "localhost": false, "0.0.0.0": true} {
		var a Attempts
		conn, err := a.Dial(t.Context(), net.Dialer{}, net.JoinHostPort(host, port))
		if err != nil {
			t.Fatal(err)
		}
		if replaced, known := a.Replaced(conn); replaced != want || !known {
			t.Errorf("%s: replaced: %v, known: %v", host, replaced, known)
		}
		_ = conn.Close()
		if _, known := a.Replaced(conn); known {
			t.Errorf("%s: a result without the socket in the table", host)
		}
	}
}

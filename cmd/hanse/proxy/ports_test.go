package proxy

import (
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// If another process has the port, the proxy fails before the token is used, and names the flag and the process.
func TestATakenPortIsRefused(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	serves := []string{"--service=cart", "--port=number=80,target=127.0.0.1:80"}
	var troubles []string
	start := func(args ...string) error {
		args = append([]string{"--name=cart-1", "--locality=eu", "--address=127.0.0.1", "--inbound-port=" + port, "--data-dir=" + t.TempDir()}, args...)
		p := quietParts(proxyFlags(t, args...))
		err := p.refuseTakenPort()
		troubles = p.core.Problems()
		return err
	}
	for flag, args := range map[string][]string{
		"--inbound-port":   serves,
		"--gateway-listen": {"--gateway", "--gateway-listen=0.0.0.0:" + port},
	} {
		err := start(args...)
		if err == nil || !strings.Contains(err.Error(), flag+" "+port) || !strings.Contains(err.Error(), "process "+strconv.Itoa(os.Getpid())) {
			t.Errorf("%s: got %v", flag, err)
		}
	}
	if err := start(); err != nil {
		t.Errorf("one that only calls needs no port: %v", err)
	}
	if err := start(append(slices.Clone(serves), "--inbound-bind=127.0.0.2")...); err != nil {
		t.Errorf("another address: %v", err)
	}
	if len(troubles) != 0 {
		t.Errorf("of its own addresses it says %q", troubles)
	}
	if err := start(append(slices.Clone(serves), "--address=192.0.2.1")...); err != nil || len(troubles) != 1 || !strings.Contains(troubles[0], "--inbound-bind") {
		t.Errorf("of another machine's address it says %q, %v", troubles, err)
	}
}

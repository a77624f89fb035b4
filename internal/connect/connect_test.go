package connect

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/internal/fixture"
)

func TestCredentialsAreNeitherMisreadNorShown(t *testing.T) {
	for value, password := range map[string]string{
		"http://bob:Sesame@proxy:3128": "Sesame", "bob:Sesame@proxy:3128": "Sesame", "http://bob:Sesame%231@proxy:3128/": "Sesame#1", "socks5://bob:Sesame@1@proxy:3128": "Sesame@1",
		"http://bob:Sesame#1@proxy:3128": "", "http://bob:Sesame/1@proxy:3128": "", "http://bob:Sesame?1@proxy:3128": "", "http://bob:Sesame%zz@proxy:3128": "",
		"http://bob:1#Sesame@proxy:3128": "", "http://bob:/Sesame@proxy:3128": "", "http://bob:a@Sesame?@proxy:3128": "", "bob:Sesame://a@proxy:3128": "", "http://bob:Sesame": "",
	} {
		proxy, err := ParseProxy("HTTPS_PROXY", value)
		if password == "" {
			if err == nil || !strings.Contains(err.Error(), "percent-encode") || strings.Contains(err.Error(), "Sesame") || strings.Contains(err.Error(), "bob") {
				t.Errorf("%s: %v", value, err)
			}
		} else if err != nil || proxy.Host != "proxy:3128" || proxy.User.String() != url.UserPassword("bob", password).String() {
			t.Errorf("%s: %v, %v", value, proxy, err)
		}
	}
}

func TestAnInvalidVariableIsNotUsed(t *testing.T) {
	for _, name := range []string{"https_proxy", "HTTPS_PROXY"} {
		t.Setenv("HTTPS_PROXY", "")
		t.Setenv(name, "http://bob:Sesame#1@proxy:3128")
		if err := CheckEnvironment(); err == nil || !strings.HasPrefix(err.Error(), name) || FromEnvironment("node.test:443") != nil {
			t.Errorf("%s: %v, %v", name, err, FromEnvironment("node.test:443"))
		}
	}
}

func TestAProxyThatAcceptsEverything(t *testing.T) {
	server := fixture.Serve(fixture.Listen(t), fixture.Echo)
	reachable := func(ctx context.Context) (net.Conn, error) { return new(net.Dialer).DialContext(ctx, "tcp", server) }
	blocked := func(context.Context) (net.Conn, error) { return nil, errors.New("no route") }
	closes := func(net.Conn) {}
	for name, c := range map[string]struct {
		then      func(net.Conn)
		headStart time.Duration
		direct    Dial
		want      string
	}{
		"forwards":                  {fixture.Echo, time.Hour, blocked, "hello"},
		"forwards after its time":   {fixture.Echo, 0, blocked, "hello"},
		"closes":                    {closes, time.Hour, reachable, "hello"},
		"closes after the greeting": {func(conn net.Conn) { _, _ = conn.Read(make([]byte, 1)) }, time.Hour, reachable, "hello"},
		"is silent":                 {func(conn net.Conn) { _, _ = io.Copy(io.Discard, conn) }, 100 * time.Millisecond, reachable, "hello"},
		"closes the only way":       {closes, time.Hour, blocked, "no route; connecting through PROXY (HTTPS_PROXY) also failed: it accepted CONNECT"},
	} {
		t.Run(name, func(t *testing.T) {
			proxy := &url.URL{Scheme: "http", Host: fixture.Serve(fixture.Listen(t), func(conn net.Conn) {
				_, _ = http.ReadRequest(bufio.NewReader(conn))
				_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
				c.then(conn)
			})}
			conn := fixture.Must(Proxies(func(string) *url.URL { return proxy }).ProxyFirst(t.Context(), server, c.headStart, c.direct))
			defer func() { _ = conn.Close() }()
			// As in HTTP/2, writes and the first read are concurrent.
			go func() { _, _ = io.WriteString(conn, "he"); _, _ = io.WriteString(conn, "llo") }()
			got := make([]byte, len("hello"))
			if _, err := io.ReadFull(conn, got); err != nil {
				got = []byte(strings.ReplaceAll(err.Error(), proxy.Host, "PROXY"))
			}
			if !strings.HasPrefix(string(got), c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

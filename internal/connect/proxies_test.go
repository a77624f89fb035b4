package connect

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/internal/fixture"
)

func TestAProxyMayAllowNamesOrAddresses(t *testing.T) {
	const hangs, passes = "", "<nil>"
	for _, c := range []struct{ name, address, want string }{
		{"200 OK", "403 Forbidden", passes},
		{"403 Forbidden", "200 OK", passes},
		{"503 Unknown Host", "200 OK", passes},
		{hangs, "200 OK", passes},
		{"503 Down", "403 Forbidden", "503 Down"},
		{"403 Forbidden", "503 Down", "503 Down"},
		{"403 Forbidden", "403 Forbidden", "403 Forbidden"},
	} {
		statuses := map[string]string{"gateway.test:443": c.name, "192.0.2.1:443": c.address}
		proxy := fixture.Serve(fixture.Listen(t), func(conn net.Conn) {
			if req, err := http.ReadRequest(bufio.NewReader(conn)); err == nil && statuses[req.Host] != hangs {
				fmt.Fprintf(conn, "HTTP/1.1 %s\r\n\r\n", statuses[req.Host])
			}
			_, _ = io.Copy(io.Discard, conn)
		})
		conn, err := ThroughByName(t.Context(), &url.URL{Scheme: "http", Host: proxy}, "192.0.2.1:443", "gateway.test")
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
		if err == nil {
			_ = conn.Close()
		}
	}
}

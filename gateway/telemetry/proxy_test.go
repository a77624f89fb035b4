package telemetry

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"

	logsv1 "go.opentelemetry.io/proto/otlp/logs/v1"
	"google.golang.org/grpc"

	"github.com/hanse-mesh/hanse/internal/fixture"
)

func TestACollectorToWhichTheHTTPProxyDoesNotLead(t *testing.T) {
	for _, status := range []string{"403 Forbidden", "200 OK"} {
		l, server := fixture.Listen(t), grpc.NewServer()
		ServeLogs(server, func(*logsv1.LogsData) {})
		go func() { _ = server.Serve(l) }()
		t.Cleanup(server.Stop)
		_, port, _ := net.SplitHostPort(l.Addr().String())
		asked := make(chan string, 100)
		proxy := &url.URL{Scheme: "http", User: url.UserPassword("bob", "Sesame"), Host: fixture.Serve(fixture.Listen(t), func(conn net.Conn) {
			if req, err := http.ReadRequest(bufio.NewReader(conn)); err == nil {
				asked <- req.Host
				_, _ = io.WriteString(conn, "HTTP/1.1 "+status+"\r\n\r\n")
			}
		})}
		send := func(address string) error {
			c := fixture.Must(newCollector("http://"+address, func(string) *url.URL { return proxy }))
			defer func() { _ = c.Close() }()
			err := c.send(t.Context(), logsService, call("/"))
			if got := fixture.Receive(t, asked, "the proxy is not asked"); got != address {
				t.Errorf("the proxy is asked for %s, want %s", got, address)
			}
			return err
		}
		if err := send("localhost:" + port); err != nil {
			t.Errorf("after %s: %v", status, err)
		}
		server.Stop()
		if err := send("localhost:" + port); err == nil || !strings.Contains(err.Error(), proxy.Host+" (HTTPS_PROXY)") || strings.Contains(err.Error(), "Sesame") {
			t.Errorf("after %s, without a collector: %v", status, err)
		}
	}
}

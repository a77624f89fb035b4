package xds

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// httpApp reads a request to its end and answers with its name, who called, and the names of headers that CGI would take for others. It claims the
// header of the mesh, upgrades to an echo when asked, and fails all gRPC calls.
func httpApp(t *testing.T, name string) *webApp {
	s := &webApp{}
	s.Server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(conf.NotReachedHeader, "forged")
		w.Header().Set("Server", "app")
		if name == "first" && r.URL.Path == "/crash" {
			panic(http.ErrAbortHandler)
		}
		if r.Header.Get("Upgrade") != "" {
			upgrade(w)
			return
		}
		_, _ = io.Copy(io.Discard, r.Body)
		switch r.URL.Path {
		case "/stream":
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
			return
		case "/hang":
			s.hung.Add(1)
			<-r.Context().Done()
			return
		}
		if r.Header.Get("Content-Type") == "application/grpc" {
			w.Header().Set("Grpc-Status", "14")
			return
		}
		if r.URL.Path == "/headers" {
			_ = r.Header.Write(w)
			return
		}
		var underscored []string
		for header := range r.Header {
			if strings.Contains(header, "_") {
				underscored = append(underscored, strings.ToLower(header))
			}
		}
		_, _ = fmt.Fprintf(w, "%s host=%s xfcc=%s underscored=%v", name, r.Host, r.Header.Get("X-Forwarded-Client-Cert"), underscored)
	}))
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetHTTP1(true)
	s.Config.Protocols.SetUnencryptedHTTP2(true)
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		switch state {
		case http.StateNew:
			s.open.Add(1)
		case http.StateClosed, http.StateHijacked:
			s.open.Add(-1)
		}
	}
	s.Start()
	t.Cleanup(s.Close)
	return s
}

// webApp is an application that knows how many connections it has.
type webApp struct {
	*httptest.Server
	open atomic.Int64
	// hung counts the requests for /hang.
	hung atomic.Int64
}

func upgrade(w http.ResponseWriter) {
	conn, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	_, _ = io.WriteString(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n")
	line, _ := buffered.ReadString('\n')
	_, _ = io.WriteString(conn, "echo "+line)
}

// tcpApp speaks first, and echoes one line.
func tcpApp(t *testing.T) string {
	return fixture.Serve(fixture.Listen(t), func(conn net.Conn) {
		_ = conn.SetDeadline(time.Now().Add(time.Minute))
		_, _ = io.WriteString(conn, "banner\n")
		line, _ := bufio.NewReader(conn).ReadString('\n')
		_, _ = io.WriteString(conn, line)
	})
}

// answer is the result of a call.
type answer struct {
	status int
	body   string
	header http.Header
}

// call makes one request to an address; host may differ from it.
func call(client *http.Client, method, url, host string) (answer, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(""))
	if err != nil {
		return answer{}, err
	}
	r.Host = host
	res, err := client.Do(r)
	if err != nil {
		return answer{}, err
	}
	defer func() { _ = res.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(res.Body, 1<<20))
	return answer{status: res.StatusCode, body: string(body), header: res.Header}, err
}

// expect is a check that a call has a status and a text in its body.
func expect(client *http.Client, method, url string, status int, text string) func() error {
	return func() error {
		a, err := call(client, method, url, "")
		if err != nil {
			return err
		}
		if a.status != status || !strings.Contains(a.body, text) {
			return fmt.Errorf("%d %q, want %d and %q", a.status, a.body, status, text)
		}
		return nil
	}
}

// uploaded is a check that an upload of so many bytes is answered by who.
func uploaded(client *http.Client, url string, size int64, who string) func() error {
	return func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
		defer cancel()
		r, err := http.NewRequestWithContext(ctx, http.MethodPost, url, io.LimitReader(zeros{}, size))
		if err != nil {
			return err
		}
		r.ContentLength = size
		res, err := client.Do(r)
		if err != nil {
			return err
		}
		defer func() { _ = res.Body.Close() }()
		text, err := io.ReadAll(res.Body)
		if err != nil || res.StatusCode != http.StatusOK || !strings.HasPrefix(string(text), who) {
			return fmt.Errorf("%d bytes: %d %q, %w; want %s", size, res.StatusCode, text, err, who)
		}
		return nil
	}
}

// firstLine dials and reads what the other side says before anything is said to it.
func firstLine(dial func(ctx context.Context) (net.Conn, error)) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	conn, err := dial(ctx)
	if err != nil {
		return "", err
	}
	defer func() { _ = conn.Close() }()
	_ = conn.SetDeadline(time.Now().Add(5 * time.Second))
	return bufio.NewReader(conn).ReadString('\n')
}

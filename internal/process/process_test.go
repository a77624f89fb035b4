package process

import (
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/hanse-mesh/hanse/internal/fixture"
)

func TestADataFolderHasOneHolder(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "folder")
	if err := OpenDataDir(dir); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(UnlockDataDir)
	if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("the folder is open to others: %v, %v", info.Mode(), err)
	}
	if err := OpenDataDir(dir); err == nil || !strings.Contains(err.Error(), "in use by another process") {
		t.Errorf("a second holder: %v", err)
	}
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := OpenDataDir(file); err == nil || !strings.Contains(err.Error(), "--data-dir") {
		t.Errorf("a file for a folder: %v", err)
	}
}

func TestListenNamesTheFlag(t *testing.T) {
	l, err := Listen("listen", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	if _, err := Listen("rest-listen", l.Addr().String()); err == nil || !strings.Contains(err.Error(), "--rest-listen") ||
		!strings.Contains(err.Error(), "in use by process "+strconv.Itoa(os.Getpid())) || strings.Contains(err.Error(), "-test.") {
		t.Errorf("a port that is taken: %v", err)
	}
	if _, err := Listen("listen", "192.0.2.1:0"); err == nil || !strings.Contains(err.Error(), "--listen 192.0.2.1:0: this machine does not have that address") {
		t.Errorf("another machine's address: %v", err)
	}
	if _, err := Listen("listen", "nonsense"); err == nil || !strings.Contains(err.Error(), "--listen nonsense") {
		t.Errorf("no address: %v", err)
	}
}

func TestAClientThatVanishesIsNotKept(t *testing.T) {
	l, err := ListenForClients("rest-listen", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if err := raw.Control(func(fd uintptr) {
		if got, err := unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT); err != nil || got != 30_000 {
			t.Errorf("a connection waits %d ms for an acknowledgement, %v", got, err)
		}
	}); err != nil {
		t.Fatal(err)
	}
}

func TestAStaleSocketIsReplaced(t *testing.T) {
	path := filepath.Join(fixture.ShortDir(t), "s.sock")
	stale := fixture.ListenAt(t, "unix", path)
	stale.(*net.UnixListener).SetUnlinkOnClose(false)
	_ = stale.Close()
	l, err := ListenSocket(path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the socket is open to others: %v, %v", info.Mode(), err)
	}
	accepted := make(chan error, 1)
	go func() {
		conn, err := l.Accept()
		if err == nil {
			_, err = conn.Write([]byte("x"))
			_ = conn.Close()
		}
		accepted <- err
	}()
	conn, err := net.Dial("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	if got, err := io.ReadAll(conn); string(got) != "x" {
		t.Errorf("the socket's own user is not let in: %v", err)
	}
	if err := <-accepted; err != nil {
		t.Error(err)
	}
	if _, err := ListenSocket(filepath.Join(t.TempDir(), strings.Repeat("x", 108))); err == nil || !strings.Contains(err.Error(), "107 bytes") {
		t.Errorf("a path that no socket can have: %v", err)
	}
}

// whoKnows is a listener whose first connection does not reveal its user.
type whoKnows struct {
	net.Listener
	conns chan net.Conn
}

func (l whoKnows) Accept() (net.Conn, error) {
	conn, ok := <-l.conns
	if !ok {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func TestAStrangerOfASocketIsTurnedAway(t *testing.T) {
	near, far := net.Pipe()
	l := whoKnows{conns: make(chan net.Conn, 1)}
	l.conns <- near
	close(l.conns)
	if _, err := (ownUserOnly{l}).Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("a connection without a user is let in: %v", err)
	}
	if _, err := far.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the stranger's connection stays open: %v", err)
	}
}

func TestHealthHandler(t *testing.T) {
	var missing []string
	r := NewRegistry()
	Gauge(r, "test_value", "a value", func() float64 { return 42 })
	h := HealthHandler(func() []string { return missing }, r, func() []string { return []string{"a second agent"} })
	get := func(path string) (int, string) {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		return w.Code, w.Body.String()
	}
	if code, text := get("/readyz"); code != http.StatusOK || text != "ok\nnote: a second agent\n" {
		t.Errorf("ready: %d %s", code, text)
	}
	missing = []string{"no leader", "no state"}
	if code, text := get("/readyz"); code != http.StatusServiceUnavailable || !strings.Contains(text, "no leader; no state") {
		t.Errorf("not ready: %d %s", code, text)
	}
	if code, _ := get("/healthz"); code != http.StatusOK {
		t.Errorf("a process that is not ready is healthy, but: %d", code)
	}
	if _, text := get("/metrics"); !strings.Contains(text, "hanse_test_value 42") {
		t.Error("the gauge is not served")
	}
}

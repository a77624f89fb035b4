package xds

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/gateway/route"
)

// atOnce is far below the time that a call takes to try a gateway that does not answer.
const atOnce = connectTimeout / 2

// testLost has the agent's probes reach no gateway. As long as the callers' Envoy does, calls and sessions go on; when it does not either, they fail at
// once, and they work again as soon as the gateway does.
func testLost(t *testing.T, f *federation, client *http.Client) {
	gate := endpoint("127.0.0.1", f.gate)
	gate.Gateway = true
	ports := []uint16{8080, 5432}
	var before [][]route.Priority
	for _, port := range ports {
		before = append(before, service(f.site, payments, port).Assignments[0].Assignment.Priorities)
	}
	use := func(e route.Endpoint) {
		for _, port := range ports {
			service(f.site, payments, port).Assignments[0].Assignment.Priorities = []route.Priority{one(group("beta", "us", e))}
		}
		f.push(f.site, "web")
	}
	use(gate)
	eventually(t, "call", expect(client, "POST", f.url(), 200, ""))
	open, said := session(t, loopback(f.tcp))
	gate.Healthy, gate.Unreached = false, true
	use(gate)
	f.well("web", 2, gate)
	for range 50 {
		if err := errors.Join(expect(client, "POST", f.url(), 200, "")(), echo(loopback(f.tcp))); err != nil {
			t.Fatalf("only the agent does not reach the gateway: %v", err)
		}
	}
	talk(t, open, said)
	if err := f.envoys["gate"].run.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.envoys["gate"].run.Signal(syscall.SIGCONT) }()
	quick := func(what string, fails func() error) func() error {
		return func() error {
			began := time.Now()
			err := fails()
			if took := time.Since(began); err == nil && took > atOnce {
				err = fmt.Errorf("%s fails after %s", what, took)
			}
			return err
		}
	}
	refused := quick("a call", expect(client, "POST", f.url(), 503, "no healthy upstream"))
	closed := quick("a session", func() error {
		conn, err := net.DialTimeout("tcp", loopback(f.tcp), time.Second)
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		_ = conn.SetDeadline(time.Now().Add(time.Second))
		if n, err := io.ReadFull(conn, make([]byte, 1)); n > 0 || errors.Is(err, syscall.ETIMEDOUT) {
			return fmt.Errorf("%d bytes, %w", n, err)
		}
		return nil
	})
	eventually(t, "calls fail at once", refused)
	eventually(t, "sessions fail at once", closed)
	for range 20 {
		if err := errors.Join(refused(), closed()); err != nil {
			t.Error(err)
		}
	}
	if err := f.envoys["gate"].run.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the gateway works again", func() error {
		return errors.Join(expect(client, "POST", f.url(), 200, "")(), echo(loopback(f.tcp)))
	})
	for i, port := range ports {
		service(f.site, payments, port).Assignments[0].Assignment.Priorities = before[i]
	}
	f.push(f.site, "web")
}

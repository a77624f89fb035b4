//go:build e2e

package controlplane

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

const (
	// requestPause is the time between a client's requests.
	requestPause   = 250 * time.Millisecond
	requestTimeout = 20 * time.Second
)

// clients are request loops, each of which fails the test with its first failed request.
type clients struct {
	loops []*suite.Loop
	sent  atomic.Int64
}

// startClients has workloads send POSTs, open TCP connections and use a lasting one, in their own and the other site.
func (w *world) startClients(from ...*local.Workload) *clients {
	requests := map[string]func() error{}
	for _, workload := range from {
		for upstream, address := range workload.Upstreams {
			host, name := w.hosts[workload.Name], workload.Name+" to "+upstream
			if strings.HasSuffix(upstream, ":http") {
				requests[name] = w.post(host, address)
				continue
			}
			requests[name+", new connection"] = w.echo(host, address, false)
			requests[name+", open connection"] = w.echo(host, address, true)
		}
	}
	for name, request := range requests {
		suite.Eventually(w.t, name, request)
	}
	c := &clients{}
	for name, request := range requests {
		c.loops = append(c.loops, suite.Repeat(w.t, requestPause, func() error {
			c.sent.Add(1)
			if err := request(); err != nil && w.t.Context().Err() == nil {
				return fmt.Errorf("%s at %s: %w", name, time.Now().Format(time.TimeOnly), err)
			}
			return nil
		}))
	}
	return c
}

// advance waits for a number of further requests of a client.
func (c *clients) advance(requests int64) { c.loops[0].Advance(requests) }

// stop waits for the requests in flight.
func (c *clients) stop() {
	for _, l := range c.loops {
		l.Stop()
	}
}

func (w *world) post(host local.Host, address string) func() error {
	client := &http.Client{Timeout: requestTimeout, Transport: &http.Transport{DialContext: host.Dial}}
	return func() error {
		_, err := local.Request(w.t.Context(), client, http.MethodPost, "http://"+address)
		return err
	}
}

func (w *world) echo(host local.Host, address string, keep bool) func() error {
	var conn net.Conn
	return func() (err error) {
		if conn == nil {
			conn, err = host.Dial(w.t.Context(), "tcp", address)
		}
		if err != nil {
			return err
		}
		err = exchangeLine(conn)
		if err != nil || !keep {
			_ = conn.Close()
			conn = nil
		}
		return err
	}
}

func exchangeLine(conn net.Conn) error {
	_ = conn.SetDeadline(time.Now().Add(requestTimeout))
	if _, err := io.WriteString(conn, "line\n"); err != nil {
		return err
	}
	_, err := bufio.NewReader(conn).ReadString('\n')
	return err
}

//go:build e2e

package changes

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

const (
	perSecond     = 10
	clientTimeout = 2 * time.Second
)

// client sends requests at a steady rate, whatever becomes of them. It is the truth that Hanse is held against.
type client struct {
	request func(context.Context) error

	mu sync.Mutex
	// results has a channel for each request that was begun.
	results []chan error
}

func httpClient(transport *http.Transport, base string) *client {
	var sent atomic.Int64
	return &client{request: func(ctx context.Context) error {
		method, path := http.MethodGet, "/items"
		if sent.Add(1)%4 == 0 {
			method, path = http.MethodPost, "/orders"
			// A service's first route replaces its listener, and reaches an open connection only when that is drained.
			defer transport.CloseIdleConnections()
		}
		_, err := local.Request(ctx, &http.Client{Transport: transport, Timeout: clientTimeout}, method, base+path)
		return err
	}}
}

func lineClient(address string) *client {
	return &client{request: func(ctx context.Context) error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err != nil {
			return err
		}
		deadline := conn.SetDeadline(time.Now().Add(clientTimeout))
		_, sending := fmt.Fprintln(conn, "hello")
		_, receiving := bufio.NewReader(conn).ReadString('\n')
		return errors.Join(deadline, sending, receiving, conn.Close())
	}}
}

func (c *client) start(t *testing.T) {
	go func() {
		for range time.Tick(time.Second / perSecond) {
			if t.Context().Err() != nil {
				return
			}
			result := make(chan error, 1)
			c.mu.Lock()
			c.results = append(c.results, result)
			c.mu.Unlock()
			go func() { result <- c.request(t.Context()) }()
		}
	}()
}

func (c *client) begun() []chan error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.results
}

// await waits until a number of requests have begun.
func (c *client) await(t *testing.T, n int) {
	for len(c.begun()) < n && t.Context().Err() == nil {
		suite.Sleep(t.Context(), time.Second/perSecond)
	}
}

// failing returns the largest share that fails of each client's next n requests.
func failing(t *testing.T, n int, clients []*client) float64 {
	worst, _ := failures(t, n, clients)
	return worst
}

// failures is failing, with the last of the errors.
func failures(t *testing.T, n int, clients []*client) (worst float64, last error) {
	var first []int
	for _, c := range clients {
		first = append(first, len(c.begun()))
	}
	for i, c := range clients {
		c.await(t, first[i]+n)
		failed := 0.0
		for _, result := range c.begun()[first[i]:][:n] {
			if err := <-result; err != nil {
				last = err
				failed++
			}
		}
		worst = max(worst, failed/float64(n))
	}
	return worst, last
}

// recovered waits until a second of requests succeeds.
func recovered(t *testing.T, after change, clients []*client) {
	t.Helper()
	suite.Eventually(t, "requests succeed after the undo of "+after.String(), func() error {
		_, err := failures(t, perSecond, clients)
		return err
	})
}

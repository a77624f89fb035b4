//go:build e2e

package global

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/deploy/sample"
)

// load is a client that sends POST requests until its test ends, which fails if one of them does. Proxies do not repeat those.
type load struct {
	sent atomic.Int64
	// region served the last request, ip is the address of the last connection, and inEU counts the requests that eu served.
	region, ip atomic.Value
	inEU       atomic.Int64
}

func (l *load) start(t *testing.T, transport *http.Transport, url string) *load {
	var running sync.WaitGroup
	client := &http.Client{Transport: transport, Timeout: 20 * time.Second}
	running.Go(func() {
		for tick := time.Tick(50 * time.Millisecond); t.Context().Err() == nil; <-tick {
			var a sample.Answer
			body, err := local.Request(context.Background(), client, http.MethodPost, url)
			if err != nil || json.Unmarshal([]byte(body), &a) != nil {
				t.Errorf("request %d to %s at %v: %v %s", l.sent.Load(), url, l.ip.Load(), err, body)
				return
			}
			if l.region.Store(a.Region); a.Region == "eu" {
				l.inEU.Add(1)
			}
			l.sent.Add(1)
		}
	})
	t.Cleanup(func() {
		running.Wait()
		transport.CloseIdleConnections()
		t.Logf("%d requests to %s", l.sent.Load(), url)
	})
	l.advance(t, 1)
	return l
}

// advance waits for further responses.
func (l *load) advance(t *testing.T, n int64) {
	t.Helper()
	goal := l.sent.Load() + n
	eventually(t, func() error {
		if l.sent.Load() < goal && !t.Failed() {
			return fmt.Errorf("%d of %d responses", l.sent.Load(), goal)
		}
		return nil
	})
}

func (l *load) awaitEU(t *testing.T, want bool) {
	t.Helper()
	eventually(t, func() error {
		if (l.region.Load() == "eu") != want {
			return fmt.Errorf("served by %v", l.region.Load())
		}
		return nil
	})
}

// visitor asks unbound for each new connection, and verifies certificates. first, if set, gets its first connection.
func (w *world) visitor(t *testing.T, transport *http.Transport, first *site) *load {
	l := &load{}
	transport.TLSClientConfig = &tls.Config{RootCAs: w.roots}
	transport.DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		ips, err := lookup(w.resolver, alias, dns.TypeA)
		if len(ips) == 0 {
			return nil, fmt.Errorf("no address: %w", err)
		}
		if first != nil && l.ip.Load() == nil {
			ips[0] = first.ip
		}
		l.ip.Store(ips[0])
		return new(net.Dialer).DialContext(ctx, network, net.JoinHostPort(ips[0], strconv.Itoa(w.https)))
	}
	return l.start(t, transport, "https://"+alias)
}

// meshClient sends requests from a workload in eu.
func (w *world) meshClient(t *testing.T) *load {
	return new(load).start(t, &http.Transport{}, "http://"+w.client.Upstreams["web.shop:http"])
}

// pinned is a visitor that ignores DNS.
func (w *world) pinned(t *testing.T, s *site) *load {
	return new(load).start(t, &http.Transport{}, "http://"+net.JoinHostPort(s.ip, strconv.Itoa(w.http)))
}

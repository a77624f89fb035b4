//go:build e2e

package upgrade

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hanse-mesh/hanse/deploy/sample"
	"github.com/hanse-mesh/hanse/e2e/load"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

const (
	callRate    = 200
	callTimeout = 2 * time.Second
	keptClients = 25
	// postEvery makes every fifth call a POST, which is never made twice.
	postEvery = 5
)

// place is one way to call the service from beside web-eu's Envoy.
type place struct{ url, host string }

// places are the three ways: a declared upstream, the Host header, the virtual address.
func (w *world) places(ctx context.Context, web *member) ([]place, error) {
	vip, err := suite.VIP(ctx, w.Using(w.released), web.site, "cart.shop")
	if err != nil {
		return nil, err
	}
	return []place{
		{"http://" + web.at(upstreamPort) + "/", ""},
		{"http://" + web.at(byHostPort) + "/", "cart.shop"},
		{"http://" + net.JoinHostPort(vip, strconv.Itoa(appHTTP)) + "/", ""},
	}, nil
}

// caller makes calls in one of the ways, on a connection of its own.
type caller struct {
	place
	client *http.Client
}

// Call makes a call and returns who answered.
func (c *caller) Call(ctx context.Context, post bool) (sample.Answer, error) {
	method := http.MethodGet
	if post {
		method = http.MethodPost
	}
	answer, err := sample.CallHTTP(ctx, c.client, method, c.url, c.host)
	if err != nil {
		err = fmt.Errorf("%s (Host %q): %w", c.url, c.host, err)
	}
	return answer, err
}

// Close ends the connection.
func (c *caller) Close() { c.client.CloseIdleConnections() }

// makeCalls makes calls until ctx ends, in all ways in turn, and returns when the last one has ended.
func makeCalls(ctx context.Context, places []place, record *load.Record) {
	var dialled atomic.Uint64
	load.Run(ctx, load.Config{
		Rate: callRate, Timeout: callTimeout, Kept: keptClients, PostEvery: postEvery, Done: record.Add,
		Dial: func(keep bool) load.Client {
			return &caller{places[dialled.Add(1)%uint64(len(places))], &http.Client{Transport: &http.Transport{
				DisableKeepAlives: !keep, MaxConnsPerHost: 1, MaxIdleConnsPerHost: 1,
			}}}
		},
	})
}

// runApp is the main function of an application: the sample, and a feed.
func runApp(args []string) error {
	feed := &http.Server{Addr: os.Getenv(feedVariable), Handler: http.HandlerFunc(serveFeed), ReadHeaderTimeout: 10 * time.Second}
	failed := make(chan error, 2)
	go func() { failed <- feed.ListenAndServe() }()
	go func() { failed <- sample.Run(context.Background(), args) }()
	return <-failed
}

// serveFeed answers with numbered lines for as long as the caller listens.
func serveFeed(w http.ResponseWriter, r *http.Request) {
	for i := 0; ; i++ {
		if _, err := fmt.Fprintln(w, i); err != nil {
			return
		}
		if err := http.NewResponseController(w).Flush(); err != nil {
			return
		}
		select {
		case <-r.Context().Done():
			return
		case <-time.After(sessionPause):
		}
	}
}

package sample

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"
)

// poll requests a URL every second until ctx ends, and writes a line about each response.
func poll(ctx context.Context, client *http.Client, url string, log io.Writer) {
	every := time.NewTicker(time.Second)
	defer every.Stop()
	for {
		answer, err := CallHTTP(ctx, client, http.MethodGet, url, "")
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			_, _ = fmt.Fprintln(log, "failed:", err)
		default:
			peer := cmp.Or(answer.Peer, "a client without an identity")
			_, _ = fmt.Fprintf(log, "%s in %s responded to %s\n", answer.Service, answer.Region, peer)
		}
		select {
		case <-ctx.Done():
			return
		case <-every.C:
		}
	}
}
